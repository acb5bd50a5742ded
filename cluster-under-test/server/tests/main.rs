//! Integration tests of `squall-node` and `squall-ctl`, as real processes on loopback.
//!
//! They share one test binary, because each additional binary would link all dependencies again.

mod differential;
mod etcdctl;
mod flags;
mod flood;
mod http;
mod json;
mod limits;
mod snapshot;
mod startup;
mod stored;
mod support;
mod three_processes;
mod tls;
mod wan;
