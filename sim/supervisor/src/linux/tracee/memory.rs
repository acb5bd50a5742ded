//! Reads and writes a stopped program's memory. A bad address is the program's error, `EFAULT`.

use crate::linux::{
    abi::{Encoded, Ptr, Text},
    sys::{maps::next_mapping, pages::PAGE, plain::Plain},
};
use nix::{
    errno::Errno,
    sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev},
    unistd::Pid,
};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, IoSlice, IoSliceMut},
    ops::Range,
    path::PathBuf,
    sync::{Mutex, MutexGuard},
};

/// The most bytes that one call transfers, as on Linux.
const TRANSFER_MAX: usize = 0x7fff_f000;

/// The length in bytes of an excerpt of data, which is enough for any socket address.
const EXCERPT_MAX: usize = size_of::<libc::sockaddr_storage>();

/// The bytes of a string that are read first, which is enough for most paths.
const SHORT_STRING: usize = 256;

/// The first bytes that a system call has read or written at each address. Strings are complete.
pub(crate) type Excerpts = BTreeMap<u64, Vec<u8>>;

/// The buffers of a read or a write in the program's memory.
#[derive(Clone)]
pub(crate) struct Buffers(Vec<RemoteIoVec>);

impl Buffers {
    pub(crate) fn single(address: impl Into<u64>, len: u64) -> Buffers {
        let (base, len) = (address.into() as usize, (len as usize).min(TRANSFER_MAX));
        Buffers(vec![RemoteIoVec { base, len }])
    }

    /// Returns the total size in bytes.
    pub(crate) fn len(&self) -> usize {
        let total: usize = self.0.iter().map(|buffer| buffer.len).sum();
        total.min(TRANSFER_MAX)
    }

    /// Returns whether the address and the size of every buffer are multiples of `unit`.
    pub(crate) fn is_aligned(&self, unit: usize) -> bool {
        let mut used = self.0.iter().filter(|buffer| buffer.len > 0);
        used.all(|buffer| buffer.base.is_multiple_of(unit) && buffer.len.is_multiple_of(unit))
    }

    /// Removes the first `bytes` bytes.
    pub(crate) fn advance(&mut self, mut bytes: usize) {
        for buffer in &mut self.0 {
            let taken = bytes.min(buffer.len);
            (buffer.base, buffer.len) = (buffer.base.wrapping_add(taken), buffer.len - taken);
            bytes -= taken;
        }
    }
}

/// One line of `/proc/PID/maps`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Region {
    pub(crate) start: u64,
    pub(crate) end: u64,
    /// Four characters, such as `rw-p`.
    pub(crate) permissions: String,
    /// The position of the first byte in the mapped file.
    pub(crate) offset: u64,
    pub(crate) inode: u64,
    pub(crate) name: String,
}

impl Region {
    pub(super) fn parse(line: &str) -> Option<Region> {
        let mut fields = line.split_whitespace();
        let (start, end) = fields.next()?.split_once('-')?;
        Some(Region {
            start: u64::from_str_radix(start, 16).ok()?,
            end: u64::from_str_radix(end, 16).ok()?,
            permissions: fields.next()?.to_string(),
            offset: u64::from_str_radix(fields.next()?, 16).ok()?,
            inode: fields.nth(1)?.parse().ok()?,
            name: fields.next().unwrap_or_default().to_string(),
        })
    }

    /// Returns the permissions as an argument of `mmap`.
    pub(super) fn protection(&self) -> u64 {
        let bit = |letter, bit: i32| u64::from(self.permissions.contains(letter)) * bit as u64;
        bit('r', libc::PROT_READ) | bit('w', libc::PROT_WRITE) | bit('x', libc::PROT_EXEC)
    }

    pub(crate) fn is_writable(&self) -> bool {
        self.permissions.contains('w')
    }
}

/// The memory that a system call has read or written.
#[derive(Default)]
pub(crate) struct Accesses {
    /// The checksum of all bytes, which is 0 if there were none.
    pub(crate) checksum: u32,
    pub(crate) excerpts: Excerpts,
    /// A description of the results that the call has written, if the arguments do not show them.
    pub(crate) summary: Option<String>,
}

