//! A fork server, as fuzzers have them: a process that has set up what is the same in all runs of a sweep, and forks for them.
//!
//! A request is a line on the server's standard input: the arguments of `squall seed`, as JSON. What the run says goes through the server's
//! own pipes; when it has ended, the server writes a [`MARK`] and how it ended to both. The first mark says that there is a server.
//!
//! A forked process may [`stay`] (the fuzzers' persistent mode): it writes the mark itself and reads the next request, or an empty line, at which it ends.

#![allow(missing_docs)]

use crate::supervise::{Ended, Limits, Output, STDERR_MAX, keep_limits, resident};
use rustix::process::{Pid, Signal, WaitOptions, getpid, getppid, kill_process_group, waitpid};
use std::{
    ffi::OsString,
    io::{self, Read, Write},
    os::unix::process::CommandExt,
    process::{Child, ChildStderr, ChildStdout, Command, Stdio},
    sync::atomic::{AtomicBool, AtomicU32, Ordering},
    time::Duration,
};

/// Begins a line that no service writes.
const MARK: &str = "\n\u{1}squall: ";

/// The word of the mark of a process that stays.
const STAYS: &str = "stays";
/// The most runs that one process makes.
const RUNS_MAX: u32 = 50;
/// A process with more resident bytes makes no further run.
const RESIDENT_MAX: u64 = 256 << 20;
/// How long it may take to end.
const ENDS_WITHIN: Duration = Duration::from_secs(5);

/// To be called first: whatever this process does, it ends when the one does that started it.
pub fn end_with_parent() {
    // A thread that waits for the end of standard input would be one too many to fork.
    #[cfg(target_os = "linux")]
    let _ = rustix::process::set_parent_process_death_signal(Some(Signal::KILL));
}

/// The server's end. Returns in each forked process, with the arguments of its run; in the server itself with `None`, when no more runs are
/// wanted or it cannot fork.
pub fn serve() -> io::Result<Option<Vec<OsString>>> {
    // Only the thread that forks lives on in the new process. Others would be missing there, and what they had locked would stay locked.
    if std::fs::read_dir("/proc/self/task").map_or(0, Iterator::count) != 1 {
        return Ok(None);
    }
    say("ready")?;
    let server = getpid();
    loop {
        let Some(arguments) = request()? else {
            return Ok(None);
        };
        #[allow(
            unsafe_code,
            reason = "there is one thread, so all that the new process finds is whole"
        )]
        let run = unsafe { libc::fork() };
        if run == 0 {
            end_with_parent();
            println!("{}", std::process::id());
            return Ok(Some(arguments).filter(|_| getppid() == Some(server)));
        }
        let run = Pid::from_raw(run)
            .filter(|_| run > 0)
            .ok_or_else(io::Error::last_os_error)?;
        let status = loop {
            match waitpid(Some(run), WaitOptions::empty()) {
                Ok(Some((_, status))) => break status,
                Ok(None) | Err(rustix::io::Errno::INTR) => {}
                Err(e) => return Err(e.into()),
            }
        };
        let ended = status
            .exit_status()
            .map_or("signal".to_string(), |code| code.to_string());
        say(&ended)?;
    }
}

/// In a forked process that is to stay: asks for huge pages for its heap. To clear them costs more than one run gains.
pub fn settle() {
    #[cfg(target_os = "linux")]
    {
        let maps = std::fs::read_to_string("/proc/self/maps").unwrap_or_default();
        let range = |line: &str| {
            let mut ends = line
                .split(['-', ' '])
                .map(|hex| usize::from_str_radix(hex, 16).ok());
            Some(ends.next()??..ends.next()??)
        };
        let Some(heap) = maps
            .lines()
            .filter_map(range)
            .find(|range| range.contains(&maps.as_ptr().addr()))
        else {
            return;
        };
        #[allow(unsafe_code, reason = "this advice changes nothing that is in memory")]
        let _may_be_refused = unsafe {
            libc::madvise(
                std::ptr::without_provenance_mut(heap.start),
                heap.len(),
                libc::MADV_HUGEPAGE,
            )
        };
    }
}

/// In a forked process whose run has ended well: waits for the arguments of another one.
pub fn stay() -> io::Result<Option<Vec<OsString>>> {
    say(STAYS)?;
    let Some(arguments) = request()? else {
        return Ok(None);
    };
    // The peak of memory is counted from here on.
    _ = std::fs::write("/proc/self/clear_refs", "5");
    println!("{}", std::process::id());
    Ok(Some(arguments))
}

