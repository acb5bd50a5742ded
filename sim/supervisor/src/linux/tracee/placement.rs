//! Executes `mmap`, `mremap` and `munmap`, so that the kernel never chooses an address.
//!
//! The free addresses are cached. The cache misses the growth of the heap and of stacks, so a chosen
//! address never replaces a mapping, and a collision reloads the cache.

use super::{
    address_space::{AddressSpace, Backing, HUGE_PAGE, LOW, USABLE, whole_pages},
    inject,
    memory::Region,
    process::Tracee,
    thread::TracedThread,
};
use crate::linux::{
    end::End,
    sys::{pages::PAGE, spawn::STACK_LIMIT},
};
use std::{ops::Range, sync::MutexGuard};

const NO_MEMORY: i64 = -(libc::ENOMEM as i64);
const OCCUPIED: i64 = -(libc::EEXIST as i64);

/// The bytes that must be free below a stack for it to grow.
const STACK_GAP: u64 = 1 << 20;

fn has(flags: u64, any_of: i32) -> bool {
    flags & any_of as u64 != 0
}

fn pages(start: u64, len: u64) -> Range<u64> {
    start..start.saturating_add(whole_pages(len))
}

/// Returns the address that a program suggests to `mmap`, unless the mapping cannot be there.
fn usable_hint([hint, len, _, flags, ..]: [u64; 6]) -> Option<u64> {
    let end = if has(flags, libc::MAP_32BIT) {
        LOW.end
    } else {
        USABLE.end - STACK_LIMIT - STACK_GAP
    };
    let start = (hint - hint % PAGE).max(USABLE.start);
    (hint >= PAGE && pages(start, len).end <= end).then_some(start)
}

fn backing_at(region: &Region, address: u64) -> Backing {
    match region.inode {
        0 => Backing::Anonymous,
        _ if region.name == "/dev/zero" || region.name.starts_with("/memfd:") => Backing::Shared,
        _ => Backing::HostFile(region.offset + (address - region.start)),
    }
}

