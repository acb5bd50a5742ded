//! The `requests` section of a scenario, and the `resend` section of its plans.

use super::{
    awaited::Awaited,
    step::{Address, Header, Step},
};
use crate::{
    format_duration,
    language::{Check, arguments, words},
    model::Prose,
    values::{List, Number, UniqueList},
};
use std::{collections::BTreeMap, time::Duration};

/// The number of calls that a round of variations interrupts, for a pair and for a cut.
const NEARBY_CALLS: [u64; 2] = [6, 8];

/// The default `within`, which outlasts jobs that run every minute.
const WITHIN: Duration = Duration::from_secs(65);

/// The times for which the harsher variations linger. The first is below most timeouts of a call.
const LINGERS: [Duration; 2] = [Duration::from_secs(2), Duration::from_secs(10)];

/// The size of a crowd, which exceeds the default size of most pools of connections or threads.
const CROWD: u64 = 32;

arguments! {
    /// The `requests` section.
    pub(crate) struct RequestsSection, "`requests`" {
        /// the endpoints that are not paired, cut or compared, such as `POST /events` or `GET /stats/**`
        except: UniqueList<Prose>,
        /// the time within which reads must converge, and interrupted work must be finished
        within: Duration = WITHIN,
    }
}

words! {
    /// The way in which a request is interrupted at one of its calls.
    pub enum Interruption, "an interruption" {
        /// The call waits while the other request runs.
        HoldCall = "hold-call",
        /// Its reply waits while the other request runs.
        HoldReply = "hold-reply",
        /// The call is lost with its connection.
        LoseCall = "lose-call",
        /// Its reply is lost with its connection.
        LoseReply = "lose-reply",
        /// The caller is killed before the call, and restarts.
        Kill = "kill",
    }
}

impl Interruption {
    /// Returns whether this ends the request, which is then sent once more if it has failed.
    pub fn is_cut(self) -> bool {
        !matches!(self, Interruption::HoldCall | Interruption::HoldReply)
    }
}

arguments! {
    /// The requests that a plan sends in place of its workloads. Without `request`, it only runs the tests.
    pub struct Resend, "`resend`" {
        /// the interruption of `request`. If omitted, it is sent at the same time as `with`
        interrupt: Option<Interruption>,
        /// the number of the call at which that happens, among those that make a change
        call: Number<1, 1_000_000> = Number(1),
        /// whether the calls that only read count too
        count_reads: bool = false,
        /// whether only the lasting changes of background work count instead, for a cut
        background: bool = false,
        /// as in `requests`
        within: Duration = WITHIN,
        /// the longest hold. The times of the plan's faults count from the start of the pair
        hold: Duration = Duration::from_millis(200),
        /// the time for which the hold continues after that, or after `with` has ended
        linger: Duration = Duration::ZERO,
        /// the number of clients that meanwhile repeat those requests of `after` that change nothing
        crowd: Number<0, 1_000> = Number(0),
        /// some requests of the tests, which then prepare the data. They run up to the last, which is not delivered
        tests: List<Awaited>,
        /// the node and the port that receive the requests. With `tests`, the default is the server that they have started
        to: Option<Address>,
        /// the headers of all requests
        headers: List<Header>,
        /// the fields of all responses that differ between correct runs
        varying: List<Prose>,
        /// the requests that prepare the data
        before: List<Step>,
        /// the request that is interrupted
        request: Option<Step>,
        /// the other request of a pair
        with: Option<Step>,
        /// whether `request`, and whether `with`, only reads
        reading: List<Slot>,
        /// the requests whose responses show the result
        after: List<Step>,
        /// whether requests that the failure does not need were removed, so that the plan cannot show a fix. If omitted, that is assumed after `shrink` or `keep`
        reduced: Option<bool>,
        /// as in `requests`. With this key, `verify` also pairs the writes with the tests' other requests
        except: Option<UniqueList<Prose>>,
    }
    check check_resend
}