/// No request is sent before the last one is answered, so nobody reads what is meant for another process.
fn request() -> io::Result<Option<Vec<OsString>>> {
    let mut line = String::new();
    io::stdin().read_line(&mut line)?;
    Ok(if line.trim().is_empty() {
        None
    } else {
        Some(serde_json::from_str(&line)?)
    })
}

fn say(word: &str) -> io::Result<()> {
    // In one piece.
    let mark = format!("{MARK}{word}\n");
    io::stderr().write_all(mark.as_bytes())?;
    io::stdout().write_all(mark.as_bytes())?;
    io::stdout().flush()
}

/// The sweep's end. Ends the server when it goes.
pub struct ForkServer {
    process: Child,
    requests: io::PipeWriter,
    /// Their other end stays open here: else a request to a server that has died would end the sweep, by SIGPIPE.
    _unread: io::PipeReader,
    out: ChildStdout,
    err: ChildStderr,
    staying: Option<Staying>,
}

/// A forked process that waits for another run.
#[derive(Clone, Copy)]
struct Staying {
    id: u32,
    runs: u32,
}

/// What was written up to a mark, and the word of that mark; or why there will be none.
struct Heard {
    /// The process that was looked after.
    id: Option<u32>,
    stdout: String,
    stderr: String,
    word: Option<String>,
    killed: Option<Ended>,
    cpu: Duration,
}

