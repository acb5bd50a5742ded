//! Tracks the files of the host that the programs of a system file read.

use crate::{
    command_host::CommandPrograms,
    file::SystemFile,
    programs::{Overrides, client_program, node_programs},
};
use squall_image::internal::split_cached_path;
use squall_run::internal::HostInputs;
use squall_supervisor::{host, internal::is_current};
use std::{
    path::PathBuf,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

pub(crate) struct Inputs {
    file: SystemFile,
    overrides: Overrides,
    is_recording: AtomicBool,
}

impl Inputs {
    pub(crate) fn new(file: SystemFile, overrides: &Overrides) -> Inputs {
        Inputs {
            file,
            overrides: overrides.clone(),
            is_recording: AtomicBool::new(false),
        }
    }
}

impl HostInputs for Inputs {
    fn locations(&self) -> String {
        let (file, document) = (&self.file, &self.file.document);
        let roles = node_programs(file, &document.kinds(), &self.overrides).unwrap_or_default();
        let client = document.client.iter();
        let client = client.flat_map(|it| client_program(file, &it.binary, &it.mounts));
        let (client, commands) = (Vec::from_iter(client), CommandPrograms::find(file));
        let of_nodes = roles.iter().flat_map(|it| it.launches());
        let of_commands = commands.iter().flatten().flat_map(|it| it.programs());
        let all = of_nodes.chain(&client).map(|it| &it.program);
        format!("{:?}", Vec::from_iter(all.chain(of_commands)))
    }

    fn record(&self) {
        self.is_recording.store(host::record().is_ok(), Relaxed);
    }

    fn recorded(&self) -> Option<String> {
        let image = self.is_recording.load(Relaxed).then(host::recorded)?;
        serde_json::to_string(&image).ok()
    }

    fn files_if_current(&self, recorded: &str) -> Option<Vec<PathBuf>> {
        let image: host::Image = serde_json::from_str(recorded).ok()?;
        let files = image.files().map(|(path, _)| PathBuf::from(path));
        // The digest of a container's image already identifies its files.
        let files = files.filter(|path| split_cached_path(path).is_none());
        is_current(&image).then(|| files.collect())
    }
}