words! {
    /// One request of a pair.
    pub enum Slot, "a request of the pair" {
        /// The interrupted one.
        Request = "request",
        /// The other one.
        With = "with",
    }
}

fn check_resend(args: &Resend, check: &mut Check<'_>) {
    let is_cut = args.interrupt.is_some_and(Interruption::is_cut);
    let (key, needed) = match (&args.request, &args.with) {
        (None, None) if *args == Resend::empty() => return,
        (None, _) => ("", "`request`"),
        (Some(_), None) if !is_cut => ("request", "`with`, or an `interrupt` that is not a hold"),
        (Some(_), Some(_)) if is_cut => ("with", "a hold as its `interrupt`, if it has `with`"),
        _ if args.background && !is_cut => (
            "background",
            "a cut as its `interrupt`, if it has `background`",
        ),
        _ if args.to.is_none() && args.tests.0.is_empty() => ("", "`to`"),
        _ => return,
    };
    check.error(key, format!("`resend` needs {needed}"));
}

impl Resend {
    pub(crate) fn empty() -> Resend {
        Resend {
            interrupt: None,
            call: Number(1),
            count_reads: false,
            background: false,
            within: WITHIN,
            hold: Duration::from_millis(200),
            linger: Duration::ZERO,
            crowd: Number(0),
            tests: List(vec![]),
            to: None,
            headers: List(vec![]),
            varying: List(vec![]),
            before: List(vec![]),
            request: None,
            with: None,
            reading: List(vec![]),
            after: List(vec![]),
            reduced: None,
            except: None,
        }
    }

    /// Returns the interrupted request, and its partner or its retry.
    pub fn pair(&self) -> Option<[&Step; 2]> {
        let request = self.request.as_ref()?;
        Some([request, self.with.as_ref().unwrap_or(request)])
    }

    /// Returns whether the request of the pair with this index only reads.
    pub fn is_read(&self, index: usize) -> bool {
        self.reading.0.contains(&[Slot::Request, Slot::With][index])
    }

    /// Returns all requests.
    pub fn steps(&self) -> impl Iterator<Item = &Step> + Clone {
        let pair = self.request.iter().chain(&self.with);
        self.before.0.iter().chain(pair).chain(&self.after.0)
    }

    pub(super) fn steps_mut(&mut self) -> impl Iterator<Item = &mut Step> {
        let pair = self.request.iter_mut().chain(&mut self.with);
        self.before
            .0
            .iter_mut()
            .chain(pair)
            .chain(&mut self.after.0)
    }

    /// Returns the request at which the plan takes over from the tests, if they prepare its data.
    pub fn takeover(&self) -> Option<&Awaited> {
        self.tests.0.last()
    }

    /// Returns whether the requests go to a server that the tests have started.
    pub fn has_own_server(&self) -> bool {
        self.takeover().is_some() && self.to.is_none()
    }

    /// Returns all variables, without values.
    pub fn variables(&self) -> BTreeMap<String, Option<String>> {
        let of_tests = self.tests.0.iter().flat_map(|test| &test.keep.0);
        let kept = of_tests.chain(self.steps().flat_map(|step| &step.keep.0));
        BTreeMap::from_iter(kept.map(|keep| (keep.0.clone(), None)))
    }

    /// Returns the requests without their interruption, which is all that undisturbed runs depend on.
    pub fn undisturbed(&self) -> Resend {
        Resend {
            interrupt: self.with.is_none().then_some(Interruption::LoseCall),
            call: Number(1),
            count_reads: false,
            background: false,
            ..self.clone()
        }
    }

    pub(super) fn swapped(mut self) -> Resend {
        std::mem::swap(&mut self.request, &mut self.with);
        for slot in &mut self.reading.0 {
            *slot = if *slot == Slot::With {
                Slot::Request
            } else {
                Slot::With
            };
        }
        self
    }

    /// Returns the number of calls in a round of variations, and the first of the first round.
    fn window(&self) -> [u64; 2] {
        let calls = NEARBY_CALLS[usize::from(self.with.is_none())];
        [calls, self.call.0.saturating_sub(calls / 2).max(1)]
    }

