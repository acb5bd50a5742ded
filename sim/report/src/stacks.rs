//! Formats the call stacks of unmodified binaries.

use crate::{
    names::NodeNames,
    plain::{count, flat},
    schedule::schedule_lines,
};
use squall_history::stacks::{DumpReason, Frame, Stack, StackDump, ThreadState};

/// The amount of detail with which [`format_stacks`] shows stacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StackLimits {
    programs: usize,
    stacks: usize,
    threads: usize,
    frames: usize,
    /// If false, idle threads are only counted.
    lists_idle: bool,
    /// If false, the frames of the language's runtime are left out.
    lists_runtime: bool,
}

impl StackLimits {
    /// Everything that was captured.
    pub const NONE: StackLimits = StackLimits {
        programs: usize::MAX,
        stacks: usize::MAX,
        threads: usize::MAX,
        frames: usize::MAX,
        lists_idle: true,
        lists_runtime: true,
    };
    /// The limits for the report of one run in a terminal.
    pub const RUN: StackLimits = StackLimits {
        programs: 3,
        stacks: 8,
        threads: 3,
        frames: 12,
        lists_idle: true,
        lists_runtime: true,
    };
    /// Only the busy threads, each with the innermost frame of the program itself.
    pub const BRIEF: StackLimits = StackLimits {
        stacks: 3,
        frames: 1,
        lists_idle: false,
        lists_runtime: false,
        ..StackLimits::RUN
    };
    pub(crate) const SWEEP: StackLimits = StackLimits {
        programs: 1,
        stacks: 2,
        threads: 2,
        frames: 6,
        lists_idle: false,
        lists_runtime: false,
    };
}

/// Formats stacks as text. The result is empty if there are none.
pub fn format_stacks(dumps: &[StackDump], limits: StackLimits) -> String {
    format_named_stacks(dumps, limits, &NodeNames::default())
}

/// Like [`format_stacks`], with the nodes' names in the titles.
pub(crate) fn format_named_stacks(
    dumps: &[StackDump],
    limits: StackLimits,
    names: &NodeNames,
) -> String {
    let (mut lines, mut hidden) = (Vec::new(), 0);
    // Shorter reports have a line for each hold instead.
    let is_shown = |it: &&StackDump| limits == StackLimits::NONE || it.reason != DumpReason::Held;
    for (index, dump) in dumps.iter().filter(is_shown).enumerate() {
        if index >= limits.programs {
            hidden += dump.stacks.len();
            continue;
        }
        // A program that never starts may wait for the wrong thing.
        let folds = limits != StackLimits::NONE
            && (dump.reason != DumpReason::Aborted || limits == StackLimits::BRIEF);
        let is_folded =
            |it: &&Stack| folds && (is_idle(it) || (!limits.lists_runtime && is_in_runtime(it)));
        let (mut idle, mut active): (Vec<_>, Vec<_>) = dump.stacks.iter().partition(is_folded);
        if active.is_empty()
            && dump.reason == DumpReason::Aborted
            && let Some(main) = idle.iter().position(|stack| !is_dormant(stack))
        {
            active.push(idle.remove(main));
        }
        if limits.lists_idle || !active.is_empty() {
            lines.push(format!("{}:", title(dump, names)));
        }
        for stack in active.iter().take(limits.stacks) {
            lines.extend(owners(stack, limits.threads));
            lines.extend(frames(stack, limits));
        }
        let listed = idle
            .iter()
            .take(limits.stacks)
            .filter(|_| limits.lists_idle);
        lines.extend(listed.map(|it| folded(it)));
        hidden += active.len().saturating_sub(limits.stacks) + idle.len();
        if dump.omitted > 0 {
            lines.push(format!(
                "  ({} not stored)",
                count(dump.omitted as u64, "further stack")
            ));
        }
    }
    if limits == StackLimits::BRIEF && (hidden > 0 || !lines.is_empty()) {
        lines.push("The saved run's stacks.txt has the whole stacks.".to_string());
    } else if hidden > 0 {
        lines.push(format!(
            "The saved run's stacks.txt has {}.",
            count(hidden as u64, "more stack")
        ));
    }
    if limits != StackLimits::NONE {
        lines.extend(schedule_lines(dumps));
    }
    lines.iter().map(|line| flat(line) + "\n").collect()
}

/// The parts of the names of the functions in which a thread waits for new work.
const IDLE_CALLS: [&str; 9] = [
    "accept",
    "epoll_pwait",
    "epoll_wait",
    "sigsuspend",
    "sigtimedwait",
    "sigwait",
    "wait4",
    "waitid",
    "waitpid",
];

