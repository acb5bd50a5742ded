//! Checks a whole history against a model. It splits the history by key and schedules the different
//! searches.

pub(crate) use crate::verdict::require_success;
pub use crate::verdict::{CheckResult, HistoryVerdict, StreamingVerdict};
use crate::{
    brute_force::replay,
    call::{Call, CallId, NEVER, SimplifiedHistory},
    conversion::{InitialState, Parsed},
    decision::{Decision, NotLinearizable, Progress, unlimited},
    erased::{Erased, Opaque, OpaqueCall, OpaqueOutput, erase_output, typed},
    explain::{Counterexample, Effort, explain, explain_from},
    frontier::{Strategy, decide_with},
    isolation::Isolation,
    model::{CallOf, Model, Refutation},
    raw::{RawCall, RawHistory, Value},
    refute::{Refuted, refute_by_pairs, refute_long_history},
    simplify::with_pairs,
};
use rustc_hash::FxHashMap;

/// Options for checking a history. The default sets no limits and has no callbacks.
pub struct Options<'w> {
    /// The initial state, for the built-in models that support one.
    pub initial: InitialState,
    /// Whether to return a linearization for a valid history.
    pub order: bool,
    /// Whether a built-in model gives an unknown verdict if no call could have shown a violation, as
    /// when only writes succeeded. It is true by default. Turn it off to check part of a history.
    pub needs_observation: bool,
    /// The isolation level that the transactional models check.
    pub isolation: Isolation,
    /// The effort to spend on minimizing a counterexample.
    pub explain: Effort,
    /// A callback that is polled during the search. If it returns `false`, the search stops with an
    /// unknown verdict.
    pub watchdog: Box<dyn FnMut(Progress) -> bool + 'w>,
    /// A callback that is polled while a counterexample is minimized. If it returns `false`, the
    /// minimization stops, but the verdict does not change.
    pub may_explain: Box<dyn FnMut(Progress) -> bool + 'w>,
    /// A callback that receives a violation as soon as it is found, before the counterexample is
    /// minimized. Minimization may take longer than the search.
    pub found: Box<dyn FnMut(&CheckResult) + 'w>,
}

impl<'w> Options<'w> {
    /// Creates options with the given callbacks. The other fields have their defaults, including
    /// [`Effort::Bounded`].
    pub fn with_callbacks(
        watchdog: impl FnMut(Progress) -> bool + 'w,
        may_explain: impl FnMut(Progress) -> bool + 'w,
        found: impl FnMut(&CheckResult) + 'w,
    ) -> Self {
        Options {
            initial: InitialState::Default,
            order: false,
            needs_observation: true,
            isolation: Isolation::default(),
            explain: Effort::Bounded,
            watchdog: Box::new(watchdog),
            may_explain: Box::new(may_explain),
            found: Box::new(found),
        }
    }

    /// Returns the result of a built-in model after applying [`Options::needs_observation`].
    pub(crate) fn conclude(&self, history: &RawHistory, mut result: CheckResult) -> CheckResult {
        if self.needs_observation {
            result.require_observation(history, &self.initial);
        }
        result
    }
}

impl Default for Options<'_> {
    fn default() -> Self {
        Options::with_callbacks(unlimited, unlimited, |_| {})
    }
}

/// The search for one key: its calls, their simplified form, and one model for each possible
/// initial state.
struct KeySearch<'m> {
    key: Option<Value>,
    calls: Vec<OpaqueCall>,
    simplified: Option<SimplifiedHistory<Opaque, OpaqueOutput>>,
    models: Vec<Erased<'m>>,
    /// Whether the beam search got further than the exact one, and so runs first in the next round.
    beam_first: bool,
}

/// The number of configurations that the search of each key may visit in the first round. Each
/// later round allows eight times as many.
const FIRST_BUDGET: u64 = 1 << 12;
/// The number of configurations that the search may visit in the first round if the history has
/// only one key.
const SINGLE_KEY_BUDGET: u64 = 1 << 15;

/// The width of the beam search in the first round. Each later round quadruples it.
const FIRST_WIDTH: usize = 256;

