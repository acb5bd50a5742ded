//! Deprecated spellings of the flags of `squall check`.

use super::Args;
use crate::format::EXPORTS;
use squall_engine::Error;
use squall_report::Format;

/// Rewrites `--format edn`, the spelling of release 1657bdb, to `--export edn`, with a warning on standard error.
pub(super) fn upgraded(args: &Args) -> Result<Args, Error> {
    let name = args.format.name;
    if !EXPORTS.contains(&name) {
        return Ok(args.clone());
    }
    if args.time_limit.is_some() || args.memory_limit.is_some() {
        let why = "it prints the history without checking it";
        return Err(Error::Usage(format!(
            "--format {name} cannot be used with --time-limit or --memory-limit: {why}"
        )));
    }
    eprintln!("warning: `check --format {name}` is deprecated; use `check --export {name}`");
    Ok(Args {
        format: Format::TEXT,
        export: Some(name.to_string()),
        ..args.clone()
    })
}
