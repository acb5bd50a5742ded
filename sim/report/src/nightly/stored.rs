//! Converts what earlier releases wrote to `nights.jsonl`.

use crate::CommandLine;
use serde::{Deserialize, Deserializer, de::Error as _};
use serde_json::Value;

/// Reads a command line. eedefd9c and 3c40734a spelled `sweep --run-timeout` as `--timeout`.
pub(super) fn read_command<'de, D: Deserializer<'de>>(input: D) -> Result<CommandLine, D::Error> {
    let mut arguments = Vec::<Value>::deserialize(input)?;
    for argument in &mut arguments {
        if argument == "--timeout" {
            *argument = "--run-timeout".into();
        }
    }
    CommandLine::deserialize(Value::Array(arguments)).map_err(D::Error::custom)
}