impl Tracee {
    fn cached_space(&self) -> MutexGuard<'_, Option<AddressSpace>> {
        self.space.lock().expect("this mutex is never poisoned")
    }

    pub(super) fn with_space<T>(&self, read: impl FnOnce(&AddressSpace) -> T) -> Result<T, End> {
        let mut cached = self.cached_space();
        if let Some(space) = &*cached {
            return Ok(read(space));
        }
        let (mut space, regions) = (AddressSpace::new(), self.memory.regions());
        for region in regions.map_err(End::failed("list mappings"))? {
            space.occupy(region.start..region.end);
        }
        Ok(read(cached.insert(space)))
    }

    fn note_change(&self, released: Range<u64>, occupied: Range<u64>) {
        if let Some(space) = &mut *self.cached_space() {
            space.release(released);
            space.occupy(occupied);
        }
    }

    /// Executes and finishes the trapped call if it affects only the program's own memory. Such a
    /// call takes no virtual time. Returns false for any other call.
    pub(super) fn complete_untimed_call(&self, thread: &mut TracedThread) -> Result<bool, End> {
        // Huge and locked pages depend on the host.
        const KIND: i32 = libc::MAP_ANONYMOUS | libc::MAP_HUGETLB | libc::MAP_LOCKED;
        let (number, args) = thread.call();
        let result = match number as i64 {
            libc::SYS_mmap if args[3] as i32 & KIND == libc::MAP_ANONYMOUS => {
                self.map_anonymous(thread, args)?
            }
            libc::SYS_mremap => self.remap(thread, args)?,
            libc::SYS_munmap => self.unmap(thread, args[0], args[1])?,
            _ => return Ok(false),
        };
        thread.finish_call(result).map(|()| true)
    }

    /// Executes an `mmap` with `MAP_ANONYMOUS`, and returns the raw result.
    pub(crate) fn map_anonymous(
        &self,
        thread: &mut TracedThread,
        args: [u64; 6],
    ) -> Result<i64, End> {
        // Linux does not align a mapping whose hint it has rejected.
        let backing = if has(args[3], libc::MAP_SHARED) || args[0] >= PAGE {
            Backing::Shared
        } else {
            Backing::Anonymous
        };
        self.map(thread, args, backing)
    }

    /// Executes `mmap`, and returns the raw result.
    pub(super) fn map(
        &self,
        thread: &mut TracedThread,
        args: [u64; 6],
        backing: Backing,
    ) -> Result<i64, End> {
        let [_, len, access, flags, fd, offset] = args;
        if has(flags, libc::MAP_FIXED | libc::MAP_FIXED_NOREPLACE) || len == 0 {
            return self.map_fixed(thread, args);
        }
        let mut map_at = |start| self.map_if_free(thread, [start, len, access, flags, fd, offset]);
        if let Some(hint) = usable_hint(args)
            && let Some(result) = map_at(hint)?
        {
            return Ok(result);
        }
        let find = |space: &AddressSpace| {
            if has(flags, libc::MAP_32BIT) {
                space.find_low(whole_pages(len))
            } else {
                space.find(whole_pages(len), backing)
            }
        };
        self.place(find, map_at)
    }

    /// Maps `len` bytes for the supervisor's own code close to `address`, if there is room. `thread`
    /// must be ready to run.
    pub(super) fn map_code_near(
        &self,
        thread: &mut TracedThread,
        address: u64,
        len: u64,
    ) -> Result<Option<u64>, End> {
        const FLAGS: i32 = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE;
        const ACCESS: u64 = (libc::PROT_READ | libc::PROT_EXEC) as u64;
        // Low addresses must stay unmapped, and the heap needs room to grow.
        const LIMIT_MIN: u64 = 0x7000_0000;
        if len == 0 {
            return Ok(None);
        }
        let len = whole_pages(len);
        thread.load_missing_registers()?;
        let result = self.place(
            |space| space.highest(len, address.max(LIMIT_MIN)),
            |start| {
                let args = [start, len, ACCESS, FLAGS as u64, u64::MAX];
                let result = inject::try_call(thread.tid, syscalls::Sysno::mmap, &args)?;
                Ok(Some(result).filter(|it| *it != OCCUPIED))
            },
        )?;
        thread.store_registers()?;
        let start = u64::try_from(result).ok();
        Ok(start.inspect(|it| self.note_change(0..0, pages(*it, len))))
    }

    /// Returns the result of `attempt` at the address that `find` chooses. `attempt` returns `None`
    /// if the address is in use.
    fn place(
        &self,
        find: impl Fn(&AddressSpace) -> Option<u64>,
        mut attempt: impl FnMut(u64) -> Result<Option<i64>, End>,
    ) -> Result<i64, End> {
        for _ in 0..2 {
            let Some(start) = self.with_space(&find)? else {
                return Ok(NO_MEMORY);
            };
            match attempt(start)? {
                Some(result) => return Ok(result),
                None => *self.cached_space() = None,
            }
        }
        Err(End::Internal(
            "the supervisor chose an address that is in use".to_string(),
        ))
    }

    fn map_if_free(
        &self,
        thread: &mut TracedThread,
        mut args: [u64; 6],
    ) -> Result<Option<i64>, End> {
        // `MAP_SHARED_VALIDATE` rejects `MAP_FIXED_NOREPLACE`.
        args[3] |= match args[3] as i32 & libc::MAP_TYPE {
            libc::MAP_SHARED_VALIDATE if self.first_region(args[0], args[1])?.is_some() => {
                return Ok(None);
            }
            libc::MAP_SHARED_VALIDATE => libc::MAP_FIXED,
            _ => libc::MAP_FIXED_NOREPLACE,
        } as u64;
        Ok(Some(self.map_fixed(thread, args)?).filter(|result| *result != OCCUPIED))
    }

    /// Executes an `mmap` whose flags fix its address, and returns the raw result.
    pub(super) fn map_fixed(&self, thread: &mut TracedThread, args: [u64; 6]) -> Result<i64, End> {
        let [start, len, _, flags, ..] = args;
        let result = thread.execute(libc::SYS_mmap, args)?;
        if result >= 0 {
            let gap = u64::from(has(flags, libc::MAP_GROWSDOWN)) * STACK_GAP;
            self.note_change(0..0, start.saturating_sub(gap)..pages(start, len).end);
        } else if has(flags, libc::MAP_FIXED) {
            // The call may have removed mappings before it failed.
            *self.cached_space() = None;
        }
        Ok(result)
    }

    /// Executes `munmap`, and returns the raw result.
    pub(crate) fn unmap(
        &self,
        thread: &mut TracedThread,
        start: u64,
        len: u64,
    ) -> Result<i64, End> {
        let result = thread.execute(libc::SYS_munmap, [start, len, 0, 0, 0, 0])?;
        if result == 0 {
            self.note_change(pages(start, len), 0..0);
        }
        Ok(result)
    }

    fn first_region(&self, start: u64, len: u64) -> Result<Option<Region>, End> {
        let regions = self.memory.regions_in(pages(start, len));
        Ok(regions
            .map_err(End::failed("list mappings"))?
            .into_iter()
            .next())
    }

    fn remap(&self, thread: &mut TracedThread, args: [u64; 6]) -> Result<i64, End> {
        let [start, old_len, len, flags, ..] = args;
        if !has(flags, libc::MREMAP_MAYMOVE) || has(flags, libc::MREMAP_FIXED) || len == 0 {
            return self.remap_fixed(thread, args);
        }
        if !has(flags, libc::MREMAP_DONTUNMAP) {
            let in_place = flags & !(libc::MREMAP_MAYMOVE as u64);
            match self.remap_fixed(thread, [start, old_len, len, in_place, 0, 0])? {
                NO_MEMORY => {}
                result => return Ok(result),
            }
        }
        let (len, flags) = (whole_pages(len), flags | libc::MREMAP_FIXED as u64);
        let source = if len >= HUGE_PAGE {
            self.first_region(start, PAGE)?
                .filter(|it| it.start <= start)
        } else {
            None
        };
        let backing = source.map_or(Backing::Shared, |region| backing_at(&region, start));
        let move_to = |target| match self.first_region(target, len)? {
            Some(_) => Ok(None),
            None => self
                .remap_fixed(thread, [start, old_len, len, flags, target, 0])
                .map(Some),
        };
        self.place(|space| space.find(len, backing), move_to)
    }

    /// Executes an `mremap` that leaves the kernel no choice of address.
    fn remap_fixed(&self, thread: &mut TracedThread, args: [u64; 6]) -> Result<i64, End> {
        let [start, old_len, len, flags, ..] = args;
        let result = self.remap_across_seams(thread, args)?;
        if let Ok(target) = u64::try_from(result) {
            let released = u64::from(!has(flags, libc::MREMAP_DONTUNMAP)) * old_len;
            self.note_change(pages(start, released), pages(target, len));
        } else if has(flags, libc::MREMAP_FIXED) {
            *self.cached_space() = None;
        }
        Ok(result)
    }
}