    /// Returns the number of rounds of variations that cover all calls up to the plan's own.
    pub fn least_rounds(&self) -> u64 {
        let [calls, start] = self.window();
        1 + (start - 1).div_ceil(calls)
    }

    /// Returns the same requests with another interruption. A round of 24 indexes has each kind at
    /// several calls, for both requests of a pair. The first has the calls near the plan's own, and
    /// the others go through the rest in order.
    pub fn variation(&self, index: u64, may_kill: bool) -> Resend {
        use Interruption::{HoldCall, HoldReply, Kill, LoseCall, LoseReply};
        let kinds: &[_] = match self.with {
            Some(_) => &[HoldCall, HoldReply, HoldCall, HoldReply],
            None => &[LoseCall, LoseReply, if may_kill { Kill } else { LoseReply }],
        };
        let count = kinds.len() as u64;
        let [calls, start] = self.window();
        let (mut varied, start) = if self.with.is_some() && index % count >= 2 {
            (self.clone().swapped(), 1)
        } else {
            (self.clone(), start)
        };
        varied.call = Number(match index / count {
            turn if turn < calls => start + turn,
            turn if turn - calls + 1 < start => turn - calls + 1,
            turn => turn + 1,
        });
        varied.count_reads = varied.is_read(0) || (self.count_reads && !self.is_read(0));
        varied.interrupt = Some(kinds[(index % count) as usize]);
        varied
    }

    /// Returns the same interruption under the conditions that defeat a fix which rests on a timer or
    /// on an idle pool.
    pub fn harsher(&self) -> Vec<Resend> {
        let lingering = LINGERS.map(|linger| Resend {
            linger,
            ..self.clone()
        });
        let crowded = Resend {
            crowd: Number(CROWD),
            ..self.clone()
        };
        let lingering = lingering.into_iter().filter(|_| self.with.is_some());
        // The calls of the crowd would be counted.
        let has_reads = !self.count_reads && self.after.0.iter().any(Step::is_safe);
        lingering.chain(has_reads.then_some(crowded)).collect()
    }

    /// Returns a phrase such as ``the interruption `kill` at call 2 of POST /orders``.
    pub fn describe_interruption(&self) -> String {
        let condition = match self.crowd.0 {
            0 if self.linger.is_zero() => String::new(),
            0 => format!(", held for {} more", format_duration(self.linger)),
            crowd => format!(", while {crowd} other clients read"),
        };
        match self.interrupt.zip(self.request.as_ref()) {
            Some((how, step)) => format!(
                "the interruption `{}` at call {} of {}{condition}",
                how.name(),
                self.call.0,
                step.name()
            ),
            None => "another timing".to_string(),
        }
    }

    /// Returns the same requests, interrupted this number of calls earlier or at the first one.
    pub fn earlier(&self, calls: u64) -> Resend {
        Resend {
            call: Number(self.call.0.saturating_sub(calls).max(1)),
            ..self.clone()
        }
    }

    /// Returns the same requests without the one at `index` among those before and after the pair.
    /// Returns `None` if there is no such request, or if another needs its variables.
    pub(crate) fn without(&self, index: usize) -> Option<Resend> {
        let mut shorter = self.clone();
        shorter.reduced = Some(true);
        let removed = match index.checked_sub(self.before.0.len()) {
            None => shorter.before.0.remove(index),
            Some(index) => (index < self.after.0.len()).then(|| shorter.after.0.remove(index))?,
        };
        let earlier = self
            .steps()
            .take_while(|step| **step != removed)
            .flat_map(|step| &step.keep.0);
        let lost = removed
            .keep
            .0
            .iter()
            .filter(|keep| !earlier.clone().any(|other| other.0 == keep.0));
        let lost = BTreeMap::from_iter(lost.map(|keep| (keep.0.clone(), None)));
        let is_needed = shorter.steps().any(|step| step.filled(&lost).is_none());
        (!is_needed).then_some(shorter)
    }
}
