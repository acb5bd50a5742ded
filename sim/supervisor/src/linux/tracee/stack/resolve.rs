//! Groups captured stacks, and adds their functions and source lines.

use super::unwind::{Backtrace, Code};
use crate::linux::tracee::code::{Module, SourceLine, SourceMap, Sources};
use squall_collections::DynSort;
use squall_history::stacks::{Frame, Stack, ThreadState};
use std::{cell::RefCell, collections::BTreeMap, sync::Arc};

/// The most threads that are listed for one stack.
const THREADS_MAX: usize = 16;

/// The most frames of one stack, with inlined calls.
const FRAMES_MAX: usize = 128;

/// The most bytes of a name or a path.
const TEXT_MAX: usize = 300;

/// The lines of each address, with the module to which the key points.
type Resolved = BTreeMap<(*const Module, Sources, u64), (Arc<Module>, Vec<SourceLine>)>;

thread_local! {
    /// The addresses that this run has resolved. Debug information is slow to read, and a broken
    /// server may panic at the same place in every request.
    static RESOLVED: RefCell<Resolved> = const { RefCell::new(BTreeMap::new()) };
}

/// The stack of one thread or goroutine.
pub(crate) struct Sample {
    /// `None` for a goroutine.
    pub(crate) thread: Option<ThreadState>,
    pub(crate) trace: Backtrace,
    /// True if the thread has failed, or holds a lock that another one waits for.
    pub(crate) is_culprit: bool,
}

fn shorten(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(TEXT_MAX));
    text
}

fn address(code: &Code) -> String {
    match code {
        Code::File(file, address) => format!("{}+{address:#x}", file.name),
        Code::Vdso => "<vdso>".to_string(),
        Code::SdkLibrary => "<libvoidstar>".to_string(),
        Code::SignalReturn => "<signal handler called>".to_string(),
        Code::Unknown(address) => format!("{address:#x}"),
    }
}

fn frame_at(line: SourceLine, address: String) -> Frame {
    let mut frame = Frame::default();
    (frame.function, frame.file) = (line.function.map(shorten), line.file.map(shorten));
    (frame.line, frame.address, frame.is_runtime) = (line.line, address, line.is_runtime);
    frame
}

fn python_lines(trace: &Backtrace) -> impl Iterator<Item = &SourceLine> {
    trace.python.iter().flat_map(|it| &it.lines)
}

fn takes_lock(frame: &Frame) -> bool {
    let name = frame.function.as_deref().unwrap_or_default().to_lowercase();
    name.contains("rwlock") || name.contains("mutex") && name.contains("lock")
}

struct Resolver<'a> {
    sources: Sources,
    maps: BTreeMap<*const Module, SourceMap<'a>>,
}

impl<'a> Resolver<'a> {
    fn new(sources: Sources) -> Resolver<'a> {
        Resolver {
            sources,
            maps: BTreeMap::new(),
        }
    }

    fn lines(&mut self, code: &'a Code) -> Vec<SourceLine> {
        let Code::File(file, address) = code else {
            return vec![SourceLine {
                is_runtime: true,
                ..SourceLine::default()
            }];
        };
        let key = (Arc::as_ptr(&file.module), self.sources, *address);
        let mut lines = RESOLVED.with_borrow_mut(|all| {
            let resolve = || {
                let open = || SourceMap::new(&file.module, self.sources);
                let map = self.maps.entry(key.0).or_insert_with(open);
                (file.module.clone(), map.lines(*address))
            };
            all.entry(key).or_insert_with(resolve).1.clone()
        });
        lines
            .iter_mut()
            .for_each(|it| it.is_runtime |= file.is_runtime);
        lines
    }

    /// Returns the frames, and the index of the first that belongs to the program itself.
    fn frames(&mut self, trace: &'a Backtrace) -> (Vec<Frame>, Option<usize>) {
        let (mut frames, mut focus) = (Vec::new(), None);
        let python = trace.python.as_ref();
        let native = python.map_or(usize::MAX, |it| it.callees(&trace.frames));
        for (depth, code) in trace.frames.iter().enumerate().take(native) {
            let is_interpreter = python.is_some_and(|it| it.is_interpreter(code));
            let mut lines = self.lines(code).into_iter();
            while let Some(line) = lines.next() {
                if !line.is_runtime && !is_interpreter && depth >= trace.origin() {
                    focus.get_or_insert(frames.len());
                }
                let mut frame = frame_at(line, address(code));
                frame.is_inlined = lines.len() > 0;
                frame.is_runtime |= is_interpreter;
                frames.push(frame);
            }
        }
        for line in python_lines(trace) {
            if !line.is_runtime {
                focus.get_or_insert(frames.len());
            }
            frames.push(frame_at(line.clone(), "<python>".to_string()));
        }
        (frames, focus.filter(|it| *it < FRAMES_MAX))
    }

    /// Returns the stack of a group, and a key that sorts the most informative stacks first.
    fn stack(&mut self, group: &[&'a Sample]) -> ([bool; 3], Stack) {
        let (mut stack, first) = (Stack::default(), group[0]);
        let (frames, focus) = self.frames(&first.trace);
        stack.is_suspect = first.is_culprit || frames[..focus.unwrap_or(0)].iter().any(takes_lock);
        stack.is_truncated =
            (first.trace.is_truncated && first.trace.python.is_none()) || frames.len() > FRAMES_MAX;
        stack.frames = frames.into_iter().take(FRAMES_MAX).collect();
        stack.threads = group
            .iter()
            .filter_map(|it| it.thread.clone())
            .take(THREADS_MAX)
            .collect();
        (stack.count, stack.focus) = (group.len(), focus.unwrap_or(0));
        (
            [!first.is_culprit, !stack.is_suspect, focus.is_none()],
            stack,
        )
    }
}

