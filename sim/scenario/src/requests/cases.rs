//! Lists the pairs and the cuts of a suite. Each write gets a bounded number, and those that most often
//! find a bug come first.
//!
//! Every request that may write is paired with its copy, whatever its method or its name.
//! Writes with the same endpoint, fields and calls count once, so the number of cases is at most
//! linear in the suite. A write gets up to three kinds of cut: a lost call, a lost reply, and a
//! kill of the caller.

use super::{
    account::{self, Uses},
    identity::identity,
    recording::{CallKind, Recording},
    resend::{
        Interruption::{self, HoldCall, HoldReply, Kill, LoseCall, LoseReply},
        RequestsSection, Resend,
    },
    scripts::{Builder, Item, Script},
    suite::{DISTANCE_MAX, Key, Request, Suite},
};
use crate::{language::Value, parse_value, values::Number, yaml::flow};
use serde::{Deserialize, Serialize};
use squall_collections::DynSort;
use squall_history::{OWN_SERVER, claims::RequestAccount, matches_method};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The most partners of a request within its test, and from other tests.
const PARTNERS_MAX: usize = 3;

/// The most calls of one request at which each kind of cut is made.
const CUTS_MAX: usize = 4;

/// The order of the cases.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Round {
    Copies,
    CutsBetweenChanges,
    Background,
    Stalls,
    Neighbours,
    OtherCalls,
    OtherTests,
    Kills,
    BackgroundKills,
}

/// An interruption at one call of a request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Point {
    interruption: Interruption,
    /// The number of the call, from 1.
    call: u64,
    /// True if that number counts reads as well as changes.
    counts_reads: bool,
}

impl Point {
    /// Returns the point that interrupts the change with the number `call`.
    fn at_change(interruption: Interruption, call: u64) -> Point {
        Point {
            interruption,
            call,
            counts_reads: false,
        }
    }

    fn hold_change(call: u64) -> Point {
        Point::at_change(HoldCall, call)
    }

    /// Returns the form that a [`RequestCase`] stores.
    fn stored(self) -> StoredPoint {
        StoredPoint {
            interruption: self.interruption.name().to_string(),
            call: self.call,
            counts_reads: self.counts_reads,
        }
    }
}

/// A [`Point`] as a [`RequestCase`] stores it, which is as an array.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(String, u64, bool)", into = "(String, u64, bool)")]
struct StoredPoint {
    interruption: String,
    call: u64,
    counts_reads: bool,
}

impl From<(String, u64, bool)> for StoredPoint {
    fn from((interruption, call, counts_reads): (String, u64, bool)) -> Self {
        Self {
            interruption,
            call,
            counts_reads,
        }
    }
}

impl From<StoredPoint> for (String, u64, bool) {
    fn from(
        StoredPoint {
            interruption,
            call,
            counts_reads,
        }: StoredPoint,
    ) -> Self {
        (interruption, call, counts_reads)
    }
}

/// One run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct RequestCase {
    /// The key of its script.
    script: usize,
    /// True if the script's second request is the interrupted one.
    is_swapped: bool,
    /// True if the calls of background work count.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_background: bool,
    /// A [stored](Point::stored) point. Without one, threads are stalled.
    point: Option<StoredPoint>,
}

/// The runs that the seeds of a scenario with `requests` go through.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cases {
    /// The number of all cases. `cases` may have only some.
    pub(crate) total: u64,
    cases: BTreeMap<u64, RequestCase>,
    /// The `resend` sections in YAML, without their interruptions.
    scripts: BTreeMap<usize, String>,
    /// True if any of all cases is a cut.
    #[serde(default)]
    pub(crate) has_cuts: bool,
    /// The use of each request.
    #[serde(default)]
    pub(crate) account: RequestAccount,
    /// If there is no case, the reason and the next step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) why_none: Option<String>,
}

/// The faults that a scenario allows its cases.
pub(crate) struct UsableFaults {
    pub(crate) may_kill: bool,
    pub(crate) may_stall: bool,
}

