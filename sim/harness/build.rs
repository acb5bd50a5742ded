//! Fails the build unless `--cfg madsim` is set. Also lets this crate's tests and examples link
//! with duplicate symbol definitions, which squall-host requires.

const MISSING_FLAG: &str = "\
A Squall harness must be built with `--cfg madsim`.
In a project written by `squall init`, run `cargo harness ...` in the top directory, or run cargo in `harness/`.
RUSTFLAGS and any `target.*.rustflags` setting replace the flags in .cargo/config.toml. If you use either, add:
    --cfg madsim --cfg tokio_unstable -C link-arg=-Wl,--allow-multiple-definition";

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if !squall_build::has_madsim() {
        squall_build::fail(MISSING_FLAG);
    }
    println!("cargo::rustc-link-arg=-Wl,--allow-multiple-definition");
}
