//! Integration tests of squall-harness, in one program because each one links all of Squall.

mod hazards;
mod init;
mod ledger;
mod test_support;
mod values;
mod verdicts;