/// Returns whether the threads wait for a connection, a request, an event, a signal or a child, or are
/// a pool that waits on a condition variable, or are dormant.
pub(crate) fn is_idle(stack: &Stack) -> bool {
    let runtime = stack.frames.iter().take(stack.focus.max(1));
    let mut calls = runtime.filter_map(|it| Some(it.function.as_ref()?.to_lowercase()));
    let waits = |name: String| {
        IDLE_CALLS.iter().any(|it| name.contains(it))
            || (stack.count > 1 && name.contains("cond") && name.contains("wait"))
    };
    let awaits_requests =
        !stack.threads.is_empty() && stack.threads.iter().all(|it| it.awaits_request);
    !stack.is_suspect && (awaits_requests || is_dormant(stack) || calls.any(waits))
}

/// Returns whether the threads have never had any work.
fn is_dormant(stack: &Stack) -> bool {
    !stack.threads.is_empty() && stack.threads.iter().all(|thread| thread.is_dormant)
}

/// Returns whether the threads are the runtime's own, such as those of a garbage collector.
pub(crate) fn is_in_runtime(stack: &Stack) -> bool {
    !stack.is_suspect && !stack.frames.is_empty() && stack.frames.iter().all(is_runtime)
}

/// Older stacks do not mark such frames.
fn is_runtime(frame: &Frame) -> bool {
    let is_known = |name: &str| {
        [
            "start_thread",
            "clone",
            "clone3",
            "_start",
            "runtime.goexit",
            "runtime.main",
        ]
        .contains(&name)
            || name.starts_with("__libc_")
    };
    frame.is_runtime
        || frame.function.as_deref().is_some_and(is_known)
        || (frame.file.as_deref())
            .is_some_and(|it| it.starts_with("/rustc/") || is_runtime_crate(it))
}

/// Returns whether `file` belongs to a published crate that only schedules or parks threads. Debug
/// information may lack the namespace by which the names of its functions would show that.
fn is_runtime_crate(file: &str) -> bool {
    const CRATES: [&str; 4] = ["mio", "parking_lot", "parking_lot_core", "tokio"];
    let dir = file
        .split_once("/registry/src/")
        .and_then(|it| it.1.split('/').nth(1));
    let name = dir.and_then(|it| it.rsplit_once('-'));
    name.is_some_and(|it| CRATES.contains(&it.0))
}

/// Describes idle threads in one line.
fn folded(stack: &Stack) -> String {
    let place = stack.frames.get(stack.focus).map(frame).unwrap_or_default();
    let many = stack.count as u64;
    match stack.threads.first() {
        Some(it) => format!("  {}: {}, in {place}", count(many, "idle thread"), it.state),
        None => format!("  {} in {place}", count(many, "idle goroutine")),
    }
}

pub(crate) fn title(dump: &StackDump, names: &NodeNames) -> String {
    let noun = if dump.stacks.len() == 1 {
        "Stack"
    } else {
        "Stacks"
    };
    format!(
        "{noun} of {} at {}",
        flat(&names.label(&dump.host)),
        dump.at
    )
}

fn owners(stack: &Stack, limit: usize) -> Vec<String> {
    let describe = |it: &ThreadState| {
        if it.process == it.id {
            format!("  thread {} ({}) {}", it.id, it.name, it.state)
        } else {
            format!(
                "  thread {} ({}, process {}) {}",
                it.id, it.name, it.process, it.state
            )
        }
    };
    let mut lines = Vec::from_iter(stack.threads.iter().take(limit).map(describe));
    match stack.count.saturating_sub(lines.len()) as u64 {
        0 => {}
        all if lines.is_empty() => lines.push(format!("  {}", count(all, "goroutine"))),
        more => lines.push(format!(
            "  and {} with this stack",
            count(more, "more thread")
        )),
    }
    lines
}

/// Returns as many frames as `limits` allows, which include the innermost ones of the program itself.
fn frames(stack: &Stack, limits: StackLimits) -> Vec<String> {
    let (mut all, limit) = (
        Vec::from_iter(stack.frames.iter().enumerate()),
        limits.frames,
    );
    let first = if limits.lists_runtime {
        (stack.focus.saturating_sub(limit / 2)).min(all.len().saturating_sub(limit))
    } else {
        all.retain(|(index, it)| *index >= stack.focus && !is_runtime(it));
        0
    };
    let shown = all.iter().skip(first).take(limit);
    let mut lines =
        Vec::from_iter(shown.map(|(index, it)| format!("    #{index:<2} {}", frame(it))));
    let has_more = stack.is_truncated || first + lines.len() < all.len();
    if has_more && limits != StackLimits::BRIEF {
        lines.push("    ...".to_string());
    }
    lines
}

/// Returns the last two parts of a path outside the project, whose start is that of another computer.
pub(crate) fn short_path(file: &str) -> &str {
    let start = file.rmatch_indices('/').nth(1);
    let start = start.filter(|_| file.starts_with(['/', '.']));
    &file[start.map_or(0, |it| it.0 + 1)..]
}

