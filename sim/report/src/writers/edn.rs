//! The `edn` format: the clients' operations as a Jepsen history, for Elle, Knossos and `squall
//! check`.

use super::Format;
use crate::RunReport;
use squall_history::{Entry, View};
use squall_linear::formats::write_edn;

pub(super) const FORMAT: Format = Format {
    run: Some(write),
    ..Format::new("edn", "the operations as EDN, as in Jepsen's histories")
};

fn write(report: &RunReport, history: &[Entry]) -> String {
    match (report.calls)(&View::new(history)) {
        Some(calls) => write_edn(&calls),
        None => "; this system's operations cannot be converted to a Jepsen history\n".to_string(),
    }
}
