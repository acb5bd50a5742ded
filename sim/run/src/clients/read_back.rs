//! Reads the data back after the load, and then polls for data that should arrive or expire.

use crate::{
    clients::session::Session, pack::Client, recovery::timeouts::thinned,
    service_events::FinalReadPlan, thresholds::UNSERVED_FINAL_READS_MAX,
};
use squall_env::Env;
use squall_history::{EntryKind, Event, Op, OpResponse, Setback, SimTime};
use squall_judge::{DELIVERED_LATE, FINAL_READ_FAILED, RECOVERED_LATE};
use std::time::Duration;

/// The interval between polls for data that should expire.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The shortest pause between two attempts of a read.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// One round of final reads.
pub(crate) struct ReadBack {
    pub(crate) plan: FinalReadPlan,
    /// The time until which a read is retried.
    pub(crate) deadline: SimTime,
    /// The number of failed attempts that must precede the deadline, so that every node is tried:
    /// removed members may be up but unable to serve.
    pub(crate) nodes_total: u32,
    /// False if the round has no polls.
    pub(crate) polls: bool,
    /// True if an earlier round has succeeded, so that this one ends at its first failure.
    pub(crate) is_repeat: bool,
}

fn note<E: Env>(session: &Session<E>, event: Event) {
    (session.shared.history).write(EntryKind::Event { event, node: None });
}

fn repeats<E: Env>(session: &Session<E>, read: &Op, response: &OpResponse) -> bool {
    session.shared.lock().final_reads.repeats(read, response)
}

impl ReadBack {
    /// Performs the round. Returns the way in which a repeated one has failed, if it has.
    pub(crate) async fn perform<E: Env>(
        self,
        session: &Session<E>,
        client: &mut dyn Client,
    ) -> Option<Setback> {
        let setback = self.read(session, client).await;
        if setback.is_none() && self.polls {
            self.poll(session, client).await;
        }
        setback
    }

    async fn read<E: Env>(&self, session: &Session<E>, client: &mut dyn Client) -> Option<Setback> {
        let (shared, history) = (&session.shared, &session.shared.history);
        let grace = shared.read_grace();
        let is_unserved = {
            let progress = shared.lock();
            progress.healed.is_some() && !progress.all_served()
        };
        let (mut untried, mut deadline) = (self.nodes_total, self.deadline);
        let mut failures = 0;
        for (index, read) in self.plan.reads.iter().enumerate() {
            if is_unserved && failures == UNSERVED_FINAL_READS_MAX {
                break;
            }
            let mut first_failure: Option<SimTime> = None;
            loop {
                if let Some(response) = session.perform(client, read).await {
                    let was_slow = |at| history.now().since(at) > grace;
                    if first_failure.take().is_some_and(was_slow)
                        && !shared.thinned_pause().is_zero()
                    {
                        note(session, RECOVERED_LATE);
                    }
                    // Many keys or slow links must not use up the time for retries.
                    deadline = deadline.max(history.now() + grace);
                    if repeats(session, read, &response) {
                        continue;
                    }
                    failures = 0;
                    break;
                }
                if history.now() >= deadline && untried == 0 {
                    match (self.is_repeat, index) {
                        (true, 0) => return Some(Setback::NotServed),
                        (true, _) => return Some(Setback::Unreadable(read.to_string())),
                        (false, _) => note(session, FINAL_READ_FAILED),
                    }
                    failures += 1;
                    break;
                }
                untried = untried.saturating_sub(1);
                let now = history.now();
                let mut pause = thinned(now.since(*first_failure.get_or_insert(now)));
                if !self.is_repeat {
                    pause = pause.min(shared.thinned_pause());
                }
                E::sleep(pause.min(deadline.since(now)).max(RETRY_PAUSE)).await;
            }
        }
        None
    }

    async fn poll<E: Env>(self, session: &Session<E>, client: &mut dyn Client) {
        let (shared, history, plan) = (&session.shared, &session.shared.history, self.plan);
        let follows_reads = shared.lock().final_reads.polls_follow_reads();
        let mut polls = if follows_reads {
            shared.lock().final_reads.looks()
        } else {
            plan.polls
        };
        let poll_deadline = history.now() + plan.poll_timeout;
        let mut is_overtime = false;
        while !polls.is_empty() {
            let round_start = history.now();
            for poll_op in &polls {
                while let Some(response) = session.perform(client, poll_op).await
                    && repeats(session, poll_op, &response)
                {}
            }
            let remaining = shared.lock().final_reads.looks();
            polls.retain(|poll_op| remaining.contains(poll_op));
            // A read that may catch up gets the whole timeout, even if a round is slow.
            let polled_at = if follows_reads {
                round_start
            } else {
                history.now()
            };
            if polled_at > poll_deadline {
                polls.retain(|it| shared.lock().final_reads.deserves_overtime(it));
                if is_overtime && polls.is_empty() {
                    note(session, DELIVERED_LATE);
                }
                if polls.is_empty() || polled_at > poll_deadline + plan.overtime {
                    break;
                }
                is_overtime = true;
            }
            E::sleep(POLL_INTERVAL.max(thinned(polled_at.since(poll_deadline)))).await;
        }
    }
}
