//! Recovers the identity of a failure from text. Histories up to format 6, the records of sweeps and
//! a verdict without its history hold nothing else.

use crate::{
    Incident, IncidentKind,
    assertions::unquote,
    identity::{CAUSE, FUNCTION, Identity, Subject},
};

/// Returns the name at the start of `message`, which may contain this `punctuation`.
fn leading_name<'m>(message: &'m str, punctuation: &str) -> &'m str {
    let mut words = message.split(|c: char| !c.is_ascii_alphanumeric() && !punctuation.contains(c));
    words.next().unwrap_or_default()
}

/// Returns the message in `summary` if that has the form `HOST PHRASE: MESSAGE`.
fn message_after<'s>(summary: &'s str, phrase: &str) -> Option<&'s str> {
    let (_, rest) = summary.split_once(' ')?;
    rest.strip_prefix(phrase)?.strip_prefix(": ")
}

impl Identity {
    /// Splits the cause and the function off an error message.
    pub fn from_stored_error(message: &str) -> Identity {
        let (message, function) = Incident::split_function(message);
        let parts = message.split_once(CAUSE);
        let (error, cause) = parts.map_or((message, None), |(error, cause)| (error, Some(cause)));
        Identity::error(
            error.into(),
            cause.map(Into::into),
            function.map(Into::into),
        )
    }

    /// Recovers the identity from the summary of a violation.
    pub fn from_stored_summary(summary: &str) -> Identity {
        let named = Incident::parse_assertion(summary)
            .map(Subject::Assertion)
            .or_else(|| Incident::parse_failed_check(summary).map(|it| Subject::Check(it.into())))
            .or_else(|| {
                Incident::parse_failed_command(summary).map(|it| Subject::Command(it.into()))
            });
        let mut identity = named.map_or_else(|| Identity::from_stored_error(summary), Into::into);
        if let Subject::Error(text) = &mut identity.subject
            && let Some((_, error)) = text.split_once(": ")
        {
            *text = error.to_string();
        }
        identity
    }

    /// Recovers the identity from the message of an incident.
    pub(crate) fn from_stored_incident(kind: IncidentKind, message: &str) -> Identity {
        let named = match kind {
            IncidentKind::Assertion => unquote(message).map(Subject::Assertion),
            IncidentKind::FailedCheck => Some(Subject::Check(leading_name(message, "-_").into())),
            IncidentKind::FailedCommand => {
                Some(Subject::Command(leading_name(message, "-_./").into()))
            }
            _ => None,
        };
        named.map_or_else(|| Identity::from_stored_error(message), Into::into)
    }
}

impl Incident {
    /// The text between the message of an exit or a crash and the error that led to it. That error
    /// adds a part to the fingerprint.
    pub const ROOT_CAUSE: &str = CAUSE;

    /// The text between the message of a crash and the function in which it occurred. That function
    /// is the last part of the fingerprint.
    pub const FUNCTION: &str = FUNCTION;

    /// Splits the [failing function](Incident::FUNCTION) off a message.
    pub fn split_function(message: &str) -> (&str, Option<&str>) {
        let parts = message.rsplit_once(FUNCTION);
        parts.map_or((message, None), |(rest, function)| (rest, Some(function)))
    }

    /// Returns the check's name if `summary` is a host's name followed by a displayed
    /// [`IncidentKind::FailedCheck`].
    pub fn parse_failed_check(summary: &str) -> Option<&str> {
        Some(leading_name(
            message_after(summary, "failed a check")?,
            "-_",
        ))
    }

    /// Like [`Incident::parse_failed_check`], for an [`IncidentKind::FailedCommand`].
    pub fn parse_failed_command(summary: &str) -> Option<&str> {
        let message = message_after(summary, "ran a failing command")?;
        Some(leading_name(message, "-_./"))
    }

    /// Returns the assertion's message if `summary` is a host's name followed by a displayed
    /// [`IncidentKind::Assertion`].
    pub fn parse_assertion(summary: &str) -> Option<String> {
        unquote(message_after(summary, "violated an assertion")?)
    }
}