/// The divisor that converts the beam width to an extra budget for the exact search. For each event
/// that it processes, the exact search may visit `width / WIDTH_PER_VISIT` more configurations.
/// Otherwise an easy history could exhaust the budget just by being long, and would be passed to
/// the slower searches.
const WIDTH_PER_VISIT: usize = 32;

/// Checks whether a raw history is linearizable under a model.
///
/// * `models` returns the model for a key, given the key's calls. If the initial state is unknown,
///   it returns one model for each possible initial state, and a linearization under any of them is
///   enough.
/// * `parse` converts a raw call to the model's input and output.
/// * With `keyed`, each key is checked separately. That is sound because linearizability is local
///   (Herlihy and Wing 1990, theorem 1).
///
/// Keys are searched in rounds with growing budgets, shortest history first, so that a hard key
/// does not delay the others. The history is invalid if any key is. Otherwise the verdict is
/// unknown if a key was left undecided or no call succeeded.
///
/// To use a built-in model, look it up in [`MODELS`](crate::MODELS) instead.
///
/// # Errors
/// If `parse` rejects a call.
///
/// # Examples
/// ```
/// use squall_linear::{
///     HistoryVerdict, Options, RawCall, RawOutcome, Register, RegisterOp, RegisterResponse,
///     Value, bad_input, check_history, formats,
/// };
///
/// let file = "
///     0 :invoke :set 3
///     0 :ok :set 3
///     1 :invoke :look nil
///     1 :ok :look 2";
/// let (_, history) = formats::read(file, Default::default())?;
///
/// let models = |_: Option<&Value>, _: &[_]| vec![Register(Value::Nil)];
/// let parse = |call: &RawCall| match (&*call.kind, &call.end) {
///     (_, RawOutcome::Failed(_)) => Ok(None),
///     ("set", _) => {
///         Ok(Some((RegisterOp::Write(call.input.clone()), Some(RegisterResponse::Written))))
///     }
///     ("look", RawOutcome::Ok(value)) => {
///         Ok(Some((RegisterOp::Read, value.clone().map(RegisterResponse::Holds))))
///     }
///     ("look", RawOutcome::Unknown) => Ok(None),
///     _ => bad_input(call, "set or look"),
/// };
/// let result = check_history(models, parse, true, &history, &mut Options::default())?;
/// assert!(matches!(result.verdict, HistoryVerdict::Not(_)));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub fn check_history<M>(
    models: impl Fn(Option<&Value>, &[CallOf<M>]) -> Vec<M>,
    parse: impl Fn(&RawCall) -> Parsed<M::Input, M::Output>,
    keyed: bool,
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<CheckResult, crate::UnsupportedCall>
where
    M: Model<State: 'static, Input: 'static, Output: 'static>,
{
    let models = |key: Option<&Value>, calls: &[OpaqueCall]| {
        models(key, &typed(calls))
            .into_iter()
            .map(Erased::owned)
            .collect()
    };
    let mut parse = |call: &RawCall| {
        let erase = |(input, output): (M::Input, Option<M::Output>)| {
            (Opaque::new(input), output.map(erase_output))
        };
        Ok(parse(call)?.map(erase))
    };
    check_erased(&models, &mut parse, keyed, history, options)
}

