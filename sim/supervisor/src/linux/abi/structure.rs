//! Encodes the kernel's structures for a program.

use crate::linux::sys::plain::Plain;
use std::{marker::PhantomData, time::Duration};
use zerocopy::{Immutable, IntoBytes};

/// The bytes of a `T`, all of which are initialized.
pub(crate) trait Encoded<T> {
    fn encoded(&self) -> &[u8];
}

impl<T: IntoBytes + Immutable> Encoded<T> for T {
    fn encoded(&self) -> &[u8] {
        self.as_bytes()
    }
}

/// The bytes of the structure `T`. Unlike a `T`, they have zeros as padding, so none of the
/// supervisor's memory can reach a program.
pub(crate) struct Packed<T>(pub(crate) Vec<u8>, PhantomData<T>);

impl<T> Packed<T> {
    pub(crate) fn zeroed() -> Packed<T> {
        Packed(vec![0; size_of::<T>()], PhantomData)
    }

    /// Implements [`pack`]. The function only determines the type of the field.
    pub(crate) fn with<F>(mut self, offset: usize, _: fn(T) -> F, value: impl Encoded<F>) -> Self {
        self.0[offset..][..size_of::<F>()].copy_from_slice(value.encoded());
        self
    }
}

impl<T> Encoded<T> for Packed<T> {
    fn encoded(&self) -> &[u8] {
        &self.0
    }
}

/// Turns a struct expression into a [`Packed`]. Omitted fields are zero.
macro_rules! pack {
    ($type:path { $($name:ident: $value:expr),* $(,)? }) => {
        $crate::linux::abi::Packed::<$type>::zeroed()
            $(.with(std::mem::offset_of!($type, $name), |all| all.$name, $value))*
    };
}
pub(crate) use pack;

/// A structure of seconds and a fraction.
pub(crate) trait Time: Plain {
    /// Returns the seconds and the nanoseconds, either of which may be out of range.
    fn parts(self) -> [i64; 2];

    fn from_nanos(nanos: u64) -> Packed<Self>;
}

macro_rules! time {
    ($type:path, $fraction:ident, $unit:literal) => {
        impl Time for $type {
            fn parts(self) -> [i64; 2] {
                [self.tv_sec, self.$fraction.saturating_mul($unit)]
            }

            fn from_nanos(nanos: u64) -> Packed<Self> {
                let time = Duration::from_nanos(nanos);
                let fraction = i64::from(time.subsec_nanos()) / $unit;
                pack!($type {
                    tv_sec: time.as_secs() as i64,
                    $fraction: fraction
                })
            }
        }
    };
}

time!(libc::timespec, tv_nsec, 1);
time!(libc::timeval, tv_usec, 1_000);
