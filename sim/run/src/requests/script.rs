//! Performs a plan's `resend` section.
//!
//! ```text
//! pair   before │ age │ A up to its call │ B, until it ends or waits │ the rest of both │ settle │ after
//! cut    before │ A up to its call │ the cut │ settle │ a retry if A has failed │ settle │ after
//! ```

use super::{
    control::{Control, Order, Pause},
    crowd::{Crowd, TOO_MANY_REQUESTS},
    gate::FAULT,
    sender::{RETRY_INTERVAL, Reply, Sender, TIMEOUT},
    takeover::{abandoned, hold_idly, take_over},
    tap::{CallTap, Hit},
};
use crate::{
    clients::command_clients::CommandClients, context::RunContext,
    faults::interpreter::Interpreter, phases::commands::run_checks,
    record::call_survey::CallSurvey,
};
use futures_util::future::{join, maybe_done};
use squall_effect::{ClockChange, Effect};
use squall_history::{Answer, EntryKind, Event, EventKind, FaultRef, NodeId, Notice, ResendRecord};
use squall_scenario::{
    format_duration,
    requests::{CallKind, Interruption, Recording, Resend, Step},
};
use std::{collections::BTreeMap, time::Duration};
use tokio::sync::Notify;

/// The event of a run that only executes the tests, because they have no request to pair or cut.
const RACES_UNTESTED: Event = Event::custom(&EventKind {
    name: "races-untested",
    subject: None,
    about: "the tests made no write with HTTP/1 or unary gRPC",
});

/// The least time that the service gets to settle.
const SETTLING: Duration = Duration::from_secs(1);

/// Likewise for a server that the tests have started, which lives only while they wait.
const OWN_SETTLING: Duration = Duration::from_millis(100);

/// The later start of a run with the long wait, so that a clock's next minute does not begin at the same step.
const PATIENT_START: Duration = Duration::from_secs(7);

/// The additional pause before each part of a shifted run, which changes times in whole seconds.
const SHIFT: Duration = Duration::from_millis(1_130);

/// The step of the wall clocks between two recorded executions. A token that has the time in minutes
/// then differs between them, and so becomes a variable.
const BETWEEN_EXECUTIONS: Duration = Duration::from_secs(61);

/// The pause between two requests that are sent in turn, and before a held one continues.
const GAP: Duration = Duration::from_millis(5);

/// The time by which a held thread outlasts its hold, so that its next call counts as its own.
const THREAD_LAG: Duration = Duration::from_micros(10);

/// The time after which a lost message resets its connection.
const LOSS: Duration = Duration::from_millis(50);

/// The status of a request whose session has ended.
const UNAUTHORIZED: u16 = 401;

/// The number of attempts of a request after a cut. A pool may hand out connections that have died.
const ATTEMPTS: usize = 3;

/// Performs `resend`, and notifies `has_begun` just before its pair or cut. With a `survey`, a section
/// without requests records those of the tests in it.
pub(crate) async fn perform(
    interpreter: &Interpreter,
    commands: &CommandClients,
    resend: &Resend,
    survey: Option<&CallSurvey>,
    has_begun: &Notify,
) {
    let (context, tap) = (&*interpreter.context, &**interpreter.context.tap());
    if resend.request.is_none() {
        return run_tests(interpreter, commands, survey).await;
    }
    let (control, mut variables) = (context.trial().control, resend.variables());
    let takeover = take_over(context, commands, resend, &mut variables).await;
    let record = match (takeover, control.idle) {
        (Ok(_), Some(idle)) => ResendRecord {
            tests_waited: hold_idly(context, idle).await,
            ..ResendRecord::default()
        },
        (Ok(own_server), None) => {
            let sender = Sender {
                context,
                process: commands.process(),
                resend,
                secrets: &tap.secrets,
                own_server,
            };
            let script = Script {
                interpreter,
                context,
                tap,
                sender: &sender,
                resend,
                control,
                variables,
                record: ResendRecord::default(),
            };
            script.into_record(has_begun).await
        }
        (Err(reason), _) => ResendRecord {
            unreached: Some(reason),
            ..ResendRecord::default()
        },
    };
    context.record(Notice::Resent(record.into()).into());
}

