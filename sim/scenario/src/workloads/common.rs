//! Arguments that generated workloads share: clients, keys, pacing and a weighted mix of
//! operations.

use super::source::OpTiming;
use crate::{
    Decoder, Vocabulary,
    language::{
        Argument, Arguments, Check, Part, PlanRng, Value, Visit, as_written, describe, schema,
    },
    values::{Number, PerSecond, SampledSpan, Span},
    yaml::{Diagnostic, Fields, Node},
};
use serde_json::Value as Json;
use serde_yaml::{Mapping, Value as Yaml};
use squall_history::SeededStream;
use std::{fmt::Debug, marker::PhantomData, time::Duration};

/// The number of clients in a workload.
pub type Clients = Number<1, 200>;

/// The number of keys in a workload.
pub type Keys = Number<1, 1000>;

/// The setting that determines when a workload's clients send requests: either a pause after each
/// response (`think`) or a target request rate (`rate`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pacing {
    /// A closed loop, with this pause between a response and the next request.
    Think(SampledSpan),
    /// An open loop, with this many operations per second across all clients.
    Rate(PerSecond),
}

/// The pacing of a workload that has neither `think` nor `rate`.
pub const DEFAULT_PACING: Pacing = Pacing::Think(SampledSpan(Span::millis(10, 10)));

impl Arguments for Pacing {
    type Planned = Pacing;
    const WHAT: &'static str = "a workload";
    const ABOUT: &'static [&'static str] = &[];

    fn take(decoder: &mut Decoder, fields: &mut Fields<'_>) -> Option<Pacing> {
        match (fields.optional("think"), fields.optional("rate")) {
            (Some(_), Some(rate)) => decoder.error(
                Diagnostic::new(rate.place, "a workload cannot have both `think` and `rate`").help(
                    "use `think` to pause after each response (closed loop), or `rate` to \
                         send requests at a set rate (open loop)",
                ),
            ),
            (Some(node), None) => SampledSpan::read(decoder, node).map(Pacing::Think),
            (None, Some(node)) => PerSecond::read(decoder, node).map(Pacing::Rate),
            (None, None) => Some(DEFAULT_PACING),
        }
    }

    fn put(&self, into: &mut Mapping) {
        match self {
            Pacing::Think(span) => into.insert("think".into(), span.write()),
            Pacing::Rate(rate) => into.insert("rate".into(), rate.write()),
        };
    }

    fn describe(into: &mut Vec<Argument>) {
        let Pacing::Think(pause) = DEFAULT_PACING else {
            return;
        };
        into.push(describe(
            "think",
            &["closed loop: the pause between a response and the next request"],
            Some(pause),
        ));
        into.push(describe(
            "rate",
            &["open loop: operations per second, across all clients"],
            None::<Option<PerSecond>>,
        ));
    }

    fn resolve(&self, _rng: &PlanRng) -> Pacing {
        *self
    }

    fn fixed(&self) -> Option<Pacing> {
        Some(*self)
    }

    fn unfix(planned: &Pacing) -> Self {
        *planned
    }

    fn each(&mut self, visit: &mut Visit<'_>) {
        if let Pacing::Think(span) = self {
            span.parts("think", visit);
        }
    }

    fn leaner(&self) -> Vec<Self> {
        vec![]
    }

    fn check(&self, _check: &mut Check<'_>) {}
}

impl Pacing {
    /// Randomly chooses when a client's next operation is due, in a workload with `clients`
    /// clients.
    pub fn pace(self, rng: &mut SeededStream, clients: u64) -> OpTiming {
        match self {
            Pacing::Think(SampledSpan(span)) => OpTiming::AfterLast(span.draw(rng)),
            Pacing::Rate(PerSecond(rate)) => {
                // Arrivals of each client are spread evenly, with a jitter of half an interval each
                // way.
                let interval = 1_000_000_000 * clients / u64::from(rate);
                OpTiming::AfterStart(Duration::from_nanos(
                    rng.in_range(interval / 2..=interval * 3 / 2),
                ))
            }
        }
    }
}

/// The set of operations that a workload can invoke. A [`Mix`] gives each of them a weight.
pub trait MixOperations: Clone + Debug + PartialEq + Send + Sync + 'static {
    /// The names of the operations, in order.
    const OPS: &'static [&'static str];
}

/// The relative weights of a workload's operations. An omitted operation has weight 0.
pub struct Mix<O>(Vec<u64>, PhantomData<fn() -> O>);

impl<O> Clone for Mix<O> {
    fn clone(&self) -> Self {
        Mix(self.0.clone(), PhantomData)
    }
}

impl<O> Debug for Mix<O> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

impl<O> PartialEq for Mix<O> {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

impl<O: MixOperations> Mix<O> {
    /// Creates a mix from one weight per operation, in the order of [`MixOperations::OPS`].
    pub fn of(weights: &[u64]) -> Mix<O> {
        Mix(weights.to_vec(), PhantomData)
    }

    /// Draws the index of an operation, with a probability proportional to its weight.
    pub fn choose(&self, rng: &mut SeededStream) -> usize {
        let mut at = rng.below(self.0.iter().sum());
        for (i, weight) in self.0.iter().enumerate() {
            match at.checked_sub(*weight) {
                None => return i,
                Some(left) => at = left,
            }
        }
        unreachable!("a random number below the total weight of `mix` must select an operation")
    }

    /// Filters `all`, which must have one item per operation in the order of
    /// [`MixOperations::OPS`]. Returns the items for the operations whose weight is above 0.
    pub fn used<T>(&self, all: impl IntoIterator<Item = T>) -> Vec<T> {
        all.into_iter()
            .zip(&self.0)
            .filter(|(_, weight)| **weight > 0)
            .map(|(one, _)| one)
            .collect()
    }
}

type Weight = Number<0, 1000>;

impl<O: MixOperations> Value for Mix<O> {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let mut fields = decoder.fields(node, "`mix`")?;
        let place = fields.place;
        let mut mix = vec![0; O::OPS.len()];
        for (weight, op) in mix.iter_mut().zip(O::OPS) {
            if let Some(node) = fields.optional(op) {
                *weight = Weight::read(decoder, node)?.0;
            }
        }
        fields.finish(decoder);
        match mix.iter().sum::<u64>() {
            0 => decoder.error(Diagnostic::new(
                place,
                "`mix` must give at least one operation a weight above 0",
            )),
            _ => Some(Mix::of(&mix)),
        }
    }

    fn write(&self) -> Yaml {
        let used = O::OPS
            .iter()
            .zip(&self.0)
            .filter(|(_, weight)| **weight > 0);
        used.map(|(op, weight)| (Yaml::from(*op), Yaml::from(*weight)))
            .collect::<Mapping>()
            .into()
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        for weight in &mut self.0 {
            visit(key, Part::Number(weight, 0, 1000));
        }
    }

    fn form() -> String {
        format!("weights of {}", O::OPS.join(", "))
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        schema::closed(
            O::OPS
                .iter()
                .map(|op| (op.to_string(), Weight::schema(vocabulary)))
                .collect(),
            &[],
        )
    }
}
