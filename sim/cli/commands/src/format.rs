//! The parser for `--format NAME`.

use clap::{
    Arg, Command, Error,
    builder::{PossibleValue, PossibleValuesParser, TypedValueParser},
    error::ErrorKind,
};
use squall_report::{Format, ReportKind};
use std::ffi::OsStr;

/// A clap value parser that accepts the name of any output format that can render the given kind of
/// report.
#[derive(Clone, Copy)]
pub(crate) struct FormatOf(pub(crate) ReportKind);

impl FormatOf {
    fn names(self) -> impl Iterator<Item = PossibleValue> {
        Format::all_for(self.0).map(|format| PossibleValue::new(format.name).help(format.about))
    }
}

impl TypedValueParser for FormatOf {
    type Value = &'static Format;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        value: &OsStr,
    ) -> Result<&'static Format, Error> {
        let text = value.to_string_lossy();
        let invalid = |message: String| command.clone().error(ErrorKind::InvalidValue, message);
        if let Some(format) = Format::named(&text) {
            return format
                .can_write(self.0)
                .map(|()| format)
                .map_err(|e| invalid(e.to_string()));
        }
        // clap's error lists the valid names and suggests a similar one.
        let name = PossibleValuesParser::new(self.names()).parse_ref(command, arg, value)?;
        Format::named(&name).ok_or_else(|| invalid(format!("there is no format `{name}`")))
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(self.names()))
    }
}
