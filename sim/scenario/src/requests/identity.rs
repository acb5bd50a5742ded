//! Decides which requests count as the same kind.

use super::{
    leaves::has_digit,
    step::{Header, replace},
    suite::Request,
};

/// Returns what distinguishes requests that probably run different code.
pub(super) fn identity(request: &Request) -> String {
    let calls = request
        .calls
        .iter()
        .filter(|call| call.kind.is_on_dependency());
    let words = calls.flat_map(|call| call.text.split([' ', '/', '(', ':']).take(3));
    let words = words.filter(|word| !word.contains(|c: char| c.is_ascii_digit()));
    let headers = Vec::from_iter(request.step.headers.0.iter().map(|Header(name, _)| name));
    let endpoint = &request.endpoint;
    let words = Vec::from_iter(words);
    let body = serde_json::from_str::<serde_json::Map<_, _>>(&replace(
        &request.step.body.0,
        &mut |_, _| Some("0".into()),
    ));
    let keys = Vec::from_iter(
        body.iter()
            .flat_map(|fields| fields.keys())
            .filter(|key| !has_digit(key)),
    );
    let is_accepted = request.is_accepted;
    let has_background = request.background > 0;
    // Reads differ in their filters, and only a write's words are worth a pair of their own.
    let selectors = request.is_write.then_some(&request.operation.words);
    let operation = &request.operation.selector;
    let files = Vec::from_iter(request.file_calls.iter().filter(|call| !has_digit(call)));
    let effects = format!(
        "{} {has_background} {words:?} {files:?}",
        request.has_changes
    );
    format!("{endpoint} {is_accepted} {headers:?} {keys:?} {selectors:?} {operation:?} {effects}")
}
