//! Lists what another machine needs in order to run a system file.

use crate::{
    file::{HostPath, NodeKind, SystemFile},
    nodes::{images, programs::Overrides},
    template::Template,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::{BufRead, BufReader, Read},
    path::{Path, PathBuf},
};

/// The extensions of scripts, which may load the scripts next to them.
const SCRIPT_EXTENSIONS: [&str; 7] = ["js", "lua", "mjs", "pl", "py", "rb", "sh"];

/// The programs and files that a system file refers to, and its `install` section.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct HostNeeds {
    /// The programs that are searched for in `PATH`.
    pub programs: BTreeSet<String>,
    /// The files and directories, absolute or relative to the current directory. They may be
    /// missing until `commands` have run.
    pub files: BTreeSet<PathBuf>,
    /// The names of the images that are not among `files`.
    pub images: BTreeSet<String>,
    /// The shell command that builds or pulls each of `images` that a Compose service has.
    pub image_commands: BTreeMap<String, String>,
    /// The Debian packages to install.
    pub packages: Vec<String>,
    /// The shell commands to run in the system file's directory.
    pub commands: Vec<String>,
}

impl HostNeeds {
    /// Returns the needs of `file`, with its binaries replaced by `overrides`.
    pub fn of(file: &SystemFile, overrides: &Overrides) -> HostNeeds {
        let (mut needs, dir) = (HostNeeds::default(), file.dir.as_path());
        for kind in file.document.kinds() {
            needs.add_binaries(&kind, dir, overrides);
            if let Some((service, image)) = kind.service.as_ref().zip(kind.container.image.as_ref())
                && needs.images.contains(&image.0)
            {
                // Another service may build the image that this one only names.
                let commands = &mut needs.image_commands;
                let pull = service
                    .pull
                    .clone()
                    .filter(|_| !commands.contains_key(&image.0));
                commands.extend(
                    service
                        .build
                        .clone()
                        .or(pull)
                        .map(|it| (image.0.clone(), it)),
                );
            }
            for command in file.document.commands_of(&kind) {
                needs.add_tool(&command.program(), kind.source(false).0, dir);
                needs.add_named(command.args().iter(), dir);
            }
            let volumes = kind.container.volumes.0.iter();
            needs.add_paths(
                volumes.filter_map(|(_, it)| it.stored()?.from.as_ref()),
                dir,
            );
            let copied = kind.files.iter().filter_map(|(_, file)| file.origin());
            needs.add_paths(kind.mounts.iter().map(|(_, path)| path).chain(copied), dir);
            needs.add_named(kind.command_templates(false), dir);
            needs.add_named(kind.command_templates(true), dir);
            needs.add_named(
                kind.files.iter().filter_map(|(_, file)| file.template()),
                dir,
            );
        }
        if let Some(client) = &file.document.client {
            needs.add_tool(&client.binary.0, client.image.as_ref(), dir);
            needs.add_paths(client.mounts.0.iter().map(|(_, path)| path), dir);
            needs.add_named(client.args.0.iter(), dir);
            needs.add_named(client.env.0.iter().map(|(_, value)| value), dir);
        }
        let first_command = file.document.commands.0.first();
        let commands_image = first_command.and_then(|(_, it)| it.image.as_ref());
        let client_image = file
            .document
            .client
            .as_ref()
            .and_then(|it| it.image.as_ref());
        for image in client_image.into_iter().chain(commands_image) {
            needs.add_image(&image.0, dir, dir);
        }
        for (_, it) in file.document.client_commands() {
            needs.add_tool(&it.command.program(), commands_image, dir);
            needs.add_paths(it.options.mounts.0.iter().map(|(_, path)| path), dir);
            needs.add_named(it.templates(), dir);
        }
        needs
            .files
            .extend(file.document.compose_inputs().filter(|it| it.exists()));
        if let Some(install) = &file.document.install {
            needs.packages = install
                .packages
                .0
                .iter()
                .map(|name| name.0.clone())
                .collect();
            needs.commands = install.run.0.iter().map(|line| line.0.clone()).collect();
        }
        needs
    }