/// Like [`check_history`], for a built-in model.
pub(crate) fn check_built_in<M>(
    models: impl Fn(Option<&Value>, &[CallOf<M>]) -> Vec<M>,
    parse: impl Fn(&RawCall) -> Parsed<M::Input, M::Output>,
    keyed: bool,
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<CheckResult, crate::UnsupportedCall>
where
    M: Model<State: 'static, Input: 'static, Output: 'static>,
{
    let result = check_history(models, parse, keyed, history, options)?;
    Ok(options.conclude(history, result))
}

/// A function that returns the models for a key, given the key's calls.
type ModelsOf<'f, 'm> = &'f (dyn Fn(Option<&Value>, &[OpaqueCall]) -> Vec<Erased<'m>> + 'f);

/// Checks whether a raw history is linearizable under type-erased models. This is the non-generic
/// implementation of [`check_history`], so it is compiled only once.
pub(crate) fn check_erased(
    models: ModelsOf<'_, '_>,
    parse: &mut dyn FnMut(&RawCall) -> Parsed<Opaque, OpaqueOutput>,
    keyed: bool,
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<CheckResult, crate::UnsupportedCall> {
    let keys = split_by_key(parse, keyed, history)?;
    Ok(require_success(history, check_keys(models, keys, options)))
}

/// The calls of each key.
type Keys<'h> = Vec<(Option<&'h Value>, Vec<OpaqueCall>)>;

/// Parses a history. Returns its calls in order of their keys.
fn split_by_key<'h>(
    parse: &mut dyn FnMut(&RawCall) -> Parsed<Opaque, OpaqueOutput>,
    keyed: bool,
    history: &'h RawHistory,
) -> Result<Keys<'h>, crate::UnsupportedCall> {
    let mut keys: Keys<'h> = Vec::new();
    let mut index_of_key = FxHashMap::default();
    for raw in &history.calls {
        let Some((input, output)) = parse(raw)? else {
            continue;
        };
        let key = raw.key.as_ref().filter(|_| keyed);
        let index = *index_of_key.entry(key).or_insert(keys.len());
        if index == keys.len() {
            keys.push((key, vec![]));
        }
        keys[index].1.push(Call {
            id: raw.id,
            input,
            output: output.filter(|_| raw.returned != NEVER),
            invoked: raw.invoked,
            returned: raw.returned,
        });
    }
    keys.sort_by_key(|(key, _)| *key);
    Ok(keys)
}

fn check_keys(models: ModelsOf<'_, '_>, keys: Keys<'_>, options: &mut Options<'_>) -> CheckResult {
    let calls = keys.iter().map(|(_, calls)| calls.len()).sum();
    let key_count = keys.len().max(1);
    let result = |verdict| CheckResult {
        calls,
        keys: key_count,
        verdict,
        remarks: vec![],
    };
    let searches = keys.into_iter().map(|(key, calls)| {
        let models = models(key, &calls);
        KeySearch {
            key: key.cloned(),
            simplified: models.first().and_then(|model| model.simplify(&calls)),
            calls,
            models,
            beam_first: false,
        }
    });
    let mut scheduler = Scheduler {
        options,
        result: &result,
        budget: match key_count {
            1 => SINGLE_KEY_BUDGET,
            _ => FIRST_BUDGET,
        },
        width: FIRST_WIDTH,
        stopped: false,
    };
    let verdict = scheduler.run(searches.collect());
    result(verdict.unwrap_or_else(HistoryVerdict::Not))
}

/// A violation in one key, which ends the whole check.
type Violation = Box<Counterexample>;

impl KeySearch<'_> {
    /// Returns the calls that the full searches use.
    fn searched(&self) -> &[OpaqueCall] {
        self.simplified.as_ref().map_or(&self.calls, |it| &it.calls)
    }

    /// Returns a linearization if a model can construct one without a search.
    fn constructed_order(&self) -> Option<Vec<CallId>> {
        self.models.iter().find_map(|model| {
            let order = model.construct_order(&self.calls)?;
            replay(model, &self.calls, &order).is_ok().then_some(order)
        })
    }

    fn violation(&self, found: &Refutation) -> Violation {
        Counterexample::from_refutation(self.key.clone(), &self.calls, found).into()
    }

    /// Describes how far a search got before it was stopped.
    fn progress(&self, at: CallId, events: usize) -> String {
        let of = self.key.as_ref().map(|key| format!(" of key {key}"));
        let (of, total) = (of.unwrap_or_default(), 2 * self.searched().len());
        format!(
            "the history{of} is linearizable up to the response of call {at} ({events} of {total} \
             events); the search was stopped before it could check the remaining events"
        )
    }
}

