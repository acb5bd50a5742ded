//! The top-level keys of a scenario file, and the checks that involve several of them.

use super::{
    calibration::{AssertionSite, CalibrationSection, CalibrationSetting, Phrase, SiteSection},
    clients::{ClientOptions, Sticky},
    cluster::{Cluster, Disk, Zones},
    cluster_section::{ClusterSection, NetworkSection, Settings},
    crash_points::CrashPoints,
    entry::FaultEntry,
    limits::{CLIENTS_MAX, DURATION_MAX},
    names::{BugName, CheckerName, Located, LocatedList, Name, PlanOnly, Prose, SystemName},
    never::{Never, NeverArguments},
    phases::Phase,
    properties::{
        Available, Expect, Heal, LatencyBound, Liveness, LivenessSection, QuorumWrites,
        Sensitivity, Violation,
    },
    recorded_role::RecordedRole,
    regression::{NeededCall, RegressionSection},
    scenario::Scenario,
    scenario_file::ScenarioFile,
    selector::{Selected, Selector},
    setup::{ChosenParams, SetupTime},
    spec::Spec,
    spellings::widen,
    steps::{self, WrittenFaults, WrittenSteps},
    swarm::{Aimed, ShortRuns, SwarmSection},
    test_name::TestName,
    warm_up_section::WarmUp,
    what_if::WhatIfSection,
    workload_list::Workloads,
    written_plan::WrittenPlan,
};
use crate::{
    Decoder, Profile, Vocabulary,
    language::{Alias, Argument, Arguments, Check, Value, arguments, arguments_of, as_written},
    requests::{RequestsSection, Resend},
    values::{ByteRate, List, Number, UniqueList, format_duration},
    yaml::{Diagnostic, Kind, Node, SourceLocation, emit},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_history::ExamPart;
use std::time::Duration;

/// The version of the scenario and plan format that this build reads and writes.
pub const FORMAT: u64 = 1;

/// The version of the scenario file format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Format(u64);

impl Value for Format {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let Number(format) = Number::<1, { u64::MAX }>::read(decoder, node)?;
        if format > FORMAT {
            let text = format!(
                "the file has format {format}, but this version of squall reads only formats up \
                 to {FORMAT}"
            );
            return decoder.error(Diagnostic::new(node.place, text).help("use a newer squall"));
        }
        Some(Format(format))
    }

    fn write(&self) -> Yaml {
        self.0.into()
    }

    fn form() -> String {
        FORMAT.to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "const": FORMAT })
    }
}

