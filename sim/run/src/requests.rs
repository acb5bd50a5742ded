//! Records the requests of the user's tests, and sends them again as a plan's `resend` section says.

mod control;
mod recorder;
mod script;
mod sender;
mod story;
mod watch;

pub use control::{Control, Order};
pub(crate) use script::perform;
pub(crate) use watch::CallWatch;
