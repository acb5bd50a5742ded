//! Finds a file's debug information, and decompresses it.

use super::functions::CodeFile;
use crate::linux::sys::file_view::map_code_file;
use addr2line::gimli::{Dwarf, EndianSlice, LittleEndian, SectionId};
use elf::abi;
use memmap2::Mmap;
use squall_image::{Image, path_in_node};
use std::{
    collections::BTreeMap,
    ffi::{CStr, OsStr},
    fs::File,
    io::Read,
    ops::Range,
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
    sync::{Mutex, OnceLock, PoisonError},
};

/// The most bytes to which a section is decompressed.
const SECTION_MAX: u64 = 1 << 30;

/// The sections that describe frames, functions and lines.
const SECTIONS: [SectionId; 11] = [
    SectionId::DebugAbbrev,
    SectionId::DebugAddr,
    SectionId::DebugAranges,
    SectionId::DebugFrame,
    SectionId::DebugInfo,
    SectionId::DebugLine,
    SectionId::DebugLineStr,
    SectionId::DebugRanges,
    SectionId::DebugRngLists,
    SectionId::DebugStr,
    SectionId::DebugStrOffsets,
];

pub(super) type Bytes<'a> = EndianSlice<'a, LittleEndian>;

/// An executable, a library or a separate debug file.
pub(super) struct ElfFile {
    bytes: Mmap,
    path: PathBuf,
    decompressed: BTreeMap<SectionId, OnceLock<Option<Vec<u8>>>>,
    /// The results of [`ElfFile::symbol_at`], which reads all symbols, as positions in `bytes`.
    symbols: Mutex<BTreeMap<u64, Option<Range<usize>>>>,
}

/// Returns the directories of separate debug files: that of an image, if `near` is in one, and the host's.
fn debug_dirs(near: &Path) -> impl Iterator<Item = PathBuf> {
    const STANDARD: &str = "/usr/lib/debug";
    let own = std::env::var_os("SQUALL_DEBUG_DIR").map_or(STANDARD.into(), PathBuf::from);
    let of_image = squall_image::split_cached_path(near).map(|_| STANDARD.into());
    of_image.into_iter().chain([own])
}

fn inflate(bytes: &[u8]) -> Option<Vec<u8>> {
    let (mut reader, mut all) = (
        flate2::bufread::ZlibDecoder::new(bytes).take(SECTION_MAX),
        Vec::new(),
    );
    reader.read_to_end(&mut all).ok().map(|_| all)
}

impl ElfFile {
    /// Returns the symbol of the function that contains `address`.
    pub(super) fn symbol_at(&self, address: u64) -> Option<&str> {
        let find = || {
            let name = self.code()?.symbol_at(address)?;
            let start = name
                .as_ptr()
                .addr()
                .checked_sub(self.bytes.as_ptr().addr())?;
            Some(start..start + name.len())
        };
        let mut known = self.symbols.lock().unwrap_or_else(PoisonError::into_inner);
        let range = known.entry(address).or_insert_with(find).clone()?;
        str::from_utf8(self.bytes.get(range)?).ok()
    }

    pub(super) fn new(file: &File, path: PathBuf) -> Option<ElfFile> {
        Some(ElfFile {
            bytes: map_code_file(file).ok()?,
            path,
            decompressed: SECTIONS.map(|id| (id, OnceLock::new())).into(),
            symbols: Mutex::default(),
        })
    }

    pub(super) fn open(path: PathBuf) -> Option<ElfFile> {
        // Opening a named pipe would block.
        let file = path.is_file().then(|| File::open(&path))?.ok()?;
        ElfFile::new(&file, path)
    }

    pub(super) fn code(&self) -> Option<CodeFile<'_>> {
        CodeFile::parse(&self.bytes)
    }

    pub(super) fn debug_section(&self, id: SectionId) -> Option<&[u8]> {
        let (file, cache) = (self.code()?, self.decompressed.get(&id)?);
        let compressed = match file.elf.section_header_by_name(id.name()).ok()? {
            Some(header) => match file.elf.section_data(&header).ok()? {
                (bytes, None) => return Some(bytes),
                (bytes, Some(it)) => (it.ch_type == abi::ELFCOMPRESS_ZLIB).then_some(bytes)?,
            },
            // The older format has a magic number and a size before the data.
            None => file.section(&id.name().replace('.', ".z"))?.1.get(12..)?,
        };
        cache.get_or_init(|| inflate(compressed)).as_deref()
    }

    pub(super) fn dwarf(&self) -> Option<Dwarf<Bytes<'_>>> {
        let section = |id| Bytes::new(self.debug_section(id).unwrap_or_default(), LittleEndian);
        Dwarf::load(|id| Ok::<_, ()>(section(id))).ok()
    }

    fn build_id(&self) -> Option<&[u8]> {
        self.code()?.section(".note.gnu.build-id")?.1.get(16..)
    }

    /// Returns the path with which a section starts, and the bytes that follow it.
    fn link(&self, section: &str) -> Option<(&Path, &[u8])> {
        let (_, bytes) = self.code()?.section(section)?;
        let name = CStr::from_bytes_until_nul(bytes).ok()?.to_bytes();
        Some((OsStr::from_bytes(name).as_ref(), &bytes[name.len() + 1..]))
    }

    /// Opens each of `paths` in this file's image, if it has one, and on the host.
    fn candidates(
        &self,
        paths: impl IntoIterator<Item = PathBuf>,
    ) -> impl Iterator<Item = ElfFile> {
        let image = Image::containing(&self.path);
        let in_image = move |path: &Path| {
            let image = image.as_ref()?;
            image.cached_path(&image.resolve(path.to_str()?)?)
        };
        let places = paths
            .into_iter()
            .flat_map(move |path| [in_image(&path), Some(path)]);
        places.flatten().filter_map(ElfFile::open)
    }

    /// Finds the file with this build id, at `hint` or in a directory of debug files.
    fn find_by_id(&self, id: &[u8], hint: Option<PathBuf>) -> Option<ElfFile> {
        let (first, rest) = id.split_first()?;
        let name = format!(".build-id/{first:02x}/{}.debug", hex::encode(rest));
        let paths = hint
            .into_iter()
            .chain(debug_dirs(&self.path).map(|dir| dir.join(&name)));
        self.candidates(paths).find(|it| it.build_id() == Some(id))
    }

    /// Finds the separate debug file, in the places where gdb looks.
    pub(super) fn find_separate(&self) -> Option<ElfFile> {
        let found = self.build_id().and_then(|id| self.find_by_id(id, None));
        found.or_else(|| self.follow_debug_link())
    }

    fn follow_debug_link(&self) -> Option<ElfFile> {
        let path = path_in_node(&self.path);
        let ((name, rest), dir) = (self.link(".gnu_debuglink")?, path.parent()?);
        let (name, checksum) = (name.file_name()?, u32::from_le_bytes(*rest.last_chunk()?));
        let relative = dir.strip_prefix("/").ok()?;
        let global = debug_dirs(&self.path).map(|it| it.join(relative));
        let dirs = [dir.into(), dir.join(".debug")].into_iter().chain(global);
        self.candidates(dirs.map(|dir| dir.join(name)))
            .find(|file| {
                let mut crc = flate2::Crc::new();
                crc.update(&file.bytes);
                crc.sum() == checksum
            })
    }

    /// Finds the file to which `dwz` has moved the information that several debug files share.
    pub(super) fn find_shared(&self) -> Option<ElfFile> {
        let (path, id) = self.link(".gnu_debugaltlink")?;
        self.find_by_id(id, Some(path_in_node(&self.path).parent()?.join(path)))
    }
}
