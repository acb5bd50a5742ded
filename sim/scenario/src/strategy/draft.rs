//! A plan under construction, to which strategies add settings and faults.

use crate::{
    effect::RunSize,
    faults::{Fault, PlannedAction, build},
    language::PlanRng,
    model::{
        Aim, CANDIDATES_PER_RUN, FAULTS_MAX, Growth, Nodes, PlannedStart, PlannedTrigger, Scenario,
        ScheduledFault, When,
    },
    reachability::is_sharded,
    values::{Span, span},
    workloads::PlannedWorkload,
};
use squall_history::{Event, SeededStream, stream};
use std::{collections::BTreeMap, time::Duration};

/// The number of consecutive seeds that share a setup phase, so that their runs can be clones.
pub(crate) const SEEDS_PER_SETUP: u64 = 64;

/// One planned occurrence of a fault, which may not have an id yet.
pub(crate) struct Occurrence {
    pub(crate) id: Option<String>,
    /// The name of the scenario's own fault of which this is an occurrence.
    pub(crate) origin: Option<String>,
    pub(crate) bind: Option<String>,
    pub(crate) until: Option<Event>,
    pub(crate) start: PlannedStart,
    pub(crate) fault: Box<dyn PlannedAction>,
}

impl Occurrence {
    fn new(start: PlannedStart, fault: Box<dyn PlannedAction>) -> Occurrence {
        Occurrence {
            id: None,
            origin: None,
            bind: None,
            until: None,
            start,
            fault,
        }
    }
}

pub(crate) struct Draft<'s> {
    /// The scenario as it is written.
    pub(crate) scenario: &'s Scenario,
    /// The scenario with the settings that have been drawn so far.
    pub(crate) plan: Scenario,
    /// The seed that the user gave, by which consecutive seeds can take turns.
    pub(crate) turn: u64,
    /// The seed of all streams.
    pub(crate) seed: u64,
    /// The timing seed of the plan.
    pub(crate) world_seed: u64,
    pub(crate) nodes: u32,
    pub(crate) faults: Vec<Occurrence>,
    /// The faults that were drawn together with settings, until they can be scheduled.
    pub(crate) pending: Vec<ScheduledFault>,
    /// The situations that the pending faults are meant to bring about.
    pub(crate) aims: Vec<Aim>,
    /// The estimated cost of the run, relative to a typical one.
    pub(crate) cost: f64,
    /// The picked kinds that a strategy schedules by itself.
    pub(crate) claimed: Vec<&'static str>,
    /// Whether this is one of the `short_runs`.
    pub(crate) is_short: bool,
    /// Whether the run tests one mechanism, which random faults would disturb.
    pub(crate) is_focused: bool,
    /// Whether the run has faults on single messages, which need a setup of their own.
    pub(crate) holds_messages: bool,
    /// Whether faults may wait for an event that the run cannot cause. They are then removed.
    pub(crate) may_lack_causes: bool,
    /// The latest time at which a fault of a sequence can end.
    sequences_end: Duration,
}

