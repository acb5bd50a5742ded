//! `squall schema`: prints the JSON Schema of scenarios or system files, for completion in editors.

use squall_engine::{Error, Exit, Systems, reference};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Print the schema for system files instead
    #[cfg(feature = "binary")]
    #[arg(long)]
    system_file: bool,
}

#[cfg_attr(
    not(feature = "binary"),
    allow(unused_variables, reason = "there are no arguments")
)]
pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    #[cfg(feature = "binary")]
    if args.system_file {
        println!("{:#}", squall_binary::SystemFile::schema());
        return Ok(Exit::Ok);
    }
    print!("{}", reference::json_schema(systems));
    Ok(Exit::Ok)
}
