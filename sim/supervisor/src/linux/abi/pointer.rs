//! Typed addresses in a program's memory.

use std::marker::PhantomData;

/// The address of a `T` in a program's memory. It may be invalid, so arithmetic on it wraps.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Ptr<T = ()>(pub(crate) u64, PhantomData<fn() -> T>);

/// The address of a string that ends with a zero byte, such as a path.
pub(crate) type Text = Ptr<libc::c_char>;

impl<T> Ptr<T> {
    pub(crate) const NULL: Ptr<T> = Ptr::new(0);

    pub(crate) const fn new(address: u64) -> Ptr<T> {
        Ptr(address, PhantomData)
    }

    /// Converts a pointer that was read from a program's structure.
    pub(crate) fn of<U>(raw: *mut U) -> Ptr<T> {
        Ptr::new(raw as u64)
    }

    pub(crate) fn is_null(&self) -> bool {
        self.0 == 0
    }

    pub(crate) fn cast<U>(self) -> Ptr<U> {
        Ptr::new(self.0)
    }

    /// Returns the address of an element of the array that starts here.
    pub(crate) fn element(self, index: usize) -> Ptr<T> {
        self.project(index * size_of::<T>(), |same| same)
    }

    /// Implements [`field`]. The function only determines the type of the result.
    pub(crate) fn project<F>(self, offset: usize, _: fn(T) -> F) -> Ptr<F> {
        Ptr::new(self.0.wrapping_add(offset as u64))
    }
}

impl<T> From<Ptr<T>> for u64 {
    fn from(pointer: Ptr<T>) -> u64 {
        pointer.0
    }
}

/// Returns the address of a field of the structure at `$pointer`.
macro_rules! field {
    ($pointer:expr, $type:ty, $name:ident) => {
        $pointer.project(std::mem::offset_of!($type, $name), |all: $type| all.$name)
    };
}
pub(crate) use field;
