//! Replaces the printing macros, which panic if a stream cannot be written, as on a full disk.
//!
//! The command continues, so that it still saves its results, and then fails with [`check`].

use squall_engine::Error;
use std::{
    fmt,
    io::{self, Write as _},
    sync::OnceLock,
};

macro_rules! print {
    ($($arguments:tt)+) => { $crate::streams::write_output(format_args!($($arguments)+)) };
}

macro_rules! println {
    () => { print!("\n") };
    ($($arguments:tt)+) => { print!("{}\n", format_args!($($arguments)+)) };
}

macro_rules! eprint {
    ($($arguments:tt)+) => { $crate::streams::write_diagnostic(format_args!($($arguments)+)) };
}

macro_rules! eprintln {
    ($($arguments:tt)+) => { eprint!("{}\n", format_args!($($arguments)+)) };
}

/// The first error of standard output.
static FAILURE: OnceLock<io::Error> = OnceLock::new();

/// Writes to standard output. Nothing follows a failed write, so that the output has no gap.
pub(crate) fn write_output(text: fmt::Arguments<'_>) {
    if FAILURE.get().is_none() {
        let mut out = io::stdout().lock();
        note(out.write_fmt(text).and_then(|()| out.flush()));
    }
}

/// Writes to standard error, whose failure cannot be reported.
pub(crate) fn write_diagnostic(text: fmt::Arguments<'_>) {
    _ = io::stderr().write_fmt(text);
}

/// Records the result of a write to standard output.
pub(crate) fn note(result: io::Result<()>) {
    if let Err(error) = result {
        _ = FAILURE.set(error);
    }
}

/// Fails if any output has been lost.
pub(crate) fn check() -> Result<(), Error> {
    FAILURE.get().map_or(Ok(()), |error| {
        Err(Error::Usage(format!(
            "cannot write to standard output: {error}"
        )))
    })
}
