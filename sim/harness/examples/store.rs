//! A command line whose service is an unmodified binary: `tests/programs/store.c`, as described by
//! `system.yaml` in the current directory.

#[path = "../tests/programs/store_client.rs"]
mod client;

use squall_harness::{Binary, Harness};
use std::process::ExitCode;

fn main() -> ExitCode {
    Harness::kv("store")
        .binary(Binary::system_file("system.yaml"))
        .client_fn(client::call)
        .main()
}
