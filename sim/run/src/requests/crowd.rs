//! Keeps a service's pools busy with reads while a pair or a cut runs.
//!
//! The references have no crowd, so it sends only reads that change nothing that can be seen.

use super::{sender::Sender, tap::CallTap};
use futures_util::future::join_all;
use squall_scenario::requests::Step;
use std::collections::BTreeMap;

/// The most requests of one client. They bound the cost of a long hold.
const REQUESTS_MAX: usize = 6;

/// The status with which a service limits its clients.
pub(super) const TOO_MANY_REQUESTS: u16 = 429;

pub(super) struct Crowd<'c> {
    sender: &'c Sender<'c>,
    tap: &'c CallTap,
    reads: Vec<Step>,
}

impl<'c> Crowd<'c> {
    /// Sends the reads of the plan twice, and keeps those that succeed without a change.
    pub(super) async fn prepare(
        sender: &'c Sender<'c>,
        tap: &'c CallTap,
        variables: &BTreeMap<String, Option<String>>,
    ) -> Result<Crowd<'c>, String> {
        let after = sender.resend.after.0.iter().filter(|it| it.is_safe());
        let all = Vec::from_iter(after.filter_map(|it| it.filled(variables)));
        let (mut answers, mut reads) = (Vec::new(), Vec::new());
        for step in &all {
            answers.push(sender.send(step).await.answer);
        }
        for (step, first) in all.into_iter().zip(answers) {
            let changes = tap.change_count();
            let second = sender.send(&step).await.answer;
            if (first.status, first.body) != (second.status, second.body) {
                return Err(format!("{} changes with each read", step.name()));
            }
            if second.status.is_success() && tap.change_count() == changes {
                reads.push(step);
            }
        }
        if reads.is_empty() {
            Err("the plan has no read that a crowd could repeat".to_string())
        } else {
            Ok(Crowd { sender, tap, reads })
        }
    }

    /// Returns whether the service has limited any client.
    pub(super) async fn read(&self) -> bool {
        let client = async |number: usize| {
            let steps = self.reads.iter().cycle().skip(number);
            for step in steps.take(REQUESTS_MAX) {
                if self.sender.send(step).await.answer.status.0 == TOO_MANY_REQUESTS {
                    return true;
                }
            }
            false
        };
        self.tap.set_crowded(true);
        let limited = join_all((0..self.sender.resend.crowd.0 as usize).map(client)).await;
        self.tap.set_crowded(false);
        limited.contains(&true)
    }
}
