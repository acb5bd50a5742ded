//! Integration tests of the simulated machine's network, disks and processes. They share one test
//! program because each additional program is linked against all of its dependencies again.

mod conformance;
mod disk;
mod network;
mod outcomes;
mod processes;
mod status_codes;
mod support;
