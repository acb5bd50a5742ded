//! The copy of a [`Project`] on the disk. A file or directory is read from the host when a path first
//! leads to it, so the size of the project does not matter.

use super::namespace::{FileSystem, Location};
use crate::{
    layout::below,
    linux::objects::{Object, Status},
    program::{DATA_DIR, PROJECT_DIR, Project},
};
use squall_machine::{Process, Volume};
use std::{io, os::unix::fs::FileExt};

/// The directories that move from memory to the disk, and their parent there.
const TEMPORARY_DIRS: [&str; 2] = ["/tmp", "/var/tmp"];
const TEMPORARY_ROOT: &str = ".squall";
/// The size in bytes of the largest file that is copied.
const COPY_MAX: u64 = 64 << 20;

/// Adds a path to those that a saved run compares when it is replayed.
fn log_input(path: &str) {
    if let Some(process) = Process::running() {
        process.log_code(path);
    }
}

impl FileSystem {
    /// Puts `project` on the disk, unless an earlier program has.
    pub(crate) fn attach(&mut self, project: &Project) -> io::Result<()> {
        self.project = Some(project.clone());
        self.aliases.extend(
            project
                .original_path()
                .map(|at| (at.to_string(), String::new())),
        );
        self.aliases
            .extend(TEMPORARY_DIRS.map(|at| (at.to_string(), format!("{TEMPORARY_ROOT}{at}"))));
        let disk = self.volume(Volume::Disk);
        disk.install_dir(TEMPORARY_ROOT)?;
        for dir in self
            .nested_mounts
            .iter()
            .map(String::as_str)
            .chain(TEMPORARY_DIRS)
        {
            // These depend on where the project is. As placeholders, they do not affect the inode
            // numbers of other files.
            let dir = format!("{TEMPORARY_ROOT}{dir}");
            let ends = dir.match_indices('/').skip(1).map(|(at, _)| at);
            for end in ends.chain([dir.len()]) {
                disk.add_placeholder(&dir[..end], true, &dir[..end])?;
                disk.take_origin(&dir[..end]);
            }
        }
        disk.add_placeholder("", true, PROJECT_DIR)?;
        let dir = &project.workdir;
        let ends = dir.match_indices('/').map(|(at, _)| at);
        [0].into_iter()
            .chain(ends)
            .chain([dir.len()])
            .try_for_each(|end| self.fill(&dir[..end]))
    }

    pub(crate) fn has_project(&self) -> bool {
        self.project.is_some()
    }

    /// Records that the run depends on the names in the project's directory at `location`.
    pub(crate) fn log_listing(&self, location: &Location) {
        if let (Some(_), Location::Writable(Volume::Disk, path)) = (&self.project, location) {
            log_input(&format!(
                "{}/",
                format!("{PROJECT_DIR}/{path}").trim_end_matches('/')
            ));
        }
    }

    /// Reads the entry at `location` from the host, if that is still to be done.
    pub(crate) fn import(&mut self, location: &Location) {
        if let (Some(_), Location::Writable(Volume::Disk, path)) = (&self.project, location)
            && self.fill(path).is_err()
        {
            // An unreadable file must not appear to be empty.
            _ = self.set_mode(path, 0);
        }
    }

    fn fill(&mut self, path: &str) -> io::Result<()> {
        let Some(origin) = self.volume(Volume::Disk).take_origin(path) else {
            return Ok(());
        };
        let Object::ReadOnlyFile(source) = self.outside.open(&origin)? else {
            return self.fill_dir(path, &origin);
        };
        log_input(&origin);
        // Stacks, breakpoints and gdb need the host's file of an executable.
        let mut magic = [0; 4];
        source.file.read_at(&mut magic, 0)?;
        if source.status.len > COPY_MAX || magic == *b"\x7fELF" {
            return self.make_link(path, &origin);
        }
        let mut bytes = vec![0; source.status.len as usize];
        source.file.read_exact_at(&mut bytes, 0)?;
        self.volume(Volume::Disk).fill_placeholder(path, &bytes)?;
        self.set_attributes(path, source.status.mode | 0o200, source.status.modified)
    }

    fn fill_dir(&mut self, dir: &str, origin: &str) -> io::Result<()> {
        let disk = self.volume(Volume::Disk).clone();
        for name in self.outside.list(origin)? {
            let (path, origin) = (format!("{dir}/{name}"), format!("{origin}/{name}"));
            let path = path.trim_start_matches('/');
            let mut excluded = self.project.iter().flat_map(|it| &it.excluded);
            if excluded.any(|it| below(&origin, PROJECT_DIR) == Some(it)) {
                continue;
            }
            let Ok(is_dir) = self.outside.is_dir(&origin) else {
                continue;
            };
            let link = self.outside.link_target(&origin, true);
            disk.add_placeholder(path, is_dir && link.is_none(), &origin)?;
            if let Some(target) = link
                && disk.take_origin(path).is_some()
            {
                let copy = below(&target, PROJECT_DIR).map(|rest| format!("{DATA_DIR}/{rest}"));
                self.make_link(path, &copy.unwrap_or(target))?;
            }
        }
        self.set_mode(dir, 0o755)
    }

    fn make_link(&self, path: &str, target: &str) -> io::Result<()> {
        let disk = self.volume(Volume::Disk);
        disk.set_link_target(disk.status(path)?.id, target)?;
        self.set_mode(path, libc::S_IFLNK | 0o777)
    }

    fn set_mode(&self, path: &str, mode: u32) -> io::Result<()> {
        self.set_attributes(path, mode, Status::INSTALLED_AT)
    }

    fn set_attributes(&self, path: &str, mode: u32, modified: i64) -> io::Result<()> {
        let status = Status::from(self.volume(Volume::Disk).status(path)?);
        Ok(self.store(Status {
            mode,
            modified,
            ..status
        })?)
    }
}
