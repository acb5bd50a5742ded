//! Facts about the computer, resource limits, and randomness.

use crate::linux::{
    abi::{Flags, Ptr, pack},
    credentials::permit,
    fs::{KERNEL_RELEASE, MEMORY_SIZE},
    kernel::{Kernel, NANOS_PER_SECOND, Reply, UserProcess, unavailable, unsupported},
};
use libc::rlimit;
use nix::errno::Errno;

pub(super) fn uname(k: &mut Kernel, out: Ptr) -> Reply {
    const FIELD_LEN: usize = 65;
    let fields = [
        "Linux",
        &k.host_name,
        KERNEL_RELEASE,
        "#1",
        "x86_64",
        "(none)",
    ];
    let padded = fields
        .map(|field| format!("{field:\0<FIELD_LEN$.64}"))
        .concat();
    k.memory().write(out, padded.as_bytes())?;
    Ok(0)
}

/// Reports that addresses are not randomized, which a program cannot change.
pub(super) fn personality(_: &mut Kernel, persona: Flags) -> Reply {
    match persona.0 {
        -1 | libc::ADDR_NO_RANDOMIZE => Ok(libc::ADDR_NO_RANDOMIZE.into()),
        _ => Err(unavailable(Errno::EINVAL, persona)),
    }
}

pub(super) fn sysinfo(k: &mut Kernel, out: Ptr<libc::sysinfo>) -> Reply {
    let info = pack!(libc::sysinfo {
        uptime: (k.clock.now() / NANOS_PER_SECOND) as i64,
        totalram: MEMORY_SIZE,
        freeram: MEMORY_SIZE / 2,
        procs: k.processes.len() as u16,
        mem_unit: 1
    });
    k.memory().set(out, info)?;
    Ok(0)
}

pub(super) fn getrandom(k: &mut Kernel, out: Ptr<u8>, len: u64, flags: u32) -> Reply {
    const LEN_MAX: u64 = (32 << 20) - 1;
    if flags & !(libc::GRND_NONBLOCK | libc::GRND_RANDOM | libc::GRND_INSECURE) != 0 {
        return Err(Errno::EINVAL.into());
    }
    let bytes = k.random_bytes(len.min(LEN_MAX) as usize);
    k.memory().write(out, &bytes)?;
    Ok(bytes.len() as i64)
}

pub(super) fn prlimit(
    k: &mut Kernel,
    pid: u32,
    resource: u32,
    new: Ptr<rlimit>,
    old: Ptr<rlimit>,
) -> Reply {
    let pid = if pid == 0 { k.pid() } else { pid };
    if !k.processes.contains_key(&pid) {
        return Err(Errno::ESRCH.into());
    }
    permit(k.may_inspect(pid))?;
    let new = k.memory().get_optional(new)?;
    let process = k.processes.get_mut(&pid).ok_or(Errno::ESRCH)?;
    let [soft, hard] = change_limit(process, resource, new)?;
    let limit = pack!(rlimit {
        rlim_cur: soft,
        rlim_max: hard
    });
    k.memory().set_optional(old, limit)?;
    Ok(0)
}

/// Sets a soft and a hard limit to `new`, if given. Returns the old ones.
fn change_limit(process: &mut UserProcess, resource: u32, new: Option<rlimit>) -> Reply<[u64; 2]> {
    if !matches!(resource as _, 0..=libc::RLIMIT_RTTIME) {
        return Err(Errno::EINVAL.into());
    }
    let old = process.limit(resource);
    if let Some([soft, hard]) = new.map(|new| [new.rlim_cur, new.rlim_max]) {
        match resource as _ {
            _ if soft > hard => return Err(Errno::EINVAL.into()),
            _ if hard > old[1] => return Err(Errno::EPERM.into()),
            libc::RLIMIT_NOFILE => process.descriptors.limit = soft,
            libc::RLIMIT_AS | libc::RLIMIT_CPU | libc::RLIMIT_DATA | libc::RLIMIT_FSIZE
                if soft != libc::RLIM_INFINITY =>
            {
                return Err(unsupported("limits on memory, CPU time or file size"));
            }
            _ => {}
        }
        process.limits.insert(resource, [soft, hard]);
    }
    Ok(old)
}
