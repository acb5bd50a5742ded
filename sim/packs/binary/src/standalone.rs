//! Turns a failed run into a Python script that performs it on a real kernel.
//!
//! The script is generated from the history, and uses the fixed runtime in `rig`. It keeps the order
//! of the operations and the faults, and looks for one symptom.

mod draft;
mod faults;
mod operations;
mod pair;
mod programs;
mod python;
mod secrets;
mod setup;
mod steps;
mod stores;
mod symptom;
#[cfg(test)]
mod tests;
mod triggers;

use crate::{Overrides, SystemFile};
use operations::Operations;
use programs::Programs;
use python::{literal, quoted_block};
pub use secrets::HiddenSecrets;
use serde_json::{Value as Json, json};
use squall_history::{Entry, SimTime};
use squall_scenario::Plan;
use steps::Steps;
use symptom::Symptom;
pub use symptom::Violation;

/// The name of the script.
pub const SCRIPT: &str = "reproduce.py";

/// The text of the script. With the first line, linters would take the file for Python.
const TEMPLATE: &str = concat!(
    "#!/usr/bin/env python3\n",
    include_str!("standalone/script.txt")
);

macro_rules! runtime {
    ($($name:literal),*) => {
        [$((concat!("rig/", $name, ".py"), include_str!(concat!("standalone/rig/", $name, ".py")))),*]
    };
}

const RUNTIME: [(&str, &str); 18] = runtime!(
    "__init__", "calls", "clients", "cluster", "common", "disk", "grpc", "host", "launch", "main",
    "node", "pair", "resp", "run", "s3", "sql", "symptoms", "web"
);

/// The contents of an exported directory, apart from the crash files.
pub struct Standalone {
    /// The relative path and the text of each file.
    pub files: Vec<(String, String)>,
    /// The time of the last kill or power loss.
    pub last_crash: Option<SimTime>,
    /// The values that the files lack.
    pub secrets: HiddenSecrets,
    /// The ways in which the script differs from the run.
    pub notes: Vec<String>,
}

impl Standalone {
    /// Exports the first of `violations` that has a symptom which a script can observe.
    ///
    /// # Errors
    /// Names what a script cannot do.
    pub fn new(
        (file, overrides): (&SystemFile, &Overrides),
        plan: &Plan,
        history: &[Entry],
        violations: &[Violation],
    ) -> Result<Standalone, String> {
        let programs = Programs::find(file, overrides, plan)?;
        let mut operations = Operations::of(&programs, plan, history);
        let (violation, symptom) = Symptom::choose(violations, history, &programs, &operations)?;
        let history = &history[..symptom.entries];
        operations.limit_to(history);
        let steps = Steps::of(&programs, plan, history, &symptom)?;
        let mut data =
            operations.to_json((&symptom.ops, symptom.compares_replicas), &steps.clients)?;
        (data["intercept"], data["pair"]) = (json!(steps.intercepted), symptom.pair.clone());
        data["simulated"] = json!(symptom.simulated);
        let (mut nodes, mut commands) = (programs.nodes(&steps.events)?, programs.commands()?);
        let omitted_files = secrets::omit_dotenv_files(&mut nodes);
        let secrets = HiddenSecrets::new(file.secrets(), &plan.to_yaml_text());
        let scripts = programs.scripts(&json!([nodes, commands]));
        for value in [&mut nodes, &mut commands, &mut data] {
            secrets.hide_in(value);
        }
        let mut notes = steps.notes.clone();
        notes.extend(operations.omitted());
        notes.extend(secrets.notes().chain(omitted_files));
        let control = match symptom.pair {
            Json::Null => steps.control(),
            _ => "concurrency",
        };
        let script = fill(
            TEMPLATE,
            &[
                ("symptom_class", symptom.class),
                ("nodes", &python::nodes(&nodes)),
                ("programs", &python::programs(&commands)),
                ("steps", &steps.lines.join("\n    ")),
                ("symptom", &symptom.code),
                ("control", &literal(&control.into())),
                ("system_dir", &literal(&programs.system_dir().into())),
            ],
        );
        let cause = violation.cause.as_ref().map(|it| secrets.hide(it));
        let report = fill(
            include_str!("standalone/report.txt"),
            &[
                ("name", &file.document.name.0),
                ("title", symptom.title),
                (
                    "configuration",
                    &quoted_block(&programs::describe(&nodes, &commands)),
                ),
                ("steps", &quoted_block(&steps.story.join("\n"))),
                ("requests", &draft::requests(&data)),
                ("cause", &draft::cause(cause.as_deref())),
                ("expected", symptom.expected),
                ("observed", &quoted_block(&secrets.hide(&violation.account))),
                ("control", control),
                ("notes", &quoted_block(&notes.join("\n"))),
            ],
        );
        let mut files = vec![
            (SCRIPT.to_string(), script),
            ("report.md".to_string(), report),
            ("operations.json".to_string(), python::document(&data)),
        ];
        files.extend(RUNTIME.map(|(name, text)| (name.to_string(), text.to_string())));
        files.extend(
            scripts
                .into_iter()
                .filter(|it| !secrets.are_in(it.1.as_bytes())),
        );
        Ok(Standalone {
            files,
            last_crash: steps.last_crash,
            secrets,
            notes,
        })
    }
}

/// Replaces each `@name@` in `template`. The values are not searched again.
fn fill(template: &str, values: &[(&str, &str)]) -> String {
    let parts = template.split('@').enumerate();
    String::from_iter(parts.map(|(index, part)| {
        match index % 2 {
            0 => part,
            _ => {
                (values.iter().find(|it| it.0 == part))
                    .expect("each field has a value")
                    .1
            }
        }
    }))
}
