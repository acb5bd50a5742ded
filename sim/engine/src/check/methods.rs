//! Checks a history in one of three ways: with a system's checkers, with a system's own model, or
//! with a general-purpose model.

use super::{
    error::CheckError,
    outcome::{CheckOutcome, InputInfo, Results},
    session::{Session, State},
    source::to_calls,
};
use crate::Error;
use squall_history::{Entry, EntryKind, History, OpId, View};
use squall_judge::{
    EMPTY_RUN, Symptom, Verdict, check_each, symptom_of_model, symptom_of_operation,
};
use squall_linear::{
    Bank, CheckResult, HistoryVerdict, InitialState, MODELS, Options, RawHistory,
    formats::Loaded,
    txn::{self, Workload},
};
use squall_report::symptoms_of;
use squall_run::{Pack, PackModel, StreamingCheck, StreamingVerdict};
use std::{
    fs::File,
    io::{BufRead, BufReader},
};

fn native_input(session: &Session<'_>) -> InputInfo {
    InputInfo {
        format: "squall",
        read_cpu: session.limits.cpu(),
        is_truncated: false,
    }
}

/// Checks a Squall history while reading it, without holding it in memory.
///
/// Returns `None` if streaming cannot reach a verdict. The caller must then load the whole history
/// and check it in memory.
pub(super) fn streaming(
    session: &Session<'_>,
    check_stream: StreamingCheck,
) -> Result<Option<CheckOutcome>, Error> {
    let open = || File::open(session.path).map_err(Error::io(session.path));
    // A history without a successful operation must not be reported as valid.
    let mut lines = BufReader::new(open()?).lines().map_while(Result::ok);
    if !lines.any(|line| line.contains("{\"ok\":")) {
        return Ok(None);
    }
    let mut input = native_input(session);
    let mut on_read = || {
        input.read_cpu = session.limits.cpu();
        session.start_model(input, true);
    };
    let verdict = check_stream(open()?, &mut on_read, &mut |progress| {
        session.poll(progress)
    });
    let (calls, verdict) = match verdict.map_err(Error::io(session.path))? {
        Some(StreamingVerdict::Valid { ops, ended }) => {
            input.is_truncated = !ended;
            (ops, HistoryVerdict::Linearizable(vec![]))
        }
        Some(StreamingVerdict::Stopped { ops, at }) => {
            let reason = format!(
                "stopped at position {at} in the system's commit order; the history is \
                 linearizable up to that position, and the rest was not checked"
            );
            (ops, HistoryVerdict::Unknown(reason))
        }
        Some(StreamingVerdict::Undecided) | None => {
            *session.state() = State::Reading;
            return Ok(None);
        }
    };
    let result = CheckResult {
        calls,
        keys: 1,
        verdict,
        remarks: vec![],
    };
    Ok(Some(session.model_outcome(input, result, None)))
}

/// Checks a Squall history with the selected model or, without one, with every applicable checker.
pub(super) fn native(
    session: &Session<'_>,
    history: History,
    pack: &dyn Pack,
) -> Result<CheckOutcome, Error> {
    let mut input = native_input(session);
    let view = View::new(&history);
    input.is_truncated = !view.is_complete();
    let mut outcome = match (session.options.model.as_deref(), pack.catalog().model) {
        (None, _) => all_checkers(session, &history, &view, pack),
        (Some(name), Some(model)) if model.name == name => {
            system_model(session, &view, pack, model, input)
        }
        (Some(_), _) => {
            session.start_model(input, false);
            let calls = to_calls(session.path, pack, &view)?;
            let result = session.search(|options| general_model(session, &calls, options))?;
            let symptom = general_symptom(session, &calls, &result);
            with_symptom(session.model_outcome(input, result, Some(calls)), symptom)
        }
    };
    // Freeing the view is slow for a long history, and must not count as an overrun.
    *session.state() = State::Finished;
    drop(view);
    outcome._history = Some(history);
    Ok(outcome)
}

fn all_checkers(
    session: &Session<'_>,
    history: &History,
    view: &View<'_>,
    pack: &dyn Pack,
) -> CheckOutcome {
    let mut verdicts = Vec::new();
    *session.state() = State::Checkers(Vec::new());
    for (name, check) in check_each(view, &[], pack.checkers()) {
        if !session.limits.should_continue() {
            return session.stopped_checkers_outcome(verdicts);
        }
        verdicts.push((name, check()));
        *session.state() = State::Checkers(verdicts.clone());
    }
    verdicts.extend(squall_judge::check_empty_run(history, &verdicts));
    verdicts.extend(empty_recording(history, view, &verdicts));
    let mut outcome = session.checkers_outcome(verdicts, None);
    if let Results::Checkers { verdicts, rows, .. } = &mut outcome.results {
        *rows = squall_judge::rows(verdicts, history);
        outcome.symptoms = symptoms_of(verdicts, history);
    }
    outcome
}

