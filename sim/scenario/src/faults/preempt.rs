//! The `preempt` fault, which stalls single threads of a binary between their instructions.

use super::{Aim, Family, Kind, PlannedEffects, Requirement};
use crate::{
    Decoder, Service,
    effect::{ClusterView, Effect},
    language::{Value, arguments, as_text, word_value},
    target::{NodeTarget, Target},
    values::{SampledSpan, Set, Span},
    yaml::{Diagnostic, Node},
};
use serde_json::json;
use squall_effect::{
    Preemption,
    StallPoint::{self, Atomics, Calls, Coverage, Locks, Stores},
};
use squall_history::SeededStream;
use std::time::Duration;

const DEFAULT_STALL: SampledSpan = SampledSpan(Span {
    min: Duration::from_micros(100),
    max: Duration::from_millis(25),
});

arguments! {
    /// Stalls single threads in the middle of their code, as a busy computer does, to expose races.
    /// It needs a system file, and a swarm draws it only if `kinds` names it.
    pub(crate) struct Preempt => PlannedPreempt, "a `preempt` fault" {
        /// the nodes whose threads are stalled
        target: NodeTarget,
        /// the kinds of place at which a thread may be stalled
        at: Set<StallPoint> = Set(vec![Locks, Atomics, Coverage]),
        /// the length of a stall, drawn for each one
        stall: SampledSpan = DEFAULT_STALL,
        /// limits the stalls to the functions whose names contain a match
        functions: Option<FunctionPattern>,
        /// the duration of the fault
        duration ["for"]: Span,
    }
    check |args, check| {
        if args.at.0.is_empty() {
            check.error("at", "`at` must list at least one kind of place").help =
                Some("omit it for `[locks, atomics, coverage]`".to_string());
        }
        if args.stall.0.min.is_zero() {
            check.error("stall", "`stall` must be greater than 0");
        }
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
        let Some(Err(error)) = binary.map(|it| (it.is_match)(text, "")) else {
            return Some(FunctionPattern(text.to_string()));
        };
        let help = "put it in single quotes, and escape punctuation with `\\`";
        decoder.error(
            Diagnostic::new(node.place, format!("invalid regular expression: {error}")).help(help),
        )
    }
}

impl Kind for Preempt {
    const NAME: &'static str = "preempt";
    const FAMILY: Family = Family::Process;
    const EXAMPLE: &'static str = "preempt: { target: all, at: [locks, atomics], for: 2s }";
    const ENDS_PROCESSES: bool = false;
    const AIM: Aim = Aim::PLAIN;
    const REQUIRES: &'static [Requirement] = &[Requirement::MachineCode];

    fn draw(rng: &mut SeededStream, _service: &Service) -> Self {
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
            duration: Span::millis(1_000, 4_000),
        }
    }

    /// The defaults are not simpler, because they allow stalls at more places.
    fn simplified(&self) -> Vec<Self> {
        let without = |index| {
            let mut fewer = self.clone();
            fewer.at.0.remove(index);
            fewer
        };
        (0..self.at.0.len())
            .map(without)
            .filter(|it| !it.at.0.is_empty())
            .collect()
    }

    fn need(&self) -> &'static str {
        super::need::STALL
    }

    fn in_function(&self, name: &str) -> Option<Box<dyn super::Fault>> {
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
    /// The supervisor chooses the stalls while the program runs.
    fn effects(&self, _view: &ClusterView) -> Vec<(Duration, Effect)> {
        vec![]
    }

    fn preemption(&self) -> Option<Preemption> {
        let mut policy = Preemption::new(self.at.0.clone(), self.stall.0);
        policy.functions = self.functions.clone().map(|pattern| pattern.0);
        Some(policy)
    }
}
