//! Builds the short script around a write: the requests that prepare its data, and those that show
//! its result. It grows with the suite only if each request needs a response of the one before.

use super::{
    recording::{TEST_LENGTH, segments},
    resend::{Resend, Slot},
    step::{Header, Keep, Line, Step, replace},
    suite::{Key, Request, Suite},
    takeover,
    variables::Variable,
};
use crate::{faults::build::whole_micros, model::Prose, values::List};
use squall_collections::DynSort;
use std::{collections::BTreeSet, time::Duration};

/// The number of requests without a local key that are taken from the start of a suite, and the
/// distance up to which others are.
const UNPLACED: [usize; 2] = [4, 6];

/// The most reads and writes after a pair, and the most reads before it.
const READS_MAX: usize = 10;
const LATER_WRITES_MAX: usize = 3;
const WARMING_READS_MAX: usize = 3;

/// The headers that belong to one write, and so are not copied to a read.
const OF_WRITES: [&str; 3] = ["content-", "if-", "idempotency"];

/// A request of a script.
pub(super) struct Item {
    /// Its index in the suite, unless it was adapted from another test or is repeated.
    pub(super) index: Option<usize>,
    pub(super) request: Request,
}

impl Item {
    /// Returns an item that has no index, and so sets no variables.
    pub(super) fn unindexed(request: Request) -> Item {
        Item {
            index: None,
            request,
        }
    }
}

/// The requests around a pair or a cut.
pub(super) struct Script {
    pub(super) resend: Resend,
    /// The index of the request for which it was made.
    pub(super) first: usize,
    /// The endpoints of the requests that show the result.
    pub(super) observers: Vec<String>,
}

pub(super) struct Builder<'s> {
    pub(super) suite: &'s Suite,
    /// The first accepted request to each endpoint.
    pub(super) examples: Vec<usize>,
    /// The first writes that have no local key.
    fixtures: Vec<usize>,
}

