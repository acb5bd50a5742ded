//! Identifies the files, the CPU and the kernel on which a program's behavior depends.

use crate::{
    cpu_profile, host,
    layout::{Layout, SDK_LIBRARY},
    program::Program,
    script::{Entry, SCRIPT_PATH},
};
use digest_io::IoWrapper;
use elf::{ElfStream, abi, endian::AnyEndian, string_table::StringTable};
use sha2::{Digest, Sha256};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fs, io,
    os::unix::fs::{FileExt, MetadataExt},
    path::{Component, Path, PathBuf},
    sync::{Mutex, PoisonError},
};

/// The directories that dynamic loaders search last. Programs cannot see `/etc/ld.so.cache`.
const DEFAULT_LIBRARY_DIRS: [&str; 7] = [
    "/lib/x86_64-linux-gnu",
    "/usr/lib/x86_64-linux-gnu",
    "/lib64",
    "/usr/lib64",
    "/lib",
    "/usr/lib",
    "/usr/local/lib",
];

/// The size in bytes from which a file's hash is computed only once. A smaller file can be written
/// twice within one tick of the file system's clock.
const REMEMBERED_SIZE: u64 = 64 << 10;

/// Returns what the behavior of `program` depends on, apart from its arguments, its environment
/// variables and its data. The program is not executed.
///
/// | Key | Value |
/// | --- | --- |
/// | `executable` | `sha256:` and the file's hash |
/// | `script interpreter` | the same for the program that runs a script, also through `env` |
/// | `interpreter` | the same for the dynamic loader, if there is one |
/// | `library NAME` | the same for each shared library that Squall does not supply, or `not found` |
/// | `cpu` | the result of [`cpu_profile`], with the program's level if the CPU is portable |
/// | `kernel` | the kernel's release |
///
/// For a program in an image, `executable` has the image's digest, which also covers the libraries.
///
/// The result does not depend on where the program is installed. It omits libraries that the
/// program loads with `dlopen`, and other programs that it executes: see [`file_hashes`].
///
/// ```
/// use squall_supervisor::{Program, fingerprint};
///
/// let parts = fingerprint(&Program::new(std::env::current_exe()?));
/// assert!(parts["executable"].starts_with("sha256:"));
/// # Ok::<(), std::io::Error>(())
/// ```
pub fn fingerprint(program: &Program) -> BTreeMap<String, String> {
    describe_parts(program, &mut hash)
}

/// Returns the host's files whose hashes are in the [`fingerprint`] of `program`.
pub fn loaded_files(program: &Program) -> Vec<PathBuf> {
    let mut files = Vec::new();
    describe_parts(program, &mut |file| {
        files.push(file.to_path_buf());
        String::new()
    });
    files
}

/// Like [`fingerprint`], but describes each file with `hash`.
fn describe_parts(
    program: &Program,
    hash: &mut dyn FnMut(&Path) -> String,
) -> BTreeMap<String, String> {
    let kernel = fs::read_to_string("/proc/sys/kernel/osrelease");
    let kernel = kernel.as_deref().map_or(std::env::consts::OS, str::trim);
    let level = format!("x86-64-v{}", program.cpu_level);
    let cpu = cpu_profile(program.cpu).replace("x86-64-v2", &level);
    let mut parts = BTreeMap::from([
        ("cpu".to_string(), cpu),
        ("kernel".to_string(), kernel.to_string()),
    ]);
    let mut loader = Loader::new(program);
    if let Some(image) = &program.container.image {
        let name = file_name(&program.executable);
        parts.insert(
            "executable".into(),
            format!("{name} in the image {}", image.digest()),
        );
        let mounted = Some(loader.host_path(&program.executable)).filter(|it| host::is_file(it));
        parts.extend(mounted.map(|file| ("mounted program".into(), hash(&file))));
        return parts;
    }
    parts.insert("executable".into(), hash(&program.executable));
    if let Some(path) = loader.script_interpreter() {
        parts.insert(
            "script interpreter".into(),
            hash(&loader.host_path(Path::new(&path))),
        );
        loader.layout.executable = path;
    }
    let Some(mut executable) = loader.open(loader.executable()) else {
        return parts;
    };
    let mut interpreter_name = None;
    if let Some(interpreter) = executable.interpreter.take() {
        parts.insert("interpreter".into(), hash(&loader.host_path(&interpreter)));
        interpreter_name = Some(file_name(&interpreter));
    }
    let preloaded = loader.variable("LD_PRELOAD").split([':', ' ']);
    let preloaded = preloaded.filter(|name| !name.is_empty());
    executable.needed.splice(..0, preloaded.map(String::from));

    // Like the loader, search breadth first and load each name once.
    let mut queue = VecDeque::from([executable]);
    while let Some(object) = queue.pop_front() {
        for needed in &object.needed {
            let name = file_name(Path::new(needed));
            let key = format!("library {name}");
            if parts.contains_key(&key)
                || name == SDK_LIBRARY
                || interpreter_name.as_ref() == Some(&name)
            {
                continue;
            }
            let Some(mut library) = loader.find(needed, &object) else {
                parts.insert(key, "not found".to_string());
                continue;
            };
            parts.insert(key, hash(&loader.host_path(&library.path)));
            library.rpath.extend(object.rpath.iter().cloned());
            queue.push_back(library);
        }
    }
    parts
}

