//! A whole history under one model: key by key, with a proof either way.

pub(crate) use crate::verdict::require_success;
pub use crate::verdict::{Found, Judged, StreamingVerdict};
use crate::{
    brute::replay,
    call::{Call, CallId, NEVER, Settled},
    decision::{Decision, Progress, unlimited},
    erased::{Answer, Erased, Opaque, OpaqueCall, answer, typed},
    explain::{Counterexample, Effort, explain, explain_from},
    frontier::{Reach, decide_within},
    isolation::Isolation,
    model::{CallOf, Model},
    raw::{RawCall, RawHistory, Remark, Value},
    reading::{Initial, Parsed, Reads},
    refute::{Refuted, by_pairs, refuted},
    settle::with_pairs,
};
use rustc_hash::FxHashMap;

/// How to judge. `Options::default()` takes as much time as it needs, and tells of nothing before its end.
pub struct Options<'w> {
    /// What a read of nil says.
    pub reads: Reads,
    /// What the object holds at first.
    pub initial: Initial,
    /// Whether an order is wanted where there is one.
    pub order: bool,
    /// How far transactions are to be kept apart, by the models that judge transactions.
    pub isolation: Isolation,
    /// How small a counterexample is wanted where there is no order.
    pub explain: Effort,
    /// Asked now and then whether the search may go on.
    pub watchdog: Box<dyn FnMut(Progress) -> bool + 'w>,
    /// Asked now and then whether explaining may, which takes no part in the verdict.
    pub may_explain: Box<dyn FnMut(Progress) -> bool + 'w>,
    /// Told of a violation as soon as it is known: before it is made small, which may take longer than finding it.
    pub found: Box<dyn FnMut(&Judged) + 'w>,
}

impl<'w> Options<'w> {
    /// These: reads of nil that see nothing, and a small counterexample, `found` being told of violations.
    pub fn with(
        watchdog: impl FnMut(Progress) -> bool + 'w,
        may_explain: impl FnMut(Progress) -> bool + 'w,
        found: impl FnMut(&Judged) + 'w,
    ) -> Self {
        Options {
            reads: Reads::NilIsSeen,
            initial: Initial::Default,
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
        Options::with(unlimited, unlimited, |_| {})
    }
}

/// A key: its calls, what is left of them when they are settled, and the models that it may be of.
struct Key<'m> {
    key: Option<Value>,
    calls: Vec<OpaqueCall>,
    settled: Option<Settled<Opaque, Answer>>,
    models: Vec<Erased<'m>>,
    /// Whether the search by need came farther than the exact one.
    by_need_first: bool,
}

/// What keys are given at first, in visits, and what one is that is alone; each round gives eight times as much.
const FIRST_TURN: u64 = 1 << 12;
const ONLY_TURN: u64 = 1 << 15;

/// How many configurations the first search by need keeps; each round four times as many.
const FIRST_WIDTH: usize = 256;

/// The exact search may make one visit per event for each this many configurations of the search by need. Without that allowance, a long
/// history would be restarted and handed to the slower searches only because it is long.
const WIDTH_PER_VISIT: usize = 32;