/// Returns an unknown verdict for a recording of a real cluster that passes although no operation
/// succeeded. Such a history has no heal, so [`squall_judge::check_empty_run`] does not apply.
fn empty_recording(
    history: &History,
    view: &View<'_>,
    verdicts: &[(&'static str, Verdict)],
) -> Option<(&'static str, Verdict)> {
    let is_heal = |entry: &Entry| matches!(entry.what, EntryKind::Healed { .. });
    if verdicts
        .iter()
        .any(|(_, verdict)| *verdict != Verdict::Valid)
        || view.ops().iter().any(|op| op.output().is_some())
        || history.iter().any(is_heal)
    {
        return None;
    }
    let reason = "no operation succeeded. Make sure that the clients reach the service, and record \
                  again";
    Some((EMPTY_RUN, Verdict::Unknown(reason.to_string())))
}

fn system_model(
    session: &Session<'_>,
    view: &View<'_>,
    pack: &dyn Pack,
    model: &PackModel,
    input: InputInfo,
) -> CheckOutcome {
    let successful = || view.ops().iter().filter(|op| op.output().is_some());
    let has_positions = successful().all(|op| op.position.is_some());
    session.start_model(input, has_positions);
    let mut result = session.search(|options| (model.judge)(view, options));
    if matches!(result.verdict, HistoryVerdict::Linearizable(_)) && successful().next().is_none() {
        result.verdict = HistoryVerdict::nothing_succeeded();
    }
    // A write that reports its position in the commit order could be wrong by itself.
    if !has_positions && let Some(calls) = pack.calls()(view) {
        result.require_observation(&calls, &InitialState::Default);
    }
    // Converting the operations is slow, so it is done only if the report describes some.
    let needs_calls = match &result.verdict {
        HistoryVerdict::Not(_) | HistoryVerdict::Anomalies(_) => true,
        HistoryVerdict::Linearizable(orders) => {
            !session.options.omit_call_details && !orders.is_empty()
        }
        HistoryVerdict::Unknown(_) => false,
    };
    let calls = needs_calls.then(|| pack.calls()(view)).flatten();
    let symptom = match &result.verdict {
        HistoryVerdict::Not(why) => {
            let cited = Vec::from_iter(why.minimal.iter().map(|id| id.0));
            symptom_of_operation(view, OpId(why.call.0), &cited)
        }
        _ => None,
    };
    with_symptom(session.model_outcome(input, result, calls), symptom)
}

/// Checks another tool's history with the selected model.
pub(super) fn foreign(session: &Session<'_>, loaded: Loaded) -> Result<CheckOutcome, Error> {
    let input = InputInfo {
        format: loaded.format.name(),
        read_cpu: session.limits.cpu(),
        is_truncated: false,
    };
    session.start_model(input, false);
    let records_checker = session.options.records_checker;
    let records_checker = records_checker.filter(|_| loaded.has_records);
    let calls = loaded.history;
    let mut result = session.search(|options| match records_checker {
        Some(checker) => {
            (checker.check)(&calls, options).map_err(|e| CheckError::input(session.path, e))
        }
        None => general_model(session, &calls, options),
    })?;
    *session.state() = State::Finished;
    result.remarks.splice(0..0, calls.remarks.iter().cloned());
    let symptom = general_symptom(session, &calls, &result);
    let symptom = symptom.filter(|_| records_checker.is_none());
    let calls = match records_checker {
        Some(checker) => (checker.describe)(&calls),
        None => calls,
    };
    Ok(with_symptom(
        session.model_outcome(input, result, Some(calls)),
        symptom,
    ))
}

fn general_symptom(
    session: &Session<'_>,
    calls: &RawHistory,
    result: &CheckResult,
) -> Option<Symptom> {
    let model = session.options.model.as_deref()?;
    let initial = session.options.initial.clone().unwrap_or_default();
    symptom_of_model(model, calls, &result.verdict, &initial)
}

/// Adds the symptom of a model's violation to its outcome.
fn with_symptom(mut outcome: CheckOutcome, symptom: Option<Symptom>) -> CheckOutcome {
    if let Results::Model(result) = &outcome.results
        && let Some(symptom) = symptom
    {
        outcome.symptoms.insert(result.model.clone(), symptom);
    }
    outcome
}

fn general_model(
    session: &Session<'_>,
    calls: &RawHistory,
    search: &mut Options<'_>,
) -> Result<CheckResult, CheckError> {
    let options = session.options;
    let name = options.model.as_deref().unwrap_or_default();
    let Some(model) = MODELS.iter().find(|model| model.name == name) else {
        let reason = format!(
            "the model `{name}` applies only to histories of the system that it describes; try \
             --model register or --model append-kv"
        );
        return Err(CheckError::input(session.path, reason));
    };
    let result = match Workload::from_name(name) {
        Some(workload) => txn::check(
            calls,
            workload,
            options.isolation.unwrap_or_default(),
            search,
        ),
        None if options.allow_negative_balances => {
            Bank::check_allowing_negative_balances(calls, search)
        }
        None => (model.judge)(calls, search),
    };
    result.map_err(|error| CheckError::input(session.path, format!("model {name}: {error}")))
}
