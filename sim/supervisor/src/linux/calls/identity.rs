//! Facts about the computer and the user, resource limits, and randomness.

use crate::linux::{
    fs::{KERNEL_RELEASE, MEMORY_SIZE},
    kernel::{Args, Kernel, NANOS_PER_SECOND, Reply, UserProcess, unsupported},
    objects::Descriptors,
    sys::spawn::STACK_LIMIT,
    tracee::USER_ID,
};
use nix::errno::Errno;

/// The versions of the structures of `capget` and `capset`, oldest first.
const CAPABILITY_VERSIONS: [u32; 3] = [0x1998_0330, 0x2007_1026, 0x2008_0522];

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

/// Reports that the process has no capabilities.
pub(super) fn capget(k: &mut Kernel, a: Args) -> Reply {
    let version = k.memory().read_u32(a[0])?;
    if !CAPABILITY_VERSIONS.contains(&version) {
        // Libraries find the kernel's version in this way.
        k.memory().write_u32(a[0], CAPABILITY_VERSIONS[2])?;
        return if a[1] == 0 {
            Ok(0)
        } else {
            Err(Errno::EINVAL.into())
        };
    }
    if a[1] != 0 {
        k.memory().write(
            a[1],
            &[0; 24][..if version == CAPABILITY_VERSIONS[0] {
                12
            } else {
                24
            }],
        )?;
    }
    Ok(0)
}

/// Accepts only the empty sets of capabilities, which the process already has.
pub(super) fn capset(k: &mut Kernel, a: Args) -> Reply {
    let is_first_version = k.memory().read_u32(a[0])? == CAPABILITY_VERSIONS[0];
    let sets = k
        .memory()
        .read(a[1], if is_first_version { 12 } else { 24 })?;
    match sets.iter().all(|byte| *byte == 0) {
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

/// Reports that addresses are not randomized, which a program cannot change.
pub(super) fn personality(_: &mut Kernel, a: Args) -> Reply {
    match a.int(0) {
        -1 | libc::ADDR_NO_RANDOMIZE => Ok(libc::ADDR_NO_RANDOMIZE.into()),
        _ => Err(Errno::EINVAL.into()),
    }
}

pub(super) fn sysinfo(k: &mut Kernel, a: Args) -> Reply {
    let mut info = [0; 14];
    (info[0], info[4], info[5]) = (
        k.clock.now() / NANOS_PER_SECOND,
        MEMORY_SIZE,
        MEMORY_SIZE / 2,
    );
    // The number of processes, and the unit of the sizes.
    (info[10], info[13]) = (k.processes.len() as u64, 1);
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
    let pid = if a.int(0) == 0 { k.pid() } else { a[0] as u32 };
    if !k.processes.contains_key(&pid) {
        return Err(Errno::ESRCH.into());
    }
    let new = (a[2] != 0)
        .then(|| k.memory().read_words(a[2]))
        .transpose()?;
    let process = k.processes.get_mut(&pid).ok_or(Errno::ESRCH)?;
    let old = change_limit(process, a[1] as u32, new)?;
    if a[3] != 0 {
        k.memory().write_words(a[3], &old)?;
    }
    Ok(0)
}

/// Sets a soft and a hard limit to `new`, if given. Returns the old ones.
fn change_limit(
    process: &mut UserProcess,
    resource: u32,
    new: Option<[u64; 2]>,
) -> Reply<[u64; 2]> {
    let initial = match resource as _ {
        libc::RLIMIT_NOFILE => Descriptors::LIMIT_MAX,
        ..=libc::RLIMIT_RTTIME => libc::RLIM_INFINITY,
        _ => return Err(Errno::EINVAL.into()),
    };
    let initial_soft = match resource as _ {
        libc::RLIMIT_CORE => 0,
        libc::RLIMIT_STACK => STACK_LIMIT,
        _ => initial,
    };
    let old = process
        .limits
        .get(&resource)
        .copied()
        .unwrap_or([initial_soft, initial]);
    if let Some([soft, hard]) = new {
        match resource as _ {
            _ if soft > hard => return Err(Errno::EINVAL.into()),
            _ if hard > old[1] => return Err(Errno::EPERM.into()),
            libc::RLIMIT_NOFILE => process.descriptors.limit = soft,
            libc::RLIMIT_AS | libc::RLIMIT_CPU | libc::RLIMIT_DATA | libc::RLIMIT_FSIZE
                if soft != initial =>
            {
                return Err(unsupported("limits on memory, CPU time or file size"));
            }
            _ => {}
        }
        process.limits.insert(resource, [soft, hard]);
    }
    Ok(old)
}
