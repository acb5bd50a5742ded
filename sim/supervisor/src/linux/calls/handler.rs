//! Adapts a function with typed parameters to the registers of a system call.

use super::argument::{Argument, Show};
use crate::linux::kernel::{Kernel, Reply};

type Run = dyn Fn(&mut Kernel, [u64; 6]) -> Reply;

pub(super) struct Handler {
    /// Handlers capture nothing, so this box does not allocate.
    pub(super) run: Box<Run>,
    /// The function that describes each argument in the call log.
    pub(super) parameters: &'static [Show],
}

/// A function that takes the kernel and then the tuple `Parameters` of [`Argument`] types.
pub(super) trait IntoHandler<Parameters> {
    fn into_handler(self) -> Handler;
}

macro_rules! into_handler {
    ($($name:ident: $type:ident),*) => {
        impl<H, $($type: Argument),*> IntoHandler<($($type,)*)> for H
        where
            H: Fn(&mut Kernel, $($type),*) -> Reply + 'static,
        {
            fn into_handler(self) -> Handler {
                Handler {
                    run: Box::new(move |k, [$($name,)* ..]| self(k, $($type::decode($name)),*)),
                    parameters: const { &[$($type::show as Show),*] },
                }
            }
        }
    };
}

into_handler!();
into_handler!(a: A);
into_handler!(a: A, b: B);
into_handler!(a: A, b: B, c: C);
into_handler!(a: A, b: B, c: C, d: D);
into_handler!(a: A, b: B, c: C, d: D, e: E);
into_handler!(a: A, b: B, c: C, d: D, e: E, f: F);
