//! `squall doctor`: checks whether this computer can run unmodified binaries, and has those of a
//! system file.

use crate::{system_file::SystemOptions, terminal::show};
use serde_json::{Value, json};
use squall_engine::{Error, Exit, Systems};
use squall_supervisor::{CpuModel, Requirement, check_requirements, cpu_profile};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The output format
    #[arg(long, value_name = "NAME", value_enum, default_value_t = Format::Text)]
    format: Format,
    /// Short for --format json
    #[arg(long, conflicts_with = "format")]
    json: bool,
}

#[derive(Clone, Copy, PartialEq, clap::ValueEnum)]
enum Format {
    Text,
    Json,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Status {
    Ok,
    Warning,
    Missing,
}

impl Status {
    fn of(requirement: &Requirement) -> Status {
        match (&requirement.problem, requirement.is_essential) {
            (None, _) => Status::Ok,
            (Some(_), false) => Status::Warning,
            (Some(_), true) => Status::Missing,
        }
    }

    fn as_str(self) -> &'static str {
        match self {
            Status::Ok => "ok",
            Status::Warning => "warning",
            Status::Missing => "missing",
        }
    }
}

pub(crate) fn run(args: &Args, options: &SystemOptions, systems: &Systems) -> Result<Exit, Error> {
    options.warn_about_ports();
    if let Some(problem) = squall_engine::key_problem() {
        eprintln!("warning: the key for hashing secrets is not used: {problem}");
    }
    let (requirements, cpu) = (check_requirements(), cpu_profile(CpuModel::Portable));
    let worst = requirements.iter().map(Status::of).max();
    let worst = worst.unwrap_or(Status::Ok);
    if args.json || args.format == Format::Json {
        println!("{}", to_json(&requirements, &cpu, worst));
    } else {
        show(&to_text(&requirements, &cpu, worst));
    }
    match worst {
        Status::Missing => Ok(Exit::Violation),
        Status::Ok | Status::Warning => options.apply(systems, true).map(|_| Exit::Ok),
    }
}

fn to_text(requirements: &[Requirement], cpu: &str, worst: Status) -> String {
    let mut text = String::new();
    for requirement in requirements {
        let status = Status::of(requirement).as_str();
        text += &format!("{status:<12}{}\n", requirement.name);
        for line in requirement.problem.iter().flat_map(|text| text.lines()) {
            text += &format!("{:12}{line}\n", "");
        }
    }
    let conclusion = match worst {
        Status::Ok => "can run unmodified binaries",
        Status::Warning => "can run unmodified binaries, with the limits above",
        Status::Missing => "cannot run unmodified binaries",
    };
    format!("{text}\nCPU profile {cpu}\n\nThis computer {conclusion}.\n")
}

fn to_json(requirements: &[Requirement], cpu: &str, worst: Status) -> Value {
    let entry = |requirement: &Requirement| {
        json!({
            "name": requirement.name,
            "status": Status::of(requirement).as_str(),
            "essential": requirement.is_essential,
            "problem": requirement.problem,
        })
    };
    json!({
        "format": 1,
        "status": worst.as_str(),
        "cpu_profile": cpu,
        "requirements": Value::from_iter(requirements.iter().map(entry)),
    })
}
