//! Counts the lines that hold no call, and the conventions that a reader applies, so that every report can state it.

use crate::raw::Remark;
use std::collections::BTreeMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Note {
    Nemesis,
    InfoWithoutCall,
    TimeDecreases,
    Banner,
    ErrorContinuation,
    TextAfterResult,
    FailedCasIsMismatch,
    MissingValueIsNil,
    MissingResultIsUnknown,
    MissingProcess,
}

impl Note {
    /// Returns this note's message, as a template for [`remark`].
    fn text(self) -> &'static str {
        match self {
            Note::Nemesis => "nemesis <event was|events were> skipped",
            Note::InfoWithoutCall => {
                "`info` <event names|events name> no operation of a client, and counted as a log \
                 message"
            }
            Note::TimeDecreases => {
                "<event has|events have> an earlier time than a previous one; the order in the \
                 file is used, not the times"
            }
            Note::Banner => "<line was|lines were> skipped before the first event",
            Note::ErrorContinuation => {
                "<line was|lines were> skipped as the continuation of an error message"
            }
            Note::TextAfterResult => {
                "`ok` <event has|events have> extra text after the value; that text was ignored"
            }
            Note::FailedCasIsMismatch => {
                "failed `cas` <call has|calls have> no error; such a call is assumed to have \
                 failed because the current value differed from the expected value"
            }
            Note::MissingProcess => "<call has|calls have> no process, so each was given its own",
            Note::MissingValueIsNil => "<event has|events have> no value, which was read as nil",
            Note::MissingResultIsUnknown => {
                "`ok` <event declares|events declare> that the result was not recorded"
            }
        }
    }
}

/// Builds a remark, which is displayed as `count` followed by the text of `template`. The first
/// `<singular|plural>` in the template is replaced with the form that agrees with `count`.
pub(super) fn remark(count: u64, template: &str, line: Option<usize>) -> Remark {
    let (before, rest) = template.split_once('<').expect("the template has `<`");
    let (forms, after) = rest.split_once('>').expect("the template has `>`");
    let (singular, plural) = forms.split_once('|').expect("the template has `|`");
    Remark {
        what: format!(
            "{before}{}{after}",
            if count == 1 { singular } else { plural }
        ),
        count,
        line,
    }
}

/// For each kind of note, the number of occurrences and the byte offset of the first.
#[derive(Default)]
pub(super) struct Notes(BTreeMap<Note, (u64, usize)>);

impl Notes {
    pub(super) fn add(&mut self, note: Note, at: usize) {
        self.0.entry(note).or_insert((0, at)).0 += 1;
    }

    pub(super) fn remarks(&self, text: &str) -> Vec<Remark> {
        let line = |at: usize| Some(squall_input::position(text, at).0);
        self.0
            .iter()
            .map(|(note, &(count, at))| remark(count, note.text(), line(at)))
            .collect()
    }
}
