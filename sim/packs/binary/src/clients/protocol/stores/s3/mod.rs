//! The client for S3. Registers and sets need only plain requests. Every other operation reads an
//! object, and replaces it on condition that it has not changed.

mod listing;
mod objects;
mod signature;

pub(crate) use objects::Bucket;
pub(crate) use signature::Key;

use super::response;
use crate::{
    clients::protocol::{
        HttpRequest,
        http::{Network, Pool, connection::HttpResponse},
        sender::Attempted,
    },
    file::S3Options,
    template::Values,
};
use listing::{Listed, Page};
use squall_collections::DynSort as _;
use squall_env::LocalInstant;
use squall_generic::{Request, Response};
use squall_machine::WALL_START;
use squall_run::retry::AttemptError::{self, Permanent, Retryable, Unknown};
use std::{
    cmp::Reverse,
    collections::BTreeSet,
    net::SocketAddr,
    time::{Duration, SystemTime},
};

/// The error codes that reject a request before it is performed, from the list in S3's reference.
/// `SlowDown` and `ServiceUnavailable` are missing, because some nodes may have stored the object.
pub(crate) const FAILURES: [&str; 12] = [
    "AccessDenied",
    "AuthorizationHeaderMalformed",
    "ConditionalRequestConflict",
    "EntityTooLarge",
    "InvalidAccessKeyId",
    "InvalidBucketName",
    "MethodNotAllowed",
    "NoSuchBucket",
    "NotImplemented",
    "PreconditionFailed",
    "RequestTimeTooSkewed",
    "SignatureDoesNotMatch",
];

/// The time for which a client leaves a missing bucket to each client before it, up to eight. In
/// some stores, two concurrent creations make two buckets.
const CREATION_TURN: Duration = Duration::from_millis(150);

type Failure = AttemptError<String>;

/// Returns the text of each element called `name` in the XML of a response.
fn elements(response: &HttpResponse, name: &str) -> Option<Vec<String>> {
    let document = roxmltree::Document::parse(&response.body).ok()?;
    let all = document
        .descendants()
        .filter(|it| it.tag_name().name() == name);
    Some(all.map(|it| it.text().unwrap_or_default().into()).collect())
}

/// Returns whether `response` reports the success of the whole request. S3 can send an error with the
/// status 200. No object that the client writes looks like one.
fn is_success(response: &HttpResponse) -> bool {
    let is_error = || {
        let document = roxmltree::Document::parse(&response.body);
        document.is_ok_and(|it| it.root_element().tag_name().name() == "Error")
    };
    matches!(response.status, 200 | 201 | 204) && !(response.body.contains("<Error") && is_error())
}

/// A response, with the code of its error.
struct Reply {
    response: HttpResponse,
    code: String,
    context: String,
}

impl Reply {
    /// Returns the response if the request has succeeded.
    fn success(self) -> Result<HttpResponse, Failure> {
        let Reply {
            response,
            code,
            context,
        } = self;
        if is_success(&response) {
            return Ok(response);
        }
        let text = match elements(&response, "Message") {
            Some(message) => format!(
                "{context} returned {} {code}: {}",
                response.status,
                message.concat()
            ),
            None => format!("{context} returned {response}"),
        };
        Err(if FAILURES.contains(&&*code) {
            Retryable
        } else {
            Unknown
        }(text))
    }

    /// Like [`success`](Self::success), but returns `None` for a missing object.
    fn found(self) -> Result<Option<HttpResponse>, Failure> {
        if self.code == "NoSuchKey" && self.response.status == 404 {
            return Ok(None);
        }
        self.success().map(Some)
    }
}

/// Turns the error of a request that does not change the workload's data into a failure.
fn harmless(error: Failure) -> Failure {
    match error {
        Unknown(text) => Retryable(text),
        other => other,
    }
}

pub(super) struct S3Client {
    bucket: Bucket,
    key: Option<Key>,
    pool: Pool,
    /// The nanoseconds by which the nodes' programs see a later date than a client's host.
    date_offset: i64,
    /// The time to wait before creating a missing bucket, and the start of that wait.
    creation: (Duration, Option<LocalInstant>),
    /// The object on which to test whether the store obeys conditions, until it has.
    condition_test: Option<String>,
    /// The sets of which one read has listed only objects that could be fetched.
    intact_sets: BTreeSet<String>,
    /// The objects of sets that have been fetched, so that the next read can continue.
    fetched: BTreeSet<String>,
    /// True once the client has tried to add to a set.
    has_added: bool,
}

