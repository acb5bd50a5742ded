//! The machine, from outside: its network, its disks, its processes.
//! One program: each further one would be linked with all of Squall again.

mod conformance;
mod disk;
mod incarnations;
mod network;
mod outcomes;
mod page;
mod support;
