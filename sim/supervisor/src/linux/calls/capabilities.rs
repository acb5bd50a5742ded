//! `capget`, `capset` and the options of `prctl` that concern privileges.

use crate::linux::{
    abi::Ptr,
    credentials::{Capability, Credentials, permit},
    kernel::{Kernel, Reply, unavailable},
};
use libc::{SECBIT_KEEP_CAPS, SECBIT_KEEP_CAPS_LOCKED, SECBIT_NO_CAP_AMBIENT_RAISE};
use nix::errno::Errno;

/// The versions of the structures of `capget` and `capset`, oldest first.
const VERSIONS: [u32; 3] = [0x1998_0330, 0x2007_1026, 0x2008_0522];

/// The secure bits that each lock the bit below them.
const LOCKS: i32 = 0xaa;

/// Returns the number of 32-bit words in each set, and the id of the thread.
fn read_header(k: &Kernel, header: Ptr<u32>) -> Result<(usize, u32), Errno> {
    let [version, id] = k.memory().get(header.cast::<[u32; 2]>())?;
    if !VERSIONS.contains(&version) {
        // Libraries find the kernel's version in this way.
        k.memory().set(header, VERSIONS[2])?;
        return Err(Errno::EINVAL);
    }
    Ok((1 + usize::from(version != VERSIONS[0]), id))
}

pub(super) fn capget(k: &mut Kernel, header: Ptr<u32>, out: Ptr) -> Reply {
    let (words, id) = match read_header(k, header) {
        Ok(_) | Err(Errno::EINVAL) if out.is_null() => return Ok(0),
        Ok((_, id)) if (id as i32) < 0 => return Err(Errno::EINVAL.into()),
        result => result?,
    };
    let settings = k.settings_of(id).ok_or(Errno::ESRCH)?;
    let sets = settings.credentials.capabilities;
    let sets = [sets.effective, sets.permitted, sets.inheritable];
    let words = (0..words).flat_map(|word| sets.map(|set| (set >> (32 * word)) as u32));
    let bytes = Vec::from_iter(words.flat_map(u32::to_le_bytes));
    k.memory().write(out, &bytes)?;
    Ok(0)
}

pub(super) fn capset(k: &mut Kernel, header: Ptr<u32>, from: Ptr) -> Reply {
    let (words, id) = read_header(k, header)?;
    permit(id == 0 || id == k.thread().id)?;
    let words = k.memory().get_array(from.cast::<[u32; 3]>(), words)?;
    let [effective, permitted, inheritable] = [0_usize, 1, 2].map(|index| {
        let set = (words.iter().rev()).fold(0_u64, |set, word| set << 32 | u64::from(word[index]));
        set & u64::MAX >> (63 - Capability::LAST)
    });
    let own = &mut k.thread().settings.credentials;
    let (is_privileged, sets) = (own.can(Capability::Setpcap), &mut own.capabilities);
    let added = inheritable & !sets.inheritable;
    permit(added & !sets.bounding == 0 && (is_privileged || added & !sets.permitted == 0))?;
    permit(permitted & !sets.permitted == 0 && effective & !permitted == 0)?;
    (sets.effective, sets.permitted, sets.inheritable) = (effective, permitted, inheritable);
    sets.ambient &= permitted & inheritable;
    Ok(0)
}

fn bit(capability: u64) -> Result<u64, Errno> {
    match capability {
        0..=Capability::LAST => Ok(1 << capability),
        _ => Err(Errno::EINVAL),
    }
}

fn ambient(own: &mut Credentials, action: i32, capability: u64) -> Reply {
    let may_raise = !own.has_secure_bit(SECBIT_NO_CAP_AMBIENT_RAISE);
    let (sets, bit) = (&mut own.capabilities, bit(capability)?);
    match action {
        libc::PR_CAP_AMBIENT_IS_SET => return Ok((sets.ambient & bit != 0).into()),
        libc::PR_CAP_AMBIENT_RAISE => {
            permit(may_raise && sets.permitted & sets.inheritable & bit != 0)?;
            sets.ambient |= bit;
        }
        libc::PR_CAP_AMBIENT_LOWER => sets.ambient &= !bit,
        libc::PR_CAP_AMBIENT_CLEAR_ALL if capability == 0 => sets.ambient = 0,
        _ => return Err(Errno::EINVAL.into()),
    }
    Ok(0)
}

/// Handles an option that concerns privileges. Any other is unavailable.
pub(super) fn prctl(k: &mut Kernel, option: i32) -> Reply {
    let (_, [_, args @ .., _]) = k.thread().traced.call();
    let own = &mut k.thread().settings.credentials;
    match (option, args) {
        (libc::PR_CAPBSET_READ, [capability, ..]) => {
            return Ok((own.capabilities.bounding & bit(capability)? != 0).into());
        }
        (libc::PR_CAPBSET_DROP, [capability, ..]) => {
            permit(own.can(Capability::Setpcap))?;
            own.capabilities.bounding &= !bit(capability)?;
        }
        (libc::PR_CAP_AMBIENT, [action, capability, 0, 0]) => {
            return ambient(own, action as i32, capability);
        }
        (libc::PR_GET_KEEPCAPS, _) => return Ok(own.has_secure_bit(SECBIT_KEEP_CAPS).into()),
        (libc::PR_SET_KEEPCAPS, [keeps @ (0 | 1), ..]) => {
            permit(!own.has_secure_bit(SECBIT_KEEP_CAPS_LOCKED))?;
            own.secure_bits &= !SECBIT_KEEP_CAPS;
            own.secure_bits |= keeps as i32 * SECBIT_KEEP_CAPS;
        }
        (libc::PR_GET_SECUREBITS, _) => return Ok(own.secure_bits.into()),
        (libc::PR_SET_SECUREBITS, [bits, ..]) => {
            let bits = i32::from(u8::try_from(bits).map_err(|_| Errno::EPERM)?);
            let (locks, changed) = (own.secure_bits & LOCKS, own.secure_bits ^ bits);
            permit(own.can(Capability::Setpcap) && changed & (locks | locks >> 1) == 0)?;
            own.secure_bits = bits;
        }
        (libc::PR_GET_NO_NEW_PRIVS, [0, 0, 0, 0]) => return Ok(own.has_no_new_privileges.into()),
        (libc::PR_SET_NO_NEW_PRIVS, [1, 0, 0, 0]) => own.has_no_new_privileges = true,
        _ => return Err(unavailable(Errno::EINVAL, option)),
    }
    Ok(0)
}
