//! Sets the linker flag that this crate's tests need. The crate defines some of the same libc
//! functions as madsim, and the crate's definitions must take precedence.
//!
//! Also fails a simulation build for a platform that the crate does not support.

use std::env;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(tokio_unstable)");
    let is = |key: &str, value: &str| env::var(key).is_ok_and(|found| found == value);
    let is_supported = is("CARGO_CFG_TARGET_OS", "linux") && is("CARGO_CFG_TARGET_ARCH", "x86_64");
    if env::var_os("CARGO_CFG_MADSIM").is_some() && !is_supported {
        println!(
            "cargo::error=A Squall harness runs only on Linux on x86-64, because it intercepts \
             the service's system calls. Build it on such a computer or virtual machine."
        );
    }
    println!("cargo::rustc-link-arg=-Wl,--allow-multiple-definition");
}
