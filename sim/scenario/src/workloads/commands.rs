//! The `commands` workload, whose clients run the commands of a system file.

use super::{
    common::{Clients, Pacing},
    kind::{Kind, PlannedKind},
    source::{OpSource, random_source},
    workload::Workload,
};
use crate::{
    Decoder,
    language::{Value, arguments, as_text, schema, word_value},
    values::{Number, Seed},
    vocabulary::WorkloadKind,
    yaml::{Diagnostic, Node, suggest},
};
use squall_history::{CommandOp, Op, Schedule};

/// The kind of the `commands` workload, which a system file adds to those of its protocol.
pub static COMMANDS: WorkloadKind = WorkloadKind::of::<Commands>();

word_value!(
    Schedule,
    "a phase",
    [
        ("before", Schedule::Before),
        ("during", Schedule::During),
        ("after", Schedule::After),
        ("first", Schedule::First),
        ("serial", Schedule::Serial),
        ("singleton", Schedule::Singleton),
        ("anytime", Schedule::Anytime),
        ("eventually", Schedule::Eventually),
        ("finally", Schedule::Finally)
    ]
);

arguments! {
    /// Runs the `commands` and `templates` of a system file. Each execution is one operation.
    pub(crate) struct Commands => PlannedCommands, "`commands`" {
        /// the number of commands that can run at once
        clients: Clients = Number(2),
        /// the clients' pacing
        @flat pace: Pacing,
        /// the test template to run. If omitted, the seed chooses one
        template: Option<TemplateName>,
        /// the seed that chooses the commands. If omitted, planning draws one
        seed: Seed,
    }
}

impl Commands {
    pub(crate) fn of(workload: &dyn Workload) -> Option<&Commands> {
        workload.as_any().downcast_ref()
    }
}

/// Returns a placeholder for the command that the run chooses.
fn any_command() -> CommandOp {
    CommandOp::new("command", Schedule::During)
}

impl Kind for Commands {
    const NAME: &'static str = "commands";
    const EXAMPLE: &'static str = "commands: { clients: 3, think: 100ms }";

    fn clients(&self) -> u32 {
        self.clients.to_u32()
    }

    fn asks(&self) -> Vec<Op> {
        vec![Op::new(any_command())]
    }
}

impl PlannedKind for PlannedCommands {
    fn source(&self, client: u32, _name: &str) -> Box<dyn OpSource> {
        let pace = self.pace;
        let clients = self.clients.0;
        random_source(self.seed, client, any_command(), move |rng| {
            (pace.pace(rng, clients), any_command())
        })
    }
}

/// The name of one of the system file's test templates.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct TemplateName(pub(crate) String);

impl Value for TemplateName {
    as_text!(
        "the name of a template",
        schema::pattern("^[A-Za-z0-9_.-]+$")
    );

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let name = decoder.text(node, &Self::form())?.to_string();
        let help = match decoder
            .scope
            .profile
            .binary
            .as_ref()
            .map(|binary| binary.templates())
        {
            Some(known) if known.is_empty() => "add `templates` to the system file".to_string(),
            Some(known) if !known.contains(&&*name) => suggest(&name, &known),
            _ => return Some(TemplateName(name)),
        };
        decoder
            .error(Diagnostic::new(node.place, "the system file has no such template").help(help))
    }
}
