//! `squall schema`: prints the JSON Schema of scenarios, for completion in editors.

use squall_engine::{Error, Exit, Systems, reference};

pub(crate) fn run(systems: &Systems) -> Result<Exit, Error> {
    print!("{}", reference::json_schema(systems));
    Ok(Exit::Ok)
}
