//! Named sites in a service's code: planted bugs, failpoints and coverage events.
//!
//! The macros register each site at link time, so a harness can list all sites without running the
//! service.

use crate::{
    context::{ContextGuard, is_inside_node},
    waker::await_on_machine,
};
use linkme::distributed_slice;
use squall_env::{Bug, Env, Failpoint};
use squall_machine::{Process, SimEnv};
use std::io;

/// The macro that declared a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CodeSiteKind {
    /// A planted bug, from [`bug!`](crate::bug).
    Bug,
    /// A failpoint, from [`failpoint!`](crate::failpoint).
    Failpoint,
    /// A coverage event, from [`sometimes!`](crate::sometimes).
    Sometimes,
}

/// A place in a service's source code where `bug!`, `failpoint!` or `sometimes!` is called.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CodeSite {
    /// The macro that declared the site.
    pub kind: CodeSiteKind,
    /// The name by which scenarios refer to the site.
    pub name: &'static str,
    /// A one-line description, or the empty string.
    pub about: &'static str,
    /// The source file.
    pub file: &'static str,
    /// The line number in `file`.
    pub line: u32,
}

/// All `bug!`, `failpoint!` and `sometimes!` call sites in the program, in unspecified order.
#[distributed_slice]
pub static PLACES: [CodeSite];

/// Returns the program's `bug!`, `failpoint!` and `sometimes!` call sites, sorted by kind and name.
/// Sites with the same kind and name are listed once.
pub fn code_sites() -> Vec<CodeSite> {
    let mut all = PLACES.to_vec();
    all.sort_unstable();
    all.dedup_by_key(|place| (place.kind, place.name));
    all
}

/// Returns whether the planted bug `name` is enabled. [`bug!`](crate::bug) calls this function.
pub fn is_planted(name: &'static str) -> bool {
    is_inside_node() && {
        let _as_machine = ContextGuard::machine();
        SimEnv::bug(Bug(name))
    }
}

/// Applies any fault that targets the failpoint `name`. [`failpoint!`](crate::failpoint) calls this
/// function.
pub async fn passes(name: &'static str) -> io::Result<()> {
    if is_inside_node() {
        await_on_machine(SimEnv::failpoint(Failpoint(name))).await
    } else {
        Ok(())
    }
}

/// Records that the node reached the coverage event `name`. [`sometimes!`](crate::sometimes) calls
/// this function.
pub fn reaches(name: &'static str) {
    if is_inside_node() {
        let _as_machine = ContextGuard::machine();
        Process::mark_reached(name);
    }
}

/// Adds a `CodeSite` with the caller's file and line to the program's list of sites.
#[macro_export]
macro_rules! __place {
    ($kind:ident, $name:literal, $about:expr) => {
        #[$crate::__linkme::distributed_slice($crate::named::PLACES)]
        #[linkme(crate = $crate::__linkme)]
        static PLACE: $crate::named::CodeSite = $crate::named::CodeSite {
            kind: $crate::named::CodeSiteKind::$kind,
            name: $name,
            about: $about,
            file: file!(),
            line: line!(),
        };
    };
}

/// Returns whether the planted bug with this name is enabled.
///
/// A scenario enables a bug with `bugs: [NAME]`, and the command line with `--bug NAME`. In a
/// production build the macro expands to `false`, so the buggy branch is compiled out.
///
/// ```no_run
/// use squall_host::{bug, fs::File};
/// use std::io::{self, Write};
///
/// fn append(log: &mut File, record: &[u8]) -> io::Result<()> {
///     log.write_all(record)?;
///     if bug!("no-fsync", "a record is acknowledged before it is durable") {
///         return Ok(());
///     }
///     log.sync_data()
/// }
/// ```
#[macro_export]
macro_rules! bug {
    ($name:literal $(, $about:literal)? $(,)?) => {{
        $crate::__place!(Bug, $name, concat!("" $(, $about)?));
        $crate::named::is_planted($name)
    }};
}

/// Marks a point at which a fault can delay, pause or kill the node, or inject an error.
///
/// The macro returns a future of `io::Result<()>`, which is `Err` only if a fault injects an error.
/// In a production build the future is always ready with `Ok(())`.
///
/// ```no_run
/// use squall_host::{failpoint, tokio_fs::File};
///
/// async fn commit(log: &File) -> std::io::Result<()> {
///     log.sync_data().await?;
///     failpoint!("before-ack", "the write is durable but not yet acknowledged").await?;
///     Ok(())
/// }
/// ```
#[macro_export]
macro_rules! failpoint {
    ($name:literal $(, $about:literal)? $(,)?) => {{
        $crate::__place!(Failpoint, $name, concat!("" $(, $about)?));
        $crate::named::passes($name)
    }};
}

/// Records that execution reached this point, as a coverage event with the given name.
///
/// With `sometimes:`, a scenario can require that the event occurs in a sweep (a series of runs
/// over many seeds). With `when:`, a scenario can trigger a fault when the event occurs. In a
/// production build the macro does nothing.
///
/// ```no_run
/// use squall_host::sometimes;
///
/// fn repair(version: &mut u64, newest: u64) {
///     if *version < newest {
///         sometimes!("read-repair", "a read found an outdated replica");
///         *version = newest;
///     }
/// }
/// ```
#[macro_export]
macro_rules! sometimes {
    ($name:literal $(, $about:literal)? $(,)?) => {{
        $crate::__place!(Sometimes, $name, concat!("" $(, $about)?));
        $crate::named::reaches($name)
    }};
}
