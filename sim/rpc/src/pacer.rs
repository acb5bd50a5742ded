//! Paces large bodies, so that they do not fill the queue of a slow link and delay other traffic.
//!
//! A connection sends paced data in rounds. A round sends one window of bytes and then a ping,
//! whose response shows that the peer has received them. The window is then resized so that it
//! occupies the link for about the target delay. Every HTTP/2 peer responds to pings, so pacing
//! needs no support from the other side.
//!
//! A long round may also be caused by latency or by other connections, and then a smaller window
//! would not help. So after a surprising round, a second ping measures the round trip without data,
//! and only the difference counts.

use squall_env::LocalInstant;
use std::{
    collections::VecDeque,
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    task::{Context, Poll, Waker},
    time::Duration,
};

/// The size in bytes up to which a chunk is sent at once, and is not counted.
pub(crate) const UNPACED_BYTES: usize = 1 << 10;

const WINDOW_MIN: usize = 2 << 10;
const WINDOW_INITIAL: usize = 32 << 10;
const WINDOW_MAX: usize = 4 << 20;

/// The number of target delays after which an incomplete round is assumed to have arrived. Light
/// traffic therefore causes no pings.
const EXPIRY_DELAYS: u32 = 10;

/// The interval, in rounds that seem to meet the target, at which the latency is measured anyway.
/// A latency close to the target would otherwise pass for a full link.
const PROBE_ROUNDS: u64 = 4;

/// Selects pacing for requests ([`Channel::with_pacing`](crate::Channel::with_pacing)), or for a
/// response that has it among its extensions. Clones share the time of the last progress.
#[derive(Clone, Debug)]
pub struct Pacing(Arc<(Duration, AtomicU64)>);

impl Pacing {
    /// Creates a pacing under which a connection delays other traffic by about `delay`.
    pub fn new(delay: Duration) -> Pacing {
        Pacing(Arc::new((delay, AtomicU64::new(0))))
    }

