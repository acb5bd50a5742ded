//! Sets the linker flag that this crate's tests need. The crate defines some of the same libc
//! functions as madsim, and the crate's definitions must take precedence.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(tokio_unstable)");
    println!("cargo::rustc-link-arg=-Wl,--allow-multiple-definition");
}