arguments! {
    /// The top-level mapping of a scenario file.
    pub(crate) struct Document, "a scenario" {
        /// the version of the scenario format
        format: Format,
        /// the scenario's name, which also names its reports
        name: Name,
        /// a one-sentence description, to help someone who investigates a failure
        about: Prose = Prose(String::new()),
        /// the seed that the plan was made from
        seed: PlanOnly<Name>,
        /// the timing seed, which drives latencies and scheduling
        world_seed: PlanOnly<Number<0, { u64::MAX }>>,
        /// the timing seed of the system's setup phase, which 64 consecutive seeds share
        setup_seed: PlanOnly<Number<0, { u64::MAX }>>,
        /// whether a run of binaries wakes every 50 ms, where experiments can branch from it
        ticks: PlanOnly<bool>,
        /// the words by which a run without `leadership` recognizes the winner of an election. They
        /// only aim faults
        leader_line: PlanOnly<Phrase>,
        /// the system under test. If omitted, the first system that `squall list systems` prints
        system: Option<SystemName>,
        /// the `name` of the system file that the plan was made for
        system_file: PlanOnly<Name>,
        /// the role of each node, from `n1` on, when the plan was made
        node_roles: PlanOnly<List<RecordedRole>>,
        /// the one test that the system file's test program runs
        test: PlanOnly<TestName>,
        /// the system's failover time when the plan was made
        failover: PlanOnly<Duration>,
        /// values for the system's parameters. `--set` overrides those of a system file
        params: ChosenParams,
        /// whether faults and load wait for the system file's `setup`, or start at boot
        setup: SetupTime = SetupTime::BeforeFaults,
        /// the work that clients do before time 0. A swarm with `chains` draws it, unless it is given
        warm_up: PlanOnly<WarmUp>,
        /// the planted bugs to enable (see `squall list bugs`)
        bugs: UniqueList<BugName>,
        /// the cluster's size, consensus settings, network and disks
        cluster: ClusterSection = ClusterSection::default(),
        /// the workloads, which run concurrently. `all` selects one of each kind that the system
        /// file's client implements. A system file without `protocol` needs none
        workloads: Workloads,
        /// the settings that clients use from the start of the run until all faults end
        clients: ClientOptions = ClientOptions::default(),
        /// the length of the period in which faults are injected and clients send requests.
        /// Required unless `phases` or `steps` is given
        duration: Option<Duration>,
        /// the faults and their schedules
        faults: LocatedList<FaultEntry>,
        /// waits and faults that follow each other. Without `duration`, the run ends after the last
        steps: Option<WrittenSteps>,
        /// whether the faults end after the last step, if that precedes the end of `duration`
        ends_with_steps: PlanOnly<bool>,
        /// consecutive parts of the run, each with its own duration, faults and load
        phases: Option<LocatedList<Phase>>,
        /// measurements of the service, to which swarms and default deadlines are fitted. With
        /// `auto`, probe runs take them
        calibration: Option<CalibrationSetting>,
        /// makes each seed crash the nodes at another point of one run
        crash_points: Option<CrashPoints>,
        /// makes each seed send two of the tests' requests together, or cut one
        requests: Option<RequestsSection>,
        /// the requests that one such seed sends
        resend: PlanOnly<Resend>,
        /// a random mix of faults, drawn for each seed
        swarm: Option<Located<SwarmSection>>,
        /// the faults that planning removed because they would destroy data on too many nodes
        dropped: PlanOnly<Lines>,
        /// whether faults may destroy data on more nodes than the system tolerates, which is a
        /// minority by default. If false, such faults are left out. A plan lists those removed during
        /// planning under `dropped`, and the report lists those skipped during the run
        allow_data_loss: bool = false,
        /// whether a run can be valid if all its faults fire before the service works. Set it to test
        /// faults during startup
        allow_early_faults: bool = false,
        /// the open obligations that do not keep a sweep from passing, by the names that its report gives
        allow_untested: UniqueList<Prose>,
        /// whether the run fires its faults again if all of them fired before the service worked.
        /// The plan of a swarm sets it
        repeat_early_faults: PlanOnly<bool>,
        /// the requirement that the system recovers after the faults end
        liveness: LivenessSection = LivenessSection::default(),
        /// the parts of the exam with which each run ends. If omitted, all that the system guarantees,
        /// or none in a scenario without faults
        exam: Option<UniqueList<ExamPart>>,
        /// a limit on the length of outages
        available: Option<Available>,
        /// the requirement that a connected quorum serves writes during faults
        quorum_writes: Option<QuorumWrites>,
        /// a limit on the latency of each operation after recovery
        latency_bound formerly "prompt": Option<LatencyBound>,
        /// the checkers to run. If omitted, every applicable checker runs
        checkers: Option<UniqueList<CheckerName>>,
        /// events that must each occur in at least one run of a sweep
        sometimes: LocatedList<Selected>,
        /// events that make a run invalid if they occur
        never: LocatedList<Never>,
        /// the expected verdict
        expect: Expect,
        /// a change, such as enabling a planted bug, with which the scenario must fail. It shows
        /// that the scenario can detect a bug
        sensitivity formerly "bites": Option<Sensitivity>,
        /// for a plan, the number of timing seeds to run it with. `squall keep` writes this section
        regression: Option<RegressionSection>,
        /// the changes to power losses with which an experiment tests a cause
        what_if: PlanOnly<WhatIfSection>,
    }
    check check_document
}

impl Document {
    /// Returns the stated failover time. A plan has only the one that it records, so that it
    /// replays in the same way after the system's profile has changed.
    pub(super) fn failover(&self, profile: &Profile) -> Option<Duration> {
        let is_plan = self.world_seed.0.is_some() && self.swarm.is_none();
        let stated = self.failover.0.or(profile.failover.filter(|_| !is_plan));
        let measured = self
            .calibration
            .as_ref()
            .and_then(CalibrationSetting::known);
        let stated = measured.map_or(stated, |measured| measured.lengthen(stated));
        let (min, max) = Profile::FAILOVER_RANGE.into_inner();
        stated.map(|time| time.clamp(min, max))
    }