/// Returns the hash of each file of the host that one of `programs` sees at `path`. For a
/// directory, whose path ends with a slash, returns its names joined by slashes.
pub fn file_hashes<'a>(programs: impl Iterator<Item = &'a Program>, path: &str) -> Vec<String> {
    let found = programs.filter_map(|program| program.host_view()?.observe(path));
    Vec::from_iter(BTreeSet::from_iter(found.map(|it| it.state)))
}

fn file_name(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default();
    name.to_string_lossy().into_owned()
}

/// Returns `sha256:` and the hash of a file, or the reason why it cannot be read.
pub(crate) fn hash(file: &Path) -> String {
    /// The device, the inode, the size and the time of the last change, which no user can set.
    type Version = (u64, u64, u64, i64, i64);
    static KNOWN: Mutex<BTreeMap<Version, String>> = Mutex::new(BTreeMap::new());
    let known = || KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let compute = || -> io::Result<String> {
        let (mut file, mut hasher) = (host::open(file)?, IoWrapper(Sha256::new()));
        let it = file.metadata()?;
        let version = (it.dev(), it.ino(), it.size(), it.ctime(), it.ctime_nsec());
        if let Some(hash) = known().get(&version) {
            return Ok(hash.clone());
        }
        io::copy(&mut file, &mut hasher)?;
        let hash = format!("sha256:{}", hex::encode(hasher.0.finalize()));
        known().extend((it.size() >= REMEMBERED_SIZE).then(|| (version, hash.clone())));
        Ok(hash)
    };
    compute().unwrap_or_else(|error| format!("unreadable ({})", error.kind()))
}

/// The parts of an ELF file that determine which other files are loaded. All paths are as the
/// program sees them.
#[derive(Default)]
struct Object {
    path: PathBuf,
    interpreter: Option<PathBuf>,
    needed: Vec<String>,
    /// The directories in `DT_RPATH`, followed by those of the objects that loaded this one.
    rpath: Vec<PathBuf>,
    runpath: Option<Vec<PathBuf>>,
}

/// A model of the dynamic loader's search for libraries.
struct Loader<'a> {
    program: &'a Program,
    layout: Layout,
}

