//! Serves gdb on a replay, without changing the run.
//!
//! A [`Survey`] of one replay finds the programs that each host runs. [`serve`] then follows one of
//! them through further replays. Both observe every simulation in this OS process, so no other
//! simulation may run meanwhile.

mod attachment;
mod connection;
mod frontend;
mod image_links;
mod loader;
mod points;
mod registers;
mod remote;
mod session;
mod stepping;
mod survey;
mod target;

pub(super) use attachment::Attachment;
pub use frontend::{Address, Frontend};
pub use remote::Console;
pub(super) use survey::Moment;
pub use survey::{Failure, Subject, Survey};

use attachment::{Observer, lock, observing};
use frontend::ImageScript;
use session::Session;
use std::{
    io,
    process::ExitStatus,
    sync::{Arc, Mutex},
};

/// Calls `replay`, and records the processes of its simulation.
pub fn survey<T>(replay: impl FnOnce() -> T) -> (T, Survey) {
    let survey = Arc::<Mutex<Survey>>::default();
    let result = observing(Observer::Survey(survey.clone()), replay);
    (result, std::mem::take(&mut *lock(&survey)))
}

/// The result of [`serve`].
#[non_exhaustive]
pub struct Outcome<T> {
    /// The result of the last replay, or `None` if the user abandoned it with `kill`.
    pub replayed: Option<T>,
    /// The exit status of gdb, if it was started here.
    pub gdb: Option<ExitStatus>,
}

/// Lets `frontend` debug `subject`. `replay` must repeat the surveyed run, and is called again
/// whenever the user goes back in time.
///
/// # Errors
/// If gdb cannot be started, the address cannot be bound, or the replay never reaches the subject.
pub fn serve<T>(
    subject: Subject,
    frontend: Frontend,
    console: Console,
    mut replay: impl FnMut() -> T,
) -> io::Result<Outcome<T>> {
    let image_script = ImageScript::create(&subject)?;
    let (accept, gdb) = frontend.open(&subject.executable, image_script.as_ref(), console.print)?;
    let session = Arc::new(Mutex::new(Session::new(subject, accept, console)));
    let replayed = loop {
        let result = observing(Observer::Session(session.clone()), &mut replay);
        if !lock(&session).rewind() {
            break result;
        }
    };
    let is_complete = lock(&session).finish();
    let gdb = gdb.map(|thread| thread.join().expect("waiting for gdb does not panic"));
    Ok(Outcome {
        replayed: is_complete?.then_some(replayed),
        gdb: gdb.flatten().transpose()?,
    })
}
