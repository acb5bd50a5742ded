//! The `http` section, which has a request template for each operation.

mod json;
mod request;
mod responses;
mod text;

pub(crate) use request::{Extractor, RequestTemplate};
pub(crate) use responses::{Meaning, Responses};
pub(crate) use text::{Escape, Fields, RequestText};

use super::values::{List, Map};
use request::HeaderName;
use squall_generic::{Verb, Workload};
use squall_scenario::language::{Check, arguments};

arguments! {
    /// The requests with which clients perform operations.
    pub(crate) struct Http, "`http`" {
        /// the requests of the `register` workload
        register: Option<RegisterRequests>,
        /// the requests of the `set` workload
        set: Option<SetRequests>,
        /// the requests of the `counter` workload
        counter: Option<CounterRequests>,
        /// the requests of the `queue` workload
        queue: Option<QueueRequests>,
        /// the requests of the `lock` workload
        lock: Option<LockRequests>,
        /// the requests of the `list-append` workload
        list_append ["list-append"]: Option<ListRequests>,
        /// requests that each client sends before its first operation, or for each key if they use
        /// `{key}`. They must be safe to repeat
        setup: List<RequestTemplate>,
        /// headers for all requests
        headers: Map<HeaderName, RequestText>,
        /// the meaning of responses to all requests
        @flat responses: Responses,
    }
    check check
}

fn check(http: &Http, check: &mut Check<'_>) {
    if !Workload::ALL
        .iter()
        .any(|workload| http.supports(*workload))
        && !check.has_unknown_keys()
    {
        let names = Workload::ALL.map(Workload::name).join(", ");
        let message = "`http` needs the requests of at least one workload";
        check.error("", message).help = Some(format!("add one of the keys {names}"));
    }
    for request in &http.setup.0 {
        request.check_for(None, "setup", check);
    }
    let mut used = http.headers.0.iter().flat_map(|(_, value)| value.fields());
    if let Some(name) = used.find(|name| !text::GENERAL_FIELDS.contains(name)) {
        let message = format!("`{{{name}}}` has no value in the headers of all requests");
        check.error("headers", message).help = Some("move the header to a request".to_string());
    }
}

impl Http {
    /// Returns the template for an operation, if there is one.
    pub(crate) fn template(&self, workload: Workload, verb: Verb) -> Option<&RequestTemplate> {
        let all = match workload {
            Workload::Register => self.register.as_ref()?.all(),
            Workload::Set => self.set.as_ref()?.all(),
            Workload::Counter => self.counter.as_ref()?.all(),
            Workload::Queue => self.queue.as_ref()?.all(),
            Workload::Lock => self.lock.as_ref()?.all(),
            Workload::ListAppend => self.list_append.as_ref()?.all(),
        };
        let found = all.into_iter().find(|(known, _)| *known == verb);
        found.map(|(_, template)| template)
    }

    pub(crate) fn supports(&self, workload: Workload) -> bool {
        self.template(workload, workload.verbs()[0]).is_some()
    }

    /// Returns whether the requests of `workload` can address more than one object.
    pub(crate) fn has_keys(&self, workload: Workload) -> bool {
        let first = self.template(workload, workload.verbs()[0]);
        first.is_some_and(|template| template.uses("key"))
    }
}

/// Checks the templates of one workload.
fn check_requests(all: &[(Verb, &RequestTemplate)], check: &mut Check<'_>) {
    let keyed = all.iter().find(|(_, template)| template.uses("key"));
    for (verb, template) in all {
        template.check_for(Some(*verb), verb.name(), check);
        if let Some((other, _)) = keyed.filter(|_| !template.uses("key")) {
            let (verb, other) = (verb.name(), other.name());
            let message = format!("`{verb}` does not use `{{key}}`, but `{other}` does");
            check.error(verb, message).help = Some("add `{key}` to its path or body".to_string());
        }
    }
}

macro_rules! workload_requests {
    ($($name:ident, $what:literal {
        $(#[doc = $doc:literal] $field:ident: $ty:ty => $verb:ident,)*
    })*) => {$(
        arguments! {
            /// The requests of one workload.
            pub(crate) struct $name, $what { $(#[doc = $doc] $field: $ty),* }
            check |requests, check| check_requests(&requests.all(), check)
        }

        impl $name {
            fn all(&self) -> Vec<(Verb, &RequestTemplate)> {
                let all = [$((Verb::$verb, Option::<&RequestTemplate>::from(&self.$field))),*];
                all.into_iter().filter_map(|(verb, template)| Some((verb, template?))).collect()
            }
        }
    )*};
}

workload_requests! {
    RegisterRequests, "`register`" {
        /// returns the value of `{key}`
        read: RequestTemplate => Read,
        /// sets `{key}` to `{value}`
        write: RequestTemplate => Write,
        /// sets `{key}` to `{value}` if it holds `{expected}`
        cas: Option<RequestTemplate> => Cas,
        /// removes `{key}`
        delete: Option<RequestTemplate> => Delete,
    }
    SetRequests, "`set`" {
        /// adds `{value}` to the set `{key}`
        add: RequestTemplate => Add,
        /// returns all members of the set `{key}`
        read: RequestTemplate => Read,
    }
    CounterRequests, "`counter`" {
        /// adds 1 to the counter `{key}`
        increment: RequestTemplate => Increment,
        /// returns the counter `{key}`
        read: RequestTemplate => Read,
    }
    QueueRequests, "`queue`" {
        /// adds `{value}` to the queue `{key}`
        enqueue: RequestTemplate => Enqueue,
        /// removes and returns a value of the queue `{key}`
        dequeue: RequestTemplate => Dequeue,
    }
    LockRequests, "`lock`" {
        /// takes the lock `{key}` for `{owner}` if it is free
        acquire: RequestTemplate => Acquire,
        /// frees the lock `{key}` if `{owner}` holds it
        release: RequestTemplate => Release,
    }
    ListRequests, "`list-append`" {
        /// appends `{value}` to the list `{key}`
        append: RequestTemplate => Append,
        /// returns the list `{key}`
        read: RequestTemplate => Read,
    }
}