    /// Returns the recovery requirement, with the default deadline filled in.
    pub(super) fn liveness(&self, profile: &Profile) -> Liveness {
        let failover = self.failover(profile);
        let default = || default_deadline(&self.cluster, failover, self.world_seed.0.is_some());
        Liveness {
            heal: self.liveness.heal,
            within: self.liveness.within.unwrap_or_else(default),
        }
    }
}

/// Returns the value of an omitted `liveness.within`. It is constant in a plan, so that a saved plan
/// keeps its meaning.
fn default_deadline(cluster: &Cluster, failover: Option<Duration>, is_plan: bool) -> Duration {
    if is_plan {
        Liveness::default().within
    } else {
        cluster.recovery_time_with(failover)
    }
}

fn check_document(args: &Document, check: &mut Check<'_>) {
    // A saved plan must always load, and a scenario that expects a violation may use such
    // timings on purpose.
    if args.world_seed.0.is_none() && args.expect == Expect::Valid {
        super::timing::check(
            &args.cluster,
            &args.workloads.0,
            args.swarm
                .as_ref()
                .map_or(&[][..], |swarm| &swarm.value.faults.vary.0),
            check,
        );
    }
    let liveness = args.liveness(check.profile());
    if matches!(args.failover.0, Some(time) if !Profile::FAILOVER_RANGE.contains(&time)) {
        check.error("failover", "`failover` must be between 10ms and 10m");
    }
    if let Some(regression) = &args.regression {
        let ids = args
            .faults
            .0
            .iter()
            .flat_map(|entry| entry.value.id.as_deref());
        let of_steps = args.steps.as_ref().map_or(vec![], WrittenSteps::ids);
        let ids = Vec::from_iter(ids.chain(of_steps.iter().map(String::as_str)));
        regression.check_against(args.world_seed.0.is_some(), &ids, check);
    }
    let rivals = [
        ("phases", args.phases.is_some()),
        ("crash_points", args.crash_points.is_some()),
        ("requests", args.requests.is_some()),
    ];
    if let Some((key, _)) = rivals
        .iter()
        .find(|(_, is_present)| *is_present && args.steps.is_some())
    {
        check.error(
            "steps",
            format!("a scenario cannot have both `steps` and `{key}`"),
        );
    }
    let clients: u32 = args
        .workloads
        .0
        .iter()
        .map(|workload| workload.clients())
        .sum();
    if clients > CLIENTS_MAX {
        check.error(
            "",
            format!(
                "the workloads can have at most {CLIENTS_MAX} clients in total, found {clients}"
            ),
        );
    }
    if let Some(text) = args.clients.conflict(args.cluster.smallest(), &liveness) {
        check.error("clients", text);
    }
    if args.available.is_some() && args.clients.sticky.is_some() {
        let text =
            "`available` cannot be measured with `sticky` clients, which never try another node";
        check.error("available", text).help = Some("remove `available` or `sticky`".to_string());
    }
    if args.quorum_writes.is_some() && matches!(args.clients.sticky, Some(Sticky::To(_))) {
        let text = "`quorum_writes` cannot be checked if all clients use one node";
        check.error("quorum_writes", text).help =
            Some("use `sticky: each`, or remove `sticky`".to_string());
    }
    if let Some(text) = args
        .latency_bound
        .as_ref()
        .and_then(|latency_bound| latency_bound.conflict(&liveness))
    {
        check.error("prompt", text);
    }
    match (&args.phases, args.duration) {
        (Some(_), Some(_)) => {
            check.error(
                "duration",
                "a scenario cannot have both `duration` and `phases`; each phase has its \
                 own duration",
            );
        }
        (None, None) if args.steps.is_some() && args.swarm.is_none() => {}
        // An unknown key may be a misspelling of `duration`, and is reported anyway.
        (None, None) if !check.has_unknown_keys() => {
            _ = check.error("", "a scenario needs the key `duration`")
        }
        (Some(phases), None) if phases.0.is_empty() => {
            _ = check.error("phases", "`phases` must have at least one phase")
        }
        _ => {}
    }
    let (key, whole) = match &args.phases {
        Some(phases) => (
            "phases",
            phases.0.iter().map(|phase| phase.value.duration).sum(),
        ),
        None => ("duration", args.duration.unwrap_or_default()),
    };
    let is_reported = args
        .phases
        .iter()
        .flat_map(|phases| &phases.0)
        .any(|phase| phase.value.duration > DURATION_MAX);
    if whole > DURATION_MAX && !is_reported {
        check
            .error(
                key,
                format!(
                    "a run can last at most 1h, found {}",
                    format_duration(whole)
                ),
            )
            .help = Some("run more seeds instead".to_string());
    }
    if let Some(last) = args
        .workloads
        .0
        .iter()
        .filter_map(|w| w.last_at())
        .max()
        .filter(|last| *last >= whole)
        && (args.duration.is_some() || args.phases.is_some())
    {
        let start = format_duration(last);
        let end = format_duration(whole);
        check.error(
            "workloads",
            format!("a script has an operation at {start}, but workloads and faults end at {end}"),
        );
    }
    if let Some(swarm) = args
        .swarm
        .as_ref()
        .filter(|_| args.cluster.nodes.0.contains(&1))
    {
        let shape = &swarm.value.shape;
        if check.profile().binary.is_none() {
            check.error("swarm", "`swarm` needs a cluster of at least two nodes");
        } else if shape.aimed.is_some() || !shape.conditions.0.is_empty() {
            check.error(
                "swarm",
                "`aimed` and `conditions` need a cluster of at least two nodes",
            );
        }
    }
    if args
        .checkers
        .as_ref()
        .is_some_and(|checkers| checkers.0.is_empty())
    {
        check
            .error("checkers", "`checkers` must name at least one checker")
            .help = Some("remove `checkers` to run all of them".to_string());
    }
    if let (Expect::Violation { checker, .. }, Some(list)) = (&args.expect, &args.checkers)
        && !list.0.is_empty()
        && !list.0.contains(&CheckerName(checker.clone()))
    {
        check.error(
            "expect",
            format!("the checker `{checker}` is expected to fail, but `checkers` leaves it out"),
        );
    }
}

