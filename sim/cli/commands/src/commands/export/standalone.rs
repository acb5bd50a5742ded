//! `squall export --standalone`: writes a script that tries a failure on a real kernel.

use crate::{commands::replay, system_file::SystemOptions};
use squall_binary::{Overrides, SCRIPT, Standalone, SystemFile, Violation};
use squall_engine::{Error, Exit, Systems, artifacts::SavedRun, replay::FileView, run::CheckedRun};
use squall_input::{atomic, secrets::is_dotenv};
use squall_report::{Cause, CommandLine, FailureSummary};
use squall_scenario::Plan;
use std::{fs, path::Path};

/// The directory of the nodes' files after the last crash.
const CRASH_FILES: &str = "crash-files";

pub(super) fn run(
    run: &Path,
    dir: &Path,
    options: &SystemOptions,
    builtin: &Systems,
) -> Result<Exit, Error> {
    if fs::symlink_metadata(dir).is_ok() && !fs::read_dir(dir).is_ok_and(|it| it.count() == 0) {
        let dir = CommandLine::quote(dir);
        return Err(Error::Usage(format!(
            "{dir} exists: give `--standalone` a new or empty directory"
        )));
    }
    let file = options.file()?;
    // Without a system file, `--node-binary` names `squall-node`, which the simulation does not use.
    let is_builtin = file.is_none()
        && options
            .as_arguments()
            .iter()
            .all(|it| it.0 == "--node-binary");
    let systems = if is_builtin {
        builtin.clone()
    } else {
        options.apply(builtin, true)?
    };
    let (replay, mut overrides) = (replay::open(run, &systems)?, options.overrides()?);
    let refuse = |problem: String| Error::Usage(format!("cannot export this run: {problem}"));
    let file = match file {
        Some(file) => file,
        None => builtin_file(&replay.plan, &mut overrides).map_err(refuse)?,
    };
    let mut checked = replay.run()?;
    replay.prefer_new_violation(&mut checked)?;
    let (history, violations) = (
        &checked.run.history,
        violations(&checked, tested_cause(run)),
    );
    if violations.is_empty() {
        let verify = CommandLine::new("verify").path(run);
        return Err(refuse(format!(
            "it has no violation now. `{verify}` tries other timings, and saves a run that fails"
        )));
    }
    let history = squall_history::stage_at(history, violations[0].at);
    let export = Standalone::new((&file, &overrides), &replay.plan, &history, &violations);
    let export = export.map_err(refuse)?;
    let paths = Vec::from_iter(export.files.iter().map(|it| dir.join(&it.0)));
    let files = paths
        .iter()
        .zip(&export.files)
        .map(|(path, it)| (&**path, &*it.1));
    atomic::write_all(files).map_err(|(path, error)| Error::Io {
        path: path.into(),
        error,
    })?;
    // The built-in cluster's files are not those of `squall-node`.
    if let Some(at) = export.last_crash.filter(|_| !is_builtin) {
        let files = dir.join(CRASH_FILES);
        replay.write_files(&files, Some(at), FileView::Current)?;
        remove_secrets(&files, &export).map_err(|error| Error::Io { path: files, error })?;
    }
    for note in &export.notes {
        eprintln!("note: {note}");
    }
    let script = CommandLine::quote(Path::new(".").join(dir).join(SCRIPT));
    println!(
        "wrote a script and a draft report to {}. Check them for secrets before you share them.\n\
         try the failure on this kernel with:\nsudo {script}",
        CommandLine::quote(dir)
    );
    Ok(Exit::Ok)
}

/// Returns the summary with the violation that was tested in the saved `run`, and the results as text.
fn tested_cause(run: &Path) -> Option<(FailureSummary, String)> {
    let dir = if run.is_dir() { run } else { run.parent()? };
    // Another plan in that directory may have nothing to do with the run.
    let saved = SavedRun::new(dir);
    if !run.is_dir() && run != saved.plan_path() && run != saved.shrunk_plan_path() {
        return None;
    }
    [saved, SavedRun::new(dir.join(Cause::DIR))]
        .iter()
        .find_map(|saved| {
            let summary =
                FailureSummary::from_json(&fs::read_to_string(saved.summary_path()).ok()?).ok()?;
            let (_, cause) = summary.tested_cause()?;
            let text = String::from_iter(cause.lines().iter().map(ToString::to_string));
            let lines = text.lines().map(|it| it.strip_prefix("  ").unwrap_or(it));
            Some((summary, Vec::from_iter(lines).join("\n")))
        })
}

/// Returns the violations of a run: the one that was `tested`, and then the earliest first.
fn violations(checked: &CheckedRun, tested: Option<(FailureSummary, String)>) -> Vec<Violation> {
    let mut all = Vec::new();
    for finding in squall_judge::findings(&checked.report.verdicts, &checked.run.history) {
        let cause = tested
            .iter()
            .find(|it| it.0.has_tested(&finding))
            .map(|it| it.1.clone());
        let witness = finding.witness;
        let summary = finding.symptom.map_or(witness.summary, |it| it.summary);
        let lines = [summary].into_iter().chain(witness.details);
        let order = (cause.is_none(), witness.at);
        let position = all.partition_point(|it: &Violation| (it.cause.is_none(), it.at) <= order);
        let violation = Violation {
            checker: finding.checker,
            kind: finding.kind,
            host: finding.host,
            subject: finding.subject,
            at: witness.at,
            ops: witness.ops,
            account: Vec::from_iter(lines.take(20)).join("\n"),
            cause,
        };
        all.insert(position, violation);
    }
    all
}

fn remove_secrets(dir: &Path, export: &Standalone) -> std::io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let (path, kind) = (entry.path(), entry.file_type()?);
        if kind.is_dir() {
            remove_secrets(&path, export)?;
        } else if kind.is_file() && (is_dotenv(&path) || export.secrets.are_in(&fs::read(&path)?)) {
            fs::remove_file(path)?;
        }
    }
    Ok(())
}

/// Returns the system file that runs the built-in cluster as real processes.
#[cfg(feature = "cluster")]
fn builtin_file(plan: &Plan, overrides: &mut Overrides) -> Result<SystemFile, String> {
    const NAME: &str = "squall-node.yaml";
    let mut files = crate::commands::examples::SYSTEM_FILES.iter();
    let source = files
        .find(|it| it.0 == NAME)
        .expect("the file is bundled")
        .1;
    if squall_scenario::top_level_text(source, "protocol").as_ref() != Some(&plan.system) {
        return Err(format!("the system `{}` has no program", plan.system));
    }
    if let Some(bug) = plan.bugs.first() {
        return Err(format!(
            "`squall-node` does not have the planted bug `{bug}`"
        ));
    }
    if plan.cluster.shards.0 > 1 {
        return Err("a script cannot run shards".into());
    }
    let beside = std::env::current_exe()
        .ok()
        .map(|it| it.with_file_name("squall-node"));
    overrides.binary = overrides.binary.take().or(beside.filter(|it| it.exists()));
    SystemFile::parse(Path::new(NAME), source).map_err(|error| error.to_string())
}

#[cfg(not(feature = "cluster"))]
fn builtin_file(plan: &Plan, _overrides: &mut Overrides) -> Result<SystemFile, String> {
    Err(format!("the system `{}` has no program", plan.system))
}