/// Runs the tests. With a `survey`, records them, and runs them again if they can meet their own data.
async fn run_tests(
    interpreter: &Interpreter,
    commands: &CommandClients,
    survey: Option<&CallSurvey>,
) {
    let context = &*interpreter.context;
    let (tap, is_shifted) = (context.tap(), context.trial().control.is_shifted);
    if is_shifted {
        step_wall_clocks(interpreter, BETWEEN_EXECUTIONS);
        context.sleep(PATIENT_START + SHIFT).await;
    }
    let mut failed = [vec![], vec![]];
    for failed in &mut failed {
        tap.follow_tests(&context.machine, context.command_host());
        *failed = commands.run_each_once().await;
        if survey.is_none() || is_shifted || tap.has_only_own_server() {
            break;
        }
        step_wall_clocks(interpreter, BETWEEN_EXECUTIONS);
    }
    survey.inspect(|it| {
        it.set_requests(Recording {
            failed,
            ..tap.take_recording()
        })
    });
    let event = RACES_UNTESTED;
    context.record(EntryKind::Event { event, node: None });
}

/// Sets the wall clocks of the nodes and the commands forward. Unlike a wait, that costs nothing.
fn step_wall_clocks(interpreter: &Interpreter, time: Duration) {
    if time.is_zero() {
        return;
    }
    let context = &interpreter.context;
    let nodes = interpreter.membership.members().into_iter();
    let nodes = nodes.map(|node| context.machine.node(node));
    for host in nodes.chain(context.command_host()) {
        let change = ClockChange::Wall(time.as_nanos() as i64);
        context.machine.change_clock(host, change);
    }
}

fn lacks_value(step: &Step) -> String {
    format!("no response had a value that `{}` needs", step.name())
}

struct Script<'r> {
    interpreter: &'r Interpreter,
    context: &'r RunContext,
    tap: &'r CallTap,
    sender: &'r Sender<'r>,
    resend: &'r Resend,
    control: Control,
    variables: BTreeMap<String, Option<String>>,
    record: ResendRecord,
}

