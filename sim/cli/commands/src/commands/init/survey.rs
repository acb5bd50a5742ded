//! Starts a program in a simulation, to find out which protocol it speaks.

use super::Args;
use crate::{commands::run::enforce_limits, terminal::show_run_progress};
use squall_binary::{BinaryPack, Overrides, Survey, SystemFile};
use squall_engine::{
    Systems,
    run::{run_once, run_within_limits},
    scenario,
};
use squall_init::{Backing, Service, system_file_for};
use std::{fs, path::Path, sync::Arc};

/// Runs the system file. An error is the reason why the run had no end.
fn run(path: &Path, text: &str, nodes: Option<u32>, survey: &Survey) -> Result<(), String> {
    let mut file = SystemFile::parse(path, text).map_err(|it| it.to_string())?;
    file.set_survey(survey);
    let pack = BinaryPack::new(file, &Overrides::default());
    pack.check_runnable().map_err(|it| it.to_string())?;
    let systems = Systems::new(vec![Arc::new(pack)]);
    let cluster = nodes.map_or(String::new(), |it| format!("cluster: {{ nodes: {it} }}\n"));
    let source = format!(
        "format: 1\nname: survey\n{cluster}workloads: [register: {{ clients: 1, think: 1s }}]\n\
         duration: 10s\nliveness: {{ within: 1s }}\n"
    );
    let scenario = scenario::parse("survey", &source, &systems).map_err(|it| it.to_string())?;
    let (_progress, _limits) = (
        show_run_progress("starting the program"),
        enforce_limits(&systems),
    );
    let run = run_within_limits(|| run_once(&scenario.plan(0), &systems));
    run.map(drop).map_err(|it| it.to_string())
}

/// Returns the protocol and the port of the system file that is about to be written to `path`.
/// `nodes` is their number, unless it has roles.
pub(super) fn protocol_of(
    path: &Path,
    text: &str,
    (nodes, allows_any_port): (Option<u32>, bool),
) -> Option<(&'static str, u16)> {
    // The file's relative paths start there.
    fs::create_dir_all(path.parent()?).ok()?;
    let survey = Survey::new(allows_any_port);
    let result = run(path, text, nodes, &survey);
    match (survey.result(), result) {
        (Some((protocol, port)), _) => println!("The program speaks `{protocol}` on port {port}."),
        (None, Ok(())) => println!("Note: the program speaks no protocol that Squall knows."),
        (None, Err(error)) => {
            let reason = error.lines().next().unwrap_or_default();
            println!("Note: the program's protocol is unknown, because it did not start: {reason}");
        }
    }
    if let Some(path) = survey.temporary_file() {
        println!(
            "Note: the program writes {path:?}, which a power loss removes. If that is its data, \
             give it {{data_dir}} instead in system.yaml."
        );
    }
    survey.result()
}

/// Adds the protocol and the port to `service`, unless `args` choose a client.
pub(super) fn complete(
    dir: &Path,
    mut service: Service,
    backing: &Backing,
    args: &Args,
) -> Service {
    if args.client.is_none()
        && args.test.is_none()
        && let Ok((path, text)) = system_file_for(dir, &service, backing)
    {
        let has_roles = backing.database.is_some() || backing.prepare.is_some();
        let has_port =
            args.port.is_some() || args.args.iter().any(|it| it.contains("client_port}"));
        let nodes = args.nodes.filter(|_| !has_roles);
        if let Some((protocol, port)) = protocol_of(&path, &text, (nodes, !has_port)) {
            (service.protocol, service.port) = (Some(protocol), port);
        }
    }
    service
}
