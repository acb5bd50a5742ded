//! The service and harness that `squall init` writes, as one program.

extern crate self as ledger;
extern crate squall_harness as squall;

#[path = "../../init/template/harness/src/main.rs"]
mod harness;
#[allow(clippy::disallowed_methods, reason = "an ordinary service of tokio")]
#[path = "../../init/template/service/src/lib.rs"]
mod service;

pub use service::run;

fn main() -> std::process::ExitCode {
    harness::main()
}