/// A list of single-line strings.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Lines(pub(super) Vec<String>);

impl Value for Lines {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let items = decoder.list(node, "`dropped`")?;
        let all: Vec<Option<String>> = items
            .iter()
            .map(|item| decoder.text(item, "a line of text").map(str::to_string))
            .collect();
        all.into_iter().collect::<Option<Vec<_>>>().map(Lines)
    }

    fn write(&self) -> Yaml {
        self.0
            .iter()
            .map(|line| Yaml::from(line.as_str()))
            .collect()
    }

    fn form() -> String {
        "a list of lines".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "type": "array", "items": { "type": "string" } })
    }
}

impl Spec {
    /// Returns the `liveness` section to write.
    fn liveness_section(&self, is_plan: bool, derives_deadline: bool) -> LivenessSection {
        let Liveness { heal, within } = self.liveness;
        let may_omit = if is_plan {
            heal == Heal::All
        } else {
            derives_deadline
        };
        let default = default_deadline(&self.cluster, self.profile.failover, is_plan);
        let is_omitted = may_omit && within == default;
        let mut section = LivenessSection {
            heal,
            within: (!is_omitted).then_some(within),
            overtime: None,
            stable_leader: self.stable_leader,
            error_level: self.error_level,
        };
        if self.overtime != section.default_overtime(is_plan) {
            section.overtime = Some(self.overtime);
        }
        section
    }