/// Runs the searches of all keys, in rounds with growing limits.
struct Scheduler<'s, 'w> {
    options: &'s mut Options<'w>,
    result: &'s dyn Fn(HistoryVerdict) -> CheckResult,
    /// The number of configurations that a search may visit in this round.
    budget: u64,
    /// The width of the beam search in this round.
    width: usize,
    /// Whether the watchdog has returned `false`.
    stopped: bool,
}

impl Scheduler<'_, '_> {
    fn run(&mut self, mut undecided: Vec<KeySearch<'_>>) -> Result<HistoryVerdict, Violation> {
        let (mut orders, total) = (Vec::new(), undecided.len());
        undecided.sort_by_key(|search| search.calls.len());
        for search in &undecided {
            self.refute_cheaply(search)?;
        }
        undecided.retain(|search| {
            let Some(order) = search.constructed_order() else {
                return true;
            };
            orders.push((search.key.clone(), order));
            false
        });
        self.stopped = false;
        while !undecided.is_empty() {
            for mut search in std::mem::take(&mut undecided) {
                match self.decide(&mut search)? {
                    Decision::Linearizable(mut order) => {
                        if let Some(simplified) = search.simplified.filter(|_| self.options.order) {
                            order = with_pairs(order, &simplified.calls, &simplified.pairs);
                        }
                        orders.push((search.key, order));
                    }
                    Decision::Stuck(stuck) => return Err(self.explain_stuck(search, stuck)),
                    Decision::Unknown { at, events } if self.stopped => {
                        let (decided, progress) = (orders.len(), search.progress(at, events));
                        let why = format!("{decided} of {total} keys were checked; {progress}");
                        return Ok(HistoryVerdict::Unknown(why));
                    }
                    Decision::Unknown { .. } => undecided.push(search),
                }
            }
            self.budget = self.budget.saturating_mul(8);
            self.width = self.width.saturating_mul(4);
        }
        orders.sort_by(|(a, _), (b, _)| a.cmp(b));
        Ok(HistoryVerdict::Linearizable(orders))
    }

    fn may_continue(&mut self, progress: Progress) -> bool {
        self.stopped |= !(self.options.watchdog)(progress);
        !self.stopped
    }

    /// Tries the models' own refutation, then searches restricted to a few parts of the state.
    fn refute_cheaply(&mut self, search: &KeySearch<'_>) -> Result<(), Violation> {
        let KeySearch { calls, models, .. } = search;
        let refutations: Option<Vec<_>> = models.iter().map(|model| model.refute(calls)).collect();
        if let Some([found, ..]) = refutations.as_deref() {
            return Err(search.violation(found));
        }
        if let [model] = &models[..]
            && let Some(found) = refute_long_history(model, calls, &mut |p| self.may_continue(p))
        {
            return Err(self.explain_refuted(search, found));
        }
        Ok(())
    }

    /// Returns this round's strategies for a key. With many indeterminate calls the exact search is
    /// exponential, but one of the two approximate searches may still reach a verdict.
    fn strategies(&self, search: &KeySearch<'_>) -> Vec<Strategy> {
        let has_indeterminate = search.searched().iter().any(|call| call.returned == NEVER);
        let mut all = vec![Strategy::Exact];
        if has_indeterminate || self.budget > SINGLE_KEY_BUDGET {
            all.insert(usize::from(!search.beam_first), Strategy::Beam(self.width));
        }
        all.extend(has_indeterminate.then_some(Strategy::Relaxed));
        all
    }

