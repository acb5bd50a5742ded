//! Records the requests of the user's tests, and sends them again as a plan's `resend` section specifies.

mod abridge;
mod changes;
mod control;
mod crowd;
mod encodings;
mod gate;
mod recorder;
mod script;
mod sender;
mod story;
mod takeover;
mod tap;

pub(crate) use control::Pause;
pub use control::{Control, Idle, Order};
pub(crate) use script::perform;
pub(crate) use takeover::run_tests_until;
pub(crate) use tap::CallTap;
