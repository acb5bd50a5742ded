//! Integration tests of squall-harness. They share one binary, because each separate test binary
//! would have to link all of Squall.

mod hazards;
mod init;
mod ledger;
mod test_support;
mod values;
mod verdicts;
