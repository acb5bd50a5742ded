//! Chooses the services to which clients connect.
//!
//! Without `compose.port`, the candidates are the first of these groups that is not empty. Jobs are
//! never candidates, and one that another candidate depends on is left out.
//!
//! 1. The services whose published port occurs in the test's command.
//! 2. The services with a published port.
//! 3. The services with any port.
//! 4. With a test, all services.

use super::{
    ports::Port,
    services::{Choices, Service, behind},
};

/// The name of a service that serves clients, and its port if it has one.
pub(super) type Front<'p> = (&'p str, Option<Port>);

/// Returns at least one service. Without a test it returns exactly one, which has a port.
pub(super) fn fronts<'p>(all: &[Service<'p>], choices: &Choices) -> Result<Vec<Front<'p>>, String> {
    let servers = || all.iter().filter(|it| !it.is_job);
    let with_port = |is_wanted: &dyn Fn(&Port) -> bool| {
        Vec::from_iter(
            servers().filter_map(|it| Some((it, Some(it.ports.iter().copied().find(is_wanted)?)))),
        )
    };
    let test = choices.test.as_deref().unwrap_or_default();
    let numbers = Vec::from_iter(
        test.split(|c: char| !c.is_alphanumeric())
            .flat_map(str::parse::<u16>),
    );
    let preferences = match choices.port {
        Some(port) => vec![
            with_port(&|it| it.published == Some(port)),
            with_port(&|it| it.target == port),
        ],
        None => vec![
            with_port(&|it| it.published.is_some_and(|it| numbers.contains(&it))),
            with_port(&|it| it.published.is_some()),
            with_port(&|_| true),
            servers()
                .filter(|_| choices.test.is_some())
                .map(|it| (it, None))
                .collect(),
        ],
    };
    let Some(mut found) = preferences.into_iter().find(|it| !it.is_empty()) else {
        return Err(match choices.port {
            _ if servers().next().is_none() => {
                "no service keeps running, so there is nothing to test".into()
            }
            Some(port) => {
                format!(
                    "{}: no service has the TCP port {port} in `ports` or `expose`",
                    choices.source("--port", "port")
                )
            }
            None => {
                "no service has a TCP port for clients: add `ports` to one, or pass --test".into()
            }
        });
    };
    // A database often publishes its port too, but is behind the application.
    let hidden = Vec::from_iter(found.iter().flat_map(|it| behind(it.0, all)));
    found.retain(|it| !hidden.contains(&it.0.name));
    found.sort_by_key(|it| std::cmp::Reverse(behind(it.0, all).len()));
    if choices.test.is_none() {
        found.truncate(1);
    }
    Ok(found
        .into_iter()
        .map(|(it, port)| (it.name, port))
        .collect())
}
