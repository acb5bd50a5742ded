//! The `--run-programs` option, which takes the system file and its binaries from an archive.

use crate::{invocation::Invocation, system_file::SystemOptions};
use clap::{Arg, ArgMatches, value_parser};
use serde::{Deserialize, Serialize};
use squall_binary::OmittedSecrets;
use squall_engine::{
    Error, Systems,
    bundle::{self, UnpackedPrograms},
};
use squall_report::{RUN_PROGRAMS, UNPACKED_PROGRAMS};
use squall_supervisor::host;
use std::path::{Path, PathBuf};

const ID: &str = "run_programs";

/// Returns the definition of `--run-programs`.
pub(crate) fn option() -> Arg {
    Arg::new(ID)
        .long("run-programs")
        .help(
            "Run the programs inside a zip from `export --portable`, which you must trust. Name \
             the zip here to use them with another plan",
        )
        .help_heading("Binaries")
        .value_name("ZIP")
        .value_parser(value_parser!(PathBuf))
        .num_args(0..=1)
        .require_equals(true)
        .conflicts_with_all(["system", "node_binary", "upgrade_binary"])
}

/// Enters the archive whose programs are to execute the command's run, if there is one. Fails if the
/// run has programs, but the user has chosen neither these nor others.
pub(crate) fn enter_if_chosen(
    given: &Invocation,
    complete: &ArgMatches,
    options: &SystemOptions,
    builtin: &Systems,
) -> Result<Option<(Systems, UnpackedPrograms)>, Error> {
    let run = given
        .accepts(ID)
        .then(|| complete.get_one::<PathBuf>("plan"));
    let Some(run) = run.flatten() else {
        return Ok(None);
    };
    if given.has(ID) {
        let archive = complete.get_one::<PathBuf>(ID).unwrap_or(run);
        return enter(archive, options, builtin).map(Some);
    }
    if !options.is_given() && bundle::has_programs(run) {
        return Err(Error::Usage(format!(
            "{} contains programs, and Squall is not a sandbox for hostile code. If you trust its \
             author, pass `--run-programs` to run them. To use your own installation instead, pass \
             `--system FILE`",
            run.display()
        )));
    }
    Ok(None)
}

/// The description of the host in a portable archive.
#[derive(Serialize, Deserialize)]
pub(crate) struct Manifest {
    pub(crate) options: SystemOptions,
    pub(crate) host: host::Image,
    #[serde(default)]
    pub(crate) secrets: OmittedSecrets,
}

/// Replaces the host with the one in `archive`. Returns its systems, with the settings in `given`,
/// and the files that they need.
pub(crate) fn enter(
    archive: &Path,
    given: &SystemOptions,
    builtin: &Systems,
) -> Result<(Systems, UnpackedPrograms), Error> {
    let (manifest, files): (Manifest, _) = UnpackedPrograms::open(archive)?;
    let root = files.root();
    replace_host(&manifest, archive, &root)?;
    let restored = manifest.secrets.restore(&manifest.host, &root);
    restored.map_err(|problem| Error::invalid_file(archive, problem))?;
    manifest.secrets.hide_restored(&manifest.host, &root);
    let options = select_system(manifest.options, archive, &root, given)?;
    Ok((options.apply(builtin, true)?, files))
}

/// Like [`enter`], for a worker whose parent has unpacked and restored the host's files below `root`.
pub(crate) fn enter_unpacked(
    archive: &Path,
    root: &Path,
    given: &SystemOptions,
    builtin: &Systems,
) -> Result<Systems, Error> {
    let path = root.with_extension("json");
    let text = std::fs::read(&path).map_err(Error::io(&path))?;
    let manifest: Manifest =
        serde_json::from_slice(&text).map_err(|it| Error::invalid_file(archive, it))?;
    replace_host(&manifest, archive, root)?;
    manifest.secrets.hide_restored(&manifest.host, root);
    select_system(manifest.options, archive, root, given)?.apply(builtin, false)
}

fn replace_host(manifest: &Manifest, archive: &Path, root: &Path) -> Result<(), Error> {
    host::replace(manifest.host.clone(), root)
        .map_err(|error| Error::invalid_file(archive, format!("{error}: export the run again")))
}

/// Returns the options that select the system file of the replaced host.
fn select_system(
    archived: SystemOptions,
    archive: &Path,
    root: &Path,
    given: &SystemOptions,
) -> Result<SystemOptions, Error> {
    let mut arguments = vec![
        (RUN_PROGRAMS, archive.into()),
        (UNPACKED_PROGRAMS, root.into()),
    ];
    if !given.as_arguments().is_empty()
        && let Some(file) = archived.file()?
    {
        arguments.extend(given.without_secrets(&file).as_arguments());
    }
    squall_report::set_system_options(arguments);
    Ok(archived.with_settings_of(given))
}
