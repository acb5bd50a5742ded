//! Clients: they ask, and what they see is written down. In simulated time or in real time.

use crate::{
    asker::{Asker, Source},
    pack::Connect,
    pen::Pen,
    progress::{Progress, Shared},
    service_events::{Left, Leftovers},
    session::Session,
    tempo::Tempo,
    write_recovery::WriteRecovery,
};
use squall_env::Env;
use squall_history::{ClientId, EntryKind, SimTime};
use squall_scenario::{ClientOptions, workloads::PlannedLoad};
use std::{
    collections::BTreeMap,
    future::Future,
    marker::PhantomData,
    pin::Pin,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::sync::Notify;

/// The life of one client.
type Life = Pin<Box<dyn Future<Output = ()> + Send>>;

/// The clients of a run.
pub struct Driver<E: Env> {
    shared: Arc<Shared>,
    env: PhantomData<fn() -> E>,
}

impl<E: Env> Clone for Driver<E> {
    fn clone(&self) -> Driver<E> {
        Driver {
            shared: self.shared.clone(),
            env: PhantomData,
        }
    }
}

impl<E: Env> Driver<E> {
    /// Clients: where they write, how often they ask, how they are made, what they are like, and once the faults are over; what they leave behind.
    pub fn new(
        pen: Arc<dyn Pen>,
        tempo: Arc<Tempo>,
        connect: Connect,
        [options, healed]: [ClientOptions; 2],
        leftovers: Box<dyn Leftovers>,
    ) -> Driver<E> {
        let progress = Progress {
            stop: false,
            healed: None,
            clients: 0,
            running: 0,
            leftovers,
            next_op: 0,
            served: BTreeMap::new(),
            writes: WriteRecovery::default(),
            probes_after_waits: false,
            asking: BTreeMap::new(),
            sources: BTreeMap::new(),
        };
        let shared = Shared {
            pen,
            tempo,
            connect,
            options,
            healed,
            progress: Mutex::new(progress),
            changed: Notify::new(),
            hurry: Notify::new(),
        };
        Driver {
            shared: Arc::new(shared),
            env: PhantomData,
        }
    }

    /// Starts the clients of these workloads: `start` is given the number of each, and its life.
    pub fn start(&self, workloads: &[Box<dyn PlannedLoad>], mut start: impl FnMut(u32, Life)) {
        let mut ordinal = 0;
        for workload in workloads {
            for i in 1..=workload.clients() {
                ordinal += 1;
                let source: Source = {
                    let source = workload.source(i, &ClientId(ordinal).to_string());
                    Asker::new(source)
                };
                {
                    let mut progress = self.shared.lock();
                    (progress.clients, progress.running) =
                        (progress.clients + 1, progress.running + 1);
                    progress.sources.insert(ClientId(ordinal), source.clone());
                }
                let session = Session::<E>::new(&self.shared, ClientId(ordinal));
                start(ordinal, Box::pin(session.live(source)));
            }
        }
    }

    /// The process of a client is gone: what became of its question, nobody will hear.
    pub(crate) fn was_killed(&self, client: ClientId) {
        let (asking, source) = {
            let mut progress = self.shared.lock();
            (
                progress.asking.remove(&client),
                progress.sources.get(&client).cloned(),
            )
        };
        if let (Some((op, ask)), Some(source)) = (asking, source) {
            self.shared.pen.write(EntryKind::Info {
                op,
                why: "its client was killed".to_string(),
            });
            source
                .lock()
                .expect("no panic under this lock")
                .source
                .unanswered(&ask);
        }
    }

    /// The processes of all clients are gone for good.
    pub(crate) fn left(&self) {
        let mut progress = self.shared.lock();
        (progress.clients, progress.running, progress.writes) = (0, 0, WriteRecovery::default());
        (progress.served, progress.sources) = Default::default();
        self.shared.changed.notify_one();
    }

    /// The life of a client whose process is gone, from there on.
    pub(crate) fn goes_on(&self, client: ClientId) -> Option<Life> {
        let source = self.shared.lock().sources.get(&client).cloned()?;
        Some(Box::pin(
            Session::<E>::new(&self.shared, client).live(source),
        ))
    }

    /// From now on every client asks at once, however slow its pace is, until it has shown that it is served.
    pub(crate) fn hurry(&self, healed: SimTime) {
        self.shared.lock().healed = Some(healed);
        self.shared.hurry.notify_waiters();
    }

    /// Makes clients probe the service after a blocking operation that did not succeed. Without that, an outage looks like a long wait.
    pub(crate) fn probe_after_waits(&self) {
        self.shared.lock().probes_after_waits = true;
    }

    /// Whether every client was served after the heal, and a write succeeded if the workloads write.
    pub(crate) fn has_recovered(&self) -> bool {
        let progress = self.shared.lock();
        progress.all_served() && !progress.awaits_write()
    }

    /// How long the final reads keep retrying after their last success.
    pub(crate) fn read_grace(&self) -> Duration {
        Duration::from_secs(5).max(self.shared.healed.timeout * 3)
    }

    /// How long an operation is waited for that may take no longer than others.
    pub(crate) fn patience(&self) -> Duration {
        self.shared.patience()
    }

    /// Ends the load: every client ends the operation that it is in.
    pub fn stop(&self) {
        self.shared.lock().stop = true;
        self.shared.hurry.notify_waiters();
    }

    /// Whether every client has ended.
    pub fn has_ended(&self) -> bool {
        self.shared.lock().running == 0
    }

    /// A client was served, or ended.
    pub fn changed(&self) -> impl Future<Output = ()> + '_ {
        self.shared.changed.notified()
    }

    /// What is to be looked at in the end.
    pub(crate) fn leftovers(&self) -> Left {
        Left::by(&*self.shared.lock().leftovers)
    }

    /// Asks what is left, as client c1. Each read is tried until it succeeds or time is up, and time is never up before `everybody`
    /// has been asked once: members that were let go may be up, and lead nobody. Then looks at what is to be gone, until it is, or
    /// should be.
    pub(crate) fn final_reads(
        &self,
        left: Left,
        deadline: SimTime,
        everybody: u32,
    ) -> impl Future<Output = ()> + Send + use<E> {
        let session = Session::<E>::new(&self.shared, ClientId(1));
        let grace = self.read_grace();
        async move {
            let pen = session.shared.pen.clone();
            let mut client = session.connect();
            let (mut unasked, mut deadline) = (everybody, deadline);
            for read in left.reads {
                loop {
                    if session.perform(&mut *client, &read).await.is_some() {
                        // Many keys or slow links must not use up the time for retries.
                        deadline = deadline.max(pen.now() + grace);
                        break;
                    }
                    if pen.now() >= deadline && unasked == 0 {
                        break;
                    }
                    unasked = unasked.saturating_sub(1);
                    E::sleep(Duration::from_millis(50)).await;
                }
            }
            let mut looks = left.looks;
            let gone_by = pen.now() + left.lives;
            while !looks.is_empty() {
                for look in &looks {
                    session.perform(&mut *client, look).await;
                }
                let still = session.shared.lock().leftovers.looks();
                looks.retain(|look| still.contains(look));
                if pen.now() > gone_by {
                    break;
                }
                E::sleep(LOOK_EVERY).await;
            }
        }
    }

    /// The same, within this time, of everything that was asked for.
    pub fn read_again(&self, within: Duration) -> impl Future<Output = ()> + Send + use<E> {
        let deadline = self.shared.pen.now() + within;
        self.final_reads(self.leftovers(), deadline, 1)
    }
}

/// How often what is to be gone is looked at.
const LOOK_EVERY: Duration = Duration::from_secs(1);
