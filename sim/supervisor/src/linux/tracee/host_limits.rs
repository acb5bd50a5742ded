//! Ends a run that reaches one of the host's resource limits, before the program can see that.

use crate::linux::{
    end::End,
    sys::{
        limits::{has_exceeded_file_size, soft_limit},
        pages::PAGE,
        spawn::STACK_LIMIT,
    },
};
use libc::user_regs_struct;
use nix::unistd::Pid;
use std::{fmt, sync::LazyLock};

#[derive(Clone, Copy)]
struct Limit {
    resource: i64,
    name: &'static str,
    /// The option of `ulimit`.
    option: char,
}

const ADDRESS_SPACE: Limit = Limit::new(libc::RLIMIT_AS as _, "address space", 'v');
const DATA: Limit = Limit::new(libc::RLIMIT_DATA as _, "data size", 'd');
const FILE_SIZE: Limit = Limit::new(libc::RLIMIT_FSIZE as _, "file size", 'f');
const CPU_TIME: Limit = Limit::new(libc::RLIMIT_CPU as _, "CPU time", 't');

impl Limit {
    const fn new(resource: i64, name: &'static str, option: char) -> Limit {
        Limit {
            resource,
            name,
            option,
        }
    }

    fn value(self) -> Option<u64> {
        soft_limit(self.resource)
    }

    fn reached(self) -> End {
        End::Unsupported(format!(
            "the run reached this computer's limit on {self}. Start Squall with `ulimit -{} unlimited`",
            self.option
        ))
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, option, value) = (self.name, self.option, self.value().unwrap_or(u64::MAX));
        if self.resource == CPU_TIME.resource {
            write!(f, "{name} ({value} s, `ulimit -{option}`)")
        } else {
            write!(f, "{name} ({} KiB, `ulimit -{option}`)", value >> 10)
        }
    }
}

/// Describes the limits that are set here but not on most computers, if there are any.
pub(crate) fn problem() -> Option<String> {
    let all = [ADDRESS_SPACE, DATA, FILE_SIZE, CPU_TIME];
    let set = all.iter().filter(|limit| limit.value().is_some());
    let set = Vec::from_iter(set.map(Limit::to_string)).join(" and ");
    (!set.is_empty()).then(|| {
        format!("this computer limits {set}. A run that needs more ends without a verdict")
    })
}

/// Fails if a real file, such as the copy of a mapped one, could not grow.
pub(crate) fn check_file_size() -> Result<(), End> {
    if has_exceeded_file_size() {
        Err(FILE_SIZE.reached())
    } else {
        Ok(())
    }
}

/// Returns whether the calls that the filter lets through need [`check_call`].
pub(super) fn is_memory_limited() -> bool {
    static IS_LIMITED: LazyLock<bool> =
        LazyLock::new(|| ADDRESS_SPACE.value().or(DATA.value()).is_some());
    *IS_LIMITED
}

/// Fails if `bytes` more would take the process of `tid` past one of `limits`.
fn check_growth(tid: Pid, bytes: u64, limits: &[Limit]) -> Result<(), End> {
    if !is_memory_limited() {
        return Ok(());
    }
    let sizes = std::fs::read_to_string(format!("/proc/{tid}/statm"))
        .map_err(End::failed("measure memory"))?;
    for limit in limits {
        let column = if limit.resource == DATA.resource {
            5
        } else {
            0
        };
        let pages = sizes.split(' ').flat_map(str::parse::<u64>).nth(column);
        let needed = bytes.saturating_add((pages.unwrap_or(0) + 1) * PAGE);
        if limit.value().is_some_and(|most| needed > most) {
            return Err(limit.reached());
        }
    }
    Ok(())
}

/// Fails if a limit has made a real system call fail. `regs` are the registers after the call.
pub(super) fn check_call(tid: Pid, regs: &user_regs_struct) -> Result<(), End> {
    let bytes = match regs.orig_rax as i64 {
        libc::SYS_brk if regs.rax < regs.rdi => regs.rdi - regs.rax,
        _ if regs.rax as i64 != -i64::from(libc::ENOMEM) => return Ok(()),
        libc::SYS_mmap | libc::SYS_mprotect => regs.rsi,
        libc::SYS_mremap => regs.rdx.saturating_sub(regs.rsi),
        _ => return Ok(()),
    };
    check_growth(tid, bytes, &[ADDRESS_SPACE, DATA])
}

/// Fails if a segmentation fault may mean that a limit kept the stack from growing.
pub(super) fn check_stack(tid: Pid) -> Result<(), End> {
    check_growth(tid, STACK_LIMIT, &[ADDRESS_SPACE])
}