    fn add_binaries(&mut self, kind: &NodeKind, dir: &Path, overrides: &Overrides) {
        let first = (
            kind.source(false),
            overrides.binary.as_ref().filter(|_| kind.inherits_binary),
            &overrides.role_binaries,
        );
        let upgrade = (
            kind.upgrade
                .as_ref()
                .map_or((None, None), |_| kind.source(true)),
            overrides
                .upgrade_binary
                .as_ref()
                .filter(|_| kind.inherits_upgrade),
            &overrides.role_upgrade_binaries,
        );
        for (written, default, of_roles) in [first, upgrade] {
            let of_role = kind.role.as_ref().and_then(|role| of_roles.get(role));
            match (of_role.or(default), written) {
                (Some(other), (Some(_), _)) => {
                    self.add_image(&other.to_string_lossy(), Path::new(""), dir)
                }
                (None, (Some(image), _)) => self.add_image(&image.0, dir, dir),
                (Some(other), (None, _)) => self.add_program(other, Path::new("")),
                (None, (None, Some(binary))) => self.add_program(binary.0.as_ref(), dir),
                (None, (None, None)) => {}
            }
            let own = written.1.and_then(|it| it.0.strip_prefix("{system_dir}/"));
            self.files.extend(own.map(|path| dir.join(path)));
        }
    }

    /// Adds an image of the system file in `dir`. A path is relative to `base`.
    fn add_image(&mut self, reference: &str, base: &Path, dir: &Path) {
        let base = if images::is_path(reference) {
            base
        } else {
            dir
        };
        match images::file_of(reference, base) {
            Some(path) => self.files.insert(path),
            None if reference.starts_with(squall_image::REMOTE) => {
                self.programs.insert("skopeo".into())
            }
            None => self.images.insert(reference.into()),
        };
    }

    /// Adds the program of a command or a client, unless it is in `image`.
    fn add_tool(&mut self, name: &str, image: Option<&HostPath>, dir: &Path) {
        if image.is_none() {
            self.add_program(name.as_ref(), dir);
        } else if name.contains('/') && !name.starts_with('/') {
            self.add_file(dir.join(name.trim_start_matches("{system_dir}/")));
        }
    }

    fn add_program(&mut self, program: &Path, dir: &Path) {
        let name = program.to_string_lossy();
        if name.contains('/') {
            self.programs
                .extend(interpreter_on_path(&dir.join(program)));
            self.add_file(dir.join(program));
        } else {
            self.programs.insert(name.into_owned());
        }
    }

    fn add_paths<'a>(&mut self, paths: impl Iterator<Item = &'a HostPath>, dir: &Path) {
        self.files.extend(paths.map(|path| dir.join(&path.0)));
    }

    /// Adds the paths that `templates` name below `{system_dir}`.
    fn add_named<'a>(&mut self, templates: impl Iterator<Item = &'a Template>, dir: &Path) {
        for rest in templates.flat_map(|text| text.source().split("{system_dir}/").skip(1)) {
            // Other text or a placeholder may follow, so take the longest path that exists.
            let line = rest.lines().next().unwrap_or_default();
            let ends = line.rmatch_indices([' ', '"', '\'', ',', ':', ';', '/']);
            let ends = std::iter::once(line.len()).chain(ends.map(|(end, _)| end));
            let mut paths = ends
                .filter(|end| *end > 0)
                .map(|end| dir.join(&line[..end]));
            if let Some(path) = paths.find(|path| path.exists()) {
                self.add_file(path);
            }
        }
    }

    fn add_file(&mut self, path: PathBuf) {
        let extension = path.extension().unwrap_or_default();
        if path.is_relative() && SCRIPT_EXTENSIONS.iter().any(|known| extension == *known) {
            let entries = fs::read_dir(path.with_file_name(".")).into_iter().flatten();
            let beside = entries
                .flatten()
                .map(|entry| path.with_file_name(entry.file_name()));
            self.files
                .extend(beside.filter(|other| other.extension() == Some(extension)));
        }
        self.files.insert(path);
    }
}

/// Returns the program that the first line of `script` starts with `env`.
fn interpreter_on_path(script: &Path) -> Option<String> {
    let file = File::open(Some(script).filter(|path| path.is_file())?).ok()?;
    let line = BufReader::new(file.take(256)).lines().next()?.ok()?;
    let mut words = line.strip_prefix("#!")?.split_whitespace();
    words.next().filter(|program| program.ends_with("/env"))?;
    words
        .find(|word| !word.starts_with('-'))
        .map(str::to_string)
}
