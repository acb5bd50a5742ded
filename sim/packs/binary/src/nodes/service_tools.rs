//! Lets a command run the tools that are installed with the service.

use squall_supervisor::{COMMAND_DIR, INSTALL_DIR, Installation, Program, host};
use std::{
    ffi::OsString,
    path::{Path, PathBuf},
};

/// The directories in which every script finds programs.
const STANDARD_DIRS: [&str; 3] = ["/usr/local/bin", "/usr/bin", "/bin"];

fn is_standard(dir: &Path) -> bool {
    STANDARD_DIRS.iter().any(|it| dir == Path::new(it))
}

/// The programs in the directory of a service's `binary`.
pub(crate) struct ServiceTools {
    /// The mount that has them, as the service sees it.
    mount: (String, PathBuf),
    /// Their directory as the service sees it, and on the host.
    dirs: (String, PathBuf),
}

impl ServiceTools {
    /// Returns the tools of the service that runs `program`, unless commands find them anyway.
    /// `script` is the file that an interpreter runs, if the system file names one.
    pub(crate) fn of(program: &Program, script: Option<&Path>) -> Option<ServiceTools> {
        let own = Installation::of(&program.executable, INSTALL_DIR);
        let beside_script = script.and_then(Path::parent).and_then(|dir| {
            let mount = program
                .mounts
                .iter()
                .find(|it| it.0 == super::interpreter::SCRIPT_DIR)?;
            let bin = if mount.1 == dir { "" } else { "/bin" };
            Some((mount.clone(), (format!("{}{bin}", mount.0), dir.into())))
        });
        let dir = own.dir().to_path_buf();
        let (mount, dirs) = beside_script.unwrap_or((own.mount, (own.bin, dir)));
        let is_needed = program.container.image.is_none() && !is_standard(&dirs.1);
        is_needed.then_some(ServiceTools { mount, dirs })
    }

    /// Returns the host's `PATH`, with the tools first. Another version of them may be installed.
    pub(crate) fn search_path(&self) -> OsString {
        let mut all = self.dirs.1.clone().into_os_string();
        all.extend([":".into(), host::variable("PATH").unwrap_or_default()]);
        all
    }

    /// Shows the tools to `command` where the service sees them, and puts them on its `PATH`.
    pub(crate) fn lend_to(&self, command: &mut Program) {
        let mut own = Installation::of(&command.executable, INSTALL_DIR);
        if own.dir() == self.dirs.1 || command.mounts.iter().any(|it| it.0 == self.mount.0) {
            return;
        }
        if own.mount != self.mount {
            command.mounts.push(self.mount.clone());
        }
        if own.mount != self.mount && self.mount.0.starts_with(INSTALL_DIR) {
            own = Installation::of(&command.executable, COMMAND_DIR);
            for (_, value) in &mut command.env {
                *value = value.replace(INSTALL_DIR, COMMAND_DIR);
            }
        }
        let first = (!is_standard(own.dir())).then_some(&*own.bin);
        let dirs = first
            .into_iter()
            .chain([&*self.dirs.0])
            .chain(STANDARD_DIRS);
        command
            .env
            .push(("PATH".into(), Vec::from_iter(dirs).join(":")));
    }
}
