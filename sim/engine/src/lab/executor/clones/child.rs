//! The side of a simulation that is cloned, or is a clone.

use super::protocol::{Command, Message, Order, SentPlan, receive_command, send_message};
use crate::{
    history,
    lab::{executor::stop, probe},
};
use signal_hook::low_level::exit;
use squall_history::Entry;
use squall_machine::{RunWork, inputs, platform::own_cpu_time, take_run_work};
use squall_run::{
    Branch, CallSurvey, CloneLink, Frozen, Pack, Past, PauseAt, Run, SetupRecorder, service,
};
use squall_scenario::{Plan, Vocabulary, parse_with_profiles, probe::Stop};
use std::{
    io::{ErrorKind, Read},
    os::unix::net::UnixStream,
    sync::Arc,
};

/// The number of entries in each part of a history. Encoding it whole would multiply a run's memory.
const PART_ENTRIES: usize = 512;

/// The reason why [`serve`] has returned.
pub(super) enum Served {
    /// This is a new clone, with its order and its socket.
    Clone(Box<Order>, UnixStream),
    Reach,
    End,
}

/// Executes the commands for a frozen simulation. `before_fork` runs in the original.
pub(super) fn serve(
    socket: &UnixStream,
    frozen: &mut dyn Frozen,
    pack: &dyn Pack,
    mut before_fork: impl FnMut(),
) -> Served {
    loop {
        let reply = match receive_command(socket) {
            Ok((Command::Fork(order), Some(own))) => {
                if order.has_stalls {
                    pack.cloning().prepare_stalls();
                }
                before_fork();
                match frozen.fork() {
                    Ok(None) => return Served::Clone(order, own),
                    Ok(Some(id)) => Message::Forked(id),
                    Err(error) => Message::Failed(error.to_string()),
                }
            }
            Ok((Command::Fork(_), None)) => Message::Failed("too many files are open".to_string()),
            Ok((Command::Reap(clone), _)) => {
                clone.into_iter().for_each(|id| frozen.end_clone(id));
                frozen.reap();
                Message::Idle
            }
            Ok((Command::Reach, _)) => return Served::Reach,
            // The supervisor's timer interrupts the wait regularly.
            Err(error) if error.kind() == ErrorKind::Interrupted => {
                frozen.reap();
                continue;
            }
            Err(_) => return Served::End,
        };
        if send_message(socket, &reply, &[]).is_err() {
            return Served::End;
        }
    }
}

/// Dropping this ends the clone, as when its run is aborted or panics. The threads that would handle
/// that exist only in the original process.
pub(super) struct Link {
    socket: Arc<UnixStream>,
    pause_at: PauseAt,
    pack: Arc<dyn Pack>,
    recorder: Option<Arc<SetupRecorder>>,
    probe: Option<(Plan, Stop, Arc<CallSurvey>)>,
}

impl Drop for Link {
    fn drop(&mut self) {
        exit(1);
    }
}

fn send(socket: &UnixStream, message: &Message, bytes: &[u8]) {
    if send_message(socket, message, bytes).is_err() {
        exit(1);
    }
}

impl Link {
    /// Connects the new clone of a template.
    pub(super) fn new(
        socket: UnixStream,
        pack: Arc<dyn Pack>,
        recorder: Option<Arc<SetupRecorder>>,
    ) -> Link {
        inputs::enter_clone();
        Link {
            socket: Arc::new(socket),
            pause_at: PauseAt::default(),
            pack,
            recorder,
            probe: None,
        }
    }

    /// Returns the branch that runs `plan` as `order` describes.
    pub(super) fn accept(&mut self, order: &Order, plan: &Plan) -> Branch {
        stop::inherit(order.may_stop);
        self.pause_at = order.pause_at;
        let mut branch = order.change.branch(plan);
        branch.by_phases = order.by_phases;
        if let Some(mut passed) = order.passed_calls {
            let socket = self.socket.clone();
            branch.should_continue = Some(Box::new(move |entries: &[Entry]| {
                if passed > 0 {
                    passed -= 1;
                    return true;
                }
                let lines = history::encode(entries);
                send(&socket, &Message::Entries(lines.len()), lines.as_bytes());
                let mut reply = [0];
                (&*socket).read_exact(&mut reply).is_ok() && reply != [0]
            }));
        }
        branch
    }

    /// Returns the branch that runs `plan` as a probe.
    pub(super) fn accept_probe(
        &mut self,
        plan: Plan,
        stop: Stop,
        survey: Arc<CallSurvey>,
    ) -> Branch {
        let branch = probe::branch(&plan, stop.clone(), survey.clone());
        self.probe = Some((plan, stop, survey));
        branch
    }

    fn read_plan(&self, sent: &SentPlan) -> Option<Plan> {
        let services = vec![Arc::new(service(&*self.pack))];
        let profile = |_: &_| self.pack.profile();
        let scenario = parse_with_profiles("plan", &sent.yaml, &Vocabulary { services }, &profile);
        let plan = Plan::try_from(scenario.ok()?).ok()?;
        Some(match &sent.loss_run {
            Some(run) => plan.for_loss_run(run.clone(), plan.duration),
            None => plan,
        })
    }
}

impl CloneLink for Link {
    fn pause_at(&self) -> PauseAt {
        self.pause_at
    }

    fn pause(&mut self, past: Past) -> Option<Branch> {
        let mut frozen = self.pack.cloning().snapshot().ok()?;
        let paused = Message::Paused(past.into(), own_cpu_time());
        send(&self.socket, &paused, &[]);
        let Served::Clone(order, socket) = serve(&self.socket, &mut *frozen, &*self.pack, || {})
        else {
            exit(0)
        };
        self.socket = Arc::new(socket);
        match order.plan.as_ref().and_then(|sent| self.read_plan(sent)) {
            Some(plan) => Some(self.accept(&order, &plan)),
            None => self.refuse(),
        }
    }

    fn refuse(&mut self) -> ! {
        send(&self.socket, &Message::Refused, &[]);
        exit(0)
    }

    fn end(&mut self, mut run: Run, past: Past, memory: u64) -> ! {
        let (socket, pack) = (&*self.socket, &*self.pack);
        if let Some((plan, stop, survey)) = &self.probe {
            let observed = probe::observe(plan, stop, &run, survey, pack);
            send(socket, &Message::Observed(observed.into()), &[]);
            run.history.clear();
        }
        for part in run.history.chunks(PART_ENTRIES) {
            let lines = history::encode(part);
            if !history::decode(&lines, pack).is_ok_and(|decoded| decoded == part) {
                let reason = "the history cannot be read back from its JSON form";
                send(socket, &Message::Failed(reason.to_string()), &[]);
                exit(0);
            }
            send(socket, &Message::Part(lines.len()), lines.as_bytes());
        }
        let finish =
            |recorder: &Arc<SetupRecorder>| recorder.finish(pack.catalog().load_schema().as_ref());
        if let Some(mut recording) = self.recorder.as_ref().and_then(finish) {
            let calls = std::mem::take(&mut recording.calls);
            send(
                socket,
                &Message::Recorded(recording.into(), calls.len()),
                &calls,
            );
        }
        let RunWork { setup, rest } = take_run_work();
        let finished = Message::Finished {
            digest: run.digest,
            sim: run.sim,
            cpu: run.cpu + own_cpu_time(),
            overflowed: run.overflowed,
            stopped: run.stopped,
            memory,
            work: [setup, rest],
            past: past.into(),
            inputs: inputs::take_new(),
        };
        send(socket, &finished, &[]);
        exit(0)
    }
}
