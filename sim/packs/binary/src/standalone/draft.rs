//! Words the requests and the cause of a failure for the draft report.

use super::python::{literal, quoted_block};
use serde_json::Value as Json;

/// The most operations that a draft lists.
const LISTED_MAX: usize = 20;

/// The most characters of a body or a value.
const TEXT_MAX: usize = 200;

fn text(value: &Json) -> &str {
    value.as_str().unwrap_or_default()
}

fn quoted(value: &Json) -> String {
    let all = literal(value);
    match all.char_indices().nth(TEXT_MAX) {
        Some((end, _)) => format!("{}...", &all[..end]),
        None => all,
    }
}

fn with_body(line: String, body: &Json) -> String {
    if text(body).is_empty() {
        line
    } else {
        format!("{line} {}", quoted(body))
    }
}

fn http_request(request: &Json) -> String {
    let line = format!("{} {}", text(&request["method"]), text(&request["path"]));
    with_body(line, &request["body"])
}

/// Describes an element of `operations` in `operations.json`.
fn operation(op: &Json) -> String {
    let request = if !op["request"].is_null() {
        http_request(&op["request"])
    } else if !op["command"].is_null() {
        format!("run the {}", text(&op["command"]))
    } else {
        let fields = ["key", "expected", "value", "steps"].map(|it| (it, &op[it]));
        let fields = fields.iter().filter(|it| !it.1.is_null());
        let fields = fields.map(|(name, it)| format!(" {name}={}", quoted(it)));
        format!("{}{}", text(&op["op"]), String::from_iter(fields))
    };
    let outcome = if op["succeeded"] == true {
        ""
    } else {
        " (not acknowledged)"
    };
    format!(
        "{} to {}: {request}{outcome}",
        text(&op["client"]),
        text(&op["node"])
    )
}

/// Lists the requests in `data`, the contents of `operations.json`. The text is empty if there are none.
pub(super) fn requests(data: &Json) -> String {
    let list = |value: &Json| value.as_array().cloned().unwrap_or_default();
    let (operations, mut lines) = (list(&data["operations"]), Vec::new());
    for request in operations.iter().flat_map(|it| list(&it["setup"])) {
        let line = format!("first: {}", http_request(&request));
        if lines.len() < LISTED_MAX && !lines.contains(&line) {
            lines.push(line);
        }
    }
    let omitted = operations.len().saturating_sub(LISTED_MAX);
    lines.extend(
        (omitted > 0)
            .then(|| format!("{omitted} earlier operations, which are in operations.json")),
    );
    for op in &operations[omitted..] {
        lines.push(format!(
            "{:.3}s {}",
            op["began"].as_f64().unwrap_or_default(),
            operation(op)
        ));
    }
    for (key, label) in [
        ("before", "first"),
        ("requests", "together"),
        ("after", "then"),
    ] {
        for step in list(&data["pair"][key]) {
            lines.push(with_body(
                format!("{label}: {}", text(&step["send"])),
                &step["body"],
            ));
        }
    }
    if lines.is_empty() {
        String::new()
    } else {
        format!("\n## Requests\n{}", quoted_block(&lines.join("\n")))
    }
}

/// Returns the body of the section on the cause, given the `results` of the experiments.
pub(super) fn cause(results: Option<&str>) -> String {
    match results {
        Some(results) => format!(
            "\nSimulations with one change at a time show the following. The times are those of the run \
             with only the needed faults.\n{}",
            quoted_block(results)
        ),
        None => {
            "\nNot tested. Run `squall explain` on the saved run, and export it again.\n".into()
        }
    }
}
