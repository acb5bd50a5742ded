//! The `preempt` fault, which stalls single threads of a binary between their instructions.

use super::{
    Aim, Draw, Family, Fault, FaultFacts, Kind, KindInfo, PlannedAction, PlannedEffects, Reduce,
    Requirement,
};
use crate::{
    Decoder, Profile, Service,
    effect::{ClusterView, Effect},
    language::{Arguments, Value, arguments, as_text, word_value},
    target::{NodeTarget, Target},
    values::{List, Number, SampledSpan, Set, Span},
    yaml::{Diagnostic, Node},
};
use serde_json::json;
use squall_effect::{
    Order, Preemption,
    StallPoint::{self, Atomics, Calls, Coverage, Locks, Stores},
};
use squall_history::{Hold, SeededStream};
use std::time::Duration;

const DEFAULT_PLACES: [StallPoint; 3] = [Locks, Atomics, Coverage];

const DEFAULT_STALL: SampledSpan = SampledSpan(Span {
    min: Duration::from_micros(100),
    max: Duration::from_millis(25),
});

arguments! {
    /// Stalls single threads in the middle of their code, as a busy computer does, to expose races.
    /// It needs a system file. Except in chains, a swarm draws it only if `kinds` names it.
    pub(crate) struct Preempt => PlannedPreempt, "a `preempt` fault" {
        /// the nodes whose threads are stalled
        target: NodeTarget,
        /// the kinds of place at which a thread may be stalled
        at: Set<StallPoint> = Set(DEFAULT_PLACES.to_vec()),
        /// the length of a stall, drawn for each one
        stall: SampledSpan = DEFAULT_STALL,
        /// limits the stalls to the functions whose names contain a match
        functions: Option<FunctionPattern>,
        /// the exact places, which replace `at` and `functions`; an empty list only profiles a test
        hold: Option<List<HeldPlace>>,
        /// the duration of the fault
        duration ["for"]: Span,
    }
    check |args, check| {
        if args.at.0.is_empty() {
            check.error("at", "`at` must list at least one kind of place").help =
                Some("omit it for `[locks, atomics, coverage]`".to_string());
        }
        if args.hold.is_some() && (args.functions.is_some() || args.at.0 != DEFAULT_PLACES) {
            check.error("hold", "`hold` cannot be combined with `at` or `functions`").help =
                Some("remove one of them".to_string());
        }
        if args.stall.0.min.is_zero() {
            check.error("stall", "`stall` must be greater than 0");
        }
    }
}

arguments! {
    /// A place at which threads wait until no other thread can run.
    pub(crate) struct HeldPlace, "a hold" {
        /// the place
        at: PlaceName,
        /// the number of the only arrival to hold
        arrival: Option<Number<1, 100_000>>,
        /// the time for which the hold continues even if no other thread can run
        wait: Option<Duration>,
        /// whether that time may outlast the sleeps and timeouts of a test
        late: bool = false,
        /// the places to report if another thread reaches them meanwhile
        rivals: List<PlaceName> = List(vec![]),
    }
    check |args, check| {
        if args.late && args.wait.is_none() {
            check.error("late", "`late` needs `wait`").help =
                Some("add the time by which the thread is late, as in `wait: 5ms`".to_string());
        }
    }
}

impl From<Hold> for HeldPlace {
    fn from(hold: Hold) -> HeldPlace {
        HeldPlace {
            at: PlaceName(hold.at),
            arrival: hold.arrival.map(|arrival| Number(arrival.into())),
            wait: hold.wait,
            late: hold.is_late,
            rivals: List(hold.rivals.into_iter().map(PlaceName).collect()),
        }
    }
}