/// One attempt at one node.
struct Attempt<'a> {
    client: &'a mut S3Client,
    net: &'a Network,
    address: SocketAddr,
    deadline: LocalInstant,
}

impl S3Client {
    pub(super) fn new(
        options: &S3Options,
        values: &Values,
        date: Option<SystemTime>,
        ordinal: u32,
    ) -> S3Client {
        let date = date.and_then(|it| it.duration_since(SystemTime::UNIX_EPOCH).ok());
        S3Client {
            bucket: Bucket(options.bucket.expand(values)),
            key: Key::of(options, values),
            pool: Pool::default(),
            date_offset: date.map_or(0, |it| it.as_nanos() as i64 - WALL_START),
            creation: (CREATION_TURN * (ordinal.saturating_sub(1) % 8), None),
            condition_test: Some(format!("conditions{ordinal}")),
            intact_sets: BTreeSet::new(),
            fetched: BTreeSet::new(),
            has_added: false,
        }
    }

    pub(super) fn close(&mut self) {
        self.pool = Pool::default();
    }

    pub(super) async fn attempt(
        &mut self,
        net: &Network,
        request: &Request,
        address: SocketAddr,
        deadline: LocalInstant,
    ) -> Attempted {
        let plain = self.bucket.plain(request);
        self.has_added |= request.names() == ("set", "add");
        let mut attempt = Attempt {
            client: self,
            net,
            address,
            deadline,
        };
        match (plain, request.names()) {
            (None, _) => attempt.update(request).await,
            (Some(_), ("set", "read")) => attempt.members(request).await,
            (Some(plain), (_, "read")) => {
                let found = attempt.send(&plain).await?.found()?;
                Ok(Response::Value(found.map(|it| it.body)))
            }
            (Some(plain), (_, "delete")) => {
                let found = attempt.send(&plain).await?.found()?;
                Ok(found.map_or(Response::Absent, |_| Response::Done))
            }
            (Some(plain), _) => attempt
                .send(&plain)
                .await?
                .success()
                .map(|_| Response::Done),
        }
    }
}