impl<'s> Draft<'s> {
    pub(crate) fn new(scenario: &'s Scenario, turn: u64, seed: u64) -> Draft<'s> {
        let mut plan = scenario.clone();
        plan.sensitivity = None;
        plan.sensitivity_canary = None;
        plan.seed = Some(turn.to_string());
        plan.ticks = plan.can_branch();
        if let Some(calibration) = scenario.calibration().filter(|_| plan.can_infer_leader()) {
            plan.leader_line.clone_from(&calibration.leader_line);
        }
        plan.state_exam();
        // All tests of a program share one setup phase.
        if plan.has_setup_phase() && !plan.runs_test() {
            let spacing = if plan.swarm_shape.feedback {
                CANDIDATES_PER_RUN
            } else {
                1
            };
            plan.setup_seed
                .get_or_insert(turn / (SEEDS_PER_SETUP * spacing));
        }
        let world_seed = *plan
            .world_seed
            .get_or_insert(stream(seed, "world").bits() >> 1);
        Draft {
            scenario,
            plan,
            turn,
            seed,
            world_seed,
            nodes: *stream(seed, "cluster nodes").pick(&scenario.cluster.nodes.0),
            faults: Vec::new(),
            pending: Vec::new(),
            aims: Vec::new(),
            cost: 1.0,
            claimed: Vec::new(),
            is_short: false,
            is_focused: false,
            holds_messages: false,
            may_lack_causes: false,
            sequences_end: Duration::ZERO,
        }
    }

    /// Returns the seed's random stream with this label.
    pub(crate) fn stream(&self, label: &str) -> SeededStream {
        stream(self.seed, label)
    }

    /// Returns the source of random choices for the arguments of a fault or a workload.
    pub(crate) fn rng(&self, label: String) -> PlanRng {
        let size = RunSize {
            nodes: self.nodes,
            clients: self.plan.clients(),
            sharded: is_sharded(&self.plan),
        };
        let mut rng = PlanRng::new(self.seed, label, size);
        rng.idle = self.plan.finished_jobs(self.nodes);
        rng
    }

    /// Returns the number of faults that can still be added.
    pub(crate) fn room(&self) -> usize {
        FAULTS_MAX.saturating_sub(self.faults.len())
    }

    /// Resolves the random choices in the workloads and in the scenario's own faults.
    pub(crate) fn resolve_written(&mut self) -> Vec<Box<dyn PlannedWorkload>> {
        self.plan.cluster.nodes = Nodes(vec![self.nodes]);
        let scenario = self.scenario;
        let mut workloads = Vec::new();
        for (load, number) in self.plan.workloads.iter().zip(1..) {
            workloads.push(load.plan(&self.rng(format!("workload {} {number}", load.kind()))));
        }
        self.plan.workloads = workloads.iter().map(|load| load.written()).collect();
        let growth = Growth::of(scenario);
        let mut seen = BTreeMap::<String, u32>::new();
        let named = scenario.faults.iter().zip(scenario.fault_names());
        for (entry, name) in named.filter(|(entry, _)| !entry.when.is_step()) {
            let fault = &entry.fault;
            let when = entry.when;
            let describe = || format!("{} {} {}", fault.kind(), when.to_text(), fault.label());
            let mut label = entry.id.clone().unwrap_or_else(describe);
            let twin = seen.entry(label.clone()).or_default();
            *twin += 1;
            label.extend((*twin > 1).then(|| format!(" twin {twin}")));
            // Random targets are drawn from the initial nodes, unless the fault needs more than
            // there may be.
            let initial = self.nodes;
            if fault.least_nodes() > scenario.cluster.smallest() {
                self.nodes += growth.added(when.latest());
            }
            let earlier = self.faults.len();
            self.add(entry, &label);
            for occurrence in &mut self.faults[earlier..] {
                occurrence.origin = Some(name.clone());
            }
            self.nodes = initial;
        }
        workloads
    }

    /// Adds the occurrences of a fault. The labels of their streams contain `label`.
    pub(crate) fn add(&mut self, entry: &ScheduledFault, label: &str) {
        let arguments = self.rng(format!("fault {label}"));
        let end = self.plan.duration;
        let until = entry.id.as_ref().and_then(|id| self.scenario.ending_of(id));
        // The span may include the end of the run, but no fault may start then.
        let draw = |span: Span| match span.draw(&mut arguments.at("at").stream()) {
            time if time < end => time,
            _ => span.min.max(end.saturating_sub(Duration::from_micros(1))),
        };
        let start = match entry.when {
            When::At(at) => PlannedStart::At(at),
            When::Between(span) => PlannedStart::At(draw(span)),
            When::On(trigger) => PlannedStart::On(PlannedTrigger {
                event: trigger.event,
                count: trigger.count,
                after: draw(trigger.after),
                repeat: trigger.repeat,
                within: trigger.within,
            }),
            When::Every {
                gap,
                repeat,
                within,
            } => {
                let times = self.stream(&format!("times of {label}"));
                let make = |ordinal| entry.fault.plan(&arguments.at(&format!("#{ordinal}")));
                let all = self.repeat(times, gap, repeat, within, make);
                return self.faults.extend(all.into_iter().zip(1..).map(
                    |(mut occurrence, ordinal)| {
                        occurrence.id = entry.id.as_ref().map(|id| format!("{id}-{ordinal}"));
                        occurrence.bind = entry.bind.clone();
                        occurrence.until = until;
                        occurrence
                    },
                ));
            }
        };
        let mut fault = Occurrence::new(start, entry.fault.plan(&arguments));
        fault.id = entry.id.clone();
        fault.bind = entry.bind.clone();
        fault.until = until;
        self.faults.push(fault);
    }

    /// Gives the fault that was added last this id.
    pub(crate) fn rename_last(&mut self, id: &str) {
        self.faults.last_mut().expect("a fault was added").id = Some(id.to_string());
    }

    /// Returns the ids that the faults have so far.
    pub(crate) fn fault_ids(&self) -> impl Iterator<Item = &str> {
        self.faults
            .iter()
            .filter_map(|occurrence| occurrence.id.as_deref())
    }

    /// Like [`add`](Self::add), for a fault that starts at a fixed time.
    pub(crate) fn add_at(&mut self, at: Duration, fault: &dyn Fault, label: &str) {
        let fault = Occurrence::new(
            PlannedStart::At(at),
            fault.plan(&self.rng(label.to_string())),
        );
        self.faults.push(fault);
    }

    /// Returns up to `limit` occurrences of a fault, which `make` plans from their numbers.
    pub(crate) fn repeat(
        &self,
        mut times: SeededStream,
        gap: Span,
        limit: Option<u32>,
        within: Option<Span>,
        make: impl Fn(u32) -> Box<dyn PlannedAction>,
    ) -> Vec<Occurrence> {
        let period = within.unwrap_or(span(Duration::ZERO, self.plan.duration));
        let mut all = Vec::new();
        let mut at = period.min + gap.draw(&mut times);
        let limit = limit.unwrap_or(u32::MAX).min(self.room() as u32);
        while at < period.max.min(self.plan.duration) && all.len() < limit as usize {
            let start = PlannedStart::At(at);
            let fault = make(all.len() as u32 + 1);
            // Delay the next occurrence if it would overlap this one.
            let shortest = fault.max_duration() + Duration::from_millis(1);
            at += gap.draw(&mut times).max(shortest);
            all.push(Occurrence::new(start, fault));
        }
        all
    }

    /// Adds faults that may wait for events or for each other, up to the limit of a plan.
    pub(crate) fn add_sequences(&mut self, faults: &[ScheduledFault]) {
        self.may_lack_causes = true;
        let duration = self.plan.duration;
        let cuts_power = self.scenario.swarm_cuts_power();
        for (i, mut entry) in faults.iter().take(self.room()).cloned().enumerate() {
            if !cuts_power {
                entry.fault = build::without_power_loss(entry.fault);
            }
            self.add(&entry, &format!("swarm aimed #{i}"));
            let length = self
                .faults
                .last()
                .map(|occurrence| occurrence.fault.max_duration());
            let start = entry.when.latest().unwrap_or(duration).min(duration);
            self.sequences_end = self.sequences_end.max(start + length.unwrap_or_default());
        }
    }

    /// Returns the time at which the timed faults and the sequences are over, unless events end them.
    pub(crate) fn faults_end(&self) -> Duration {
        let ends = self
            .faults
            .iter()
            .filter_map(|occurrence| match occurrence.start {
                PlannedStart::At(_) if occurrence.until.is_some() => None,
                PlannedStart::At(at) => Some(at + occurrence.fault.max_duration()),
                PlannedStart::On(_) => None,
            });
        ends.fold(self.sequences_end, Duration::max)
    }
}

impl When {
    fn to_text(self) -> String {
        match self {
            When::At(at) => format!("at {}", Span::fixed(at).to_text()),
            When::Between(span) => format!("between {}", span.to_text()),
            When::Every {
                gap,
                repeat,
                within,
            } => {
                let within = within.map_or(String::new(), |w| format!(" within {}", w.to_text()));
                format!("every {} repeat {repeat:?}{within}", gap.to_text())
            }
            When::On(t) => format!(
                "when {} {} {} {}",
                t.event.name(),
                t.count,
                t.after.to_text(),
                t.repeat
            ),
        }
    }
}
