//! The errors of profile-guided optimization.

/// An error that prevented building an optimized program.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TuneError {
    /// The given paths contain no scenario.
    #[error("nothing is selected: no scenario was found")]
    NoScenarios,
    /// The tool that merges profiles is not installed.
    #[error(
        "llvm-profdata was not found. Run `rustup component add llvm-tools`, or set LLVM_PROFDATA \
         to the path of llvm-profdata"
    )]
    NoProfdata,
    /// A build command failed. The field holds the command, which has already written its own
    /// errors to standard error.
    #[error("`{0}` failed: see its output above")]
    BuildFailed(String),
    /// The program wrote no profile when it ran, because it was built without profiling
    /// instrumentation.
    #[error(
        "the program wrote no profiling data. RUSTFLAGS overrides the profiling flags that \
         `squall tune` passes to cargo, so unset RUSTFLAGS"
    )]
    NoProfile,
}