impl Attempt<'_> {
    async fn exchange(&mut self, request: &HttpRequest) -> Result<Reply, Failure> {
        let (
            Attempt {
                client,
                net,
                address,
                deadline,
            },
            mut request,
        ) = (self, request.clone());
        if let Some(key) = &client.key {
            key.sign(
                &mut request,
                &address.to_string(),
                net.wall_now() + client.date_offset,
            );
        }
        let response = (client.pool.exchange(net, &request, *address, *deadline)).await?;
        // A server that has not read the body may close the connection without saying so.
        if response.status >= 300 && request.body.is_some() {
            client.close();
        }
        // A code that contradicts the status decides nothing.
        let code = (response.status >= 300).then(|| elements(&response, "Code"));
        Ok(Reply {
            code: code.flatten().unwrap_or_default().concat(),
            context: format!("{request} to {address}"),
            response,
        })
    }

    /// Sends `request`. If the bucket is missing, this creates it for the next attempt.
    async fn send(&mut self, request: &HttpRequest) -> Result<Reply, Failure> {
        let (reply, now) = (self.exchange(request).await?, self.net.now());
        let (wait, start) = &mut self.client.creation;
        if reply.code != "NoSuchBucket" {
            start.take_if(|_| reply.response.status < 300);
        } else if now >= *start.get_or_insert(now) + *wait {
            let created = self.exchange(&self.client.bucket.create()).await;
            created.and_then(Reply::success).map_err(harmless)?;
        }
        Ok(reply)
    }

    /// Returns the objects on all pages of the listing of the set `key`.
    async fn list(&mut self, key: &str) -> Result<Vec<Listed>, Failure> {
        let (mut all, mut cursors) = (Vec::new(), Vec::new());
        loop {
            let request = self.client.bucket.list(key, cursors.last());
            let response = self.send(&request).await?.success()?;
            let invalid = |problem: &str| {
                Unknown(format!(
                    "{request} returned an invalid page, because {problem}: {response}"
                ))
            };
            let page = Page::parse(&response.body).map_err(|it| invalid(&it))?;
            all.extend(page.objects);
            match page.next {
                Some(next) if cursors.contains(&next) => {
                    return Err(invalid("it leads to an earlier one"));
                }
                Some(next) => cursors.push(next),
                None => return Ok(all),
            }
        }
    }

    /// Reads a set. Fetching all objects in every read would take quadratic time, so a client does
    /// that only until it has once found them all. This covers the final reads, which have a new client.
    ///
    /// A client that adds members belongs to the load, which a large set must not stall, so its reads
    /// spend only half of their time on this, newest members first. For any other, such as that of the
    /// final reads, no attempt succeeds until all objects have been fetched.
    async fn members(&mut self, request: &Request) -> Attempted {
        let (key, mut listed) = (&request.key, Vec::new());
        for Listed { name, size } in self.list(key).await? {
            let Some(member) = objects::member(key, &name) else {
                let problem = format!("the listing of `{key}/` has the object {name:?}");
                return Ok(Response::malformed(problem));
            };
            if let Some(size) = size.filter(|it| *it != member.len()) {
                let problem = format!("{name:?} has {size} bytes instead of {}", member.len());
                return Ok(Response::malformed(problem));
            }
            listed.push((name, member));
        }
        // A value starts with its client's serial number.
        listed.dyn_sort_by_key(|(_, member)| {
            Reverse(member.trim_end_matches('x').parse::<u64>().ok())
        });
        let now = self.net.now();
        let until = now + self.deadline.since(now) / 2;
        let (mut members, mut is_intact) = (Vec::new(), true);
        for (name, member) in listed {
            let is_known =
                self.client.intact_sets.contains(key) || self.client.fetched.contains(&name);
            if !is_known && (!self.client.has_added || self.net.now() < until) {
                let read = self.client.bucket.listed(&name);
                let Some(object) = self.send(&read).await?.found()? else {
                    // The checkers decide whether this member may be missing.
                    is_intact = false;
                    continue;
                };
                if object.body != member {
                    let problem = format!("{read} returned the invalid text {:?}", object.body);
                    return Ok(Response::malformed(problem));
                }
                self.client.fetched.insert(name);
            } else {
                is_intact &= is_known;
            }
            members.push(member);
        }
        if is_intact {
            self.client.intact_sets.insert(key.clone());
        }
        Ok(response(request, &members.into()))
    }

    /// Fails if the store ignores conditions, which would otherwise look like lost updates.
    async fn require_conditions(&mut self) -> Result<(), Failure> {
        let Some(name) = &self.client.condition_test else {
            return Ok(());
        };
        let plain = self.client.bucket.object("PUT", name, Some(""));
        self.send(&plain).await?.success()?;
        for (header, value) in [("If-None-Match", "*"), ("If-Match", "\"0\"")] {
            let mut request = plain.clone();
            request.headers.push((header.into(), value.into()));
            let reply = self.send(&request).await?;
            match &*reply.code {
                "PreconditionFailed" => continue,
                "NotImplemented" => {}
                _ => _ = reply.success()?,
            }
            return Err(Permanent(format!(
                "{} does not obey `{header}`: write `conditional_writes: false` in `protocol`",
                self.address
            )));
        }
        self.client.condition_test = None;
        Ok(())
    }

    async fn update(&mut self, request: &Request) -> Attempted {
        loop {
            let read = self.client.bucket.object("GET", &request.key, None);
            let found = self
                .send(&read)
                .await
                .and_then(Reply::found)
                .map_err(harmless)?;
            let text = found.as_ref().map_or("", |it| &it.body);
            let Some((new, result)) = objects::apply(request, text) else {
                let problem = format!("{read} returned the invalid text {text:?}");
                return Ok(Response::malformed(problem));
            };
            let Some(new) = new else {
                return Ok(response(request, &result));
            };
            self.require_conditions().await.map_err(harmless)?;
            let mut write = self.client.bucket.object("PUT", &request.key, Some(&new));
            write
                .headers
                .push(match found.as_ref().map(|it| it.header("etag")) {
                    Some(Some(tag)) => ("If-Match".into(), tag.into()),
                    Some(None) => return Err(Retryable(format!("{read} returned no `ETag`"))),
                    None => ("If-None-Match".into(), "*".into()),
                });
            let reply = self.send(&write).await?;
            let has_changed = [
                "PreconditionFailed",
                "ConditionalRequestConflict",
                "NoSuchKey",
            ];
            if !has_changed.contains(&&*reply.code) {
                return reply.success().map(|_| response(request, &result));
            }
        }
    }
}