impl Script<'_> {
    async fn into_record(mut self, has_begun: &Notify) -> ResendRecord {
        let (context, tap, start) = (self.context, self.tap, self.context.now());
        let has_own_server = self.sender.own_server.is_some();
        let run = async {
            let result = self.run(has_begun).await;
            tap.write_to(&mut self.record);
            if result.is_ok() && self.control.is_as_planned() {
                let interpreter = self.interpreter;
                run_checks(&interpreter.context, &interpreter.membership, true).await;
            }
            // Tests that have just given up would first reset their data, and only then continue.
            self.pause(Pause::Gap, LOSS * has_own_server.into()).await;
            result
        };
        let result = tokio::select! {
            biased;
            () = abandoned(tap) => None,
            result = run => Some(result),
        };
        self.record.unreached = match result {
            Some(result) => result.err(),
            None => {
                let waited = Duration::from_millis(context.now().since(start).as_millis() as u64);
                self.record.tests_waited = Some(waited);
                Some(format!(
                    "the tests, which run the server, went on after {}. Raise their timeout, and \
                     run one at a time",
                    format_duration(waited)
                ))
            }
        };
        self.record
    }

    async fn pause(&self, pause: Pause, time: Duration) {
        self.context.sleep(self.control.fit(pause, time)).await;
    }

    fn hold(&self) -> Duration {
        self.control.fit(Pause::Hold, self.resend.hold)
    }

    /// Makes the next request come `time` later. The timeout of waiting tests must not notice that.
    async fn delay(&self, time: Duration) {
        if self.sender.own_server.is_none() {
            self.context.sleep(time).await;
        } else {
            step_wall_clocks(self.interpreter, time);
        }
    }

    /// Lets the prepared data reach its age. Only the last part of that is a wait, in which a service
    /// that caches the time can read its clock again.
    async fn age(&self) {
        let wait = self.control.age.min(SHIFT);
        if !wait.is_zero() {
            step_wall_clocks(self.interpreter, self.control.age - wait);
            self.delay(wait).await;
        }
    }

    /// Fails with the reason if the run cannot test anything.
    async fn run(&mut self, has_begun: &Notify) -> Result<(), String> {
        let resend = self.resend;
        if let Some(name) = self.sender.missing_secret() {
            return Err(format!(
                "the requests need the secret `{name}`. Put it in the `.env` file beside the system file"
            ));
        }
        self.delay(PATIENT_START * self.control.is_patient.into() + self.shift())
            .await;
        for step in &resend.before.0 {
            match self.send(step, 1).await {
                _ if step.is_safe() => {}
                None => return Err(lacks_value(step)),
                Some(Answer {
                    request, status, ..
                }) if !status.is_success() => {
                    return Err(format!(
                        "`{request}` got {status} while it prepared the data"
                    ));
                }
                Some(_) => {}
            }
        }
        let steps = resend.pair().expect("the section has a request");
        let [Some(first), Some(second)] = steps.map(|it| it.filled(&self.variables)) else {
            return Err(lacks_value(steps[0]));
        };
        let crowd = match resend.crowd.0 {
            0 => None,
            _ => Some(Crowd::prepare(self.sender, self.tap, &self.variables).await?),
        };
        self.age().await;
        self.delay(self.shift()).await;
        has_begun.notify_one();
        self.tap.follow_changes(true);
        let pair = [&first, &second];
        let replies = match (self.control.order, crowd) {
            (Some(order), _) => self.in_turn(pair, order).await,
            (None, None) => self.disturbed(pair).await?,
            (None, Some(crowd)) => self.crowded(pair, &crowd).await?,
        };
        // If both set a variable, the first keeps it.
        for (index, reply) in replies.into_iter().enumerate().rev() {
            let is_lost = index == 0 && self.control.order.is_some_and(|it| it.loses_response);
            if let Some(reply) = reply.as_ref().filter(|_| !is_lost) {
                self.bind(pair[index], reply);
            }
            self.record.sets_cookie |= reply.as_ref().is_some_and(|it| it.sets_cookie);
            self.record.answers[index] = reply.map(|it| it.answer);
        }
        self.settle(true).await;
        self.tap.follow_changes(false);
        let killed_in_turn = self.control.order.and_then(|it| it.killed);
        let has_killed = self.record.killed.or(killed_in_turn).is_some();
        for step in &resend.after.0 {
            let attempts = if resend.with.is_none() { ATTEMPTS } else { 1 };
            let mut answer = self.send(step, attempts).await;
            let is_locked_out = answer
                .as_ref()
                .is_some_and(|it| it.status.0 == UNAUTHORIZED);
            if is_locked_out && has_killed && self.log_in_again(step).await {
                answer = self.send(step, attempts).await;
            }
            self.record.after.push(answer);
        }
        Ok(())
    }

    async fn disturbed(&mut self, pair: [&Step; 2]) -> Result<[Option<Reply>; 2], String> {
        if self.resend.with.is_none() {
            return self.cut(pair[0]).await;
        }
        let replies = self.together(pair).await?;
        let is_harsh = !self.resend.linger.is_zero() || self.resend.crowd.0 > 0;
        match replies.iter().find(|it| it.answer.status.is_unknown()) {
            // The two then no longer race, and cuts test what a failure leaves behind.
            Some(failed) if is_harsh => Err(format!(
                "{} got {} while it had to wait",
                failed.answer.request, failed.answer.status
            )),
            _ => Ok(replies.map(Some)),
        }
    }

    async fn crowded(
        &mut self,
        pair: [&Step; 2],
        crowd: &Crowd<'_>,
    ) -> Result<[Option<Reply>; 2], String> {
        let own = async {
            self.context.sleep(GAP).await;
            self.disturbed(pair).await
        };
        let (is_limited, replies) = join(crowd.read(), own).await;
        let mut answers = replies.iter().flatten().flatten();
        if is_limited || answers.any(|it| it.answer.status.0 == TOO_MANY_REQUESTS) {
            Err("the service limited the crowd".to_string())
        } else {
            replies
        }
    }

    /// Repeats the requests that gave `step` the values of its headers, and returns whether there are any.
    /// Sessions that a kill has lost would otherwise hide what it has done to the data.
    async fn log_in_again(&mut self, step: &Step) -> bool {
        let resend = self.resend;
        let is_used = |name: &str| {
            let mut headers = step.headers.0.iter().chain(&resend.headers.0);
            headers.any(|it| it.1.contains(&format!("${{{name}}}")))
        };
        let is_login = |it: &&Step| it.keep.0.iter().any(|keep| is_used(&keep.0));
        let logins = Vec::from_iter(resend.before.0.iter().filter(is_login));
        for login in &logins {
            self.send(login, ATTEMPTS).await;
        }
        !logins.is_empty()
    }

    fn shift(&self) -> Duration {
        SHIFT * self.control.is_shifted.into()
    }

    /// Returns the time for which the suite has waited after the pair, or else the usual one.
    fn settling(&self) -> Duration {
        let pair = self.resend.pair().into_iter().flatten();
        let least = self
            .sender
            .own_server
            .as_ref()
            .map_or(SETTLING, |_| OWN_SETTLING);
        let time = pair.map(|it| it.wait).fold(least, Duration::max);
        self.control.fit(Pause::Settling, time)
    }

    /// Lets the service settle. With `is_patient`, a long wait takes the plan's `within` more.
    async fn settle(&self, is_long: bool) {
        let within = self.control.fit(Pause::LongWait, self.resend.within);
        let further = within * (is_long && self.control.is_patient).into();
        self.context.sleep(self.settling() + further).await;
        if self.control.is_shifted {
            self.delay(SHIFT).await;
        }
    }

    fn bind(&mut self, step: &Step, reply: &Reply) {
        for keep in step
            .keep
            .0
            .iter()
            .filter(|_| reply.answer.status.is_success() || step.is_safe())
        {
            if let Some(found) = reply.values.iter().find(|it| it.path == keep.1) {
                self.variables
                    .insert(keep.0.clone(), Some(found.value.clone()));
            }
        }
    }

    /// Sends a request before or after the pair, unless it needs a value that no response has had.
    async fn send(&mut self, step: &Step, attempts: usize) -> Option<Answer> {
        let reply = self.persist(&step.filled(&self.variables)?, attempts).await;
        self.bind(step, &reply);
        self.pause(Pause::Gap, step.wait).await;
        Some(reply.answer)
    }

    /// Sends `step` again while it gets a server error.
    async fn persist(&self, step: &Step, attempts: usize) -> Reply {
        let mut reply = self.sender.send(step).await;
        for _ in 1..attempts {
            if reply.answer.status.is_unknown() {
                self.context.sleep(RETRY_INTERVAL).await;
                reply = self.sender.send(step).await;
            }
        }
        reply
    }

    /// Sends one of the pair, and follows its calls.
    async fn tell(&self, index: usize, step: &Step, attempts: usize) -> Reply {
        self.tap.with_story(|it| it.is_running[index] = true);
        let reply = self.persist(step, attempts).await;
        self.tap.with_story(|it| {
            it.is_running[index] = false;
            it.add(index, &format!("gets {}", reply.answer.status));
        });
        reply
    }

    async fn in_turn(&mut self, pair: [&Step; 2], order: Order) -> [Option<Reply>; 2] {
        let (mut replies, is_cut) = ([None, None], self.resend.with.is_none());
        let first = usize::from(order.is_swapped);
        self.record.last = 1 - first;
        if order.sends[first] {
            replies[first] = Some(self.tell(first, pair[first], 1).await);
        }
        self.pause(Pause::Gap, GAP + self.resend.linger).await;
        if let Some(node) = order.killed {
            self.restart(node).await;
        }
        if is_cut {
            self.settle(order.loses_response || !order.sends[0]).await
        } else if self.control.is_shifted {
            self.pause(Pause::Settling, pair[first].wait).await;
            self.delay(SHIFT.saturating_sub(pair[first].wait)).await;
        }
        if order.sends[1 - first] {
            let attempts = if is_cut { ATTEMPTS } else { 1 };
            replies[1 - first] = Some(self.tell(1 - first, pair[1 - first], attempts).await);
        }
        replies
    }

    fn not_reached(&self, step: &Step, reply: &Reply) -> String {
        let (name, call, status) = (step.name(), self.resend.call.0, reply.answer.status);
        format!("{name} got {status} without the call that is to be interrupted (number {call})")
    }

    async fn together(&mut self, [first, second]: [&Step; 2]) -> Result<[Reply; 2], String> {
        let (this, context) = (&*self, self.context);
        let timed = async |index, step| (this.tell(index, step, 1).await, context.now());
        let (mut own, mut other) = (Box::pin(timed(0, first)), Box::pin(timed(1, second)));
        let (mut hit, mut early) = (None, None);
        if this.resend.interrupt.is_some() {
            this.tap.aim(this.resend, this.hold() + THREAD_LAG);
            tokio::select! {
                biased;
                () = this.tap.has_hit.notified() => hit = this.tap.disarm(),
                (reply, _) = &mut own => return Err(this.not_reached(first, &reply)),
            }
            let holds_call = this.resend.interrupt == Some(Interruption::HoldCall);
            this.tap.with_story(|it| {
                it.is_running[0] = false;
                if !holds_call {
                    it.stress_last();
                }
                it.add(
                    0,
                    if holds_call {
                        "its next call is held"
                    } else {
                        "that reply is held"
                    },
                );
            });
            tokio::select! {
                biased;
                reply = &mut other => early = Some(reply),
                () = context.sleep(this.hold()) => {}
            }
            // A thread that is held before a change to a file continues by itself.
            let held = hit.as_ref().and_then(|it| it.call.as_ref());
            let further = GAP + this.resend.linger;
            this.pause(Pause::Gap, further * held.is_some().into())
                .await;
            this.tap.with_story(|it| {
                let is_waiting = std::mem::replace(&mut it.is_running, [true, false])[1];
                if let Some((connection, kind, text)) = held.filter(|_| holds_call) {
                    it.call(Some(*connection), *kind, text);
                    it.stress_last();
                } else if let Some(hit) = hit.as_ref().filter(|_| held.is_none() && is_waiting) {
                    // While both run, a change to a file does not show whose it is.
                    it.call(None, CallKind::File, &hit.text);
                }
                it.is_running[1] = is_waiting;
            });
            context.machine.end_message_fault(FAULT);
        }
        let (own, other) = match early {
            Some(reply) => {
                drop(other);
                (own.await, reply)
            }
            None => join(own, other).await,
        };
        (self.record.last, self.record.call) =
            (usize::from(other.1 > own.1), hit.map(|it| it.text));
        Ok([own.0, other.0])
    }

    async fn cut(&mut self, step: &Step) -> Result<[Option<Reply>; 2], String> {
        let this = &*self;
        let mut sent = Box::pin(maybe_done(this.tell(0, step, 1)));
        this.tap.aim(this.resend, this.hold());
        let is_hit = tokio::select! {
            biased;
            () = this.tap.has_hit.notified() => true,
            () = async {
                (&mut sent).await;
                this.context.sleep(this.settling() * this.resend.background.into()).await;
            } => false,
        };
        if let Some(reply) = (!is_hit).then(|| sent.as_mut().take_output()).flatten() {
            return Err(this.not_reached(step, &reply));
        }
        let Hit { caller, text, .. } = this.tap.disarm().expect("the tap has fired");
        let killed = (this.resend.interrupt == Some(Interruption::Kill)).then_some(caller);
        this.tap.with_story(|it| {
            it.stress_last();
            it.add(
                0,
                &match this.resend.interrupt {
                    Some(Interruption::LoseCall) => "that call is lost".to_string(),
                    Some(Interruption::LoseReply) => "its reply is lost".to_string(),
                    _ => format!("{caller} is killed before `{text}` takes effect"),
                },
            );
        });
        let end = async {
            match killed {
                Some(node) => this.restart(node).await,
                None => this.pause(Pause::Gap, LOSS).await,
            }
            this.context.machine.end_message_fault(FAULT);
        };
        join(&mut sent, end).await;
        let reply = sent.as_mut().take_output().expect("the request has ended");
        drop(sent);
        self.settle(!reply.answer.status.is_success()).await;
        let retry = if reply.answer.status.is_success() {
            None
        } else {
            Some(self.tell(1, step, ATTEMPTS).await)
        };
        (self.record.call, self.record.killed) = (Some(text), killed);
        Ok([Some(reply), retry])
    }

    /// Kills `node`, and waits until it serves again.
    async fn restart(&self, node: NodeId) {
        let (context, membership) = (self.context, &self.interpreter.membership);
        let (id, kind) = ("cut".to_string(), "kill".to_string());
        let (fault, power_loss) = (FaultRef { id, kind }, None);
        let host = context.machine.node(node);
        let was_listening = context.machine.is_listening(host);
        self.interpreter
            .perform(&fault, Effect::Kill { node, power_loss });
        context.sleep(LOSS).await;
        context.machine.end_message_fault(FAULT);
        self.interpreter.perform(&fault, Effect::Boot { node });
        let deadline = context.now() + TIMEOUT;
        while (membership.is_starting(node)
            || (was_listening && !context.machine.is_listening(host)))
            && context.now() < deadline
        {
            context.sleep(RETRY_INTERVAL).await;
        }
    }
}
