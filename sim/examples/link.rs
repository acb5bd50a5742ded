//! The build script of the example harnesses. squall-host and madsim define some of the same libc
//! functions, so this script tells the linker to allow duplicates and use the first definition.

fn main() {
    println!("cargo::rerun-if-changed=Cargo.toml");
    println!("cargo::rustc-link-arg=-Wl,--allow-multiple-definition");
}
