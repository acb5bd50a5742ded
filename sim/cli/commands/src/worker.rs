//! Gives a worker process the systems that its parent selected.

use crate::system_file::SystemOptions;
use squall_engine::{Error, Systems, project::UserProject};

/// The options that a worker process gets from its parent.
#[derive(clap::Parser)]
#[command(no_binary_name = true)]
struct WorkerOptions {
    #[command(flatten)]
    options: SystemOptions,
    #[cfg(feature = "binary")]
    #[arg(long, requires = "unpacked_programs")]
    run_programs: Option<std::path::PathBuf>,
    #[cfg(feature = "binary")]
    #[arg(long)]
    unpacked_programs: Option<std::path::PathBuf>,
}

/// Returns the systems that this process must use if it is a worker, or else `builtin`.
pub(crate) fn systems(builtin: Systems) -> Result<Systems, Error> {
    let Some(options) = squall_engine::worker_options().filter(|options| !options.is_empty())
    else {
        return Ok(builtin);
    };
    let parsed: Result<WorkerOptions, _> = clap::Parser::try_parse_from(options);
    let parsed = parsed.map_err(|error| Error::Usage(error.to_string()))?;
    #[cfg(feature = "binary")]
    if let (Some(archive), Some(root)) = (&parsed.run_programs, &parsed.unpacked_programs) {
        return crate::archive::enter_unpacked(archive, root, &parsed.options, &builtin);
    }
    // This affects only the commands in the reports that the worker saves.
    let project = UserProject::find(None, &mut Vec::new()).ok().flatten();
    if let Some(file) = project.and_then(|it| it.file.system) {
        squall_report::set_project_system(&file);
    }
    parsed.options.apply(&builtin, false)
}
