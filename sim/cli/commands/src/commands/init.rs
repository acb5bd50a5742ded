//! `squall init`: writes the files for testing a service.

mod compose;
#[cfg(feature = "binary")]
mod survey;

use squall_engine::{Error, Exit};
use squall_init::{Backing, OwnServer, Service, Source, create_for_binary};
use std::{
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

const BINARY: &str = "An unmodified program";
const HARNESS: &str = "A Rust harness";

#[derive(Clone, Copy, PartialEq, clap::ValueEnum)]
enum Client {
    Http,
    Redis,
    #[value(alias = "postgres")]
    Postgresql,
    Mysql,
    S3,
    Python,
}

impl Client {
    /// Returns the value of `protocol`, if this is the client of a store.
    fn protocol(self) -> Option<&'static str> {
        match self {
            Client::Redis => Some("redis"),
            Client::Postgresql => Some("postgresql"),
            Client::Mysql => Some("mysql"),
            Client::S3 => Some("s3"),
            Client::Http | Client::Python => None,
        }
    }
}

#[derive(Clone, Copy, clap::ValueEnum)]
enum Database {
    #[value(alias = "postgres")]
    Postgresql,
    Mysql,
    Redis,
    Mongodb,
}

#[derive(clap::Args)]
#[command(group = clap::ArgGroup::new("system").args(["binary", "compose", "test"]).multiple(true))]
#[command(group = clap::ArgGroup::new("programs").args(["binary", "compose"]))]
pub(crate) struct Args {
    /// The directory to write to. For a Rust harness, it must be new, empty or a Cargo project
    /// [default with --binary, --test or --compose: .]
    #[arg(required_unless_present = "system")]
    dir: Option<PathBuf>,
    /// Write a system file and scenarios for this executable or script
    #[arg(long, value_name = "PATH", help_heading = BINARY, conflicts_with_all = ["git", "rev", "path"])]
    binary: Option<PathBuf>,
    /// Send requests from HTTP templates, a store's built-in client, or a slower client.py that can
    /// use any library [default: the protocol that the program speaks in a simulation]
    #[arg(long, value_name = "KIND", help_heading = BINARY, requires = "programs", conflicts_with = "test")]
    client: Option<Client>,
    /// Run this existing test as the workload, instead of a client. Without --binary or --compose,
    /// it must start its own server
    #[arg(long, value_name = "COMMAND", help_heading = BINARY, conflicts_with_all = ["git", "rev", "path"])]
    test: Option<String>,
    /// Add this database, which programs find in $DATABASE_URL
    #[arg(long, value_name = "KIND", help_heading = BINARY, requires = "system", conflicts_with = "compose")]
    database: Option<Database>,
    /// Run this command, such as a migration, before the service starts
    #[arg(long, value_name = "COMMAND", help_heading = BINARY, requires = "system", conflicts_with = "compose")]
    prepare: Option<String>,
    /// The port on which the program serves clients [default: one that it listens on or publishes, or 8080]
    #[arg(long, help_heading = BINARY, requires = "programs", value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// The number of nodes [default: 1]
    #[arg(long, value_name = "N", help_heading = BINARY, requires = "binary", value_parser = clap::value_parser!(u32).range(1..=64))]
    nodes: Option<u32>,
    /// The program's arguments, which can have placeholders such as {name} and {peers}
    #[arg(last = true, help_heading = BINARY, requires = "binary")]
    args: Vec<String>,
    #[command(flatten)]
    stack: compose::ComposeArgs,
    /// Depend on Squall in this git repository [default: the one this program was built from]
    #[arg(long, value_name = "URL", help_heading = HARNESS)]
    git: Option<String>,
    /// Pin this commit, given as a full hash [default: the one this program was built from]
    #[arg(long, value_name = "COMMIT", help_heading = HARNESS)]
    rev: Option<String>,
    /// Depend on a local checkout of Squall instead of a git repository
    #[arg(long, value_name = "DIR", help_heading = HARNESS, conflicts_with_all = ["git", "rev"])]
    path: Option<PathBuf>,
}

pub(crate) fn run(args: &Args) -> Result<Exit, Error> {
    let dir = args.dir.as_deref().unwrap_or(Path::new("."));
    let backing = Backing {
        database: args.database.map(|it| match it {
            Database::Postgresql => squall_init::Database::Postgresql,
            Database::Mysql => squall_init::Database::Mysql,
            Database::Redis => squall_init::Database::Redis,
            Database::Mongodb => squall_init::Database::Mongodb,
        }),
        prepare: args.prepare.clone(),
        needs_role: args.nodes.is_none(),
    };
    let summary = match (&args.binary, &args.test, &args.path) {
        _ if !args.stack.compose.is_empty() => {
            Ok(compose::create(dir, args).map_err(Error::Usage)?)
        }
        (Some(binary), ..) => {
            let service = service(binary, args);
            #[cfg(feature = "binary")]
            let service = survey::complete(dir, service, &backing, args);
            create_for_binary(dir, &service, &backing)
        }
        (None, Some(test), _) => OwnServer {
            test,
            working_dir: Path::new("."),
            date: start_date(),
            backing,
        }
        .create(dir),
        (None, None, Some(checkout)) => {
            Source::path(checkout).and_then(|source| squall_init::create(dir, &source))
        }
        (None, None, None) => {
            let stamp = squall_engine::Stamp::current();
            let given = (args.git.as_deref(), args.rev.as_deref());
            Source::git_or(given, (stamp.known_url(), stamp.known_commit()))
                .and_then(|source| squall_init::create(dir, &source))
        }
    };
    println!(
        "{}",
        summary.map_err(|error| Error::Usage(error.to_string()))?
    );
    if !cfg!(all(target_os = "linux", target_arch = "x86_64")) {
        eprintln!("note: simulating your own service needs Linux on x86-64");
    }
    Ok(Exit::Ok)
}

/// Returns tomorrow's date, on which a certificate that was created today is valid.
fn start_date() -> String {
    #[allow(clippy::disallowed_methods, reason = "this is outside the simulation")]
    let tomorrow = SystemTime::now() + Duration::from_secs(24 * 60 * 60);
    let date = chrono::DateTime::<chrono::Utc>::from(tomorrow).date_naive();
    date.to_string()
}

fn service(binary: &Path, args: &Args) -> Service {
    let mut service = Service::new(binary, start_date());
    service.args.clone_from(&args.args);
    service.test.clone_from(&args.test);
    service.has_python_client = args.client == Some(Client::Python);
    service.protocol = args.client.and_then(Client::protocol);
    let usual_port = service.protocol.and_then(squall_init::usual_port);
    service.port = args.port.or(usual_port).unwrap_or(service.port);
    service.nodes = args.nodes.unwrap_or(service.nodes);
    service
}
