//! Describes a conclusion and its experiments in words.

use super::{
    facts::Facts,
    inquiry::{Doubt, TestRuling},
};
use squall_history::{
    Conclusion, ExecutionRecord, ExperimentResult, Incident, IncidentKind, Period, Ruling, SimTime,
    Subject, Variation, concluded, in_test, named_incident,
};

/// The number of last experiments that a report lists.
const EXPERIMENTS_SHOWN: usize = 8;

/// Returns the incident that records `finding`.
pub(super) fn incident(
    execution: &ExecutionRecord,
    finding: &TestRuling,
    facts: &Facts,
) -> Incident {
    let ruling = finding.ruling;
    let name = &execution.command.name;
    // The run's own output may show only the outage that came first.
    let hidden = finding.hidden.as_ref().filter(|hidden| {
        !hidden.output.is_empty() && execution.periods.last().is_some_and(Period::is_outage)
    });
    let shown = hidden.unwrap_or(execution);
    let title = match &finding.test {
        Some(test) if shown.failed.len() > 1 && !ruling.is_explained() => {
            format!("{name} reported a failure of {test}")
        }
        _ => shown.message.clone(),
    };
    let op = execution.op;
    let host = facts.host.unwrap_or(execution.client);
    let mut output = shown.output.clone();
    output.push(match hidden {
        Some(_) => format!("This is what {op} prints if it is frozen during the fault. Its output in the run is in the log of {host}."),
        None => format!("This was {op}. Its whole output is in the log of {host}."),
    });
    output.push(format!("{}.", reason(finding, execution)));
    let skipped = finding.experiments.len().saturating_sub(EXPERIMENTS_SHOWN);
    output.extend(finding.experiments[skipped..].iter().map(describe));
    let (kind, message) = match ruling {
        Ruling::Outage => (IncidentKind::FailedCommand, title + execution.outage_note()),
        Ruling::Leftovers => (
            IncidentKind::FailedCommand,
            title + " (after an outage interrupted an earlier execution)",
        ),
        Ruling::Restart => (IncidentKind::FailedCommand, title + " (after a restart)"),
        Ruling::CannotRepeat | Ruling::Unclear => (
            IncidentKind::UnclearFailure,
            format!("{op}: {title}. {}", reason(finding, execution)),
        ),
        _ => (IncidentKind::FailedCommand, title),
    };
    let conclusion = Conclusion {
        op,
        at: execution.end,
        ruling,
        test: finding.test.clone(),
        experiments: finding.experiments.clone(),
    };
    let incident = named_incident(kind, Subject::Command(name.clone()), message, output);
    concluded(in_test(incident, finding.test.clone()), conclusion)
}

fn reason(finding: &TestRuling, execution: &ExecutionRecord) -> &'static str {
    let mut experiments = finding.experiments.iter();
    let has_twin = experiments.any(|experiment| {
        matches!(
            experiment.variation,
            Variation::FreezeAlone | Variation::LostRequest
        ) && !experiment.has_failed
    });
    match (finding.ruling, finding.doubt) {
        (Ruling::Outage, _) => "The outage alone makes the test fail",
        (Ruling::Leftovers, _) => {
            "The test fails whenever an outage interrupts an earlier execution"
        }
        (Ruling::Restart, _) => {
            "The test fails only after a restart, and the system file has `durable: false`"
        }
        (Ruling::Fault, _) if has_twin => {
            "The test fails with the fault, and passes with the same outage alone"
        }
        (Ruling::Fault, _) => "The test fails after the faults, and passes without them",
        (Ruling::LostReply, _) => {
            "The test survives a lost request, but not a lost reply. A retry may have taken effect twice"
        }
        (Ruling::WrongResponse, _) => {
            "The test rejected an ordinary response during a fault or its recovery. If that response only \
             reports an outage, add a pattern to the command's `outages`, or exit with 75"
        }
        (Ruling::NoExcuse, _) if execution.has_hung => {
            "No outage explains the failure. If the command needs more time, raise its `timeout`"
        }
        (Ruling::NoExcuse, _) => "No outage explains the failure",
        (Ruling::Race, _) => {
            "This is a race: the test needs no fault to fail, but passes if one execution runs at a time. \
             If the tests cannot share the service, set `phase: serial`"
        }
        (Ruling::CannotRepeat, _) => {
            "The test cannot run twice: even alone and without faults, only its first execution passes. \
             Let it clean up, put $SQUALL_EXECUTION in its names, or set `phase: singleton`"
        }
        (Ruling::Unclear, Some(Doubt::UnknownProtocol)) => {
            "That may be a bug: the test rejected a response during a fault or its recovery, in a protocol \
             whose errors Squall does not recognize. If it only reports the outage, add a pattern to the \
             command's `outages`, or handle outages in the command and set `strict`"
        }
        (Ruling::Unclear, Some(Doubt::AnotherTestFailed)) => {
            "That may be a bug, but another test failed in an experiment about it. Let the runner \
             continue after a failure, or give each test a command of its own"
        }
        (Ruling::Unclear, Some(Doubt::NeverPassedAgain)) => {
            "An outage explains that, but the command never passed after the faults. Let it clean up \
             before it starts, or put $SQUALL_EXECUTION in its names"
        }
        (Ruling::Unclear, Some(Doubt::TooManyExperiments)) => {
            "The run has too many failures to examine them all. Use fewer faults or clients, or handle \
             outages in the command and set `strict`"
        }
        (Ruling::Unclear, Some(Doubt::ExperimentAborted)) => {
            "That may be a bug, but an experiment about it could not finish"
        }
        (Ruling::Unclear, Some(Doubt::TimingsDisagree) | None) => {
            "That may be a bug, but the experiments about it disagree under different timings"
        }
    }
}

fn describe(experiment: &ExperimentResult) -> String {
    let from = experiment.from;
    let change = match experiment.variation {
        Variation::HiddenFault => {
            format!("With the fault, and frozen from {from} until the service has recovered")
        }
        Variation::FreezeAlone => {
            format!("Without the fault, and frozen and disconnected from {from}")
        }
        Variation::NoFault if from == SimTime(0) => "Without faults".to_string(),
        Variation::NoFault => format!("Without the faults from {from} on"),
        Variation::LostRequest => {
            format!("Without the fault, and with a lost request after {from}")
        }
        Variation::LostReply => format!("Without the fault, and with a lost reply after {from}"),
        Variation::Delay => {
            format!("Without the fault, and with equally slow responses after {from}")
        }
        Variation::EarlierInterrupted => {
            format!("Without the fault, and with an earlier execution interrupted after {from}")
        }
        Variation::Serial => "Without faults, and with one execution at a time".to_string(),
    };
    let result = if experiment.has_failed {
        "fails"
    } else {
        "passes"
    };
    format!("  {change}, it {result}.")
}
