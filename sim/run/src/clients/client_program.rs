//! The interface through which a run starts a client's program early, and passes it between clients.

use std::any::Any;

/// A running client program that belongs to no client. Dropping it kills the program.
pub type StartedProgram = Box<dyn Any + Send>;

/// The program of a client. It can pass to another client in the same simulated process.
pub trait ClientProgram: Send {
    /// Starts the program, without waiting for an operation.
    fn start(&mut self);

    /// Takes the program away from the client, if it is running.
    fn take(&mut self) -> Option<StartedProgram>;

    /// Makes the client use a program from [`take`](Self::take).
    fn adopt(&mut self, program: StartedProgram);
}