/// The cases of a recording, with the texts that report them.
pub(crate) struct Listing {
    pub(crate) cases: Cases,
    /// A line that describes the cases.
    pub(crate) summary: String,
    /// Notes on the `requests` section.
    pub(crate) notes: Vec<String>,
}

/// One way to disturb a script, which makes one case.
#[derive(PartialEq)]
struct Disturbance {
    round: Round,
    /// True if the script's second request is the interrupted one.
    is_swapped: bool,
    /// Without a point, threads are stalled.
    point: Option<Point>,
}

/// A case, with what determines its place in the order.
struct Listed {
    round: Round,
    /// The index of its first request.
    first: usize,
    case: RequestCase,
}

/// What distinguishes pairs that probably behave differently.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct PairKind {
    /// The sorted identities of the two requests.
    identities: [String; 2],
    is_copy: bool,
    /// False if the partner was adapted from another test.
    is_from_suite: bool,
    is_same_user: bool,
}

/// Applies `choose` to the effects of the calls with which `request` makes changes, and returns the
/// distinct results. It first gets them as if guesses did not last, so that those displace no known write.
fn among_changes<T: PartialEq>(
    request: &Request,
    choose: impl Fn(&[CallKind]) -> Vec<T>,
) -> Vec<T> {
    let changes = || {
        request
            .calls
            .iter()
            .filter(|call| call.kind != CallKind::Read)
    };
    let all = choose(&Vec::from_iter(changes().map(|call| call.kind)));
    if changes().all(|call| !call.is_guess) {
        return all;
    }
    let known = changes().map(|call| {
        if call.is_guess {
            CallKind::Staged
        } else {
            call.kind
        }
    });
    let mut chosen = choose(&Vec::from_iter(known));
    for result in all {
        if !chosen.contains(&result) {
            chosen.push(result);
        }
    }
    chosen
}

/// Returns whether `request` changes no dependency.
fn is_local(request: &Request) -> bool {
    request
        .calls
        .iter()
        .all(|call| !call.kind.is_on_dependency())
}

/// Returns up to [`CUTS_MAX`] of `numbers`, evenly spread.
fn spread(numbers: Vec<usize>) -> impl Iterator<Item = u64> {
    let count = numbers.len().min(CUTS_MAX);
    (1..=count).map(move |index| numbers[index * numbers.len() / count - 1] as u64)
}

/// Returns the points at which `request` is held. The first is where it has read its data, but not
/// yet acted on it.
fn holds(request: &Request, is_write: bool) -> Vec<Point> {
    if !is_write {
        let last = request
            .calls
            .iter()
            .rposition(|call| call.kind == CallKind::Read);
        return Vec::from_iter(last.map(|index| Point {
            interruption: HoldReply,
            call: index as u64 + 1,
            counts_reads: true,
        }));
    }
    among_changes(request, holds_of_write)
}

fn holds_of_write(changes: &[CallKind]) -> Vec<Point> {
    // Until a transaction commits, the other request still reads the old data.
    let is_visible =
        |number: &usize| matches!(changes[number - 1], CallKind::Lasting | CallKind::File);
    let mut visible = (1..=changes.len()).filter(is_visible);
    let first = visible.next().or((!changes.is_empty()).then_some(1));
    let numbers = first
        .map(|number| number as u64)
        .into_iter()
        .chain(spread(visible.collect()));
    let mut points = Vec::from_iter(numbers.map(Point::hold_change));
    // The other request may need a lock that this one takes with its first change.
    if first.is_some_and(|call| call > 1) {
        points.push(Point::hold_change(1));
    }
    if changes.last().is_some_and(|kind| kind.is_on_dependency()) {
        points.push(Point::at_change(HoldReply, changes.len() as u64));
    }
    points
}