/// Returns the distinct stacks of `samples`, with the most informative ones first.
pub(crate) fn resolve(mut samples: Vec<Sample>) -> Vec<Stack> {
    samples.dyn_sort_by_key(|it| !it.is_culprit);
    let (mut groups, mut indexes) = (Vec::<Vec<&Sample>>::new(), BTreeMap::new());
    for sample in &samples {
        let key = (
            sample.thread.is_some(),
            Vec::from_iter(sample.trace.frames.iter().map(address)),
            Vec::from_iter(python_lines(&sample.trace).map(|it| (&it.file, it.line))),
        );
        let index = *indexes.entry(key).or_insert(groups.len());
        groups.resize(indexes.len(), Vec::new());
        groups[index].push(sample);
    }
    let mut resolver = Resolver::new(Sources::Installed);
    let mut stacks = Vec::from_iter(groups.iter().map(|it| resolver.stack(it)));
    stacks.dyn_sort_by_key(|it| it.0);
    stacks.into_iter().map(|it| it.1).collect()
}

impl Code {
    /// Returns whether the function with this code belongs to a runtime.
    pub(super) fn is_in_runtime(&self) -> bool {
        let lines = Resolver::new(Sources::Embedded).lines(self);
        lines.last().is_none_or(|line| line.is_runtime)
    }
}

impl Backtrace {
    /// Like [`Backtrace::failing_function`], but passes over the calls that are inlined into it.
    pub(super) fn enclosing_function(&self) -> Option<String> {
        let mut resolver = Resolver::new(Sources::Embedded);
        let lines = self
            .frames
            .iter()
            .flat_map(|it| resolver.lines(it).into_iter().rev());
        let name = lines
            .filter(|it| !it.is_runtime)
            .find_map(|it| it.function)?;
        Some(shorten(name).replace(char::is_control, " "))
    }

    /// Returns the file and the line of the innermost call outside the runtime.
    pub(crate) fn own_line(&self) -> Option<(String, u32)> {
        let mut resolver = Resolver::new(Sources::Embedded);
        let mut lines = self.frames.iter().flat_map(|it| resolver.lines(it));
        lines
            .find(|it| !it.is_runtime)
            .and_then(|it| it.file.zip(it.line))
    }

    /// Returns the innermost named function outside the runtime and any handler or report of a crash.
    /// It depends only on the contents of the files that the program has loaded.
    pub(crate) fn failing_function(&self) -> Option<String> {
        let mut resolver = Resolver::new(Sources::Embedded);
        let lines = self.frames[self.origin()..]
            .iter()
            .flat_map(|it| resolver.lines(it));
        let name = lines
            .filter(|it| !it.is_runtime)
            .find_map(|it| it.function)?;
        Some(shorten(name).replace(char::is_control, " "))
    }
}
