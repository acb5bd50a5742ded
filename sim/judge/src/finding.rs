//! A violation, with the fields that identify it.

use crate::{Verdict, Witness, symptom::Symptom};
use squall_history::{Identity, Party, Subject};

/// One violation. Its fingerprint depends on `checker`, `kind`, `subject`, `cause` and `function`,
/// and never on `symptom` or the text in `witness`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Finding {
    /// The name of the checker.
    pub checker: &'static str,
    /// The kind of violation, such as `failed-test`.
    pub kind: &'static str,
    /// The node or the client whose program failed.
    pub host: Option<Party>,
    /// The check, command, assertion or error. It is `None` if the kind alone identifies the failure.
    pub subject: Option<Subject>,
    /// The underlying error.
    pub cause: Option<String>,
    /// The function that crashed.
    pub function: Option<String>,
    /// See [`Identity::first_error`].
    pub first_error: Option<String>,
    /// See [`Identity::condition`].
    pub condition: Option<String>,
    /// See [`Identity::test`].
    pub test: Option<String>,
    /// See [`Identity::former`].
    pub former: Vec<Identity>,
    /// The way in which a result is wrong, if that can be proved.
    pub symptom: Option<Symptom>,
    /// The evidence that reports show.
    pub witness: Witness,
}

impl Finding {
    /// Creates a finding that its kind alone identifies.
    pub fn new(checker: &'static str, witness: Witness) -> Finding {
        Finding {
            checker,
            kind: witness.kind,
            host: None,
            subject: None,
            cause: None,
            function: None,
            first_error: None,
            condition: None,
            test: None,
            former: Vec::new(),
            symptom: Symptom::stated(checker, &witness),
            witness,
        }
    }

    /// Sets the subject, and the other parts of `identity`.
    #[must_use]
    pub fn with_identity(self, identity: Identity) -> Finding {
        Finding {
            subject: Some(identity.subject),
            cause: identity.cause,
            function: identity.function,
            first_error: identity.first_error,
            condition: identity.condition,
            test: identity.test,
            former: identity.former,
            ..self
        }
    }

    /// Returns this finding with each of its [former](Identity::former) identities. Those include its
    /// [damage](Witness::damage), which releases up to 0c36d01e reported in place of the guilty step.
    pub fn former_findings(&self) -> impl Iterator<Item = Finding> {
        let damage = self.witness.damage();
        let damage = damage.map(|damage| Finding::new(self.checker, damage.clone()));
        let renamed = self.former.iter().map(|identity| {
            let mut former = self.clone().with_identity(identity.clone());
            former.witness.summary = identity.to_string();
            former.describe_crash();
            former
        });
        renamed.chain(damage)
    }

    /// Sets the symptom, if this is a crash whose first error is known.
    pub(crate) fn describe_crash(&mut self) {
        if let Some((host, error)) = self.host.zip(self.first_error.as_ref()) {
            self.symptom = Some(Symptom::of_crash(host, self.function.as_deref(), error));
        }
    }

    /// Returns the message of the assertion that failed, if this is about one.
    pub fn assertion(&self) -> Option<&str> {
        match &self.subject {
            Some(Subject::Assertion(message)) => Some(message),
            _ => None,
        }
    }

    /// Returns whether an assertion or an invariant has failed. Each of those is a separate bug.
    pub fn is_named_property(&self) -> bool {
        matches!(
            self.subject,
            Some(Subject::Assertion(_) | Subject::Invariant(_) | Subject::Expectation(_))
        )
    }
}

impl From<Finding> for Verdict {
    fn from(finding: Finding) -> Verdict {
        finding.witness.into()
    }
}