/// Judges a history. With `keyed`, calls that name a key are decided key by key: linearizability is local (Herlihy and Wing
/// 1990, theorem 1). Keys take turns, the smallest first, with more and more effort, so that a hard one holds up nobody; a history is
/// invalid as soon as one key is; else unknown as soon as one key is.
///
/// `parse` reads a call for the model. `models`: the model of each key; several of them, equal but for their beginning, where it is not known what the object holds at
/// first: an order from any will do. The verdict is unknown if no call succeeded.
///
/// # Errors
/// When the model cannot read a call.
pub fn judge<M>(
    models: impl Fn(Option<&Value>, &[CallOf<M>]) -> Vec<M>,
    parse: impl Fn(&RawCall, Reads) -> Parsed<M::Input, M::Output>,
    keyed: bool,
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<Judged, crate::Unreadable>
where
    M: Model<State: 'static, Input: 'static, Output: 'static>,
{
    let models = |key: Option<&Value>, calls: &[OpaqueCall]| {
        models(key, &typed(calls))
            .into_iter()
            .map(Erased::own)
            .collect()
    };
    let mut parse = |call: &RawCall, reads: Reads| {
        let told = |(input, output): (M::Input, Option<M::Output>)| {
            (Opaque::of(input), output.map(answer))
        };
        Ok(parse(call, reads)?.map(told))
    };
    judge_erased(&models, &mut parse, keyed, history, options)
}

/// The models of a key with such calls.
type ModelsOf<'f, 'm> = &'f (dyn Fn(Option<&Value>, &[OpaqueCall]) -> Vec<Erased<'m>> + 'f);

/// Like [`judge`], for models whose types are erased. It is compiled only once.
pub(crate) fn judge_erased(
    models: ModelsOf<'_, '_>,
    parse: &mut dyn FnMut(&RawCall, Reads) -> Parsed<Opaque, Answer>,
    keyed: bool,
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<Judged, crate::Unreadable> {
    let mut judged = require_success(history, judge_keys(models, parse, keyed, history, options)?);
    let mut successes = history
        .calls
        .iter()
        .filter(|call| matches!(call.end, crate::RawEnd::Ok(_)));
    if matches!(judged.verdict, Found::Linearizable(_))
        && options.reads == Reads::NilIsUnknown
        && successes.all(RawCall::is_read_of_nil)
    {
        judged.verdict =
            Found::Unknown("only reads of nil succeeded, and those are not checked".to_string());
    }
    Ok(judged)
}

fn judge_keys<'m>(
    models: ModelsOf<'_, 'm>,
    parse: &mut dyn FnMut(&RawCall, Reads) -> Parsed<Opaque, Answer>,
    keyed: bool,
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<Judged, crate::Unreadable> {
    // The calls of each key, in order of the keys' first calls; and the place of each key.
    let mut keys: Vec<(Option<&Value>, Vec<OpaqueCall>)> = Vec::new();
    let mut places: FxHashMap<&Value, usize> = FxHashMap::default();
    let (mut calls, mut nil) = (0, 0);
    for raw in &history.calls {
        let Some((input, output)) = parse(raw, options.reads)? else {
            continue;
        };
        nil += u64::from(options.reads == Reads::NilIsUnknown && raw.is_read_of_nil());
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
        let place = match key {
            Some(key) => *places.entry(key).or_insert(keys.len()),
            None => keys
                .iter()
                .position(|(key, _)| key.is_none())
                .unwrap_or(keys.len()),
        };
        if place == keys.len() {
            keys.push((key, vec![]));
        }
        keys[place].1.push(call);
    }
    keys.sort_by_key(|(key, _)| *key);
    let what = "reads of nil were not checked, as in Knossos; with --nil-is-seen they count as reads of an empty value".to_string();
    let remarks = if nil > 0 {
        vec![Remark {
            what,
            count: nil,
            line: None,
        }]
    } else {
        vec![]
    };
    let number = keys.len().max(1);
    let judged = |verdict| Judged {
        calls,
        keys: number,
        verdict,
        remarks: remarks.clone(),
    };
    let of = |(key, calls): (Option<&Value>, Vec<OpaqueCall>)| {
        let models = models(key, &calls);
        let settled = models.first().and_then(|model| model.settled(&calls));
        Key {
            key: key.cloned(),
            calls,
            settled,
            models,
            by_need_first: false,
        }
    };
    let mut left: Vec<Key<'m>> = keys.into_iter().map(of).collect();
    left.sort_by_key(|key| key.calls.len());
    let (mut orders, mut decided, mut turn) = (
        Vec::new(),
        0,
        if left.len() > 1 {
            FIRST_TURN
        } else {
            ONLY_TURN
        },
    );
    let (mut width, mut pairs_were_tried) = (FIRST_WIDTH, false);
    let mut unknown = None;
    // What a few parts of the state show is found before the whole is looked at, key by key.
    let mut stopped = false;
    for Key {
        key, calls, models, ..
    } in &left
    {
        let outright = || {
            models
                .iter()
                .map(|model| model.outright(calls))
                .collect::<Option<Vec<_>>>()
        };
        if let Some([found, ..]) = outright().as_deref() {
            return Ok(judged(Found::Not(Box::new(Counterexample::outright(
                key.clone(),
                calls,
                found,
            )))));
        }
        let [model] = &models[..] else { continue };
        let watchdog = &mut options.watchdog;
        let found = refuted(model, calls, &mut |progress| {
            stopped |= !watchdog(progress);
            !stopped
        });
        if let Some(refuted) = found {
            return Ok(told(model, key.clone(), calls, refuted, options, &judged));
        }
    }
    left.retain(
        |Key {
             key, calls, models, ..
         }| {
            let built = models.iter().find_map(|model| {
                model
                    .built(calls)
                    .filter(|order| replay(model, calls, order).is_ok())
            });
            let found = built.is_some();
            decided += usize::from(found);
            orders.extend(built.map(|order| (key.clone(), order)));
            !found
        },
    );
    while !left.is_empty() {
        let (mut again, mut stopped) = (Vec::new(), false);
        for Key {
            key,
            calls,
            settled,
            models,
            mut by_need_first,
        } in left
        {
            if stopped {
                continue;
            }
            let watchdog = &mut options.watchdog;
            let looked_at = settled.as_ref().map_or(&calls, |settled| &settled.calls);
            let open = looked_at.iter().any(|call| call.returned == NEVER);
            let (mut by, mut decision) = (
                0,
                Decision::Unknown {
                    at: CallId(0),
                    events: 0,
                },
            );
            // Many calls of unknown outcome make it exponential, unless one of the others happens to know.
            let mut reaches = [
                (Reach::Exact, turn),
                (Reach::ByNeed(width), turn.saturating_mul(8)),
                (Reach::Endless, turn),
            ];
            if by_need_first {
                reaches.swap(0, 1);
            }
            let reaches = reaches.iter().filter(|(reach, _)| {
                open || (*reach != Reach::Endless && (turn > ONLY_TURN || *reach == Reach::Exact))
            });
            for (reach, visits) in reaches {
                let (of, found) =
                    decide_any(&models, looked_at, options.order, *reach, &mut |progress| {
                        stopped |= !watchdog(progress);
                        // A search that keeps advancing through the history may continue.
                        let forward = progress.events.saturating_mul(match reach {
                            Reach::ByNeed(width) => *width,
                            Reach::Exact => width / WIDTH_PER_VISIT,
                            Reach::Endless => 0,
                        });
                        !stopped && progress.visits < visits.saturating_add(forward as u64)
                    });
                match (&decision, found) {
                    (
                        Decision::Unknown { events: before, .. },
                        Decision::Unknown { at, events },
                    ) => {
                        if matches!(reach, Reach::ByNeed(_)) {
                            by_need_first = events > *before;
                        }
                        if *reach == Reach::Exact
                            || (matches!(reach, Reach::ByNeed(_)) && events > *before)
                        {
                            decision = Decision::Unknown { at, events };
                        }
                        if let (Reach::ByNeed(_), [model]) = (reach, &models[..])
                            && let Some(found) = model.without_order(&calls, at, &mut |progress| {
                                stopped |= !watchdog(progress);
                                !stopped && progress.visits < turn
                            })
                        {
                            return Ok(judged(Found::Not(Box::new(Counterexample::outright(
                                key, &calls, &found,
                            )))));
                        }
                    }
                    (_, found) => (by, decision) = (of, found),
                }
                if stopped || !matches!(decision, Decision::Unknown { .. }) {
                    break;
                }
            }
            // Nobody knows: perhaps two parts do that no search of the whole came to.
            if let (Decision::Unknown { .. }, [model], false) =
                (&decision, &models[..], stopped || pairs_were_tried)
            {
                let watchdog = &mut options.watchdog;
                let found = by_pairs(model, &calls, turn / 2, &mut |progress| {
                    stopped |= !watchdog(progress);
                    !stopped
                });
                if let Some(refuted) = found {
                    return Ok(told(model, key, &calls, refuted, options, &judged));
                }
            }
            match decision {
                Decision::Linearizable(order) => {
                    decided += 1;
                    let pairs = settled.as_ref().filter(|_| options.order);
                    orders.push((
                        key,
                        pairs.map_or(order.clone(), |settled| {
                            with_pairs(order, &settled.calls, &settled.pairs)
                        }),
                    ));
                }
                Decision::Stuck(stuck) => {
                    let model = &models[by];
                    let stuck = settled
                        .as_ref()
                        .map_or(stuck.clone(), |settled| settled.told(stuck, &calls));
                    let known = Found::Not(Box::new(Counterexample::of(
                        model,
                        key.clone(),
                        &calls,
                        &stuck,
                    )));
                    (options.found)(&judged(known));
                    // They differ in nothing else.
                    let beginnings: Vec<Opaque> = models.iter().map(Model::init).collect();
                    let counterexample = explain_from(
                        model,
                        &beginnings,
                        key,
                        &calls,
                        &stuck,
                        options.explain,
                        &mut *options.may_explain,
                    );
                    return Ok(judged(Found::Not(Box::new(counterexample))));
                }
                Decision::Unknown { at, events } => {
                    if stopped {
                        let of = key
                            .as_ref()
                            .map_or(String::new(), |key| format!(" of key {key}"));
                        unknown = Some(format!(
                            "the history{of} is linearizable up to the response of call {at} ({events} of {} events)",
                            2 * looked_at.len()
                        ));
                    }
                    again.push(Key {
                        key,
                        calls,
                        settled,
                        models,
                        by_need_first,
                    });
                }
            }
        }
        left = if stopped { vec![] } else { again };
        pairs_were_tried = true;
        turn = turn.saturating_mul(8);
        width = width.saturating_mul(4);
    }
    orders.sort_by(|(a, _), (b, _)| a.cmp(b));
    Ok(judged(match unknown {
        None => Found::Linearizable(orders),
        Some(so_far) => {
            Found::Unknown(format!("{decided} of {number} keys were checked; {so_far}"))
        }
    }))
}

/// A violation that a few parts of the state show: told at once, and then made small.
fn told<'m>(
    model: &Erased<'m>,
    key: Option<Value>,
    calls: &[OpaqueCall],
    refuted: Refuted<Erased<'m>>,
    options: &mut Options<'_>,
    judged: &dyn Fn(Found) -> Judged,
) -> Judged {
    let Refuted {
        kept,
        model: of_parts,
        calls: of_these,
        stuck,
    } = refuted;
    let specific = of_parts.as_ref().unwrap_or(model);
    let looked_at = |found: Counterexample| Counterexample {
        looked_at: kept.clone(),
        ..found
    };
    let known = looked_at(Counterexample::of(specific, key.clone(), &of_these, &stuck));
    (options.found)(&judged(Found::Not(Box::new(known))));
    if let Some(found) = model.without_order(calls, stuck.call, &mut *options.may_explain) {
        return judged(Found::Not(Box::new(Counterexample::outright(
            key, calls, &found,
        ))));
    }
    let mut told = looked_at(explain(
        specific,
        key,
        &of_these,
        &stuck,
        options.explain,
        &mut *options.may_explain,
    ));
    if told.about.is_empty() && !told.minimal.is_empty() {
        told.about = kept;
    }
    judged(Found::Not(Box::new(told)))
}

/// Whether an order exists from any of these beginnings; if none does, where the first of them ends.
fn decide_any(
    models: &[Erased<'_>],
    calls: &[OpaqueCall],
    order: bool,
    reach: Reach,
    watchdog: &mut dyn FnMut(Progress) -> bool,
) -> (usize, Decision<Opaque>) {
    let mut first = None;
    for (by, model) in models.iter().enumerate() {
        let decision = decide_within(model, calls, order, reach, watchdog);
        if !matches!(decision, Decision::Stuck(_)) {
            return (by, decision);
        }
        first.get_or_insert((by, decision));
    }
    first.unwrap_or((0, Decision::Linearizable(vec![])))
}
