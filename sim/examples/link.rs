//! The build script of the example harnesses. squall-host and madsim both define some libc
//! functions, and the first definition must win.

fn main() {
    println!("cargo::rerun-if-changed=Cargo.toml");
    println!("cargo::rustc-link-arg=-Wl,--allow-multiple-definition");
}