/// Returns the ways in which the write `request`, which makes these `changes`, is cut.
fn cuts(request: &Request, changes: &[CallKind], may_kill: bool) -> Vec<Disturbance> {
    let numbers = |is_wanted: fn(CallKind) -> bool| {
        Vec::from_iter((1..=changes.len()).filter(|number| is_wanted(changes[number - 1])))
    };
    let lasting = numbers(|kind| kind == CallKind::Lasting);
    let all = numbers(|kind| matches!(kind, CallKind::Lasting | CallKind::File));
    // Before the first lasting change, a cut leaves nothing behind.
    let follows = |numbers: &[usize]| {
        Vec::from_iter(
            numbers
                .iter()
                .copied()
                .filter(|number| Some(number) > all.first()),
        )
    };
    let mut points = Vec::new();
    let mut add = |round, how, numbers| {
        points.extend(spread(numbers).map(|call| Disturbance {
            round,
            is_swapped: false,
            point: Some(Point::at_change(how, call)),
        }))
    };
    add(Round::CutsBetweenChanges, LoseCall, follows(&lasting));
    if let [earlier @ .., last] = &lasting[..] {
        add(Round::CutsBetweenChanges, LoseReply, earlier.to_vec());
        add(Round::OtherCalls, LoseReply, vec![*last]);
    }
    // The writes up to a sync are usually one commit, which its library keeps atomic.
    let mut kills = follows(&all);
    if changes.contains(&CallKind::Sync) {
        kills.retain(|number| {
            changes[number - 1] != CallKind::File || changes[number - 2] != CallKind::File
        });
    }
    add(Round::Kills, Kill, if may_kill { kills } else { vec![] });
    let background = Vec::from_iter(1..=request.background);
    add(Round::Background, LoseReply, background.clone());
    add(
        Round::BackgroundKills,
        Kill,
        if may_kill { background } else { vec![] },
    );
    points
}

struct Lister<'s> {
    builder: Builder<'s>,
    may_stall: bool,
    within: Duration,
    scripts: BTreeMap<usize, String>,
    cases: Vec<Listed>,
    /// The kinds of the pairs so far.
    pairs: BTreeSet<PairKind>,
    uses: Uses,
    has_cuts: bool,
}

