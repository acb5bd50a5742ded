//! `squall worker`: executes one [`Job`] for another process of this program.

use super::{
    run::jobs::{Rerun, Seed},
    trials::{Candidate, Locate, SaveTraced, TraceResponse, Variant},
};
use crate::{
    Exit, Systems,
    failure::Failure,
    fork_server,
    isolate::{Job, serve},
};
use std::{ffi::OsString, path::PathBuf};

#[derive(clap::Args)]
pub(crate) struct Args {
    job: String,
    /// Holds the request, and afterwards the result
    file: PathBuf,
    /// The arguments of the command that started this process
    #[arg(last = true)]
    parent: Vec<OsString>,
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Failure> {
    fork_server::end_with_parent();
    let serve = match args.job.as_str() {
        Seed::NAME => serve::<Seed>,
        Rerun::NAME => serve::<Rerun>,
        Candidate::NAME => serve::<Candidate>,
        Variant::NAME => serve::<Variant>,
        Locate::NAME => serve::<Locate>,
        SaveTraced::NAME => serve::<SaveTraced>,
        TraceResponse::NAME => serve::<TraceResponse>,
        other => return Err(Failure::Usage(format!("there is no job `{other}`"))),
    };
    serve(&args.file, systems).map(|()| Exit::Ok)
}