impl<'s> Builder<'s> {
    pub(super) fn new(suite: &'s Suite) -> Builder<'s> {
        let all = &suite.requests;
        let mut seen = BTreeSet::new();
        let accepted = || (0..all.len()).filter(|index| all[*index].is_accepted);
        let fixtures = accepted().filter(|index| all[*index].is_write && suite.is_unplaced(*index));
        Builder {
            suite,
            examples: accepted()
                .filter(|index| !all[*index].is_exempt && seen.insert(&all[*index].endpoint))
                .collect(),
            fixtures: fixtures.take(UNPLACED[0]).collect(),
        }
    }

    pub(super) fn item(&self, index: usize) -> Item {
        Item {
            index: Some(index),
            request: self.suite.requests[index].clone(),
        }
    }

    /// Returns the requests that must precede `first` and, if it is given, the later `second`. Returns
    /// `None` if `second` needs the response to `first`.
    pub(super) fn slice(&self, first: usize, second: Option<usize>) -> Option<BTreeSet<usize>> {
        let suite = self.suite;
        let all = &self.suite.requests;
        // A read that makes a change may follow a link, but must not fill the cache of one in the pair.
        let prepares = |request: &Request| {
            let mut pair = [first].into_iter().chain(second);
            request.has_changes
                && !suite.has_noisy_reads
                && pair.all(|member| all[member].endpoint != request.endpoint)
        };
        let is_accepted_write = |index: &usize| {
            (all[*index].is_write || prepares(&all[*index])) && all[*index].is_accepted
        };
        let is_earlier_write = |index: &usize| *index < first && is_accepted_write(index);
        let recent =
            (first.saturating_sub(UNPLACED[1])..first).filter(|index| suite.is_unplaced(*index));
        let unplaced = self
            .fixtures
            .iter()
            .copied()
            .chain(recent)
            .filter(is_earlier_write);
        let mut open = Vec::from_iter(unplaced.chain([first]).chain(second));
        let mut slice = BTreeSet::new();
        while let Some(index) = open.pop() {
            if !slice.insert(index) {
                continue;
            }
            let producers = all[index].needs.iter().map(|need| need.producer);
            if producers.clone().any(|producer| producer == first) {
                return None;
            }
            open.extend(producers);
            for key in &all[index].keys {
                let users = suite.users[key].iter().copied();
                // A write between the two prepares the second, unless it concerns the data of the first.
                let is_between = |user: &usize| {
                    (first + 1..index).contains(user)
                        && is_accepted_write(user)
                        && !all[first].keys.contains(key)
                };
                if suite.is_local(key) && index + TEST_LENGTH >= first {
                    open.extend(users.filter(|user| is_earlier_write(user) || is_between(user)))
                } else {
                    open.extend(
                        users
                            .take(2)
                            .filter(|user| *user < index)
                            .find(is_earlier_write),
                    )
                }
            }
        }
        slice.retain(|index| *index != first && Some(*index) != second);
        Some(slice)
    }

    /// Returns the request `example` of another test with the variables of `available` in place of
    /// its own. `rank` is the number of later candidates to pass over for a variable in its path.
    pub(super) fn adapted(
        &self,
        example: usize,
        available: &BTreeSet<usize>,
        rank: usize,
    ) -> Option<Request> {
        let request = self.suite.requests[example].clone();
        let is_foreign = |key: &Key| {
            matches!(key, Key::Name(_))
                && self.suite.users[key][0] != example
                && !available.contains(&self.suite.users[key][0])
        };
        if request.keys.iter().any(is_foreign) {
            return None;
        }
        let line = request.step.send.0.clone();
        self.with_producers(request, &|need| {
            let is_in_line = line.contains(&format!("${{{}", need.name()));
            let mut alike = self.alike(need.producer, available);
            if available.contains(&need.producer) && !is_in_line {
                Some(need.producer)
            } else {
                alike.nth(if is_in_line { rank } else { 0 })
            }
        })
    }

    /// Returns the write with this index as another user makes it, or for other data of the same kind.
    pub(super) fn mirrored(&self, index: usize, available: &BTreeSet<usize>) -> Option<Request> {
        let own = &self.suite.requests[index];
        let other = |need: &Variable| {
            self.alike(need.producer, available)
                .find(|other| *other != need.producer)
        };
        let mirrored =
            self.with_producers(own.clone(), &|need| other(need).or(Some(need.producer)));
        mirrored.filter(|mirrored| mirrored.step != own.step)
    }

    /// Returns the write with this index as a user of another test makes it, to the same data.
    pub(super) fn by_stranger(&self, index: usize, slice: &BTreeSet<usize>) -> Option<Request> {
        let suite = self.suite;
        let own = &self.suite.requests[index];
        let mut needs = own.needs.iter();
        let user = needs.find(|need| !own.step.send.0.contains(&need.name()))?;
        let is_data = |key: &Key| {
            !matches!(key, Key::Variable(variable) if variable.producer == user.producer)
                && slice.contains(&suite.users[key][0])
        };
        if !own.keys.iter().any(is_data) {
            return None;
        }
        let nearby = BTreeSet::from_iter(
            (index.saturating_sub(TEST_LENGTH)..suite.requests.len().min(index + TEST_LENGTH))
                .filter(|index| !slice.contains(index) && suite.requests[*index].is_accepted),
        );
        let others = self.alike(user.producer, &nearby);
        let other = others.min_by_key(|other| other.abs_diff(index))?;
        self.slice(other, None)
            .filter(|other_slice| !other_slice.contains(&index))?;
        self.with_producers(own.clone(), &|need| {
            if need.producer == user.producer {
                Some(other)
            } else {
                Some(need.producer)
            }
        })
    }

    /// Returns `write` with the credentials of another user from `slice`.
    pub(super) fn by_other_user(
        &self,
        write: &Request,
        slice: &BTreeSet<usize>,
    ) -> Option<Request> {
        let credentials = || {
            write
                .step
                .headers
                .0
                .iter()
                .filter(|header| header.is_credential())
        };
        let other = |need: &Variable| {
            if credentials().any(|Header(_, value)| value.contains(&need.name())) {
                self.alike(need.producer, slice)
                    .find(|other| *other != need.producer)
            } else {
                Some(need.producer)
            }
        };
        let changed = self.with_producers(write.clone(), &other);
        changed.filter(|changed| changed.step != write.step)
    }

    /// Returns those of `available` that have the endpoint of the request `index`, the latest first.
    fn alike(&self, index: usize, available: &BTreeSet<usize>) -> impl Iterator<Item = usize> {
        let all = &self.suite.requests;
        (available.iter().rev().copied())
            .filter(move |other| all[*other].endpoint == all[index].endpoint)
    }

    /// Makes `request` take each of its variables from the response that `choose` returns for it.
    fn with_producers(
        &self,
        mut request: Request,
        choose: &dyn Fn(&Variable) -> Option<usize>,
    ) -> Option<Request> {
        let mut renamed = Vec::new();
        for need in std::mem::take(&mut request.needs) {
            let producer = choose(&need)?;
            let path = need.path.clone();
            let analog = Variable { producer, path };
            renamed.push((need.name(), analog.name()));
            request.needs.insert(analog);
        }
        for text in request.step.texts() {
            *text = replace(text, &mut |name, suffix| {
                let (_, analog) = renamed.iter().find(|(original, _)| *original == name)?;
                Some(format!("${{{analog}{suffix}}}"))
            });
        }
        Some(request)
    }

    /// Returns the read `example` for the resource that `write` has in its path, if it fits that.
    fn at_path_of(&self, example: usize, write: &Request) -> Option<Request> {
        let read = &self.suite.requests[example];
        let [wanted, pattern, path] =
            [&read.endpoint, &write.endpoint, &write.step.send.0].map(|path| segments(path));
        let shared = 1 + wanted[1..]
            .iter()
            .zip(&pattern[1..])
            .take_while(|(a, b)| a == b)
            .count();
        let fits = wanted[..shared].contains(&"*") && !wanted[shared..].contains(&"*");
        if !fits || !read.step.is_safe() || path.len() != pattern.len() {
            return None;
        }
        let mut headers = write.step.headers.clone();
        headers
            .0
            .retain(|Header(name, _)| !OF_WRITES.iter().any(|part| name.contains(part)));
        let step = Step {
            send: Line(
                [&wanted[..1], &path[1..shared], &wanted[shared..]]
                    .concat()
                    .join("/"),
            ),
            headers,
            to: write.step.to,
            ..read.step.clone()
        };
        Some(Request {
            step,
            needs: write.needs.clone(),
            ..read.clone()
        })
    }

    /// Returns the write `example` of another test for the record that `write` has in its path, and
    /// from the same user. Its body must need nothing from its own test.
    pub(super) fn write_at_path_of(&self, example: usize, write: &Request) -> Option<Request> {
        let other = &self.suite.requests[example];
        let [wanted, pattern] = [other, write].map(|request| segments(&request.endpoint));
        let is_record = wanted.contains(&"*")
            || (other.step.method() != "POST" && write.step.method() != "POST");
        let is_independent = other
            .needs
            .iter()
            .all(|need| !other.step.body.0.contains(&need.name()));
        if wanted[1..] != pattern[1..] || !is_record || !is_independent {
            return None;
        }
        let is_own = |Header(name, _): &&Header| name.starts_with("content-");
        let is_shared =
            |Header(name, _): &&Header| !OF_WRITES.iter().any(|part| name.contains(part));
        let headers = write.step.headers.0.iter().filter(is_shared);
        let headers = headers.chain(other.step.headers.0.iter().filter(is_own));
        let (_, target) = write.step.send.0.split_once(' ')?;
        let step = Step {
            send: Line(format!("{} {target}", other.step.method())),
            headers: List(headers.cloned().collect()),
            to: write.step.to,
            ..other.step.clone()
        };
        Some(Request {
            step,
            needs: write.needs.clone(),
            ..other.clone()
        })
    }

    /// Returns the reads that may show the result of `pair`, the most promising first. `known` has
    /// the requests that precede them.
    fn reads(&self, first: usize, pair: &[&Item], known: &BTreeSet<usize>) -> Vec<Item> {
        let suite = self.suite;
        let all = &self.suite.requests;
        // Among the operations at one URL, only the calls show which ones read.
        let has_visible_writes = all.iter().any(|request| request.has_changes);
        let is_silent = |request: &Request| {
            request.operation.name.is_some() && has_visible_writes && !request.has_changes
        };
        let is_read = |index: &usize| {
            (!all[*index].is_write || is_silent(&all[*index])) && !all[*index].is_exempt
        };
        let later = first + 1..(first + TEST_LENGTH).min(all.len());
        let nearby = later.chain((first.saturating_sub(TEST_LENGTH)..first).rev());
        let own = nearby.filter(is_read).filter(|index| {
            let is_related = known.iter().any(|other| suite.share_data(*index, *other))
                || (suite.is_unplaced(*index) && (first..=first + UNPLACED[0]).contains(index));
            let is_missing = |key: &Key| match key {
                Key::Name(name) => {
                    all[*index].step.send.0.contains(name) && !known.contains(&suite.users[key][0])
                }
                Key::Variable(_) => false,
            };
            is_related
                && !all[*index].keys.iter().any(is_missing)
                && all[*index].needs.iter().all(|need| {
                    known.contains(&need.producer) || (suite.is_live && need.producer < first)
                })
        });
        let examples = || self.examples.iter().copied().filter(is_read);
        let at_paths = pair.iter().flat_map(|write| {
            examples().filter_map(|example| self.at_path_of(example, &write.request))
        });
        let adapted = [0, 1]
            .map(|rank| examples().filter_map(move |example| self.adapted(example, known, rank)));
        let mut adapted = Vec::from_iter(adapted.into_iter().flatten());
        let is_on_pair = |need: &Variable, read: &Request| {
            read.step.send.0.contains(&need.name())
                && pair.iter().any(|write| {
                    write.index == Some(need.producer) || write.request.needs.contains(need)
                })
        };
        let root = |request: &Request| {
            segments(&request.endpoint)
                .get(1..3.min(segments(&request.endpoint).len()))
                .map(|prefix| prefix.join("/"))
        };
        adapted.dyn_sort_by_key(|read| {
            (
                !read.needs.iter().any(|need| is_on_pair(need, read)),
                root(read) != root(&pair[0].request),
            )
        });
        let mut seen = BTreeSet::new();
        let all =
            (own.map(|index| self.item(index))).chain(at_paths.chain(adapted).map(Item::unindexed));
        let all = all.filter(|read| takeover::can_send(suite, first, &read.request));
        let distinct = all.filter(|Item { request: read, .. }| {
            let login = read
                .step
                .headers
                .0
                .iter()
                .find(|Header(name, _)| name == "authorization" || name == "cookie");
            seen.insert((
                read.step.send.0.clone(),
                read.step.body.0.clone(),
                login.map(|Header(_, value)| value.clone()),
            ))
        });
        distinct.take(READS_MAX).collect()
    }

    /// Returns the next writes of the test, and the reads that need their responses.
    fn rest_of_test(&self, first: usize, known: &BTreeSet<usize>) -> Vec<Item> {
        let suite = self.suite;
        let all = &self.suite.requests;
        let mut later = BTreeSet::new();
        let mut rest = Vec::new();
        for index in
            (first + 1..(first + TEST_LENGTH).min(all.len())).filter(|index| !known.contains(index))
        {
            let request = &all[index];
            let producers = all[index].needs.iter().map(|need| need.producer);
            let is_wanted = if request.is_write {
                later.len() < LATER_WRITES_MAX && suite.share_data(first, index)
            } else {
                rest.len() < 2 * LATER_WRITES_MAX
                    && producers.clone().any(|producer| later.contains(&producer))
            };
            let can_send = producers.clone().all(|producer| {
                known.contains(&producer)
                    || later.contains(&producer)
                    || (suite.is_live && producer < first)
            });
            let can_send = can_send && takeover::can_send(suite, first, request);
            if is_wanted && can_send && !request.is_exempt {
                later.extend(request.is_write.then_some(index));
                rest.push(self.item(index));
            }
        }
        rest
    }

    /// Returns the script for the request `first` and its partner, or for cuts if it has none.
    pub(super) fn script(&self, first: usize, partner: Option<Item>) -> Option<Script> {
        let second = partner
            .as_ref()
            .and_then(|partner| partner.index)
            .filter(|index| *index != first);
        let mut slice = self.slice(first, second)?;
        let request = self.item(first);
        for need in partner.iter().flat_map(|item| &item.request.needs) {
            if slice.insert(need.producer) {
                slice.extend(self.slice(need.producer, None)?);
            }
        }
        let pair = Vec::from_iter([&request].into_iter().chain(&partner));
        let known = BTreeSet::from_iter(slice.iter().copied().chain([first]).chain(second));
        let reads = self.reads(first, &pair, &known);
        // A cache must have the data, unless one of the pair is the read that fills it.
        let warming = reads.iter().filter(
            |Item {
                 index,
                 request: read,
             }| {
                let fills = read.calls.iter().any(|call| call.kind.is_on_dependency());
                pair.iter().all(|item| item.request.is_write)
                    && read.step.is_safe()
                    && (fills || index.is_some_and(|index| index < first))
                    && index.is_none_or(|index| !slice.contains(&index))
                    && read.needs.iter().all(|need| slice.contains(&need.producer))
            },
        );
        let warming = warming
            .take(WARMING_READS_MAX)
            .map(|read| Item::unindexed(read.request.clone()));
        let unprepared = slice.range(if self.suite.is_live { first } else { 0 }..);
        let before = Vec::from_iter(unprepared.map(|index| self.item(*index)).chain(warming));
        let mut sent = before.iter().chain(pair.iter().copied());
        if !sent.all(|item| takeover::can_send(self.suite, first, &item.request)) {
            return None;
        }
        // A read that is repeated must not replace the variables that it has set before.
        let reads = reads.into_iter().map(|read| Item::unindexed(read.request));
        let after = Vec::from_iter(reads.chain(self.rest_of_test(first, &known)));

        let items = before.iter().chain(pair.iter().copied()).chain(&after);
        let needs = BTreeSet::from_iter(items.flat_map(|item| &item.request.needs));
        let step = |Item { index, request }: &Item| {
            let kept = needs.iter().filter(|need| Some(need.producer) == *index);
            Step {
                keep: List(
                    kept.map(|need| Keep(need.name(), need.path.clone()))
                        .collect(),
                ),
                ..request.step.clone()
            }
        };
        let preparing = |item: &Item| {
            let mut step = step(item);
            let cookies = item.request.needs.iter().filter(|need| need.is_cookie());
            step.keep
                .0
                .extend(cookies.map(|need| Keep(need.name(), need.path.clone())));
            step
        };
        let compared = |item: &Item| Step {
            endpoint: Some(Prose(item.request.endpoint.clone())),
            varying: List(
                self.suite
                    .varying
                    .only_at(&item.request.endpoint)
                    .cloned()
                    .map(Prose)
                    .collect(),
            ),
            ..step(item)
        };
        let slots = [Slot::Request, Slot::With].into_iter().zip(&pair);
        let longest = pair
            .iter()
            .map(|item| item.request.duration)
            .max()
            .unwrap_or_default();
        // The ids that the tests have prepared are the same in all runs.
        let sent = before.iter().chain(pair.iter().copied()).chain(&after);
        let numbered = sent.filter_map(|item| self.suite.numbered.get(&item.request.endpoint));
        let varying = BTreeSet::from_iter(numbered.flatten().chain(&self.suite.varying.everywhere));
        // A read that is paired with its copy, or cut, is tested as a write.
        let is_own = partner
            .as_ref()
            .is_none_or(|partner| partner.index == Some(first));
        let resend = Resend {
            hold: whole_micros(longest * 3).clamp(Resend::empty().hold, Duration::from_secs(5)),
            varying: List(varying.into_iter().cloned().map(Prose).collect()),
            before: List(before.iter().map(preparing).collect()),
            request: Some(compared(&request)),
            with: partner.as_ref().map(compared),
            reading: List(
                slots
                    .filter(|(_, item)| !item.request.is_write && !is_own)
                    .map(|(slot, _)| slot)
                    .collect(),
            ),
            after: List(
                after
                    .iter()
                    .map(|observer| Step {
                        endpoint: None,
                        ..compared(observer)
                    })
                    .collect(),
            ),
            ..Resend::empty()
        };
        let resend = with_shared_parts(if self.suite.is_live {
            takeover::adapt(resend, self.suite, first, &slice, &needs)
        } else {
            resend
        });
        let observers = after
            .into_iter()
            .map(|item| item.request.endpoint)
            .collect();
        Some(Script {
            resend,
            first,
            observers,
        })
    }
}

/// Moves the address and the headers that all requests have to the section.
fn with_shared_parts(mut script: Resend) -> Resend {
    let first = script.request.clone().expect("a script has a request");
    let is_shared = |header @ Header(_, value): &Header| {
        !value.contains("${") && script.steps().all(|step| step.headers.0.contains(header))
    };
    let shared = Vec::from_iter(first.headers.0.into_iter().filter(is_shared));
    for step in script.steps_mut() {
        step.headers.0.retain(|header| !shared.contains(header));
        step.to.take_if(|address| Some(*address) == first.to);
    }
    script.to = first.to;
    script.headers = List(shared);
    script
}