impl Lister<'_> {
    fn add(&mut self, script: Option<Script>, disturbances: Vec<Disturbance>) {
        let Some(script) = script.filter(|_| !disturbances.is_empty()) else {
            return;
        };
        let key = self.scripts.len();
        let within = self.within;
        let first = script.first;
        let names = script
            .resend
            .pair()
            .into_iter()
            .flatten()
            .map(|step| step.name().to_string());
        let names = Vec::from_iter(names);
        for observer in script.observers {
            self.uses
                .observers
                .entry(observer)
                .or_insert(names[0].clone());
        }
        self.uses.planned.extend(names);
        self.has_cuts |= script.resend.with.is_none();
        let script = Resend {
            within,
            ..script.resend
        };
        self.scripts
            .insert(key, flow(&script.undisturbed().write()));
        for Disturbance {
            round,
            is_swapped,
            point,
        } in disturbances
        {
            let case = RequestCase {
                script: key,
                is_swapped,
                is_background: matches!(round, Round::Background | Round::BackgroundKills),
                point: point.map(Point::stored),
            };
            self.cases.push(Listed { round, first, case });
        }
    }

    /// Adds the cases of the request `first` with `partner`, unless a like pair has them.
    fn pair(&mut self, round: Round, first: usize, partner: Item) {
        let both = [&self.builder.suite.requests[first], &partner.request];
        let mut identities = both.map(identity);
        identities.dyn_sort();
        let is_same_user = partner.index.is_some() || both[0].step.has_user_of(&both[1].step);
        let kind = PairKind {
            identities,
            is_copy: round == Round::Copies,
            is_from_suite: partner.index.is_some(),
            is_same_user,
        };
        if self.pairs.contains(&kind) {
            return;
        }
        let mut points = Vec::new();
        let sides = if round == Round::Copies { 1 } else { 2 };
        for (side, request) in both.into_iter().enumerate().take(sides) {
            let is_write = request.is_write || round == Round::Copies;
            let mut all = holds(request, is_write);
            // Other pairs get only the first and the last moment before a change takes effect.
            if is_write && !(round == Round::Copies && request.is_write) {
                let held_calls = all.iter().filter(|point| point.interruption == HoldCall);
                let last = held_calls.copied().max();
                let last = last.filter(|_| !is_local(request));
                all = Vec::from_iter(all.first().copied().into_iter().chain(last));
                all.dedup();
            }
            let rounds =
                std::iter::once(round).chain(std::iter::repeat(round.max(Round::OtherCalls)));
            points.extend(rounds.zip(all).map(|(round, point)| Disturbance {
                round,
                is_swapped: side == 1,
                point: Some(point),
            }));
        }
        // Data in memory or in an embedded database is often locked before the first call.
        if points.is_empty() || (is_local(both[0]) && round == Round::Copies && self.may_stall) {
            points.push(Disturbance {
                round: round.max(Round::Stalls),
                is_swapped: false,
                point: None,
            });
        }
        let script = self.builder.script(first, Some(partner));
        self.pairs.extend(script.is_some().then_some(kind));
        self.add(script, points);
    }

    /// Returns whether the request `first` is worth pairing with `second`, which follows it.
    fn may_race(&self, first: usize, second: usize) -> bool {
        let suite = self.builder.suite;
        let own = &suite.requests[first];
        let other = &suite.requests[second];
        // A limit that the second exceeds may belong to data that neither names.
        let is_over_limit = other.endpoint == own.endpoint && !other.is_accepted;
        // In a live suite, a path with a number names its record even without a key.
        let has_number =
            |index: usize| suite.is_live && suite.requests[index].endpoint.contains('*');
        let is_unplaced = |index: usize| suite.is_unplaced(index) && !has_number(index);
        let is_related = suite.are_close(first, second)
            || is_over_limit
            || (second == first + 1 && [first, second].into_iter().all(is_unplaced));
        if !is_related || other.is_exempt {
            return false;
        }
        // Data must exist before it can be used.
        let is_created = |key: &Key| match key {
            Key::Name(name) => suite.users[key][0] == first && other.step.send.0.contains(name),
            Key::Variable(_) => false,
        };
        if other.endpoint != own.endpoint && own.is_write && other.keys.iter().any(is_created) {
            return false;
        }
        let has_write = if other.is_accepted {
            own.is_write || other.is_write
        } else {
            own.is_write && other.is_write
        };
        has_write && self.builder.slice(first, Some(second)).is_some()
    }

    /// Pairs the request `first` with the later ones of its test.
    fn neighbours(&mut self, first: usize) {
        let suite = self.builder.suite;
        let all = &suite.requests;
        let own = &suite.requests[first];
        let nearby = first + 1..all.len().min(first + 1 + DISTANCE_MAX);
        let mut later = Vec::from_iter(nearby.filter(|second| self.may_race(first, *second)));
        later.dyn_sort_by_key(|index| all[*index].endpoint != own.endpoint);
        let (writes, reads): (Vec<_>, Vec<_>) =
            later.into_iter().partition(|index| all[*index].is_write);
        let count = if own.is_write { PARTNERS_MAX } else { 1 };
        // A read that makes a change probably fills a cache.
        let reads = [Round::Neighbours, Round::OtherTests]
            .into_iter()
            .zip(reads);
        let reads = reads.map(|(round, index)| {
            (
                if is_local(&all[index]) {
                    round
                } else {
                    Round::Neighbours
                },
                index,
            )
        });
        for (round, second) in writes
            .into_iter()
            .take(count)
            .map(|index| (Round::Neighbours, index))
            .chain(reads)
        {
            self.pair(round, first, self.builder.item(second));
        }
    }

    /// Pairs the write `first` with writes that other tests make to the same kind of resource. `kinds`
    /// has one write of each kind, including `first`.
    fn other_tests(&mut self, first: usize, kinds: &[usize]) {
        let builder = &self.builder;
        let all = &self.builder.suite.requests;
        let own = &all[first];
        let slice = builder.slice(first, None).unwrap_or_default();
        let is_on_same_record = |other: &Request| {
            let mut shared = other.needs.intersection(&own.needs).map(|need| need.name());
            shared.any(|name| {
                [other, own]
                    .iter()
                    .any(|request| request.step.send.0.contains(&name))
            })
        };
        let adapted = |example: &usize| {
            let adapted = builder.adapted(*example, &slice, 0);
            (adapted.filter(is_on_same_record)).or_else(|| builder.write_at_path_of(*example, own))
        };
        let is_alike = |other: &&usize| all[**other].endpoint == own.endpoint;
        let others = builder
            .examples
            .iter()
            .filter(|other| all[**other].is_write && !is_alike(other));
        let others = others.filter_map(adapted).take(PARTNERS_MAX);
        // The next kinds are taken, so that each of many fields gets its turn.
        let (earlier, later) = kinds.split_at(kinds.partition_point(|index| *index < first));
        let alike = later[1..].iter().chain(earlier).filter(is_alike);
        let alike = alike.filter(|other| all[**other].step.body != own.step.body);
        let alike = alike.filter_map(adapted).take(PARTNERS_MAX);
        let mut partners = Vec::new();
        for partner in alike {
            let by_other = builder.by_other_user(&partner, &slice);
            partners.push((Round::Neighbours, partner));
            partners.extend(by_other.map(|other| (Round::OtherTests, other)));
        }
        partners.extend(others.map(|other| (Round::OtherTests, other)));
        for (round, partner) in partners {
            self.pair(round, first, Item::unindexed(partner));
        }
    }
}

