//! Pairs the statements on a connection with their responses, to find the changes that do not last.
//!
//! A client can send many statements before the first response. The effect of a call is therefore a
//! prediction, which assumes that all of those succeed. Outcomes rest only on the responses.

use crate::statement::{Change, Outcome, Response, Role, Statement};
use std::collections::{BTreeSet, VecDeque};

/// The effect of a call on its dependency, if it succeeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CallEffect {
    /// It changes nothing.
    Read,
    /// It makes a change within a transaction.
    Staged,
    /// It makes a change that lasts, or commits a transaction that has made one.
    Lasting,
}

/// The number of a statement on its connection.
pub type StatementId = u64;

struct Sent {
    id: StatementId,
    statement: Statement,
}

/// The transaction that is open once all statements have succeeded.
#[derive(Default)]
struct Expected {
    /// The start of its first write.
    first_write: Option<String>,
    has_certain_write: bool,
}

#[derive(Default)]
pub(crate) struct Transactions {
    next_id: StatementId,
    expected: Option<Expected>,
    /// The statements without a response.
    awaited: VecDeque<Sent>,
    /// True during a transaction that a statement has begun, as opposed to an implicit one.
    is_open: bool,
    /// The writes that last only if the transaction does.
    staged: Vec<Sent>,
    /// The statements that a transaction has accepted, in the order of the results of its commit.
    accepted: Vec<StatementId>,
    savepoints: Vec<(String, StatementId)>,
    /// True after an error that makes the server skip statements.
    is_skipping: bool,
    /// True once responses cannot be paired with statements.
    is_blind: bool,
    /// The starts of the writes outside a transaction that have once found no row, as a poll for work does.
    polls: BTreeSet<String>,
    /// The outcomes that the caller has not taken yet.
    pub(crate) outcomes: Vec<(StatementId, Outcome)>,
}

impl Transactions {
    /// Returns the start of the first write of the open transaction.
    pub(crate) fn first_write(&self) -> Option<&str> {
        self.expected.as_ref()?.first_write.as_deref()
    }

    /// Returns whether such a statement has earlier found nothing to do.
    pub(crate) fn is_poll(&self, statement: &Statement) -> bool {
        self.polls.contains(&statement.start)
    }

    /// Returns whether any change that `statement` makes or commits may just as well be a read.
    pub(crate) fn is_guess(&self, statement: &Statement) -> bool {
        match (&statement.role, &self.expected) {
            (Role::End { .. }, Some(expected)) => !expected.has_certain_write,
            _ => statement.is_guess,
        }
    }

    /// Follows a statement, and adds its change to `changes`. Returns its effect, unless it is routine.
    pub(crate) fn send(
        &mut self,
        mut statement: Statement,
        changes: &mut Vec<(StatementId, Change)>,
    ) -> Option<CallEffect> {
        let (id, effect) = (self.next_id, self.predict(&statement));
        self.next_id += 1;
        if statement.role == Role::Unpaired {
            self.receive(Response::Unknown);
        }
        if let Some(mut change) = statement.change.take() {
            if let Change::Store(store) = &mut change {
                store.is_certain &= !self.is_blind;
            }
            changes.push((id, change));
        }
        if !self.is_blind && statement.role != Role::Data {
            self.awaited.push_back(Sent { id, statement });
        }
        effect
    }

    fn predict(&mut self, statement: &Statement) -> Option<CallEffect> {
        match (&statement.role, &mut self.expected) {
            (Role::Read, _) => Some(CallEffect::Read),
            (Role::Write | Role::Data, None) => Some(CallEffect::Lasting),
            (Role::Write | Role::Data, Some(expected)) => {
                (expected.first_write).get_or_insert_with(|| statement.start.clone());
                expected.has_certain_write |= !statement.is_guess;
                Some(CallEffect::Staged)
            }
            (Role::Begin, expected) => {
                expected.get_or_insert_default();
                None
            }
            (Role::End { commits, chains }, expected) => {
                let ended = std::mem::replace(expected, chains.then(Expected::default));
                // Some databases begin a transaction without a statement.
                let has_writes = ended.is_none_or(|ended| ended.first_write.is_some());
                (*commits && has_writes).then_some(CallEffect::Lasting)
            }
            (Role::Savepoint(_) | Role::Release(_) | Role::RollbackTo(_), _)
            | (Role::Routine | Role::Sync | Role::Unpaired, _) => None,
        }
    }

    /// Follows a response.
    pub(crate) fn receive(&mut self, response: Response) {
        if self.is_blind {
            return;
        }
        match response {
            Response::Unknown => return self.go_blind(),
            Response::Ready { is_in_transaction } => self.synchronize(is_in_transaction),
            Response::Aborted => self.abort(),
            Response::Rejected | Response::Provisional { .. } | Response::Final { .. } => {
                let Some(sent) = self.next_awaited() else {
                    return self.go_blind();
                };
                self.complete(sent, response);
            }
        }
        if self.awaited.is_empty() {
            let first_write = self.staged.first().map(|sent| sent.statement.start.clone());
            let has_certain_write = self.staged.iter().any(|sent| !sent.statement.is_guess);
            self.expected = self.is_open.then_some(Expected {
                first_write,
                has_certain_write,
            });
        }
    }

    /// Follows the client's close of the connection, which rolls back an open transaction.
    pub(crate) fn close(&mut self) {
        if self.is_open && self.awaited.is_empty() {
            self.end(Some(Outcome::Void));
        }
    }

