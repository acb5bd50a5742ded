//! Checks that the build uses `--cfg madsim`, which the simulator requires.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if !squall_build::has_madsim() {
        let origin = squall_build::Origin::of_build();
        squall_build::fail(&squall_build::install_advice(
            &origin,
            &squall_build::manifest_dir(),
        ));
    }
}
