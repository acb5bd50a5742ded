//! Records the git URL and commit of these sources. New projects depend on them by default.

fn main() {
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