impl<'a> Loader<'a> {
    fn new(program: &'a Program) -> Loader<'a> {
        Loader {
            program,
            layout: Layout::new(program),
        }
    }

    /// Returns the executable's path as the program sees it.
    fn executable(&self) -> &Path {
        Path::new(&self.layout.executable)
    }

    /// Returns the path of the program that runs the executable, if that is a script.
    fn script_interpreter(&self) -> Option<String> {
        let entry = Entry::find(self.program, &self.layout).ok();
        let entry = entry.filter(Entry::is_interpreter)?;
        let started_by_env = || {
            let mut words = entry.args[1].split_whitespace();
            let name = words.find(|word| !word.starts_with('-') && !word.contains('='))?;
            let dirs = Some(self.variable("PATH")).filter(|dirs| !dirs.is_empty());
            let dirs = dirs.unwrap_or(SCRIPT_PATH).split(':');
            let mut paths = dirs.map(|dir| Path::new(dir).join(name));
            let found = paths.find(|path| host::is_file(&self.host_path(path)))?;
            Some(self.layout.canonical(found.to_str()?))
        };
        let found = entry.args[0].ends_with("/env").then(started_by_env);
        found.flatten().or(Some(entry.path))
    }

    /// Returns the value of one of the program's environment variables, or an empty string.
    fn variable(&self, name: &str) -> &str {
        let found = self.program.env.iter().rfind(|(key, _)| key == name);
        found.map_or("", |(_, value)| value)
    }

    /// Converts a path that the program sees to a path on the host. The result is empty if the
    /// program cannot see a file of the host there.
    fn host_path(&self, path: &Path) -> PathBuf {
        let mut normal = PathBuf::new();
        for component in path.components() {
            match component {
                Component::ParentDir => _ = normal.pop(),
                _ => normal.push(component),
            }
        }
        self.layout
            .host_path(&normal.to_string_lossy())
            .unwrap_or_default()
    }

    /// Finds the library `name` that `parent` needs, in the order that ld.so(8) describes.
    fn find(&self, name: &str, parent: &Object) -> Option<Object> {
        if name.contains('/') {
            return self.open(search_path(name, &parent.path).first()?);
        }
        let rpath = parent.rpath.iter().filter(|_| parent.runpath.is_none());
        let from_variable = search_path(self.variable("LD_LIBRARY_PATH"), self.executable());
        rpath
            .chain(&from_variable)
            .chain(parent.runpath.iter().flatten())
            .map(PathBuf::as_path)
            .chain(DEFAULT_LIBRARY_DIRS.map(Path::new))
            .find_map(|dir| self.open(&dir.join(name)))
    }

    /// Reads the ELF file that the program sees at `path`. Returns `None` if it is missing,
    /// malformed or for another architecture.
    fn open(&self, path: &Path) -> Option<Object> {
        let on_host = Some(self.host_path(path)).filter(|path| host::is_file(path))?;
        let file = host::open(&on_host).ok()?;
        let mut elf = ElfStream::<AnyEndian, _>::open_stream(&file).ok()?;
        if elf.ehdr.e_machine != abi::EM_X86_64 {
            return None;
        }
        let file_len = file.metadata().ok()?.len();
        let read = |offset: u64, len: u64| {
            let mut bytes = vec![0; usize::try_from(len.min(file_len)).ok()?];
            file.read_exact_at(&mut bytes, offset).ok().map(|()| bytes)
        };
        let mut object = Object {
            path: path.to_path_buf(),
            ..Object::default()
        };
        let segments = elf.segments().clone();
        if let Some(segment) = segments.iter().find(|s| s.p_type == abi::PT_INTERP) {
            let bytes = read(segment.p_offset, segment.p_filesz)?;
            object.interpreter = Some(StringTable::new(&bytes).get(0).ok()?.into());
        }
        let Some(dynamic) = elf.dynamic().ok()? else {
            return Some(object);
        };
        let value = |tag| Some(dynamic.iter().find(|entry| entry.d_tag == tag)?.d_val());
        let address = value(abi::DT_STRTAB)?;
        let offset = segments.iter().find_map(|segment| {
            let offset = address.checked_sub(segment.p_vaddr)?;
            let contains = segment.p_type == abi::PT_LOAD && offset < segment.p_filesz;
            segment.p_offset.checked_add(offset).filter(|_| contains)
        })?;
        let strings = read(offset, value(abi::DT_STRSZ)?)?;
        let string = |index: u64| StringTable::new(&strings).get(index as usize).ok();
        let dirs = |tag| Some(search_path(string(value(tag)?)?, path));
        object.needed = dynamic
            .iter()
            .filter(|entry| entry.d_tag == abi::DT_NEEDED)
            .filter_map(|entry| string(entry.d_val()).map(String::from))
            .collect();
        object.runpath = dirs(abi::DT_RUNPATH);
        if object.runpath.is_none() {
            object.rpath = dirs(abi::DT_RPATH).unwrap_or_default();
        }
        Some(object)
    }
}

/// Splits a list of paths, and replaces `$ORIGIN` with the directory of `object`. Relative paths
/// are omitted, because they refer to the simulated disk.
fn search_path(list: &str, object: &Path) -> Vec<PathBuf> {
    let origin = object.parent().unwrap_or(object).to_string_lossy();
    list.split(':')
        .map(|dir| {
            dir.replace("${ORIGIN}", &origin)
                .replace("$ORIGIN", &origin)
        })
        .map(PathBuf::from)
        .filter(|dir| dir.is_absolute())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes a minimal x86-64 ELF file whose dynamic segment has these string entries.
    fn write_elf(path: &Path, entries: &[(i64, &str)]) {
        const HEADERS_LEN: u64 = 64 + 2 * 56;
        let dynamic_len = 16 * (entries.len() as u64 + 3);
        let (mut dynamic, mut strings) = (Vec::new(), vec![0]);
        for (tag, text) in entries {
            dynamic.extend([*tag as u64, strings.len() as u64]);
            strings.extend(text.bytes().chain([0]));
        }
        dynamic.extend([abi::DT_STRTAB as u64, 0x1000 + HEADERS_LEN + dynamic_len]);
        dynamic.extend([abi::DT_STRSZ as u64, strings.len() as u64, 0, 0]);
        let len = HEADERS_LEN + dynamic_len + strings.len() as u64;
        let identity = u64::from_le_bytes(*b"\x7fELF\x02\x01\x01\0");
        let kind = 3 | u64::from(abi::EM_X86_64) << 16 | 1 << 32;
        let header = [identity, 0, kind, 0, 64, 0, 64 << 32 | 56 << 48, 2];
        let load = [abi::PT_LOAD.into(), 0, 0x1000, 0, len, len, 8];
        let table = [abi::PT_DYNAMIC.into(), HEADERS_LEN, 0, 0, dynamic_len, 0, 8];
        let words = [&header[..], &load, &table, &dynamic].concat();
        let bytes = words.into_iter().flat_map(u64::to_le_bytes).chain(strings);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, bytes.collect::<Vec<u8>>()).unwrap();
    }

