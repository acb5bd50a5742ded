//! Development tasks, run as `cargo xtask TASK`.

mod dist;
mod licenses;
mod shell;
mod template_locks;
mod wheel;

use clap::Parser;
use shell::{Result, cargo, output};
use std::process::ExitCode;

#[derive(Parser)]
#[command(bin_name = "cargo xtask", about = "Development tasks for Squall")]
enum Task {
    /// Build a tarball and a Python wheel in target/dist
    Dist(dist::Args),
    /// Regenerate the Rust code for the .proto files
    Protogen,
    /// Regenerate the lock files that `squall init` writes, using the versions in Cargo.lock
    TemplateLocks,
}

fn main() -> ExitCode {
    let result = match Task::parse() {
        Task::Dist(args) => dist::run(&args),
        Task::Protogen => protogen(),
        Task::TemplateLocks => template_locks::run(),
    };
    result.map_or_else(
        |error| {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        },
        |()| ExitCode::SUCCESS,
    )
}

/// Runs the `protogen` binary. It is separate so that other tasks need not build its dependencies.
fn protogen() -> Result {
    let mut command = cargo(&["run", "--quiet", "--locked", "--package", "xtask"]);
    print!(
        "{}",
        output(command.args(["--features", "protogen", "--bin", "protogen"]))?
    );
    Ok(())
}