impl Cases {
    /// Lists the cases of a recording.
    pub(crate) fn of(
        recording: &Recording,
        section: &RequestsSection,
        faults: UsableFaults,
    ) -> Listing {
        let suite = Suite::of(recording, &section.except.0);
        let mut lister = Lister {
            builder: Builder::new(&suite),
            may_stall: faults.may_stall,
            within: section.within,
            scripts: BTreeMap::new(),
            cases: Vec::new(),
            pairs: BTreeSet::new(),
            uses: Uses::default(),
            has_cuts: false,
        };
        let all = &suite.requests;
        let mut seen = BTreeSet::new();
        let tested = Vec::from_iter(
            (0..all.len()).filter(|index| all[*index].is_accepted && !all[*index].is_exempt),
        );
        let writes = tested
            .iter()
            .copied()
            .filter(|index| all[*index].may_write());
        let writes = Vec::from_iter(writes.filter(|index| seen.insert(identity(&all[*index]))));
        for &index in &writes {
            lister.pair(Round::Copies, index, lister.builder.item(index));
            // A change that every read makes is not worth a restart.
            let may_kill = faults.may_kill && (all[index].is_write || !suite.has_noisy_reads);
            // The tests' own server would take them with it.
            let may_kill = may_kill
                && all[index]
                    .step
                    .to
                    .is_some_and(|address| address.0 != OWN_SERVER);
            let cuts = among_changes(&all[index], |changes| cuts(&all[index], changes, may_kill));
            // Only later requests can show what a cut has done.
            let script = lister
                .builder
                .script(index, None)
                .filter(|script| !script.observers.is_empty());
            lister.add(script, cuts);
        }
        tested.iter().for_each(|index| lister.neighbours(*index));
        let meant = Vec::from_iter(writes.iter().copied().filter(|index| all[*index].is_write));
        meant
            .iter()
            .for_each(|index| lister.other_tests(*index, &meant));
        // Any instance of a write may be the first that has two users or two items.
        for find_partner in [Builder::mirrored, Builder::by_stranger] {
            for &index in tested.iter().filter(|index| all[**index].is_write) {
                let slice = lister.builder.slice(index, None).unwrap_or_default();
                if let Some(partner) = find_partner(&lister.builder, index, &slice) {
                    lister.pair(Round::OtherTests, index, Item::unindexed(partner));
                }
            }
        }
        // A worker's tests can only advance, so each pass through a live suite costs one execution.
        lister.cases.dyn_sort_by_key(|Listed { round, first, .. }| {
            if suite.is_live {
                (*round > Round::Neighbours, *first, *round)
            } else {
                (false, 0, *round)
            }
        });
        let cases = Cases {
            account: account::of(recording, &suite, &lister.uses, &section.except.0),
            why_none: lister
                .cases
                .is_empty()
                .then(|| account::why_none(recording, &suite)),
            total: lister.cases.len() as u64,
            has_cuts: lister.has_cuts,
            cases: (0..)
                .zip(lister.cases.into_iter().map(|listed| listed.case))
                .collect(),
            scripts: lister.scripts,
        };
        let requests = all.len();
        let kinds = writes.len();
        let total = cases.total;
        let summary =
            format!("requests: {requests}, kinds of write: {kinds}, pairs and cuts: {total}");
        Listing {
            cases,
            summary,
            notes: notes(recording, &suite, section),
        }
    }