    /// Installs a program that needs `liba.so`, which needs `libb.so`, which needs `liba.so`.
    fn install(prefix: &Path, path_tag: i64) -> Program {
        let entries = [(abi::DT_NEEDED, "liba.so"), (path_tag, "$ORIGIN/../lib")];
        write_elf(&prefix.join("bin/server"), &entries);
        write_elf(&prefix.join("lib/liba.so"), &[(abi::DT_NEEDED, "libb.so")]);
        write_elf(&prefix.join("lib/libb.so"), &[(abi::DT_NEEDED, "liba.so")]);
        Program::new(prefix.join("bin/server"))
    }

    #[test]
    fn depends_on_contents_but_not_on_location() {
        let dir = tempfile::tempdir().unwrap();
        let [a, b] = ["a", "b"].map(|name| install(&dir.path().join(name), abi::DT_RPATH));
        assert_eq!(fingerprint(&a), fingerprint(&b));

        write_elf(&dir.path().join("b/lib/libb.so"), &[]);
        let (mut a, b) = (fingerprint(&a), fingerprint(&b));
        a.retain(|key, value| b[key] != *value);
        assert_eq!(Vec::from_iter(a.keys()), ["library libb.so"]);
    }

    #[test]
    fn runpath_is_not_inherited_and_follows_ld_library_path() {
        let dir = tempfile::tempdir().unwrap();
        let mut program = install(dir.path(), abi::DT_RUNPATH);
        let parts = fingerprint(&program);
        let installed = hash(&dir.path().join("lib/liba.so"));
        assert_eq!(parts["library liba.so"], installed);
        assert_eq!(parts["library libb.so"], "not found");

        let other = dir.path().join("other/liba.so");
        write_elf(&other, &[]);
        let hidden = dir.path().join("other").display().to_string();
        program.env = vec![("LD_LIBRARY_PATH".into(), hidden)];
        assert_eq!(fingerprint(&program)["library liba.so"], installed);
        program.mounts = vec![("/extra".into(), dir.path().join("other"))];
        program.env = vec![("LD_LIBRARY_PATH".into(), "/extra".into())];
        assert_eq!(fingerprint(&program)["library liba.so"], hash(&other));
    }

    #[test]
    fn covers_a_script_and_its_interpreter() {
        let dir = tempfile::tempdir().unwrap();
        let server = install(dir.path(), abi::DT_RPATH).executable;
        let mut script = Program::new(dir.path().join("bin/script"));
        script.mounts = vec![("/usr/bin/env".into(), server.with_file_name("env"))];
        write_elf(&script.mounts[0].1, &[]);
        for line in ["/usr/bin/env server", server.to_str().unwrap()] {
            fs::write(&script.executable, format!("#!{line}\n")).unwrap();
            let parts = fingerprint(&script);
            assert_eq!(parts["executable"], hash(&script.executable));
            assert_eq!(parts["script interpreter"], hash(&server));
            assert!(parts["library libb.so"].starts_with("sha256:"));
        }
    }

    #[test]
    fn describes_files_that_are_not_programs() {
        let dir = tempfile::tempdir().unwrap();
        let program = Program::new(dir.path().join("server"));
        assert!(fingerprint(&program)["executable"].starts_with("unreadable"));
        fs::write(&program.executable, "abc").unwrap();
        assert!(fingerprint(&program)["executable"].starts_with("sha256:ba7816bf"));
    }

    #[test]
    #[cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
    fn finds_the_loader_and_libc_of_a_real_program() {
        let parts = fingerprint(&Program::new("/bin/sh"));
        for key in ["executable", "interpreter", "library libc.so.6"] {
            assert!(parts[key].starts_with("sha256:"), "{parts:?}");
        }
    }
}
