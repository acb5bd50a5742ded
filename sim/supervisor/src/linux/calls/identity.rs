//! Facts about the computer and the user, resource limits, and randomness.

use crate::linux::{
    fs::{KERNEL_RELEASE, MEMORY_SIZE},
    kernel::{Args, Kernel, NANOS_PER_SECOND, Reply, unsupported},
    objects::FileTable,
    sys::spawn::STACK_LIMIT,
    tracee::{PROCESS_ID, USER_ID},
};
use nix::errno::Errno;

pub(super) fn getresuid(k: &mut Kernel, a: Args) -> Reply {
    for address in [a[0], a[1], a[2]] {
        k.memory().write_u32(address, USER_ID)?;
    }
    Ok(0)
}

/// Accepts only the user or group that the program already has. -1 leaves an id unchanged.
pub(super) fn set_ids(ids: &[u64]) -> Reply {
    match ids
        .iter()
        .all(|id| [USER_ID, u32::MAX].contains(&(*id as u32)))
    {
        true => Ok(0),
        false => Err(Errno::EPERM.into()),
    }
}

pub(super) fn uname(k: &mut Kernel, a: Args) -> Reply {
    const FIELD_LEN: usize = 65;
    let fields = [
        "Linux",
        &k.process.host_name(),
        KERNEL_RELEASE,
        "#1",
        "x86_64",
        "(none)",
    ];
    let padded = fields
        .map(|field| format!("{field:\0<FIELD_LEN$}"))
        .concat();
    k.memory().write(a[0], padded.as_bytes())?;
    Ok(0)
}

pub(super) fn sysinfo(k: &mut Kernel, a: Args) -> Reply {
    let mut info = [0; 14];
    (info[0], info[4], info[5]) = (
        k.clock.now() / NANOS_PER_SECOND,
        MEMORY_SIZE,
        MEMORY_SIZE / 2,
    );
    // The number of processes, and the unit of the sizes.
    (info[10], info[13]) = (1, 1);
    k.memory().write_words(a[0], &info)?;
    Ok(0)
}

pub(super) fn getrandom(k: &mut Kernel, a: Args) -> Reply {
    const LEN_MAX: u64 = (32 << 20) - 1;
    if a[2] as u32 & !(libc::GRND_NONBLOCK | libc::GRND_RANDOM | libc::GRND_INSECURE) != 0 {
        return Err(Errno::EINVAL.into());
    }
    let bytes = k.random_bytes(a[1].min(LEN_MAX) as usize);
    k.memory().write(a[0], &bytes)?;
    Ok(bytes.len() as i64)
}

pub(super) fn prlimit(k: &mut Kernel, a: Args) -> Reply {
    if ![0, PROCESS_ID].contains(&(a[0] as u32)) {
        return Err(Errno::ESRCH.into());
    }
    let resource = a[1] as u32;
    let initial = match resource as _ {
        libc::RLIMIT_NOFILE => FileTable::LIMIT_MAX,
        libc::RLIMIT_STACK => STACK_LIMIT,
        libc::RLIMIT_CORE => 0,
        ..=libc::RLIMIT_RTTIME => libc::RLIM_INFINITY,
        _ => return Err(Errno::EINVAL.into()),
    };
    let old = k.limits.get(&resource).copied().unwrap_or([initial; 2]);
    if a[2] != 0 {
        let [soft, hard] = k.memory().read_words(a[2])?;
        match resource as _ {
            _ if soft > hard => return Err(Errno::EINVAL.into()),
            _ if hard > old[1] => return Err(Errno::EPERM.into()),
            libc::RLIMIT_NOFILE => k.files.limit = soft,
            libc::RLIMIT_AS | libc::RLIMIT_CPU | libc::RLIMIT_DATA | libc::RLIMIT_FSIZE
                if soft != initial =>
            {
                return Err(unsupported("limits on memory, CPU time or file size"));
            }
            _ => {}
        }
        k.limits.insert(resource, [soft, hard]);
    }
    if a[3] != 0 {
        k.memory().write_words(a[3], &old)?;
    }
    Ok(0)
}
