//! Records the git URL and commit that Squall is being built from. By default, projects created by
//! `squall init` depend on that commit.

fn main() {
    println!("cargo::rerun-if-changed=template");
    let origin = squall_build::Origin::of_build();
    println!(
        "cargo::rustc-env=SQUALL_ORIGIN_URL={}",
        origin.url.unwrap_or_default()
    );
    println!(
        "cargo::rustc-env=SQUALL_ORIGIN_COMMIT={}",
        origin.commit.unwrap_or_default()
    );
}
