//! `cargo run -p squall-init -- DIR` runs `squall init` from a checkout without building the rest
//! of Squall.

use squall_init::Source;
use std::{env, path::Path, process::ExitCode};

const USAGE: &str = "usage: squall-init DIR [--git URL | --path CHECKOUT]";

fn main() -> ExitCode {
    let args: Vec<_> = env::args_os().skip(1).collect();
    let (dir, source) = match &args[..] {
        [dir, ..] if dir.to_string_lossy().starts_with('-') => return fail(USAGE),
        [dir] => (dir, Source::git(None, None)),
        [dir, flag, url] if flag == "--git" => {
            (dir, Source::git(Some(&url.to_string_lossy()), None))
        }
        [dir, flag, checkout] if flag == "--path" => (dir, Source::path(Path::new(checkout))),
        _ => return fail(USAGE),
    };
    match source.and_then(|source| squall_init::create(Path::new(dir), &source)) {
        Ok(summary) => println!("{summary}"),
        Err(error) => return fail(&format!("error: {error}")),
    }
    ExitCode::SUCCESS
}

fn fail(message: &str) -> ExitCode {
    eprintln!("{message}");
    ExitCode::from(2)
}
