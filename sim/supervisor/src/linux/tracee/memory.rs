//! Reads and writes a stopped program's memory. A bad address is the program's error, `EFAULT`.

use crate::linux::sys::pages::PAGE;
use nix::{
    errno::Errno,
    sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev},
    unistd::Pid,
};
use std::{
    io::{self, IoSlice, IoSliceMut},
    sync::{Mutex, MutexGuard},
};

/// The most bytes that one call transfers, as on Linux.
const TRANSFER_MAX: usize = 0x7fff_f000;

/// The buffers of a read or a write in the program's memory.
#[derive(Clone)]
pub(crate) struct Buffers(Vec<RemoteIoVec>);

impl Buffers {
    pub(crate) fn single(address: u64, len: u64) -> Buffers {
        let (base, len) = (address as usize, (len as usize).min(TRANSFER_MAX));
        Buffers(vec![RemoteIoVec { base, len }])
    }

    /// Returns the total size in bytes.
    pub(crate) fn len(&self) -> usize {
        let total: usize = self.0.iter().map(|buffer| buffer.len).sum();
        total.min(TRANSFER_MAX)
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
    fn parse(line: &str) -> Option<Region> {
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

    pub(crate) fn is_writable(&self) -> bool {
        self.permissions.contains('w')
    }
}

/// The memory that a system call has read or written.
#[derive(Default)]
pub(crate) struct Accesses {
    /// The checksum of all bytes, which is 0 if there were none.
    pub(crate) checksum: u32,
    /// The strings that were read, which are paths.
    pub(crate) strings: Vec<Vec<u8>>,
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

    pub(crate) fn start_recording(&self) {
        *self.accesses() = Some(Accesses::default());
    }

    pub(crate) fn finish_recording(&self) -> Accesses {
        self.accesses().take().unwrap_or_default()
    }

    fn add_to_checksum(&self, bytes: &[u8]) {
        if let Some(accesses) = &mut *self.accesses() {
            accesses.checksum = crc32c::crc32c_append(accesses.checksum, bytes);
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
        self.add_to_checksum(&bytes);
        Ok(bytes)
    }

    /// Writes `bytes` to the start of `buffers`.
    pub(crate) fn scatter(&self, buffers: &Buffers, bytes: &[u8]) -> Result<(), Errno> {
        self.add_to_checksum(bytes);
        let local = [IoSlice::new(bytes)];
        if !bytes.is_empty() && process_vm_writev(self.pid, &local, &buffers.0) != Ok(bytes.len()) {
            return Err(Errno::EFAULT);
        }
        Ok(())
    }

    pub(crate) fn read(&self, address: u64, len: usize) -> Result<Vec<u8>, Errno> {
        self.gather(&Buffers::single(address, len as u64), len)
    }

    pub(crate) fn write(&self, address: u64, bytes: &[u8]) -> Result<(), Errno> {
        self.scatter(&Buffers::single(address, bytes.len() as u64), bytes)
    }

    pub(crate) fn read_u32(&self, address: u64) -> Result<u32, Errno> {
        let bytes = self.read(address, 4)?;
        Ok(u32::from_le_bytes(bytes.as_chunks().0[0]))
    }

    pub(crate) fn write_u32(&self, address: u64, value: u32) -> Result<(), Errno> {
        self.write(address, &value.to_le_bytes())
    }

    /// Reads `N` 64-bit words.
    pub(crate) fn read_words<const N: usize>(&self, address: u64) -> Result<[u64; N], Errno> {
        let bytes = self.read(address, 8 * N)?;
        let words = bytes.as_chunks().0;
        Ok(std::array::from_fn(|i| u64::from_le_bytes(words[i])))
    }

    /// Writes 64-bit words.
    pub(crate) fn write_words(&self, address: u64, words: &[u64]) -> Result<(), Errno> {
        let bytes: Vec<u8> = words.iter().flat_map(|word| word.to_le_bytes()).collect();
        self.write(address, &bytes)
    }

    /// Reads a string up to its terminating zero. Fails with `ENAMETOOLONG` unless the string is
    /// shorter than `limit` bytes.
    pub(crate) fn read_string(&self, address: u64, limit: usize) -> Result<Vec<u8>, Errno> {
        let mut text = Vec::new();
        while text.len() < limit {
            // A read must not cross into the next page, which may not be mapped.
            let base = address.wrapping_add(text.len() as u64);
            let len = ((PAGE - base % PAGE) as usize).min(limit - text.len());
            let mut chunk = vec![0; len];
            self.fill(&Buffers::single(base, len as u64).0, &mut chunk)?;
            let end = chunk.iter().position(|byte| *byte == 0);
            text.extend_from_slice(&chunk[..end.unwrap_or(len)]);
            if end.is_some() {
                if let Some(accesses) = &mut *self.accesses() {
                    accesses.strings.push(text.clone());
                }
                return Ok(text);
            }
        }
        Err(Errno::ENAMETOOLONG)
    }

    /// Like [`Memory::read_string`], for a string that is not a path.
    pub(crate) fn read_text(&self, address: u64, limit: usize) -> Result<Vec<u8>, Errno> {
        let recorded = self.accesses().take();
        let text = self.read_string(address, limit);
        *self.accesses() = recorded;
        text.inspect(|text| self.add_to_checksum(text))
    }

    /// Reads an array of `count` `iovec` structures.
    pub(crate) fn read_buffers(&self, address: u64, count: u64) -> Result<Buffers, Errno> {
        if count > libc::UIO_MAXIOV as u64 {
            return Err(Errno::EINVAL);
        }
        let bytes = self.read(address, 16 * count as usize)?;
        let buffers = bytes.as_chunks::<8>().0.chunks(2).map(|pair| {
            let (base, len) = (usize::from_le_bytes(pair[0]), isize::from_le_bytes(pair[1]));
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

    /// Returns the program's memory mappings.
    pub(crate) fn regions(&self) -> io::Result<Vec<Region>> {
        let maps = std::fs::read(format!("/proc/{}/maps", self.pid))?;
        let maps = String::from_utf8_lossy(&maps);
        Ok(maps.lines().filter_map(Region::parse).collect())
    }
}