    /// Searches one key with each strategy of this round, until one decides it.
    fn decide(&mut self, search: &mut KeySearch<'_>) -> Result<Decision<Opaque>, Violation> {
        let (mut reached, budget) = ((CallId(0), 0), self.budget);
        for strategy in self.strategies(search) {
            let (at, events) = match self.search(search, strategy) {
                Decision::Unknown { at, events } => (at, events),
                decided => return Ok(decided),
            };
            let is_beam = matches!(strategy, Strategy::Beam(_));
            if is_beam {
                search.beam_first = events > reached.1;
            }
            if strategy == Strategy::Exact || (is_beam && search.beam_first) {
                reached = (at, events);
            }
            let watchdog = &mut |p: Progress| self.may_continue(p) && p.visits < budget;
            if let (true, [model]) = (is_beam, &search.models[..])
                && let Some(found) = model.refute_prefix(&search.calls, at, watchdog)
            {
                return Err(search.violation(&found));
            }
            if self.stopped {
                break;
            }
        }
        // Restricting the history to two parts of the state may expose a violation that the full
        // searches did not reach. Only the first round tries that.
        let tries_pairs = self.width == FIRST_WIDTH && !self.stopped;
        let watchdog = &mut |progress| self.may_continue(progress);
        if let (true, [model]) = (tries_pairs, &search.models[..])
            && let Some(found) = refute_by_pairs(model, &search.calls, budget / 2, watchdog)
        {
            return Err(self.explain_refuted(search, found));
        }
        let (at, events) = reached;
        Ok(Decision::Unknown { at, events })
    }

    /// Searches under each model, and returns the first decision that is not a violation. If there
    /// is none, returns that of the first model.
    fn search(&mut self, search: &KeySearch<'_>, strategy: Strategy) -> Decision<Opaque> {
        let (visits, per_event) = match strategy {
            Strategy::Exact => (self.budget, self.width / WIDTH_PER_VISIT),
            Strategy::Beam(width) => (self.budget.saturating_mul(8), width),
            Strategy::Relaxed => (self.budget, 0),
        };
        let (order, mut first) = (self.options.order, None);
        let watchdog = &mut |progress: Progress| {
            // A search that keeps advancing through the history may continue.
            let allowance = progress.events.saturating_mul(per_event) as u64;
            self.may_continue(progress) && progress.visits < visits.saturating_add(allowance)
        };
        for model in &search.models {
            match decide_with(model, search.searched(), order, strategy, watchdog) {
                stuck @ Decision::Stuck(_) => _ = first.get_or_insert(stuck),
                other => return other,
            }
        }
        first.unwrap_or(Decision::Linearizable(vec![]))
    }

    /// Passes a counterexample that is not yet minimized to [`Options::found`].
    fn announce(&mut self, found: Counterexample) {
        (self.options.found)(&(self.result)(HistoryVerdict::Not(Box::new(found))));
    }

    /// Announces and minimizes a violation that a full search found.
    fn explain_stuck(
        &mut self,
        search: KeySearch<'_>,
        mut stuck: NotLinearizable<Opaque>,
    ) -> Violation {
        let (model, key, calls) = (&search.models[0], search.key, &search.calls);
        if let Some(simplified) = &search.simplified {
            stuck = simplified.map_to_original(stuck, calls);
        }
        self.announce(Counterexample::new(model, key.clone(), calls, &stuck));
        // The models differ only in their initial states.
        let states: Vec<Opaque> = search.models.iter().map(Model::init).collect();
        let (effort, watchdog) = (self.options.explain, &mut *self.options.may_explain);
        explain_from(model, &states, key, calls, &stuck, effort, watchdog).into()
    }

    /// Announces and minimizes a violation that was found by checking only a few parts of the
    /// state, such as some members of a set.
    fn explain_refuted<'m>(
        &mut self,
        search: &KeySearch<'m>,
        refuted: Refuted<Erased<'m>>,
    ) -> Violation {
        let (whole, calls, stuck) = (&search.models[0], &refuted.calls, &refuted.stuck);
        let model = refuted.model.as_ref().unwrap_or(whole);
        self.announce(Counterexample {
            looked_at: refuted.parts.clone(),
            ..Counterexample::new(model, search.key.clone(), calls, stuck)
        });
        let (effort, watchdog) = (self.options.explain, &mut *self.options.may_explain);
        if let Some(found) = whole.refute_prefix(&search.calls, stuck.call, watchdog) {
            return search.violation(&found);
        }
        let mut found = explain(model, search.key.clone(), calls, stuck, effort, watchdog);
        if found.about.is_empty() && !found.minimal.is_empty() {
            found.about.clone_from(&refuted.parts);
        }
        found.looked_at = refuted.parts;
        found.into()
    }
}