    /// Returns the document of a file that has no sections besides these and `world_seed`.
    fn to_document(&self, world_seed: Option<u64>, derives_deadline: bool) -> Document {
        let is_plan = world_seed.is_some();
        let named = |id: &String| Name(id.clone());
        let WrittenFaults { faults, steps } = steps::to_written(self);
        let is_implied = is_plan && self.implied_duration() == Some(self.duration);
        let place = SourceLocation::START;
        let checkers: Vec<CheckerName> = self.checkers.iter().cloned().map(CheckerName).collect();
        Document {
            format: Format(FORMAT),
            name: Name(self.name.clone()),
            about: Prose(self.about.clone()),
            seed: PlanOnly(self.seed.as_ref().map(named)),
            world_seed: PlanOnly(world_seed.map(Number)),
            setup_seed: PlanOnly(self.setup_seed.map(Number)),
            leader_line: PlanOnly(self.leader_line.clone().map(Phrase)),
            ticks: PlanOnly(self.ticks.then_some(true)),
            system: self.names_system.then(|| SystemName(self.system.clone())),
            system_file: PlanOnly(self.system_file.as_ref().map(named)),
            node_roles: PlanOnly(self.roles_to_record(is_plan)),
            failover: PlanOnly(self.profile.failover),
            params: ChosenParams(self.params.clone()),
            setup: self.setup_time(),
            warm_up: PlanOnly(self.warm_up.clone()),
            bugs: UniqueList(self.bugs.iter().cloned().map(BugName).collect()),
            cluster: ClusterSection {
                settings: Settings {
                    cluster: self.cluster.clone(),
                    bandwidth: self.bandwidth.map(ByteRate),
                },
                cpus: self.cpus.map(|cpus| Number(cpus.into())),
            },
            workloads: Workloads(self.workloads.clone()),
            clients: self.client_options.clone(),
            duration: (!is_implied).then_some(self.duration),
            faults: List(
                faults
                    .into_iter()
                    .map(|value| Located { place, value })
                    .collect(),
            ),
            steps,
            ends_with_steps: PlanOnly((self.ends_with_steps() && !is_implied).then_some(true)),
            phases: None,
            crash_points: None,
            requests: None,
            resend: PlanOnly(self.resend().cloned()),
            calibration: None,
            swarm: None,
            dropped: PlanOnly((!self.dropped.is_empty()).then(|| Lines(self.dropped.clone()))),
            allow_data_loss: self.allow_data_loss,
            allow_early_faults: self.allow_early_faults,
            allow_untested: UniqueList(self.allow_untested.iter().cloned().map(Prose).collect()),
            repeat_early_faults: PlanOnly(self.repeats_early_faults.then_some(true)),
            liveness: self.liveness_section(is_plan, derives_deadline),
            exam: self.exam.clone().map(UniqueList),
            available: self.available.clone(),
            quorum_writes: self.quorum_writes.clone(),
            latency_bound: self.latency_bound.clone(),
            checkers: (!checkers.is_empty()).then_some(UniqueList(checkers)),
            sometimes: List(
                self.sometimes
                    .iter()
                    .map(|selected| Located {
                        place,
                        value: Selected(*selected),
                    })
                    .collect(),
            ),
            never: List(
                self.never
                    .iter()
                    .cloned()
                    .map(|value| Located { place, value })
                    .collect(),
            ),
            expect: self.expect.clone(),
            sensitivity: None,
            regression: self.regression.clone().map(Into::into),
            test: PlanOnly(self.test.clone()),
            what_if: PlanOnly(None),
        }
    }
}

impl ScenarioFile {
    fn to_document(&self) -> Document {
        let swarm = self.swarm.clone().map(|faults| Located {
            place: SourceLocation::START,
            value: SwarmSection {
                faults,
                shape: self.swarm_shape.clone(),
            },
        });
        Document {
            swarm,
            calibration: self.calibration.clone(),
            crash_points: self.crash_points.clone(),
            requests: self.requests.clone(),
            sensitivity: self.sensitivity.clone(),
            what_if: PlanOnly(self.what_if.section()),
            ..self
                .spec
                .to_document(self.world_seed, self.derives_deadline)
        }
    }

    /// Formats the file as YAML that [`parse`](crate::parse()) accepts.
    pub fn to_yaml_text(&self) -> String {
        emit(&self.to_document().write())
    }
}

impl Scenario {
    /// Formats the scenario like its file, but states the calibration if it has been measured.
    pub fn to_yaml_text(&self) -> String {
        let mut document = self.file.to_document();
        if let Some(values) = self.measured_calibration.as_deref() {
            document.calibration = Some(CalibrationSetting::Known(Box::new(values.clone())));
        }
        emit(&document.write())
    }
}