pub(crate) struct Memory {
    pid: Pid,
    /// The accesses since [`Memory::start_recording`], if it was called.
    accesses: Mutex<Option<Accesses>>,
}

impl Memory {
    pub(super) fn new(pid: Pid) -> Memory {
        Memory {
            pid,
            accesses: Mutex::new(None),
        }
    }

    fn accesses(&self) -> MutexGuard<'_, Option<Accesses>> {
        self.accesses.lock().expect("this mutex is never poisoned")
    }

    pub(crate) fn start_recording(&self, excerpts: Excerpts) {
        *self.accesses() = Some(Accesses {
            checksum: 0,
            summary: None,
            excerpts,
        });
    }

    pub(crate) fn finish_recording(&self) -> Accesses {
        self.accesses().take().unwrap_or_default()
    }

    /// Sets [`Accesses::summary`], if accesses are being recorded.
    pub(crate) fn summarize(&self, summary: impl FnOnce() -> String) {
        if let Some(accesses) = &mut *self.accesses() {
            accesses.summary = Some(summary());
        }
    }

    fn record(&self, buffers: &Buffers, bytes: &[u8]) {
        if let Some(accesses) = &mut *self.accesses() {
            accesses.checksum = crc32c::crc32c_append(accesses.checksum, bytes);
            if let Some(first) = buffers.0.first() {
                let excerpt = accesses.excerpts.entry(first.base as u64);
                excerpt.or_insert_with(|| bytes[..bytes.len().min(EXCERPT_MAX)].to_vec());
            }
        }
    }

    fn fill(&self, from: &[RemoteIoVec], bytes: &mut [u8]) -> Result<(), Errno> {
        let len = bytes.len();
        if len > 0 && process_vm_readv(self.pid, &mut [IoSliceMut::new(bytes)], from) != Ok(len) {
            return Err(Errno::EFAULT);
        }
        Ok(())
    }

    /// Returns the first `len` bytes of `buffers`.
    pub(crate) fn gather(&self, buffers: &Buffers, len: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = vec![0; len];
        self.fill(&buffers.0, &mut bytes)?;
        self.record(buffers, &bytes);
        Ok(bytes)
    }

    /// Writes `bytes` to the start of `buffers`.
    pub(crate) fn scatter(&self, buffers: &Buffers, bytes: &[u8]) -> Result<(), Errno> {
        self.record(buffers, bytes);
        let local = [IoSlice::new(bytes)];
        if !bytes.is_empty() && process_vm_writev(self.pid, &local, &buffers.0) != Ok(bytes.len()) {
            return Err(Errno::EFAULT);
        }
        Ok(())
    }

    /// Like [`Memory::gather`], but stops at the first bad address.
    pub(crate) fn gather_some(&self, buffers: &Buffers, len: usize) -> Vec<u8> {
        let mut bytes = vec![0; len];
        let read = process_vm_readv(self.pid, &mut [IoSliceMut::new(&mut bytes)], &buffers.0);
        bytes.truncate(read.unwrap_or(0));
        self.record(buffers, &bytes);
        bytes
    }

    /// Like [`Memory::scatter`], but stops at the first bad address. Returns the number of bytes.
    pub(crate) fn scatter_some(&self, buffers: &Buffers, bytes: &[u8]) -> usize {
        let len = process_vm_writev(self.pid, &[IoSlice::new(bytes)], &buffers.0).unwrap_or(0);
        self.record(buffers, &bytes[..len]);
        len
    }

    pub(crate) fn read(&self, address: impl Into<u64>, len: usize) -> Result<Vec<u8>, Errno> {
        self.gather(&Buffers::single(address, len as u64), len)
    }

    pub(crate) fn write(&self, address: impl Into<u64>, bytes: &[u8]) -> Result<(), Errno> {
        self.scatter(&Buffers::single(address, bytes.len() as u64), bytes)
    }

    pub(crate) fn get<T: Plain>(&self, from: Ptr<T>) -> Result<T, Errno> {
        self.get_prefix(from, size_of::<T>())
    }

    /// Reads a value without recording the access for the call log.
    pub(crate) fn peek<T: Plain>(&self, address: u64) -> Option<T> {
        let (base, len) = (address as usize, size_of::<T>());
        let mut bytes = vec![0; len];
        self.fill(&[RemoteIoVec { base, len }], &mut bytes).ok()?;
        Some(T::from_prefix(&bytes))
    }

    /// Reads the first `len` bytes of a structure, whose other fields a program need not initialize.
    pub(crate) fn get_prefix<T: Plain>(&self, from: Ptr<T>, len: usize) -> Result<T, Errno> {
        Ok(T::from_prefix(&self.read(from, len)?))
    }

    /// Reads a value, unless the pointer is null.
    pub(crate) fn get_optional<T: Plain>(&self, from: Ptr<T>) -> Result<Option<T>, Errno> {
        (!from.is_null()).then(|| self.get(from)).transpose()
    }

    pub(crate) fn get_array<T: Plain>(&self, from: Ptr<T>, count: usize) -> Result<Vec<T>, Errno> {
        let bytes = self.read(from, count * size_of::<T>())?;
        Ok(bytes.chunks(size_of::<T>()).map(T::from_prefix).collect())
    }

    pub(crate) fn set<T>(&self, to: Ptr<T>, value: impl Encoded<T>) -> Result<(), Errno> {
        self.write(to, value.encoded())
    }

    /// Writes a value, unless the pointer is null.
    pub(crate) fn set_optional<T>(&self, to: Ptr<T>, value: impl Encoded<T>) -> Result<(), Errno> {
        if to.is_null() {
            Ok(())
        } else {
            self.set(to, value)
        }
    }

    /// Reads a string up to its terminating zero. Fails with `ENAMETOOLONG` unless the string is
    /// shorter than `limit` bytes.
    pub(crate) fn read_string(&self, address: Text, limit: usize) -> Result<Vec<u8>, Errno> {
        let mut text = Vec::new();
        while text.len() < limit {
            // A read must not cross into the next page, which may not be mapped.
            let base = address.element(text.len()).0;
            let len = ((PAGE - base % PAGE) as usize).min(limit - text.len());
            let len = if text.is_empty() {
                len.min(SHORT_STRING)
            } else {
                len
            };
            let mut chunk = vec![0; len];
            self.fill(&Buffers::single(base, len as u64).0, &mut chunk)?;
            let end = chunk.iter().position(|byte| *byte == 0);
            text.extend_from_slice(&chunk[..end.unwrap_or(len)]);
            if end.is_some() {
                if let Some(accesses) = &mut *self.accesses() {
                    accesses.excerpts.insert(address.0, text.clone());
                }
                return Ok(text);
            }
        }
        Err(Errno::ENAMETOOLONG)
    }

    /// Like [`Memory::read_string`], but adds the string to the checksum.
    pub(crate) fn read_text(&self, address: Text, limit: usize) -> Result<Vec<u8>, Errno> {
        let text = self.read_string(address, limit)?;
        self.record(&Buffers(Vec::new()), &text);
        Ok(text)
    }

    /// Reads an array of `count` `iovec` structures.
    pub(crate) fn read_buffers(
        &self,
        address: Ptr<libc::iovec>,
        count: u64,
    ) -> Result<Buffers, Errno> {
        if count > libc::UIO_MAXIOV as u64 {
            return Err(Errno::EINVAL);
        }
        let vectors = self.get_array(address, count as usize)?;
        let buffers = vectors.iter().map(|vector| {
            let (base, len) = (vector.iov_base as usize, vector.iov_len as isize);
            let len = usize::try_from(len)
                .map_err(|_| Errno::EINVAL)?
                .min(TRANSFER_MAX);
            Ok(RemoteIoVec { base, len })
        });
        buffers.collect::<Result<_, _>>().map(Buffers)
    }

    /// Returns the process's arguments, each followed by a zero byte.
    pub(crate) fn command_line(&self) -> io::Result<Vec<u8>> {
        std::fs::read(format!("/proc/{}/cmdline", self.pid))
    }

    /// Returns the process's initial environment, in the format of [`Memory::command_line`].
    pub(crate) fn environment(&self) -> io::Result<Vec<u8>> {
        std::fs::read(format!("/proc/{}/environ", self.pid))
    }

    /// Returns the auxiliary vector that the loader has given the process and the kernel.
    pub(crate) fn auxiliary_vector(&self) -> io::Result<Vec<u8>> {
        std::fs::read(format!("/proc/{}/auxv", self.pid))
    }

    /// Returns the most real memory that the process has used, in bytes.
    pub(crate) fn peak_size(&self) -> u64 {
        self.size_in("status", "VmHWM:").unwrap_or(0)
    }

    /// Returns the process's real memory in bytes, with each shared page divided among its users.
    pub(crate) fn proportional_size(&self) -> u64 {
        self.size_in("smaps_rollup", "Pss:").unwrap_or(0)
    }

    fn size_in(&self, file: &str, key: &str) -> Option<u64> {
        let text = std::fs::read_to_string(format!("/proc/{}/{file}", self.pid)).ok()?;
        let kilobytes = text.split_once(key)?.1.split_whitespace().next()?;
        Some(kilobytes.parse::<u64>().ok()? << 10)
    }

    /// Returns the program's memory mappings.
    pub(crate) fn regions(&self) -> io::Result<Vec<Region>> {
        let maps = std::fs::read(format!("/proc/{}/maps", self.pid))?;
        let maps = String::from_utf8_lossy(&maps);
        Ok(maps.lines().filter_map(Region::parse).collect())
    }

    /// Returns the host's path of a mapped file. The name of a region ends at its first space.
    pub(super) fn path_of(&self, region: &Region) -> PathBuf {
        let link = format!(
            "/proc/{}/map_files/{:x}-{:x}",
            self.pid, region.start, region.end
        );
        std::fs::read_link(link).unwrap_or_else(|_| region.name.as_str().into())
    }

    /// Returns the file and the offset that are mapped at `address`, if the mapping is shared.
    /// Anonymous shared memory also has an inode.
    pub(crate) fn shared_position(&self, address: u64) -> io::Result<Option<(u64, u64)>> {
        let regions = self.regions_in(address..address.saturating_add(1))?;
        let region = regions.first().filter(|it| it.permissions.ends_with('s'));
        Ok(region.map(|it| (it.inode, it.offset + address - it.start)))
    }

    /// Returns the mappings that overlap `addresses`, which must not be empty.
    pub(crate) fn regions_in(&self, addresses: Range<u64>) -> io::Result<Vec<Region>> {
        self.query_regions(addresses.clone())
            .or_else(|_| self.filter_regions(addresses))
    }

    fn filter_regions(&self, addresses: Range<u64>) -> io::Result<Vec<Region>> {
        let mut regions = self.regions()?;
        regions.retain(|region| region.start < addresses.end && addresses.start < region.end);
        Ok(regions)
    }

    fn query_regions(&self, mut addresses: Range<u64>) -> io::Result<Vec<Region>> {
        let maps = File::open(format!("/proc/{}/maps", self.pid))?;
        let mut regions = Vec::new();
        while !addresses.is_empty()
            && let Some((found, name)) = next_mapping(&maps, addresses.start)?
            && found.start < addresses.end
        {
            addresses.start = found.end;
            regions.push(Region {
                start: found.start,
                end: found.end,
                permissions: found.permissions(),
                offset: found.offset,
                inode: found.inode,
                name: name.split_whitespace().next().unwrap_or_default().into(),
            });
        }
        Ok(regions)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::linux::sys::pages::{SharedPages, Word};

    #[test]
    fn queried_regions_equal_the_listed_ones() {
        let (memory, pages) = (Memory::new(Pid::this()), SharedPages::new(&[]).unwrap());
        let shared = pages.word(Word::Time).as_ptr() as u64;
        let constant = "text".as_ptr() as u64;
        for (address, count) in [(0, 0), (shared, 1), (constant, 1)] {
            let listed = memory.filter_regions(address..address + 1).unwrap();
            assert_eq!(listed.len(), count);
            assert_eq!(memory.regions_in(address..address + 1).unwrap(), listed);
        }
    }
}