    /// Returns the last time at which a message that had waited for the window could continue,
    /// because the peer had received the earlier data.
    pub fn last_progress(&self) -> LocalInstant {
        LocalInstant(self.0.1.load(Ordering::Relaxed))
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Phase {
    Sending,
    /// The window is used up, and awaits the response to a ping. `filling` is the time that the
    /// senders took to use it.
    Confirming {
        filling: Duration,
    },
    /// The window was confirmed after `round_trip`. A ping measures the round trip without data.
    Probing {
        filling: Duration,
        round_trip: Duration,
    },
}

/// The number of bytes that a round may send, and the state of the current round.
struct Window {
    size: usize,
    used: usize,
    began: LocalInstant,
    phase: Phase,
    /// The target for the time that one window occupies the link.
    delay: Duration,
    /// The last measured round trip without data.
    latency: Duration,
    /// The number of rounds that were filled at once, and did not end quickly.
    full_rounds: u64,
}

impl Window {
    fn new(size: usize) -> Window {
        Window {
            size,
            used: 0,
            began: LocalInstant(0),
            phase: Phase::Sending,
            delay: Duration::ZERO,
            latency: Duration::ZERO,
            full_rounds: 0,
        }
    }

    /// Takes up to `wanted` bytes from the current round, which must be in the sending phase.
    fn take(&mut self, now: LocalInstant, delay: Duration, wanted: usize) -> usize {
        self.delay = delay;
        let expiries = now.since(self.began).as_nanos() / (EXPIRY_DELAYS * delay).as_nanos().max(1);
        if expiries > 0 {
            // The link may have become slower since the window was last needed.
            self.size = (self.size >> expiries.min(16)).max(self.size.min(WINDOW_INITIAL));
            self.used = 0;
        }
        if self.used == 0 {
            self.began = now;
        }
        let taken = wanted.min(self.size - self.used);
        self.used += taken;
        if self.used == self.size {
            let filling = now.since(self.began);
            self.phase = Phase::Confirming { filling };
        }
        taken
    }

    /// Handles the response to a ping that took `elapsed`.
    fn confirm(&mut self, now: LocalInstant, elapsed: Duration) {
        let delay = self.delay;
        match self.phase {
            Phase::Sending => return,
            Phase::Confirming { filling } if filling + elapsed <= delay / 2 => {
                self.resize(filling + elapsed, 8);
            }
            Phase::Confirming { filling } => {
                let queued = elapsed.saturating_sub(self.latency);
                let is_full = filling < delay / 2;
                let is_due = is_full && self.full_rounds.is_multiple_of(PROBE_ROUNDS);
                self.full_rounds += u64::from(is_full);
                if is_due || queued > delay * 3 / 2 || filling + queued < delay / 2 {
                    self.phase = Phase::Probing {
                        filling,
                        round_trip: elapsed,
                    };
                    return;
                }
            }
            Phase::Probing {
                filling,
                round_trip,
            } => {
                self.latency = elapsed;
                let queued = round_trip.saturating_sub(elapsed);
                // A window that was filled slowly does not show that the link could carry more.
                self.resize(queued.max(delay.min(filling + queued)), 4);
            }
        }
        (self.phase, self.used, self.began) = (Phase::Sending, 0, now);
    }

    /// Scales a window that took `busy` towards the target delay, by at most `growth` times.
    fn resize(&mut self, busy: Duration, growth: u128) {
        let size = self.size as u128;
        let scaled = size * self.delay.as_nanos() / busy.as_nanos().max(1);
        self.size = (scaled.clamp(size / 16, size * growth) as usize).clamp(WINDOW_MIN, WINDOW_MAX);
    }
}

struct State {
    window: Window,
    /// The bodies that wait for the window, in the order in which they will be served.
    waiting: VecDeque<(u64, Waker)>,
    last_id: u64,
    /// The waker of the task that drives the connection.
    driver: Option<Waker>,
}

impl State {
    fn wake_next(&self) {
        if let (Phase::Sending, Some((_, next))) = (self.window.phase, self.waiting.front()) {
            next.wake_by_ref();
        }
    }
}

/// The window that the paced bodies of one connection share.
pub(crate) struct Pacer {
    now: fn() -> LocalInstant,
    /// True while the window waits for a ping's response. The connection reads it on every poll.
    needs_ping: AtomicBool,
    state: Mutex<State>,
}

impl Pacer {
    /// Creates the pacer of a new connection. If the `previous` connection failed during a round,
    /// its window may have been too large for the link, so this one starts with the smallest.
    pub(crate) fn new(now: fn() -> LocalInstant, previous: Option<&Pacer>) -> Arc<Pacer> {
        let size = match previous {
            Some(previous) if previous.needs_ping() => WINDOW_MIN,
            _ => WINDOW_INITIAL,
        };
        Arc::new(Pacer {
            now,
            needs_ping: AtomicBool::new(false),
            state: Mutex::new(State {
                window: Window::new(size),
                waiting: VecDeque::new(),
                last_id: 0,
                driver: None,
            }),
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("mutex poisoned")
    }

    /// Sets the task to wake when a ping is needed.
    pub(crate) fn set_driver(&self, driver: &Waker) {
        self.state().driver = Some(driver.clone());
    }

    /// Returns whether sending is suspended until [`Pacer::confirm`] is called.
    pub(crate) fn needs_ping(&self) -> bool {
        self.needs_ping.load(Ordering::Acquire)
    }

    /// Handles the response to a ping that followed all data of the round, and took `elapsed`.
    pub(crate) fn confirm(&self, elapsed: Duration) {
        let mut state = self.state();
        state.window.confirm((self.now)(), elapsed);
        self.needs_ping
            .store(state.window.phase != Phase::Sending, Ordering::Release);
        state.wake_next();
    }
}

/// One body's access to the window of its connection.
pub(crate) struct PacedBody {
    pacer: Arc<Pacer>,
    pacing: Pacing,
    /// The body's id in the wait queue, while it waits.
    id: Option<u64>,
}

impl PacedBody {
    pub(crate) fn new(pacer: Arc<Pacer>, pacing: Pacing) -> PacedBody {
        PacedBody {
            pacer,
            pacing,
            id: None,
        }
    }

    /// Waits for this body's turn, then calls `send` with the number of bytes that it must send,
    /// which is at most `wanted`.
    pub(crate) fn poll_send<T>(
        &mut self,
        cx: &mut Context<'_>,
        wanted: usize,
        send: impl FnOnce(usize) -> T,
    ) -> Poll<T> {
        let mut guard = self.pacer.state();
        let state = &mut *guard;
        let is_next = state
            .waiting
            .front()
            .is_none_or(|(id, _)| Some(*id) == self.id);
        if !is_next || state.window.phase != Phase::Sending {
            let mut waiting = state.waiting.iter_mut();
            match waiting.find(|(id, _)| Some(*id) == self.id) {
                Some((_, waker)) => waker.clone_from(cx.waker()),
                None => {
                    state.last_id += 1;
                    self.id = Some(state.last_id);
                    state.waiting.push_back((state.last_id, cx.waker().clone()));
                }
            }
            return Poll::Pending;
        }
        let share = (state.window.size / state.waiting.len().max(1)).max(UNPACED_BYTES);
        state.waiting.pop_front();
        let has_waited = self.id.take().is_some();
        let (now, (delay, last_progress)) = ((self.pacer.now)(), &*self.pacing.0);
        // Send before requesting the ping, which must follow the data.
        let sent = send(state.window.take(now, *delay, wanted.min(share)));
        if has_waited {
            last_progress.store(now.0, Ordering::Relaxed);
        }
        if state.window.phase != Phase::Sending {
            self.pacer.needs_ping.store(true, Ordering::Release);
            state.driver.iter().for_each(Waker::wake_by_ref);
        }
        state.wake_next();
        Poll::Ready(sent)
    }
}

impl Drop for PacedBody {
    fn drop(&mut self) {
        if let Some(own) = self.id {
            let mut state = self.pacer.state();
            state.waiting.retain(|(id, _)| *id != own);
            state.wake_next();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DELAY: Duration = Duration::from_millis(100);

    /// Sends 20 full rounds over a link with this rate in bytes per second, and this round trip.
    fn saturate(window: &mut Window, rate: u64, latency_ms: u64) {
        let latency = Duration::from_millis(latency_ms);
        for _ in 0..20 {
            let bytes = window.take(window.began, DELAY, usize::MAX) as u64;
            let mut elapsed = latency + Duration::from_nanos(bytes * 1_000_000_000 / rate);
            while window.phase != Phase::Sending {
                window.confirm(window.began + elapsed, elapsed);
                elapsed = latency;
            }
        }
    }

    #[test]
    fn window_follows_the_bandwidth_whatever_the_latency() {
        let mut window = Window::new(WINDOW_INITIAL);
        for latency_ms in [1, 400, 30, 2000, 0] {
            for rate in [125_000, 10_000_000, 32_000, 1_000_000] {
                saturate(&mut window, rate, latency_ms);
                let busy_ms = window.size as u64 * 1000 / rate;
                assert!(
                    (49..=150).contains(&busy_ms),
                    "{busy_ms} ms at {rate} B/s with a round trip of {latency_ms} ms"
                );
            }
        }
    }

    #[test]
    fn a_latency_near_the_target_does_not_keep_the_window_small() {
        for was_measured in [false, true] {
            let mut window = Window::new(WINDOW_MIN);
            if was_measured {
                saturate(&mut window, 32_000, 1);
            }
            saturate(&mut window, 10_000_000, 90);
            assert!(window.size >= 500_000, "{}", window.size);
        }
    }

    #[test]
    fn light_traffic_needs_no_ping_and_resets_a_large_window() {
        let mut window = Window::new(WINDOW_MAX);
        for second in 1..100 {
            let now = LocalInstant(0) + Duration::from_secs(second);
            assert_eq!(window.take(now, DELAY, 20_000), 20_000);
            assert_eq!(window.phase, Phase::Sending);
        }
        assert_eq!(window.size, WINDOW_INITIAL);
    }

    #[test]
    fn waiting_bodies_share_the_window_and_a_cancelled_one_leaves_the_queue() {
        let pacer = Pacer::new(|| LocalInstant(0), None);
        let [mut a, mut b, mut c] =
            [(); 3].map(|()| PacedBody::new(pacer.clone(), Pacing::new(DELAY)));
        let poll = |body: &mut PacedBody| {
            body.poll_send(&mut Context::from_waker(Waker::noop()), 1 << 20, |n| n)
        };
        assert_eq!(poll(&mut a), Poll::Ready(WINDOW_INITIAL));
        assert!(pacer.needs_ping());
        assert!([&mut c, &mut b, &mut a].map(poll) == [Poll::Pending; 3]);
        pacer.confirm(DELAY);
        pacer.confirm(Duration::ZERO);
        drop(c);
        assert_eq!(poll(&mut a), Poll::Pending);
        assert_eq!(poll(&mut b), Poll::Ready(WINDOW_INITIAL / 2));
        assert_eq!(poll(&mut a), Poll::Ready(WINDOW_INITIAL / 2));

        let next = Pacer::new(|| LocalInstant(0), Some(&pacer));
        assert_eq!(next.state().window.size, WINDOW_MIN);
    }
}
