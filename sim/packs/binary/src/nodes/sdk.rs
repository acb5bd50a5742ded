//! Acts on the messages that programs send through the protocol of the Antithesis SDKs.

mod message;

use crate::file::ExpectedFailure;
use message::{Assertion, Message, excerpt};
use squall_history::{
    Incident, IncidentKind, Subject,
    assertions::{Facts, Property, SdkReport, quote},
    named_incident,
};
use squall_machine::Process;
use squall_supervisor::{SDK_MESSAGE_MAX, Traffic};
use std::sync::Arc;
use tokio::sync::Notify;

/// The number of characters of a failed assertion's details in its summary, and in its report.
const BRIEF_DETAILS_MAX: usize = 200;
const DETAILS_MAX: usize = 4_000;

/// The process that has sent a message.
pub(crate) struct Sender<'a> {
    pub(crate) host: Arc<Process>,
    pub(crate) program: &'a str,
    pub(crate) expected: &'a [ExpectedFailure],
    pub(crate) setup_complete: &'a Notify,
}

impl Sender<'_> {
    /// `command` is the record of the client's command that the process belongs to.
    pub(crate) fn on_message(&self, line: &[u8], command: Option<&Traffic>) {
        for message in message::parse(line) {
            match message {
                Ok(Message::Assertion(assertion)) => {
                    if let Some(command) = command.filter(|_| assertion.facts.has(Facts::EVALUATED))
                    {
                        command.note_assertion();
                    }
                    self.on_assertion(&assertion);
                }
                Ok(Message::Event(name)) => {
                    self.host.report_sdk_message(SdkReport::Named(
                        &name,
                        &Property(Facts::REACHED, String::new()),
                    ));
                    self.host.report_reached(&name);
                }
                Ok(Message::SetupComplete) => {
                    self.host.report_sdk_message(SdkReport::SetupComplete);
                    self.host.log("squall", "sent the setup message");
                    self.setup_complete.notify_one();
                }
                Ok(Message::Diagnostic(text)) => self.host.log("squall", &text),
                Ok(Message::Other) => _ = self.host.report_sdk_message(SdkReport::Loaded),
                Err(error) => self.reject(&error),
            }
        }
    }

    pub(crate) fn on_oversized_message(&self) {
        self.reject(&format!(
            "it is longer than {} MiB. Shorten its `details`, and end each message with a newline",
            SDK_MESSAGE_MAX >> 20
        ));
    }

    fn reject(&self, error: &str) {
        if self.host.report_sdk_message(SdkReport::Invalid) {
            let message = format!("from `{}`: {error}", excerpt(self.program, 200));
            self.host
                .report_incident(Incident::new(IncidentKind::InvalidMessage, message, vec![]));
        }
    }

    fn on_assertion(&self, assertion: &Assertion) {
        let Assertion {
            message,
            facts,
            has_failed,
            location,
            ..
        } = assertion;
        let is_expected = *has_failed
            && self
                .expected
                .iter()
                .any(|expected| expected.covers_assertion(message));
        let failure = if is_expected {
            Facts::FAILED_AS_EXPECTED
        } else {
            Facts::FAILED.when(*has_failed)
        };
        let property = Property(*facts | failure, location.clone());
        if self
            .host
            .report_sdk_message(SdkReport::Named(message, &property))
            && *has_failed
        {
            let subject = Subject::Assertion(message.to_string());
            let mut incident =
                named_incident(IncidentKind::Assertion, subject, quote(message), vec![]);
            incident.is_expected = is_expected;
            if !is_expected {
                squall_supervisor::blame_sender(incident.to_string());
            }
            add_context(&mut incident, assertion);
            self.host.report_incident(incident);
        }
        if facts.has(Facts::REACHED) {
            self.host.report_reached(message);
        }
    }
}

/// Adds the location and the details of a failed assertion to its incident.
fn add_context(incident: &mut Incident, assertion: &Assertion) {
    for (word, text) in [("at", &assertion.location), ("in", &assertion.function)] {
        if !text.is_empty() {
            incident.message += &format!(" {word} {text}");
        }
    }
    let details = assertion.details.to_string();
    if !matches!(&*details, "null" | "{}") {
        incident.message += &format!(", with {}", excerpt(&details, BRIEF_DETAILS_MAX));
    }
    if details.chars().count() > BRIEF_DETAILS_MAX {
        incident
            .output
            .push(format!("details: {}", excerpt(&details, DETAILS_MAX)));
    }
}
