//! `squall list`: prints the available faults, workloads and other names, or the complete reference
//! of the scenario language.

use crate::system_file::SystemOptions;
use squall_engine::{Error, Exit, Systems, reference};
use squall_history::{Event, general_events};
use squall_judge::Checker;
use squall_report::{Format, REGISTRY, ReportKind};
use squall_run::Pack;
use squall_scenario::{TARGET_WORDS, language::Argument};
use std::{path::PathBuf, sync::Arc};
use tabled::{
    builder::Builder,
    settings::{Style, Width, object::Columns},
};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The topic to list
    #[arg(value_enum)]
    topic: Topic,
    /// With `reference`: write one Markdown file per topic into this directory
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

#[derive(Clone, Copy, clap::ValueEnum)]
enum Topic {
    Systems,
    Faults,
    Workloads,
    Checkers,
    Models,
    Bugs,
    Targets,
    Events,
    Failpoints,
    Formats,
    /// The roles that the Compose files of the system file give now, in YAML
    Roles,
    /// The complete reference of the scenario language, in Markdown
    Reference,
}

/// The help text for the YAML keys that every kind of fault accepts.
const TRIGGERS: &str = "\
Each entry of `faults` has one kind and one trigger:
  at: 3s            once, this long after the start
  between: 3s..9s   once, at a random time in the range
  every: 2s..6s     repeatedly, with this interval between starts; `repeat: 3`: at most three times
  when: { event: leader-changed, count: 2, after: 5ms }
                    5 ms after the second occurrence of the event; `repeat: 3`: up to three times
`within: 5s..10s` restricts `every` and `when` to that part of the run. `id` names a fault in
reports and keeps its random choices stable when other faults are edited. `as: victim` names its
target, so that a later fault can select the same nodes with `target: { as: victim }`.
";

fn print_table(rows: Vec<[String; 2]>) {
    let mut table = Builder::default();
    rows.into_iter().for_each(|row| table.push_record(row));
    println!(
        "{}",
        table
            .build()
            .with(Style::blank())
            .modify(Columns::first(), Width::wrap(36).keep_words(true))
            .modify(Columns::last(), Width::wrap(60).keep_words(true))
    );
}

/// Returns the heading for the entries that belong to one system.
fn heading(pack: &Arc<dyn Pack>) -> String {
    format!("System `{}`:", pack.name())
}

/// Prints the entries that all systems share, then those of each system.
fn print_by_system(
    systems: &Systems,
    general: Vec<[String; 2]>,
    specific: impl Fn(&Arc<dyn Pack>) -> Vec<[String; 2]>,
) {
    if !general.is_empty() {
        println!("All systems:");
        print_table(general);
    }
    for (pack, rows) in systems
        .all()
        .iter()
        .map(|pack| (pack, specific(pack)))
        .filter(|(_, rows)| !rows.is_empty())
    {
        println!("{}", heading(pack));
        print_table(rows);
    }
}

fn row(name: &str, about: &str) -> [String; 2] {
    [name.to_string(), about.to_string()]
}

pub(crate) fn run(args: &Args, systems: &Systems, options: &SystemOptions) -> Result<Exit, Error> {
    if let Some(dir) = &args.out {
        if !matches!(args.topic, Topic::Reference) {
            return Err(Error::Usage(
                "`--out` applies only to `list reference`".to_string(),
            ));
        }
        let count = reference::write_pages(systems, dir)?;
        println!("Wrote {count} pages to {}", dir.display());
        return Ok(Exit::Ok);
    }
    match args.topic {
        Topic::Systems => print_table(
            systems
                .all()
                .iter()
                .map(|s| row(s.name(), s.about()))
                .collect(),
        ),
        Topic::Roles => {
            let roles = options.resolved_roles()?;
            if roles.is_empty() {
                let message = "no role comes from Compose files: use a system file with `compose`";
                return Err(Error::Usage(message.to_string()));
            }
            for (name, keys) in roles {
                println!("{name:?}: {keys}");
            }
        }
        Topic::Faults => {
            println!("{TRIGGERS}");
            for kind in squall_scenario::FAULT_KINDS {
                print_kind(kind.name, &kind.about(), &kind.arguments(), kind.example);
            }
        }
        Topic::Workloads => {
            for pack in systems
                .all()
                .iter()
                .filter(|pack| !pack.workloads().is_empty())
            {
                println!("{}\n", heading(pack));
                pack.workloads().iter().for_each(|kind| {
                    print_kind(kind.name, &kind.about(), &kind.arguments(), kind.example)
                });
            }
        }
        Topic::Checkers => {
            let rows = |checkers: &[Checker]| {
                checkers
                    .iter()
                    .map(|checker| row(checker.name, checker.about))
                    .collect()
            };
            print_by_system(systems, rows(squall_judge::GENERIC_CHECKERS), |pack| {
                rows(pack.checkers())
            });
        }
        Topic::Models => {
            let general = squall_linear::MODELS
                .iter()
                .map(|model| row(model.name, model.about))
                .collect();
            print_by_system(systems, general, |pack| {
                pack.catalog()
                    .model
                    .map(|model| row(model.name, model.about))
                    .into_iter()
                    .collect()
            });
        }
        Topic::Bugs => print_by_system(systems, vec![], |pack| {
            pack.catalog()
                .bugs
                .iter()
                .map(|bug| row(bug.name, bug.about))
                .collect()
        }),
        Topic::Targets => {
            let general = TARGET_WORDS
                .iter()
                .map(|(word, about)| row(word, about))
                .collect();
            print_by_system(systems, general, |pack| {
                pack.catalog()
                    .holder
                    .map(|holder| row(holder.name, holder.about))
                    .into_iter()
                    .collect()
            });
        }
        Topic::Events => {
            let event_row = |event: Event| row(event.name(), event.about());
            let general = general_events().map(event_row).collect();
            print_by_system(systems, general, |pack| {
                pack.events()
                    .iter()
                    .map(|info| event_row(info.event))
                    .collect()
            });
        }
        Topic::Failpoints => {
            print_by_system(systems, vec![], |pack| {
                pack.catalog()
                    .failpoints
                    .iter()
                    .map(|point| row(point.name, point.about))
                    .collect()
            });
        }
        Topic::Reference => print!("{}", reference::markdown(systems)),
        Topic::Formats => {
            println!("Formats for --format NAME, and the kinds of result that each supports:\n");
            print_table(
                REGISTRY
                    .iter()
                    .map(|f| {
                        row(
                            f.name,
                            &format!("{}. Writes {}", f.about, describe_outputs(f)),
                        )
                    })
                    .collect(),
            );
        }
    }
    Ok(Exit::Ok)
}

/// Describes which kinds of result `format` can render, and the name of the file that it writes in
/// a saved run.
fn describe_outputs(format: &Format) -> String {
    let kinds: Vec<String> = ReportKind::ALL
        .iter()
        .filter(|kind| format.can_write(**kind).is_ok())
        .map(ReportKind::to_string)
        .collect();
    let saved = format
        .saved_file()
        .map_or(String::new(), |(file, _)| format!("; saved as {file}"));
    format!("{}{saved}", kinds.join(", "))
}

/// Prints the description, keys and example of one kind of fault or workload.
fn print_kind(name: &str, about: &str, args: &[Argument], example: &str) {
    print!(
        "{}",
        squall_report::wrap_text(&format!("{name}: {about}\n"), 100)
    );
    print_table(
        args.iter()
            .map(|a| row(&format!("{}: {}", a.name, a.form), &a.about))
            .collect(),
    );
    println!("   - {example}\n");
}
