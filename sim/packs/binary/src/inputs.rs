//! The files of the host that the runs of a system file depend on.

mod as_built;
pub(crate) mod build;
mod definition;
mod sources;
pub(crate) mod user_builds;

use crate::{
    clients::command_host::CommandPrograms,
    file::SystemFile,
    nodes::programs::{Overrides, client_program, node_programs},
};
use definition::Definition;
use squall_input::secrets::Secrets;
use squall_machine::inputs::HostView;
use squall_run::HostInputs;
use squall_supervisor::{Program, host};
use std::sync::OnceLock;

pub(crate) struct Inputs {
    file: SystemFile,
    overrides: Overrides,
    programs: OnceLock<Vec<Program>>,
}

impl Inputs {
    pub(crate) fn new(file: SystemFile, overrides: &Overrides) -> Inputs {
        Inputs {
            file,
            overrides: overrides.clone(),
            programs: OnceLock::new(),
        }
    }

    /// Returns the programs of the nodes, the client and the commands.
    fn programs(&self) -> &[Program] {
        self.programs.get_or_init(|| {
            let (file, document) = (&self.file, &self.file.document);
            let roles = node_programs(file, &document.kinds(), &self.overrides).unwrap_or_default();
            let client = document.client.iter();
            let client = client.flat_map(|it| client_program(file, &it.binary, &it.mounts));
            let (client, commands) = (Vec::from_iter(client), CommandPrograms::find(file));
            let of_nodes = roles.iter().flat_map(|it| it.launches());
            let of_commands = commands.iter().flatten().flat_map(|it| it.programs());
            let all = of_nodes.chain(&client).map(|it| &it.program);
            all.chain(of_commands).cloned().collect()
        })
    }
}

impl HostInputs for Inputs {
    fn secrets(&self) -> Secrets {
        self.file.secrets().clone()
    }

    fn locations(&self) -> String {
        format!("{:?}", self.programs())
    }

    fn views(&self) -> Option<Vec<Box<dyn HostView>>> {
        if host::Image::replaces_host() {
            return None;
        }
        let mut views = Vec::from_iter(self.programs().iter().filter_map(Program::host_view));
        views.push(Box::new(Definition::of(&self.file)));
        Some(views)
    }
}
