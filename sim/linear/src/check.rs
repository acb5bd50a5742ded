//! Checks a whole history against a model. It splits the history by key and schedules the different
//! searches.

pub(crate) use crate::verdict::require_success;
pub use crate::verdict::{CheckResult, HistoryVerdict, StreamingVerdict};
use crate::{
    brute_force::replay,
    call::{Call, CallId, NEVER, SimplifiedHistory},
    conversion::{InitialState, NilReads, Parsed},
    decision::{Decision, Progress, unlimited},
    erased::{Erased, Opaque, OpaqueCall, OpaqueOutput, erase_output, typed},
    explain::{Counterexample, Effort, explain, explain_from},
    frontier::{Strategy, decide_with},
    isolation::Isolation,
    model::{CallOf, Model},
    raw::{RawCall, RawHistory, Remark, Value},
    refute::{Refuted, refute_by_pairs, refute_long_history},
    simplify::with_pairs,
};
use rustc_hash::FxHashMap;

/// Options for checking a history. The default sets no limits and has no callbacks.
pub struct Options<'w> {
    /// The meaning of a read that returned nil.
    pub reads: NilReads,
    /// The initial state, for the built-in models that support one.
    pub initial: InitialState,
    /// Whether to return a linearization for a valid history.
    pub order: bool,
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
    /// [`NilReads::NilIsSeen`] and [`Effort::Bounded`].
    pub fn with_callbacks(
        watchdog: impl FnMut(Progress) -> bool + 'w,
        may_explain: impl FnMut(Progress) -> bool + 'w,
        found: impl FnMut(&CheckResult) + 'w,
    ) -> Self {
        Options {
            reads: NilReads::NilIsSeen,
            initial: InitialState::Default,
            order: false,
            isolation: Isolation::default(),
            explain: Effort::Bounded,
            watchdog: Box::new(watchdog),
            may_explain: Box::new(may_explain),
            found: Box::new(found),
        }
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
/// let parse = |call: &RawCall, _| match (&*call.kind, &call.end) {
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
    parse: impl Fn(&RawCall, NilReads) -> Parsed<M::Input, M::Output>,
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
    let mut parse = |call: &RawCall, reads: NilReads| {
        let erase = |(input, output): (M::Input, Option<M::Output>)| {
            (Opaque::new(input), output.map(erase_output))
        };
        Ok(parse(call, reads)?.map(erase))
    };
    check_erased(&models, &mut parse, keyed, history, options)
}

/// A function that returns the models for a key, given the key's calls.
type ModelsOf<'f, 'm> = &'f (dyn Fn(Option<&Value>, &[OpaqueCall]) -> Vec<Erased<'m>> + 'f);