impl From<&HeldPlace> for Hold {
    fn from(place: &HeldPlace) -> Hold {
        Hold {
            at: place.at.0.clone(),
            arrival: place.arrival.map(|arrival| arrival.0 as u32),
            wait: place.wait,
            is_late: place.late,
            rivals: place.rivals.0.iter().map(|rival| rival.0.clone()).collect(),
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct PlaceName(String);

impl PlaceName {
    /// Adds `distance` to the line of an interpreted place, or else to the place's number.
    fn moved(&self, distance: i64) -> Option<PlaceName> {
        let in_line = self.0.rsplit_once('#').map_or(&*self.0, |(line, _)| line);
        [(in_line, ':'), (&self.0, '#')]
            .into_iter()
            .find_map(|(text, separator)| {
                let (start, number) = text.rsplit_once(separator)?;
                let number = number.parse::<u64>().ok()?.saturating_add_signed(distance);
                Some(PlaceName(format!(
                    "{start}{separator}{number}{}",
                    &self.0[text.len()..]
                )))
            })
    }
}

impl Value for PlaceName {
    as_text!("a place, such as `main.put#3`", json!({ "type": "string" }));

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Some(PlaceName(decoder.text(node, &Self::form())?.to_string()))
    }
}

word_value!(StallPoint, "a kind of place", StallPoint::WORDS);

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FunctionPattern(String);

impl Value for FunctionPattern {
    as_text!("a regular expression", json!({ "type": "string" }));

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let text = decoder.text(node, &Self::form())?;
        let binary = decoder.scope.profile.binary.as_ref();
        let Some(Err(error)) = binary.map(|binary| (binary.is_match)(text, "")) else {
            return Some(FunctionPattern(text.to_string()));
        };
        let help = "put it in single quotes, and escape punctuation with `\\`";
        decoder.error(
            Diagnostic::new(node.place, format!("invalid regular expression: {error}")).help(help),
        )
    }
}

impl Preempt {
    pub(super) fn holding(all: Vec<Hold>, stall: Option<Span>, length: Duration) -> Preempt {
        Preempt {
            target: NodeTarget(Target::All),
            at: Set(DEFAULT_PLACES.to_vec()),
            stall: stall.map_or(DEFAULT_STALL, SampledSpan),
            functions: None,
            hold: Some(List(all.into_iter().map(HeldPlace::from).collect())),
            duration: Span::fixed(length),
        }
    }

    fn with_holds(&self, all: Vec<HeldPlace>) -> Preempt {
        Preempt {
            hold: Some(List(all)),
            ..self.clone()
        }
    }
}

/// Returns the schedules that lack one hold, and then those in which one holds less.
fn simpler_schedules(all: &[HeldPlace]) -> Vec<Vec<HeldPlace>> {
    let replaced = |index: usize, by: &[HeldPlace]| [&all[..index], by, &all[index + 1..]].concat();
    let mut found = Vec::from_iter((0..all.len()).rev().map(|index| replaced(index, &[])));
    found.retain(|holds| !holds.is_empty());
    for (index, hold) in all.iter().enumerate() {
        let first = hold.arrival.or(Some(Number(1)));
        for (arrival, wait) in [(hold.arrival, None), (first, hold.wait)] {
            let simpler = HeldPlace {
                arrival,
                wait,
                late: hold.late && wait.is_some(),
                ..hold.clone()
            };
            found.extend((simpler != *hold).then(|| replaced(index, &[simpler])));
        }
    }
    found
}

impl Kind for Preempt {
    const NAME: &'static str = "preempt";
    const INFO: KindInfo = KindInfo {
        ends_processes: false,
        requires: &[Requirement::MachineCode],
        ..KindInfo::new(
            Family::Process,
            Aim::PLAIN,
            "preempt: { target: all, at: [locks, atomics], for: 2s }",
        )
    };