/// Returns the innermost calls of the program itself that have names.
pub(crate) fn own_frames(stack: &Stack) -> Vec<String> {
    const FRAMES_MAX: usize = 12;
    let describe = |frame: &Frame| {
        let name = frame.function.as_ref().filter(|it| !it.starts_with("__"))?;
        let Some((file, line)) = frame.file.as_ref().zip(frame.line) else {
            return Some(name.clone());
        };
        Some(format!("{name} ({}:{line})", short_path(file)))
    };
    let own = stack.frames.iter().skip(stack.focus);
    own.filter(|it| !is_runtime(it))
        .filter_map(describe)
        .take(FRAMES_MAX)
        .collect()
}

fn frame(frame: &Frame) -> String {
    let name = frame.function.as_ref().unwrap_or(&frame.address);
    let note = if frame.is_inlined { " (inlined)" } else { "" };
    match (&frame.file, frame.line) {
        (Some(file), Some(line)) => format!("{name}{note} at {file}:{line}"),
        _ if frame.function.is_some() => format!("{name}{note} in {}", frame.address),
        _ => name.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_threads_take_one_line_unless_everything_is_shown() {
        let stack = |call: &str, count: usize| {
            let (mut stack, mut thread) = (Stack::default(), ThreadState::default());
            (thread.name, thread.state) = ("t".into(), format!("waits in {call}"));
            (stack.count, stack.focus, stack.threads) = (count, 1, vec![thread]);
            for function in [call, "serve"] {
                let mut frame = Frame::default();
                (frame.function, frame.address) = (Some(function.into()), "a.out".into());
                stack.frames.push(frame);
            }
            stack
        };
        let mut dump = StackDump::default();
        dump.host = "n1".into();
        dump.stacks = vec![
            stack("accept4", 1),
            stack("pthread_cond_wait", 8),
            stack("pthread_cond_wait", 1),
        ];
        let dumps = [dump];
        let expected = "\
  thread 0 (t) waits in pthread_cond_wait
    #0  pthread_cond_wait in a.out
    #1  serve in a.out
  1 idle thread: waits in accept4, in serve in a.out
  8 idle threads: waits in pthread_cond_wait, in serve in a.out
The saved run's stacks.txt has 2 more stacks.
";
        let text = format_stacks(&dumps, StackLimits::RUN);
        assert_eq!(text.split_once(":\n  ").unwrap().1, expected);
        assert!(!format_stacks(&dumps, StackLimits::NONE).contains("idle"));
    }

    #[test]
    fn a_parked_worker_of_tokio_is_no_place() {
        let places = |files: &[&str]| {
            let mut stack = Stack::default();
            for file in files {
                let mut frame = Frame::default();
                frame.file = Some(format!("/u/.cargo/registry/src/index/{file}/src/lib.rs"));
                (frame.function, frame.line) = (Some("f".into()), Some(1));
                stack.frames.push(frame);
            }
            let mut dump = StackDump::default();
            dump.stacks = vec![stack];
            let places = crate::bugs::CodePlace::of_stacks(&[dump], None);
            Vec::from_iter(places.iter().map(|it| it.frames.len()))
        };
        assert_eq!(places(&["parking_lot-0.12.3", "tokio-1.55.1"]), [0; 0]);
        assert_eq!(places(&["tokio-1.55.1", "tokio-postgres-0.7.1"]), [1]);
    }

    #[test]
    fn a_summary_has_neither_idle_threads_nor_frames_of_the_runtime() {
        let stack = |functions: &[&str], awaits_request: bool| {
            let (mut stack, mut thread) = (Stack::default(), ThreadState::default());
            (thread.state, thread.awaits_request) = ("waits".into(), awaits_request);
            (stack.count, stack.threads) = (1, vec![thread]);
            for function in functions {
                let mut frame = Frame::default();
                (frame.function, frame.address) = (Some(function.to_string()), "a.out".into());
                frame.is_runtime = function.starts_with("rt.");
                stack.frames.push(frame);
            }
            stack
        };
        let mut dump = StackDump::default();
        dump.stacks = vec![
            stack(&["rt.read", "session"], true),
            stack(&["rt.park", "rt.collect"], false),
            stack(&["rt.read", "ask_peer", "rt.poll", "handle"], false),
        ];
        assert_eq!(own_frames(&dump.stacks[2]), ["ask_peer", "handle"]);
        let dumps = [dump];
        let text = format_stacks(&dumps, StackLimits::SWEEP);
        assert!(
            text.contains("#1  ask_peer") && text.contains("#3  handle"),
            "{text}"
        );
        assert!(!text.contains("rt.") && !text.contains("session"), "{text}");
        let places = crate::bugs::CodePlace::of_stacks(&dumps, None);
        assert_eq!(
            Vec::from_iter(places.iter().map(|it| &it.frames[0])),
            ["ask_peer"]
        );
    }
}
