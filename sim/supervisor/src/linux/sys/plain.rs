//! Converts a program's bytes to the kernel's structures.

use super::trace::SignalInfo;
use libc::{
    cmsghdr, epoll_event, flock, iovec, msghdr, nlmsghdr, pollfd, rlimit, sigevent, stat, timespec,
    timeval, utimbuf,
};
use linux_raw_sys::general::{kernel_sigaction, robust_list_head};
use std::mem::MaybeUninit;

/// Like `zerocopy::FromBytes`, which cannot be derived for the structures of other crates.
///
/// # Safety
/// Every bit pattern must be a valid value of the type.
pub(crate) unsafe trait Plain: Copy {
    /// Returns the value that starts with `bytes`. Any remaining fields are zero.
    fn from_prefix(bytes: &[u8]) -> Self {
        let mut value = MaybeUninit::<Self>::zeroed();
        let (to, len) = (value.as_mut_ptr(), bytes.len().min(size_of::<Self>()));
        // SAFETY: both sides have at least `len` bytes, and any bytes are a valid value.
        unsafe {
            bytes.as_ptr().copy_to(to.cast(), len);
            value.assume_init()
        }
    }
}

macro_rules! plain {
    ($($name:ty)*) => {$(
        // SAFETY: the type holds only integers and nullable pointers, which are never followed.
        unsafe impl Plain for $name {}
    )*};
}

plain! {
    u8 i32 u32 u64 cmsghdr epoll_event flock iovec kernel_sigaction msghdr pollfd rlimit
    nlmsghdr robust_list_head sigevent stat timespec timeval utimbuf SignalInfo libc::sched_attr
}

// SAFETY: an array holds nothing but its elements.
unsafe impl<T: Plain, const N: usize> Plain for [T; N] {}