    fn next_awaited(&mut self) -> Option<Sent> {
        self.awaited
            .pop_front_if(|sent| sent.statement.role != Role::Sync)
    }

    fn complete(&mut self, sent: Sent, response: Response) {
        let is_empty = matches!(
            response,
            Response::Provisional { is_empty: true } | Response::Final { is_empty: true, .. }
        );
        let is_rejected = response == Response::Rejected;
        match (&sent.statement.role, response) {
            (&Role::End { commits, chains }, response) => {
                if let Response::Final { parts, .. } = response {
                    self.settle_queued(&parts);
                }
                self.end((!commits || is_empty || is_rejected).then_some(Outcome::Void));
                self.is_open = chains;
            }
            // A command that could not be queued has not begun to run.
            (_, Response::Rejected) if self.is_open => {
                self.outcomes.push((sent.id, Outcome::Void));
            }
            (_, response @ Response::Rejected) => _ = self.settle(&sent, &response),
            (Role::Begin, _) => self.is_open = true,
            (Role::Savepoint(name), _) => self.savepoints.push((name.clone(), sent.id)),
            (Role::Release(name), _) => {
                if let Some(index) = self.savepoint(name) {
                    self.savepoints.truncate(index);
                }
            }
            (Role::RollbackTo(name), _) => match self.savepoint(name) {
                Some(index) => {
                    self.savepoints.truncate(index + 1);
                    self.roll_back_to_savepoint();
                }
                None => self.go_blind(),
            },
            (_, response @ Response::Provisional { .. }) => {
                let is_void = self.settle(&sent, &response) == Some(Outcome::Void);
                if is_empty && !self.is_open && sent.statement.role == Role::Write {
                    self.polls.insert(sent.statement.start.clone());
                }
                self.accepted.push(sent.id);
                if !is_void && sent.statement.role == Role::Write {
                    self.staged.push(sent);
                }
            }
            (_, response) => _ = self.settle(&sent, &response),
        }
    }

    /// Reports and returns what the response to a statement shows of its own change.
    fn settle(&mut self, sent: &Sent, response: &Response) -> Option<Outcome> {
        let outcome = match response {
            Response::Provisional { is_empty } | Response::Final { is_empty, .. } => {
                sent.statement.if_empty.filter(|_| *is_empty)?
            }
            Response::Rejected | Response::Aborted => sent.statement.if_failed,
            Response::Ready { .. } | Response::Unknown => Outcome::Doubtful,
        };
        self.outcomes.push((sent.id, outcome));
        Some(outcome)
    }

    /// Follows the results of the commands that a commit has run.
    fn settle_queued(&mut self, results: &[Response]) {
        let staged = std::mem::take(&mut self.staged);
        for sent in &staged {
            let position = self.accepted.binary_search(&sent.id).ok();
            if let Some(result) = position.and_then(|position| results.get(position)) {
                self.settle(sent, result);
            }
        }
        self.staged = staged;
    }

    fn savepoint(&self, name: &str) -> Option<usize> {
        self.savepoints.iter().rposition(|(own, _)| own == name)
    }

    /// Undoes the writes since the last savepoint, or all of them if there is none.
    fn roll_back_to_savepoint(&mut self) {
        let since = self.savepoints.last().map_or(0, |(_, id)| *id);
        let kept = self.staged.partition_point(|sent| sent.id < since);
        let undone = self.staged.drain(kept..);
        self.outcomes
            .extend(undone.map(|sent| (sent.id, Outcome::Void)));
    }

    /// Ends the transaction. Its writes get `outcome`, or last if there is none.
    fn end(&mut self, outcome: Option<Outcome>) {
        for sent in self.staged.drain(..) {
            self.outcomes
                .extend(outcome.map(|outcome| (sent.id, outcome)));
        }
        self.accepted.clear();
        self.savepoints.clear();
        self.is_open = false;
    }

    /// Follows an error. Without a statement, it is that of a preparation or of an implicit commit.
    fn abort(&mut self) {
        self.is_skipping = true;
        match self.next_awaited() {
            Some(sent) if matches!(sent.statement.role, Role::End { .. }) => {
                self.end(Some(Outcome::Void));
            }
            // Even a procedure cannot commit within a transaction.
            Some(sent) if self.is_open => self.outcomes.push((sent.id, Outcome::Void)),
            Some(sent) => _ = self.settle(&sent, &Response::Aborted),
            None => {}
        }
        self.roll_back_to_savepoint();
    }

    fn synchronize(&mut self, is_in_transaction: bool) {
        let outcome = if std::mem::take(&mut self.is_skipping) {
            Outcome::Void
        } else {
            Outcome::Doubtful
        };
        while let Some(sent) = self.next_awaited() {
            self.outcomes.push((sent.id, outcome));
        }
        self.awaited.pop_front();
        if !is_in_transaction {
            // A transaction that has ended without a commit or a rollback may be a prepared one.
            self.end(self.is_open.then_some(Outcome::Doubtful));
        }
        self.is_open = is_in_transaction;
    }

    fn go_blind(&mut self) {
        self.is_blind = true;
        self.end(Some(Outcome::Doubtful));
        let awaited = self.awaited.drain(..);
        self.outcomes
            .extend(awaited.map(|sent| (sent.id, Outcome::Doubtful)));
    }
}
