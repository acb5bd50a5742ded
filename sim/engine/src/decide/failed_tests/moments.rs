//! Finds the moments of an execution from which an experiment can differ, and the cuts that
//! reproduce an outage without its fault.

use squall_collections::DynSort;
use squall_history::{ExecutionRecord, Period, Reply, SimTime};
use squall_run::{Cut, CutKind};
use std::{ops::Range, time::Duration};

/// The time by which a change precedes an event, so that the scheduler cannot reorder them.
pub(super) const LEAD: Duration = Duration::from_micros(2);

/// The length of a cut that only resets connections.
pub(super) const RESET: Duration = Duration::from_micros(10);

/// The event that follows a [`Moment`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// The first responses, from a service that may not have recovered.
    Start,
    /// Responses, after an outage or during a fault.
    Responses,
    Outage,
    /// A restart that the commands do not see.
    UnseenRestart,
}

/// The start of a stretch of an execution that a freeze can hide.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment<'e> {
    pub(super) next: Next,
    /// The time of the freeze.
    pub(super) at: SimTime,
    /// The time from which faults must be removed to spare the stretch. Earlier responses stay the same.
    pub(super) spared: SimTime,
    /// The time by which all faults that affect the stretch have started.
    pub(super) until: SimTime,
    /// The period to which the stretch belongs.
    pub(super) period: &'e Period,
}

/// Returns the moments of `execution` in order. `frozen` holds the run's unseen restarts.
pub(super) fn moments<'e>(
    execution: &'e ExecutionRecord,
    frozen: &[Range<SimTime>],
) -> Vec<Moment<'e>> {
    let is_seen = |at: &SimTime| {
        !(frozen.iter()).any(|freeze| (freeze.start - LEAD..=freeze.end).contains(at))
    };
    let faults = Vec::from_iter(execution.faults.iter().copied().filter(is_seen));
    let mut all = Vec::new();
    let mut previous = None::<&Period>;
    for period in &execution.periods {
        let since = previous.map_or(execution.start, |previous| previous.last);
        let end = if period.is_outage() {
            period.until
        } else {
            period.last.max(period.until)
        };
        let within = |at: &SimTime| since < *at && *at <= end;
        let own = Vec::from_iter(faults.iter().copied().filter(within));
        let restarts = (frozen.iter())
            .filter(|freeze| within(&freeze.start) && !interrupts(execution, freeze));
        let moment = |next, at: SimTime, spared: SimTime, until: SimTime| Moment {
            next,
            at: (at - LEAD).max(execution.start),
            spared: (spared - LEAD).max(execution.start),
            until: until + LEAD,
            period,
        };
        let first = all.len();
        all.extend(restarts.map(|freeze| Moment {
            at: SimTime(freeze.start.0 - 1),
            spared: SimTime(freeze.start.0 - 1),
            ..moment(Next::UnseenRestart, freeze.start, freeze.start, freeze.end)
        }));
        if period.is_outage() {
            // A connection that an unseen restart has closed is part of that restart.
            if all.len() == first || !own.is_empty() {
                let fault = own.first().copied();
                let read = previous.map(|previous| previous.until);
                // A pool checks its connections before a request, so the freeze must precede that.
                let idle = fault.max(read).unwrap_or(period.from).min(period.from);
                let spared = fault.or(read).unwrap_or(period.from);
                all.push(moment(Next::Outage, idle, spared, end));
            }
        } else {
            let later = Vec::from_iter(own.into_iter().filter(|start| {
                // A fault just before an outage belongs to that outage.
                (previous.is_none() || *start > period.from)
                    && (*start <= period.last || execution.periods.last() == Some(period))
            }));
            let ends = |index: usize| later.get(index).map_or(end, |start| *start - 2 * LEAD);
            if let Some(outage) = previous {
                // A timeout must fire before the freeze, even if the next request follows at once.
                let is_close = outage.has(Reply::Unanswered) && period.from < outage.until + RESET;
                let at = period.from + if is_close { 2 * LEAD } else { Duration::ZERO };
                all.push(moment(Next::Responses, at, at, ends(0).max(at)));
            } else if execution.starts_disturbed
                && later.first().is_none_or(|start| *start > period.from)
            {
                all.push(moment(Next::Start, period.from, period.from, ends(0)));
            }
            let faults = later.iter().enumerate();
            all.extend(faults.map(|(n, at)| moment(Next::Responses, *at, *at, ends(n + 1))));
        }
        previous = Some(period);
    }
    all.dyn_sort_by_key(|moment| moment.at);
    all.dedup_by_key(|moment| (moment.at, moment.next));
    all
}

/// Returns whether an unseen restart has cut off a request in flight, such as a stream. It is then an
/// ordinary outage.
fn interrupts(execution: &ExecutionRecord, frozen: &Range<SimTime>) -> bool {
    let mut signs = execution.periods.iter().flat_map(|period| &period.signs);
    signs.any(|sign| {
        sign.reply != Reply::Error && sign.from < frozen.start && sign.until >= frozen.end
    })
}

/// Returns whether an outage consists of one request that lost its connection.
pub(super) fn is_one_reset(period: &Period) -> bool {
    period.from == period.last && period.signs.iter().all(|sign| sign.reply == Reply::Lost)
}

/// Returns the cuts that give the commands the outage that follows `moment`, for `extra` time longer.
/// The first request either never arrives, or loses its reply.
pub(super) fn cuts(moment: &Moment<'_>, loses_reply: bool, extra: Duration) -> Vec<Cut> {
    let period = moment.period;
    let mut cuts = Vec::<Cut>::new();
    for (index, sign) in period.signs.iter().enumerate() {
        let kind = match sign.reply {
            Reply::Unanswered => CutKind::Silence,
            _ => CutKind::Refuse,
        };
        let loses_reply = loses_reply && index == 0;
        let until = sign.until + extra;
        if let Some(cut) = (cuts.iter_mut()).find(|cut| (cut.node, cut.kind) == (sign.node, kind)) {
            cut.until = cut.until.max(until);
            continue;
        }
        // Without the fault, the request may be sent a little earlier.
        let from = if index == 0 && !loses_reply && sign.reply == Reply::Refused {
            (sign.from - LEAD).min(moment.spared.max(moment.at + LEAD))
        } else {
            sign.from - LEAD
        };
        cuts.push(Cut {
            node: sign.node,
            from,
            until: if is_one_reset(period) {
                from + RESET + extra
            } else {
                until
            },
            kind,
            loses_reply,
            port: sign.port.filter(|_| loses_reply),
        });
    }
    cuts
}