    fn facts(&self) -> FaultFacts {
        FaultFacts {
            need: Some(super::need::STALL),
            ..FaultFacts::default()
        }
    }
}

impl Draw for Preempt {
    fn draw(rng: &mut SeededStream, _service: &Service, _profile: &Profile) -> Self {
        let kinds: [&[StallPoint]; 4] = [
            &[Locks],
            &[Locks, Atomics, Coverage],
            &[Locks, Atomics, Calls],
            &[Stores, Calls, Coverage],
        ];
        Preempt {
            target: NodeTarget(Target::All),
            at: Set(rng.pick(&kinds).to_vec()),
            stall: DEFAULT_STALL,
            functions: None,
            hold: None,
            duration: Span::millis(1_000, 4_000),
        }
    }
}

impl Reduce for Preempt {
    /// The defaults are not simpler, because they allow stalls at more places.
    fn simplified(&self) -> Vec<Self> {
        if let Some(all) = &self.hold {
            let simpler = simpler_schedules(&all.0).into_iter();
            return simpler.map(|holds| self.with_holds(holds)).collect();
        }
        let without = |index| {
            let mut fewer = self.clone();
            fewer.at.0.remove(index);
            fewer
        };
        (0..self.at.0.len())
            .map(without)
            .filter(|simpler| !simpler.at.0.is_empty())
            .collect()
    }
}

impl Preempt {
    fn with_moved_places(&self, distance: i64) -> Option<Box<dyn Fault>> {
        let mut all = self.hold.clone()?.0;
        for hold in &mut all {
            hold.at = hold.at.moved(distance).unwrap_or(hold.at.clone());
        }
        Some(Box::new(self.with_holds(all)))
    }

    fn with_wait(&self, wait: Duration) -> Option<Box<dyn Fault>> {
        let [mut only] = <[_; 1]>::try_from(self.hold.clone()?.0).ok()?;
        only.wait = Some(wait);
        Some(Box::new(self.with_holds(vec![only])))
    }

    fn in_function(&self, name: &str) -> Option<Box<dyn Fault>> {
        if self.hold.is_some() {
            return None;
        }
        let escaped = |c: char| {
            r"\.+*?()|[]{}^$"
                .contains(c)
                .then_some('\\')
                .into_iter()
                .chain([c])
        };
        let pattern = format!("^{}$", String::from_iter(name.chars().flat_map(escaped)));
        Some(Box::new(Preempt {
            functions: Some(FunctionPattern(pattern)),
            ..self.clone()
        }))
    }
}

impl PlannedEffects for PlannedPreempt {
    fn effects(&self, view: &ClusterView) -> Vec<(Duration, Effect)> {
        let on = self.target.resolve(view);
        if on.is_empty() {
            return vec![];
        }
        let order = Order::Preempt {
            on,
            policy: self.policy(),
            duration: self.duration,
        };
        vec![(Duration::ZERO, order.into())]
    }
}

impl PlannedPreempt {
    fn policy(&self) -> Preemption {
        let mut policy = Preemption::new(self.at.0.clone(), self.stall.0);
        policy.functions = self.functions.clone().map(|pattern| pattern.0);
        policy.set_holds((self.hold.as_ref()).map(|all| all.0.iter().map(Hold::from).collect()));
        policy
    }
}

/// The changes to a `preempt` fault with which experiments find a race. Each returns `None` for any
/// other kind.
impl dyn Fault {
    fn as_preempt(&self) -> Option<&Preempt> {
        (self as &dyn std::any::Any).downcast_ref()
    }

    /// Returns the fault limited to the function with this name, unless it lists its holds.
    pub fn in_function(&self, name: &str) -> Option<Box<dyn Fault>> {
        self.as_preempt()?.in_function(name)
    }

    /// Returns the fault with each place that it lists moved by `distance` places or lines.
    pub fn with_moved_places(&self, distance: i64) -> Option<Box<dyn Fault>> {
        self.as_preempt()?.with_moved_places(distance)
    }

    /// Returns the fault with another `wait`, if it lists exactly one hold.
    pub fn with_wait(&self, wait: Duration) -> Option<Box<dyn Fault>> {
        self.as_preempt()?.with_wait(wait)
    }
}

impl dyn PlannedAction {
    /// Returns the policy by which the fault stalls threads, if it is a `preempt` fault.
    pub fn preemption(&self) -> Option<Preemption> {
        Some(self.written().as_preempt()?.fixed()?.policy())
    }
}