impl WrittenPlan {
    /// Converts the plan into a YAML value.
    pub(crate) fn to_value(&self) -> Yaml {
        let mut document = self.spec.to_document(Some(self.world_seed), false);
        document.what_if = PlanOnly(self.what_if.section());
        document.write()
    }

    /// Formats the plan as YAML that [`parse`](crate::parse()) accepts.
    pub fn to_yaml_text(&self) -> String {
        emit(&self.to_value())
    }
}

/// Returns a scenario's YAML tree with each renamed key in its current spelling, so that two trees
/// can be merged by key. Keys inside lists are not changed, because a merge replaces a list as a
/// whole.
pub(super) fn with_standard_keys(tree: &Node) -> Node {
    fn respell(node: &mut Node, aliases: Vec<Alias>) {
        for Alias { original, standard } in aliases {
            // If both spellings are present, the decoder must see them to report the error.
            if node.get(standard).is_none()
                && let Some((key, _)) = node.entry_mut(original)
            {
                key.kind = Kind::Scalar(standard.to_string());
            }
        }
    }
    let mut tree = tree.clone();
    respell(&mut tree, Document::aliases());
    for (key, aliases) in [
        ("cluster", Cluster::aliases()),
        ("swarm", SwarmSection::aliases()),
        ("latency_bound", LatencyBound::aliases()),
    ] {
        if let Some((_, value)) = tree.entry_mut(key) {
            respell(value, aliases);
        }
    }
    tree
}

/// Returns the JSON Schema of a scenario file.
pub(crate) fn scenario_schema(vocabulary: &Vocabulary) -> Json {
    let mut schema = Document::schema(vocabulary);
    widen(&mut schema);
    // Whether `workloads` is required depends on the system file.
    if let Some(keys) = schema["required"].as_array_mut() {
        keys.retain(|key| key != "workloads");
    }
    let not_null = json!({ "not": { "type": "null" } });
    let given = |key: &str| json!({ "required": [key], "properties": { key: not_null } });
    let timed = json!({ "anyOf": [given("duration"), given("steps")] });
    schema["oneOf"] = json!([timed, given("phases")]);
    schema["patternProperties"] =
        json!({ "^x-": { "description": "ignored; use it to define YAML anchors" } });
    schema["$schema"] = "http://json-schema.org/draft-07/schema#".into();
    schema["title"] = "a squall scenario".into();
    schema
}

/// Returns the path and the keys of each mapping in a scenario, for the reference manual.
pub(crate) fn parts() -> Vec<(&'static str, Vec<Argument>)> {
    vec![
        ("", arguments_of::<Document>()),
        ("cluster", arguments_of::<ClusterSection>()),
        ("cluster.network", arguments_of::<NetworkSection>()),
        ("cluster.network.zones", arguments_of::<Zones>()),
        ("cluster.disk", arguments_of::<Disk>()),
        ("clients", arguments_of::<ClientOptions>()),
        ("phases", arguments_of::<Phase>()),
        ("calibration", arguments_of::<CalibrationSection>()),
        ("calibration.sites", arguments_of::<SiteSection>()),
        ("calibration.assertions", arguments_of::<AssertionSite>()),
        ("crash_points", arguments_of::<CrashPoints>()),
        ("requests", arguments_of::<RequestsSection>()),
        ("swarm", arguments_of::<SwarmSection>()),
        ("swarm.aimed", arguments_of::<Aimed>()),
        ("swarm.short_runs", arguments_of::<ShortRuns>()),
        ("liveness", arguments_of::<LivenessSection>()),
        ("available", arguments_of::<Available>()),
        ("quorum_writes", arguments_of::<QuorumWrites>()),
        ("latency_bound", arguments_of::<LatencyBound>()),
        ("sometimes", arguments_of::<Selector>()),
        ("never", arguments_of::<NeverArguments>()),
        ("expect", arguments_of::<Violation>()),
        ("sensitivity", arguments_of::<Sensitivity>()),
        ("regression", arguments_of::<RegressionSection>()),
        ("regression.calls", arguments_of::<NeededCall>()),
    ]
}
