//! `squall export --portable`: adds what the run observes of the host.

use super::Args;
use crate::{
    archive::{self, Manifest},
    system_file::SystemOptions,
};
use indicatif::HumanBytes;
use squall_binary::OmittedSecrets;
use squall_engine::{
    Error, Exit, Systems,
    artifacts::SavedRun,
    bundle::Programs,
    portable::{self, Results},
};
use squall_report::CommandLine;
use squall_supervisor::{describe_file, host};
use std::path::Path;

pub(super) fn run(args: &Args, options: &SystemOptions, builtin: &Systems) -> Result<Exit, Error> {
    if !options.is_given() {
        let problem = "`--portable` needs a system file: pass `--system FILE`, or name one in \
                       squall.toml";
        return Err(Error::Usage(problem.into()));
    }
    let saved = SavedRun::new(&args.plan);
    if !saved.plan_path().exists() {
        return Err(Error::NotASavedRun {
            path: args.plan.clone(),
        });
    }
    host::record().map_err(|error| Error::Io {
        path: ".".into(),
        error,
    })?;
    let systems = options.apply(builtin, true)?;
    options.warn_about_host();
    let results = Results::of(&args.plan, &systems)?;
    let file = options.file()?.expect("a system file is given");
    let image = host::recorded();
    let manifest = Manifest {
        options: options.without_secrets(&file),
        secrets: OmittedSecrets::find(&file, &image).map_err(Error::io(&args.plan))?,
        host: image,
    };
    print_files(&manifest.host);
    for name in manifest.secrets.names() {
        let name = squall_input::escape(name);
        eprintln!("note: the secret {name} is left out, so a replay must supply it");
    }
    if args.dry_run {
        return Ok(Exit::Ok);
    }
    let files = manifest.host.files();
    let files = files.map(|(path, _)| (path.into(), manifest.secrets.ranges_of(path)));
    let programs = Programs::new(&manifest, files.collect())?;
    let path = portable::export(&saved, &programs, args.out.as_deref(), &results, |draft| {
        let (systems, _files) = archive::enter(draft, &SystemOptions::default(), builtin)?;
        Results::of(draft, &systems)
    })?;
    let is_like_option = path.as_os_str().as_encoded_bytes().starts_with(b"-");
    let path = CommandLine::quote(Path::new(if is_like_option { "." } else { "" }).join(path));
    println!(
        "verified that the archive gives the same run: {results}\n\
         replay it on another machine with:\n{}",
        squall_report::command(&format!("replay --run-programs {path}"))
    );
    Ok(Exit::Ok)
}

fn print_files(image: &host::Image) {
    for (path, metadata) in image.files() {
        let size = HumanBytes(metadata.size).to_string();
        println!("{size:>11}  {}", squall_input::escape(&describe_file(path)));
    }
    let total = HumanBytes(image.files().map(|(_, it)| it.size).sum()).to_string();
    println!(
        "{total:>11}  in {} files of this computer. Check them for secrets before you share them.",
        image.files().count()
    );
}