impl ForkServer {
    /// Starts a program that calls [`serve`]; `None` if it cannot fork.
    pub fn start(
        command: &mut Command,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> io::Result<Option<ForkServer>> {
        // As in `supervise::run`: a Ctrl-C is for the sweep, and when the sweep is gone so is standard input.
        let (_unread, requests) = io::pipe()?;
        command
            .process_group(0)
            .stdin(_unread.try_clone()?)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        // What one run frees, the next one needs: to give it back to the kernel in between costs a twentieth of a run.
        command.env("MIMALLOC_PURGE_DELAY", "-1");
        let mut process = command.spawn()?;
        let (Some(out), Some(err)) = (process.stdout.take(), process.stderr.take()) else {
            return Ok(None);
        };
        let id = process.id();
        let mut server = ForkServer {
            process,
            requests,
            _unread,
            out,
            err,
            staying: None,
        };
        let heard = server.hear(Some(id), limits, interrupted)?;
        Ok(heard.word.map(|_| server))
    }

    /// Makes one run to its end, or to its limits; nothing is told if the server is gone without one. It is given back if it is still there.
    /// `may_share`: whether its process may make other runs, before and after.
    pub fn run(
        mut self,
        arguments: &[OsString],
        may_share: bool,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> io::Result<(Option<Output>, Option<ForkServer>)> {
        // What earlier runs have left is not to count much against the limit of this one.
        let is_small =
            |id| resident(id).is_some_and(|bytes| bytes < RESIDENT_MAX.min(limits.memory / 4));
        let is_spent =
            |staying: Staying| !may_share || staying.runs >= RUNS_MAX || !is_small(staying.id);
        if self.staying.is_some_and(is_spent) && !self.dismiss()? {
            return Ok((None, None));
        }
        let mut request = serde_json::to_string(
            &[arguments, may_share.then(|| "--stays".into()).as_slice()].concat(),
        )?;
        request.push('\n');
        // A server that has died says so by its silence.
        _ = self.requests.write_all(request.as_bytes());
        let Heard {
            id,
            stdout,
            mut stderr,
            word,
            killed,
            cpu,
        } = self.hear(None, limits, interrupted)?;
        let is_there = word.is_some() && killed.is_none();
        let (stays, runs) = (
            word.as_deref() == Some(STAYS),
            self.staying.map_or(0, |staying| staying.runs) + 1,
        );
        self.staying = id
            .filter(|_| stays && is_there)
            .map(|id| Staying { id, runs });
        if runs > 1 {
            stderr += &format!("(it was run {runs} of that process)");
        }
        // A mark that comes before the run has begun tells of the death of a process that waited.
        let ended = match (
            word.as_deref().filter(|_| id.is_some()).map(str::parse),
            killed,
        ) {
            (Some(_), _) if stays => Ended::Exit(0),
            (Some(Ok(code)), _) => Ended::Exit(code),
            (_, Some(why)) => why,
            // Whoever ends the sweep may end all of its processes.
            _ if interrupted.load(Ordering::Relaxed) => Ended::Interrupted,
            (Some(Err(_)), None) => Ended::Signal,
            (None, None) => return Ok((None, None)),
        };
        Ok((
            Some(Output {
                ended,
                stdout,
                stderr,
                cpu,
            }),
            is_there.then_some(self),
        ))
    }

    /// Lets the process end that stays, if one does. Says whether the server is ready then.
    fn dismiss(&mut self) -> io::Result<bool> {
        let Some(Staying { id, .. }) = self.staying.take() else {
            return Ok(true);
        };
        _ = self.requests.write_all(b"\n");
        let heard = self.hear(
            Some(id),
            Limits {
                timeout: ENDS_WITHIN,
                memory: u64::MAX,
            },
            &AtomicBool::new(false),
        )?;
        Ok(heard.word.as_deref() == Some("0") && heard.killed.is_none())
    }

    /// Listens until the next mark, and looks after the process that is to write it: this one, or the one whose number is told first.
    fn hear(
        &mut self,
        id: Option<u32>,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> io::Result<Heard> {
        let (run, finished) = (AtomicU32::new(id.unwrap_or(0)), AtomicBool::new(false));
        // The whole group: the server has not been waited for, so its number is still its own.
        let group = Pid::from_child(&self.process);
        let end = || kill_process_group(group, Signal::KILL).is_ok();
        let id = || Some(run.load(Ordering::Relaxed)).filter(|id| *id != 0);
        let (out, err) = (&mut self.out, &mut self.err);
        std::thread::scope(|scope| {
            let listening = scope.spawn(move || until_mark(err, STDERR_MAX, |_| ()));
            let keeper = scope.spawn(|| keep_limits(id, end, limits, &finished, interrupted));
            let said = until_mark(out, usize::MAX, |said| {
                if let (None, Some(end)) = (id(), said.iter().position(|b| *b == b'\n')) {
                    run.store(
                        String::from_utf8_lossy(&said[..end]).parse().unwrap_or(0),
                        Ordering::Relaxed,
                    );
                }
            });
            let stderr = listening.join().unwrap_or_else(|_| Ok(Default::default()));
            finished.store(true, Ordering::Relaxed);
            keeper.thread().unpark();
            let (killed, cpu) = keeper.join().unwrap_or_default();
            let ((stdout, word), (stderr, _)) = (said?, stderr?);
            Ok(Heard {
                id: id(),
                stdout,
                stderr,
                word,
                killed,
                cpu,
            })
        })
    }
}

impl Drop for ForkServer {
    fn drop(&mut self) {
        // The CPU time of a process counts for the sweep (`time`, a scheduler) only if its parent has waited for it.
        _ = self.dismiss();
        _ = kill_process_group(Pid::from_child(&self.process), Signal::KILL);
        _ = self.process.wait();
    }
}

/// Reads until the next mark or the end; tells `hear` what there is so far, and keeps the last `most` bytes before the mark, and its word.
fn until_mark(
    from: &mut impl Read,
    most: usize,
    mut hear: impl FnMut(&[u8]),
) -> io::Result<(String, Option<String>)> {
    let (mut said, mut piece) = (Vec::new(), [0; 4096]);
    let mut word = None;
    loop {
        let n = match from.read(&mut piece) {
            Ok(0) => break,
            Ok(n) => n,
            Err(e) if e.kind() == io::ErrorKind::Interrupted => continue,
            Err(e) => return Err(e),
        };
        said.extend_from_slice(&piece[..n]);
        hear(&said);
        // Nothing follows a mark before the next request, unless a process is killed while it waits.
        let tail = said.len().saturating_sub(MARK.len() + 16);
        if let Some(at) = said[tail..]
            .windows(MARK.len())
            .position(|bytes| bytes == MARK.as_bytes())
            .filter(|_| said.ends_with(b"\n"))
        {
            word = Some(
                String::from_utf8_lossy(&said[tail + at + MARK.len()..said.len() - 1]).into_owned(),
            );
            said.truncate(tail + at);
            break;
        }
        if said.len() / 2 > most {
            said.drain(..said.len() - most);
        }
    }
    let kept = said.len().saturating_sub(most);
    Ok((String::from_utf8_lossy(&said[kept..]).into_owned(), word))
}