    /// Returns the cases of a suite that could not be recorded, for this `reason`.
    pub(crate) fn none(reason: String) -> Cases {
        Cases {
            why_none: Some(reason),
            ..Cases::default()
        }
    }

    /// Returns only what is needed to plan `seed`.
    pub(crate) fn for_seed(&self, seed: u64) -> Cases {
        let case = seed
            .checked_rem(self.total)
            .and_then(|key| self.cases.get_key_value(&key));
        let script = case.and_then(|(_, case)| self.scripts.get_key_value(&case.script));
        Cases {
            total: self.total,
            has_cuts: self.has_cuts,
            account: RequestAccount::default(),
            why_none: self.why_none.clone(),
            cases: BTreeMap::from_iter(case.map(|(key, case)| (*key, case.clone()))),
            scripts: BTreeMap::from_iter(script.map(|(key, script)| (*key, script.clone()))),
        }
    }

    /// Returns the `resend` section of `seed`, unless there is no case.
    pub(crate) fn resend(&self, seed: u64) -> Option<Resend> {
        let case = self.cases.get(&seed.checked_rem(self.total)?)?;
        let script: Resend =
            parse_value("stored requests", self.scripts.get(&case.script)?).ok()?;
        let mut resend = if case.is_swapped {
            script.swapped()
        } else {
            script
        };
        if let Some(StoredPoint {
            interruption: name,
            call,
            counts_reads: count_reads,
        }) = &case.point
        {
            let (_, interruption) = Interruption::WORDS.iter().find(|(word, _)| *word == name)?;
            resend.interrupt = Some(*interruption);
            resend.background = case.is_background;
            resend.call = Number(*call);
            resend.count_reads = *count_reads;
        }
        Some(resend)
    }
}

/// Returns a note for each pattern in `except` that has no effect.
fn notes(recording: &Recording, suite: &Suite, section: &RequestsSection) -> Vec<String> {
    let is_used = |pattern: &str| {
        let names = suite
            .requests
            .iter()
            .flat_map(|request| [request.endpoint.split('#').next(), Some(&request.endpoint)]);
        let mut left_out = suite.unmatched.iter().chain(&recording.left_out);
        names.flatten().any(|name| matches_method(pattern, name))
            || left_out.any(|request| account::covers(pattern, request))
    };
    let unused = section
        .except
        .0
        .iter()
        .filter(|pattern| !is_used(&pattern.0));
    let note = |pattern: &str| {
        format!("`{pattern}` in `except` matches no request of the tests (case matters)")
    };
    unused.map(|pattern| note(&pattern.0)).collect()
}
