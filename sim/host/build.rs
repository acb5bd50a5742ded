//! Lets this crate's tests link. It defines some of the same libc functions as madsim, and its
//! definitions must win.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(tokio_unstable)");
    println!("cargo::rustc-link-arg=-Wl,--allow-multiple-definition");
}
