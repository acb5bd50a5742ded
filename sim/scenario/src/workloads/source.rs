//! Generators of a client's operations and their timing.

use squall_history::{Op, OpRequest, OpResponse, Payload, SeededStream, stream};
use std::time::Duration;

/// The time at which a client's next operation is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpTiming {
    /// The operation is due this long after the previous one completed (a closed loop).
    AfterLast(Duration),
    /// The operation is due this long after the previous one *started* (an open loop).
    AfterStart(Duration),
    /// The operation is due this long after the client started, or immediately if that time has
    /// passed.
    At(Duration),
}

/// A generator of one client's operations.
pub trait OpSource: Send {
    /// Returns the next operation and its timing, or `None` if there are no more. Implementations
    /// should generate each operation from a separate random stream, whose label includes the
    /// operation's sequence number.
    fn next(&mut self) -> Option<(OpTiming, Op)>;

    /// Returns a read-only operation. Once the client has no more operations, the run invokes this
    /// one to test whether the system still serves the client.
    fn probe(&self) -> Op;

    /// Notifies the generator that `op` succeeded with this response.
    fn answered(&mut self, op: &Op, answer: &OpResponse);

    /// Notifies the generator that an operation failed or has an unknown outcome.
    fn unanswered(&mut self, _op: &Op) {}
}

/// A generator of one client's operations, with concrete request and response types. Convert it
/// into a type-erased [`OpSource`] with [`source`].
pub trait Source: Send {
    /// The type of an operation.
    type Ask: OpRequest;
    /// The type of an operation's result.
    type Answer: Payload + Clone;

    /// Returns the next operation and its timing. See [`OpSource::next`].
    fn next(&mut self) -> Option<(OpTiming, Self::Ask)>;

    /// Returns the read-only operation that tests whether the system still serves the client, once
    /// the client has no more operations.
    fn probe(&self) -> Self::Ask;

    /// Notifies the generator that an operation succeeded with this response.
    fn answered(&mut self, _op: &Self::Ask, _answer: &OpResponse<Self::Answer>) {}

    /// Notifies the generator that an operation failed or has an unknown outcome.
    fn unanswered(&mut self, _op: &Self::Ask) {}
}

/// Converts a typed [`Source`] into an [`OpSource`].
pub fn source(typed: impl Source + 'static) -> Box<dyn OpSource> {
    Box::new(ErasedSource(typed))
}

/// Returns a generator of random operations that ignores responses. `draw` is called with a new
/// random stream for each operation, and returns the operation and its timing. `probe` is the
/// read-only operation that [`OpSource::probe`] returns.
pub fn random_source<A: OpRequest + Clone>(
    seed: u64,
    client: u32,
    probe: A,
    draw: impl FnMut(&mut SeededStream) -> (OpTiming, A) + Send + 'static,
) -> Box<dyn OpSource> {
    Box::new(RandomSource {
        seed,
        client,
        ordinal: 0,
        probe,
        draw,
    })
}

struct RandomSource<A, F> {
    seed: u64,
    client: u32,
    ordinal: u64,
    probe: A,
    draw: F,
}

impl<A: OpRequest + Clone, F: FnMut(&mut SeededStream) -> (OpTiming, A) + Send> OpSource
    for RandomSource<A, F>
{
    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.ordinal += 1;
        let (pace, op) = (self.draw)(&mut stream(
            self.seed,
            &format!("{} op {}", self.client, self.ordinal),
        ));
        Some((pace, Op::new(op)))
    }

    fn probe(&self) -> Op {
        Op::new(self.probe.clone())
    }

    fn answered(&mut self, _op: &Op, _answer: &OpResponse) {}
}

/// Converts typed operations into type-erased ones.
pub fn asks<O: OpRequest>(typed: impl IntoIterator<Item = O>) -> Vec<Op> {
    typed.into_iter().map(Op::new).collect()
}

struct ErasedSource<S>(S);

impl<S: Source> OpSource for ErasedSource<S> {
    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.0.next().map(|(pace, op)| (pace, Op::new(op)))
    }

    fn probe(&self) -> Op {
        Op::new(self.0.probe())
    }

    fn answered(&mut self, op: &Op, answer: &OpResponse) {
        if let (Some(op), Some(output)) = (op.get(), answer.output.get::<S::Answer>()) {
            self.0.answered(
                op,
                &OpResponse {
                    output: output.clone(),
                    position: answer.position,
                },
            );
        }
    }

    fn unanswered(&mut self, op: &Op) {
        if let Some(op) = op.get() {
            self.0.unanswered(op);
        }
    }
}