/// Checks whether a raw history is linearizable under type-erased models. This is the non-generic
/// implementation of [`check_history`], so it is compiled only once.
pub(crate) fn check_erased(
    models: ModelsOf<'_, '_>,
    parse: &mut dyn FnMut(&RawCall, NilReads) -> Parsed<Opaque, OpaqueOutput>,
    keyed: bool,
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<CheckResult, crate::UnsupportedCall> {
    let mut result = require_success(history, check_keys(models, parse, keyed, history, options)?);
    let mut successes = history
        .calls
        .iter()
        .filter(|call| matches!(call.end, crate::RawOutcome::Ok(_)));
    if matches!(result.verdict, HistoryVerdict::Linearizable(_))
        && options.reads == NilReads::NilIsUnknown
        && successes.all(RawCall::is_read_of_nil)
    {
        result.verdict = HistoryVerdict::Unknown(
            "only reads of nil succeeded, and reads of nil are not checked".to_string(),
        );
    }
    Ok(result)
}

fn check_keys<'m>(
    models: ModelsOf<'_, 'm>,
    parse: &mut dyn FnMut(&RawCall, NilReads) -> Parsed<Opaque, OpaqueOutput>,
    keyed: bool,
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<CheckResult, crate::UnsupportedCall> {
    // The calls of each key in order of the keys' first calls, and each key's index in that list.
    let mut keys: Vec<(Option<&Value>, Vec<OpaqueCall>)> = Vec::new();
    let mut index_of_key: FxHashMap<&Value, usize> = FxHashMap::default();
    let (mut calls, mut nil_reads) = (0, 0);
    for raw in &history.calls {
        let Some((input, output)) = parse(raw, options.reads)? else {
            continue;
        };
        nil_reads += u64::from(options.reads == NilReads::NilIsUnknown && raw.is_read_of_nil());
        let returned = raw.returned;
        let output = if returned == NEVER { None } else { output };
        let call = Call {
            id: raw.id,
            input,
            output,
            invoked: raw.invoked,
            returned,
        };
        calls += 1;
        let key = raw.key.as_ref().filter(|_| keyed);
        let index = match key {
            Some(key) => *index_of_key.entry(key).or_insert(keys.len()),
            None => keys
                .iter()
                .position(|(key, _)| key.is_none())
                .unwrap_or(keys.len()),
        };
        if index == keys.len() {
            keys.push((key, vec![]));
        }
        keys[index].1.push(call);
    }
    keys.sort_by_key(|(key, _)| *key);
    let what =
        "reads of nil were not checked, as in Knossos; pass --nil-means-absent to check them as \
         reads of an empty value"
            .to_string();
    let remarks = if nil_reads > 0 {
        vec![Remark {
            what,
            count: nil_reads,
            line: None,
        }]
    } else {
        vec![]
    };
    let key_count = keys.len().max(1);
    let result = |verdict| CheckResult {
        calls,
        keys: key_count,
        verdict,
        remarks: remarks.clone(),
    };
    let of = |(key, calls): (Option<&Value>, Vec<OpaqueCall>)| {
        let models = models(key, &calls);
        let simplified = models.first().and_then(|model| model.simplify(&calls));
        KeySearch {
            key: key.cloned(),
            calls,
            simplified,
            models,
            beam_first: false,
        }
    };
    let mut undecided: Vec<KeySearch<'m>> = keys.into_iter().map(of).collect();
    undecided.sort_by_key(|key| key.calls.len());
    let (mut orders, mut decided, mut budget) = (
        Vec::new(),
        0,
        if undecided.len() > 1 {
            FIRST_BUDGET
        } else {
            SINGLE_KEY_BUDGET
        },
    );
    let (mut width, mut pairs_were_tried) = (FIRST_WIDTH, false);
    let mut unknown = None;
    // Try the cheap checks on every key before any full search: the model's own refutation, then
    // searches restricted to a few parts of the state.
    let mut stopped = false;
    for KeySearch {
        key, calls, models, ..
    } in &undecided
    {
        let refutations = || {
            models
                .iter()
                .map(|model| model.refute(calls))
                .collect::<Option<Vec<_>>>()
        };
        if let Some([found, ..]) = refutations().as_deref() {
            return Ok(result(HistoryVerdict::Not(Box::new(
                Counterexample::from_refutation(key.clone(), calls, found),
            ))));
        }
        let [model] = &models[..] else { continue };
        let watchdog = &mut options.watchdog;
        let found = refute_long_history(model, calls, &mut |progress| {
            stopped |= !watchdog(progress);
            !stopped
        });
        if let Some(refuted) = found {
            return Ok(report_refuted(
                model,
                key.clone(),
                calls,
                refuted,
                options,
                &result,
            ));
        }
    }
    undecided.retain(
        |KeySearch {
             key, calls, models, ..
         }| {
            let constructed = models.iter().find_map(|model| {
                model
                    .construct_order(calls)
                    .filter(|order| replay(model, calls, order).is_ok())
            });
            let found = constructed.is_some();
            decided += usize::from(found);
            orders.extend(constructed.map(|order| (key.clone(), order)));
            !found
        },
    );
    while !undecided.is_empty() {
        let (mut again, mut stopped) = (Vec::new(), false);
        for KeySearch {
            key,
            calls,
            simplified,
            models,
            mut beam_first,
        } in undecided
        {
            if stopped {
                continue;
            }
            let watchdog = &mut options.watchdog;
            let searched = simplified
                .as_ref()
                .map_or(&calls, |simplified| &simplified.calls);
            let has_indeterminate = searched.iter().any(|call| call.returned == NEVER);
            let (mut model_index, mut decision) = (
                0,
                Decision::Unknown {
                    at: CallId(0),
                    events: 0,
                },
            );
            // With many indeterminate calls the exact search is exponential, but one of the two
            // approximate searches may still reach a verdict.
            let mut strategies = [
                (Strategy::Exact, budget),
                (Strategy::Beam(width), budget.saturating_mul(8)),
                (Strategy::Relaxed, budget),
            ];
            if beam_first {
                strategies.swap(0, 1);
            }
            let strategies = strategies.iter().filter(|(strategy, _)| {
                has_indeterminate
                    || (*strategy != Strategy::Relaxed
                        && (budget > SINGLE_KEY_BUDGET || *strategy == Strategy::Exact))
            });
            for (strategy, visits) in strategies {
                let (of, found) = decide_any(
                    &models,
                    searched,
                    options.order,
                    *strategy,
                    &mut |progress| {
                        stopped |= !watchdog(progress);
                        // A search that keeps advancing through the history may continue.
                        let allowance = progress.events.saturating_mul(match strategy {
                            Strategy::Beam(width) => *width,
                            Strategy::Exact => width / WIDTH_PER_VISIT,
                            Strategy::Relaxed => 0,
                        });
                        !stopped && progress.visits < visits.saturating_add(allowance as u64)
                    },
                );
                match (&decision, found) {
                    (
                        Decision::Unknown { events: before, .. },
                        Decision::Unknown { at, events },
                    ) => {
                        if matches!(strategy, Strategy::Beam(_)) {
                            beam_first = events > *before;
                        }
                        if *strategy == Strategy::Exact
                            || (matches!(strategy, Strategy::Beam(_)) && events > *before)
                        {
                            decision = Decision::Unknown { at, events };
                        }
                        if let (Strategy::Beam(_), [model]) = (strategy, &models[..])
                            && let Some(found) = model.refute_prefix(&calls, at, &mut |progress| {
                                stopped |= !watchdog(progress);
                                !stopped && progress.visits < budget
                            })
                        {
                            return Ok(result(HistoryVerdict::Not(Box::new(
                                Counterexample::from_refutation(key, &calls, &found),
                            ))));
                        }
                    }
                    (_, found) => (model_index, decision) = (of, found),
                }
                if stopped || !matches!(decision, Decision::Unknown { .. }) {
                    break;
                }
            }
            // Still undecided. Restricting the history to two parts of the state may expose a
            // violation that the full searches did not reach.
            if let (Decision::Unknown { .. }, [model], false) =
                (&decision, &models[..], stopped || pairs_were_tried)
            {
                let watchdog = &mut options.watchdog;
                let found = refute_by_pairs(model, &calls, budget / 2, &mut |progress| {
                    stopped |= !watchdog(progress);
                    !stopped
                });
                if let Some(refuted) = found {
                    return Ok(report_refuted(
                        model, key, &calls, refuted, options, &result,
                    ));
                }
            }
            match decision {
                Decision::Linearizable(order) => {
                    decided += 1;
                    let pairs = simplified.as_ref().filter(|_| options.order);
                    orders.push((
                        key,
                        pairs.map_or(order.clone(), |simplified| {
                            with_pairs(order, &simplified.calls, &simplified.pairs)
                        }),
                    ));
                }
                Decision::Stuck(stuck) => {
                    let model = &models[model_index];
                    let stuck = simplified.as_ref().map_or(stuck.clone(), |simplified| {
                        simplified.map_to_original(stuck, &calls)
                    });
                    let unminimized = HistoryVerdict::Not(Box::new(Counterexample::new(
                        model,
                        key.clone(),
                        &calls,
                        &stuck,
                    )));
                    (options.found)(&result(unminimized));
                    // The models differ only in their initial states.
                    let initial_states: Vec<Opaque> = models.iter().map(Model::init).collect();
                    let counterexample = explain_from(
                        model,
                        &initial_states,
                        key,
                        &calls,
                        &stuck,
                        options.explain,
                        &mut *options.may_explain,
                    );
                    return Ok(result(HistoryVerdict::Not(Box::new(counterexample))));
                }
                Decision::Unknown { at, events } => {
                    if stopped {
                        let of = key
                            .as_ref()
                            .map_or(String::new(), |key| format!(" of key {key}"));
                        unknown = Some(format!(
                            "the history{of} is linearizable up to the response of call {at} \
                             ({events} of {} events); the search was stopped before it could \
                             check the remaining events",
                            2 * searched.len()
                        ));
                    }
                    again.push(KeySearch {
                        key,
                        calls,
                        simplified,
                        models,
                        beam_first,
                    });
                }
            }
        }
        undecided = if stopped { vec![] } else { again };
        pairs_were_tried = true;
        budget = budget.saturating_mul(8);
        width = width.saturating_mul(4);
    }
    orders.sort_by(|(a, _), (b, _)| a.cmp(b));
    Ok(result(match unknown {
        None => HistoryVerdict::Linearizable(orders),
        Some(so_far) => HistoryVerdict::Unknown(format!(
            "{decided} of {key_count} keys were checked; {so_far}"
        )),
    }))
}

/// Handles a violation that was found by checking only a few parts of the state, such as some
/// members of a set. Passes the violation to `options.found`, then returns the result with a
/// minimized counterexample.
fn report_refuted<'m>(
    model: &Erased<'m>,
    key: Option<Value>,
    calls: &[OpaqueCall],
    refuted: Refuted<Erased<'m>>,
    options: &mut Options<'_>,
    result: &dyn Fn(HistoryVerdict) -> CheckResult,
) -> CheckResult {
    let Refuted {
        parts,
        model: restricted_model,
        calls: restricted_calls,
        stuck,
    } = refuted;
    let specific = restricted_model.as_ref().unwrap_or(model);
    let with_parts = |found: Counterexample| Counterexample {
        looked_at: parts.clone(),
        ..found
    };
    let unminimized = with_parts(Counterexample::new(
        specific,
        key.clone(),
        &restricted_calls,
        &stuck,
    ));
    (options.found)(&result(HistoryVerdict::Not(Box::new(unminimized))));
    if let Some(found) = model.refute_prefix(calls, stuck.call, &mut *options.may_explain) {
        return result(HistoryVerdict::Not(Box::new(
            Counterexample::from_refutation(key, calls, &found),
        )));
    }
    let mut counterexample = with_parts(explain(
        specific,
        key,
        &restricted_calls,
        &stuck,
        options.explain,
        &mut *options.may_explain,
    ));
    if counterexample.about.is_empty() && !counterexample.minimal.is_empty() {
        counterexample.about = parts;
    }
    result(HistoryVerdict::Not(Box::new(counterexample)))
}

/// Searches the history under each of `models`, stopping at the first model whose decision is
/// linearizable or unknown. Returns that model's index and decision. If the history is invalid
/// under every model, returns index 0 and the decision for model 0.
fn decide_any(
    models: &[Erased<'_>],
    calls: &[OpaqueCall],
    order: bool,
    strategy: Strategy,
    watchdog: &mut dyn FnMut(Progress) -> bool,
) -> (usize, Decision<Opaque>) {
    let mut first = None;
    for (model_index, model) in models.iter().enumerate() {
        let decision = decide_with(model, calls, order, strategy, watchdog);
        if !matches!(decision, Decision::Stuck(_)) {
            return (model_index, decision);
        }
        first.get_or_insert((model_index, decision));
    }
    first.unwrap_or((0, Decision::Linearizable(vec![])))
}
