//! Starts gdb, or waits for an editor to connect.

use super::{
    connection::{Accept, Socket},
    image_links,
    survey::Subject,
};
use crate::linux::sys::trace;
use nix::sys::signal::Signal;
use squall_image::Image;
use std::{
    ffi::OsString,
    fmt::Display,
    fs, io,
    net::{Ipv4Addr, SocketAddr, TcpListener},
    os::unix::{
        fs::DirBuilderExt,
        net::{UnixListener, UnixStream},
    },
    path::{Path, PathBuf},
    process::{Command, ExitStatus},
    str::FromStr,
    sync::mpsc,
    thread::{self, JoinHandle},
};

/// The settings and commands with which gdb starts.
const SCRIPT: &str = "\
set sysroot /
set non-stop off
set displaced-stepping off
set print thread-events off
set breakpoint pending on
set remotetimeout 60
define when
  monitor when
end
document when
Print the simulated time.
end
define goto
  dont-repeat
  monitor goto $arg0
  continue
  # This makes gdb read the values of its watchpoints again.
  with sysroot / -- echo
end
document goto
Go to an earlier or later simulated time, as in `goto 7.5s`.
end
";

/// An address that only this computer can reach.
#[derive(Clone, Debug)]
pub struct Address(Endpoint);

#[derive(Clone, Debug)]
enum Endpoint {
    Loopback(SocketAddr),
    Unix(PathBuf),
}

impl FromStr for Address {
    type Err = String;

    /// Parses a port, a loopback address with a port, or a path that contains a slash.
    fn from_str(text: &str) -> Result<Address, String> {
        let port = text
            .strip_prefix("localhost:")
            .unwrap_or(text)
            .parse::<u16>();
        let local = port.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        match local.or_else(|_| text.parse()) {
            Ok(address) if address.ip().is_loopback() => Ok(Address(Endpoint::Loopback(address))),
            _ if text.contains('/') => Ok(Address(Endpoint::Unix(text.into()))),
            _ => Err(format!(
                "cannot listen on `{}`: use a loopback address such as 127.0.0.1:2345, or the path \
                 of a Unix socket such as ./gdb.sock",
                text.escape_debug()
            )),
        }
    }
}

/// The debugger that the user works with.
#[non_exhaustive]
pub enum Frontend {
    /// This gdb executable, started on the terminal with these further arguments.
    Gdb(PathBuf, Vec<OsString>),
    /// The first gdb that connects to this address.
    Listen(Address),
}

/// The thread that runs gdb. It returns `None` if the replay never stopped.
type GdbThread = JoinHandle<Option<io::Result<ExitStatus>>>;

/// A socket or a directory that has been created here, and is removed when this is dropped.
struct Temporary(PathBuf);

impl Drop for Temporary {
    fn drop(&mut self) {
        _ = fs::remove_file(&self.0).or_else(|_| fs::remove_dir_all(&self.0));
    }
}

fn private_directory(parent: &Path) -> io::Result<Temporary> {
    let mut number = std::process::id();
    loop {
        let path = parent.join(format!("squall-gdb-{number}"));
        match fs::DirBuilder::new().mode(0o700).create(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => number += 1,
            result => return result.map(|()| Temporary(path)),
        }
    }
}

fn cannot_listen(address: impl Display, fix: &str) -> impl FnOnce(io::Error) -> io::Error {
    move |error| io::Error::other(format!("cannot listen on {address} ({error}): {fix}"))
}

/// The form of [`SCRIPT`] for a program in an image, with the directory of links that it uses.
pub(super) struct ImageScript {
    dir: Temporary,
    text: String,
}

impl ImageScript {
    /// Returns `None` if `subject` does not run in an image.
    pub(super) fn create(subject: &Subject) -> io::Result<Option<ImageScript>> {
        let (executable, loader) = (subject.executable.as_path(), subject.loader.as_deref());
        let Some(image) = loader
            .into_iter()
            .chain([executable])
            .find_map(Image::containing)
        else {
            return Ok(None);
        };
        let dir = private_directory(&std::env::temp_dir())?;
        let (sysroot, commands) = image_links::create(&dir.0, &image, executable, loader)?;
        let text =
            SCRIPT.replace("sysroot /", &format!("sysroot {}", sysroot.display())) + &commands;
        Ok(Some(ImageScript { dir, text }))
    }

    fn announce(&self, print: fn(&str)) -> io::Result<()> {
        let path = self.dir.0.join("init.gdb");
        fs::write(&path, &self.text)?;
        print(&format!(
            "The program is in an image, so first run this in gdb: source {}",
            path.display()
        ));
        Ok(())
    }
}

impl Frontend {
    pub(super) fn open(
        self,
        executable: &Path,
        image_script: Option<&ImageScript>,
        print: fn(&str),
    ) -> io::Result<(Accept, Option<GdbThread>)> {
        match self {
            Frontend::Listen(address) => {
                image_script.map_or(Ok(()), |it| it.announce(print))?;
                Ok((listen(address.0, print)?, None))
            }
            Frontend::Gdb(program, args) => prepare_gdb(&program, &args, executable, image_script)
                .map(|(accept, gdb)| (accept, Some(gdb))),
        }
    }
}

fn listen(endpoint: Endpoint, print: fn(&str)) -> io::Result<Accept> {
    let announce = move |at: &dyn Display| print(&format!("Waiting for gdb: target remote {at}"));
    Ok(match endpoint {
        Endpoint::Loopback(address) => {
            let listener = TcpListener::bind(address)
                .map_err(cannot_listen(address, "choose another port"))?;
            Box::new(move || {
                announce(&listener.local_addr()?);
                let (socket, _) = listener.accept()?;
                socket.set_nodelay(true)?;
                Ok(Box::new(socket) as Box<dyn Socket>)
            })
        }
        Endpoint::Unix(path) => {
            let failed = cannot_listen(path.display(), "choose a short path that does not exist");
            let listener = UnixListener::bind(&path).map_err(failed)?;
            let file = Temporary(path);
            Box::new(move || {
                announce(&file.0.display());
                let (socket, _) = listener.accept()?;
                drop(file);
                Ok(Box::new(socket) as Box<dyn Socket>)
            })
        }
    })
}

fn prepare_gdb(
    program: &Path,
    args: &[OsString],
    executable: &Path,
    image_script: Option<&ImageScript>,
) -> io::Result<(Accept, GdbThread)> {
    let parent = std::env::temp_dir();
    let failed = || {
        cannot_listen(
            parent.display(),
            "set TMPDIR to a short, writable directory",
        )
    };
    let dir = private_directory(&parent).map_err(failed())?;
    let (script, socket) = (dir.0.join("init.gdb"), dir.0.join("socket"));
    let listener = UnixListener::bind(&socket).map_err(failed())?;
    fs::write(&script, image_script.map_or(SCRIPT, |it| it.text.as_str()))?;
    let mut gdb = Command::new(program);
    gdb.args(["-q", "-ix"]).arg(script).arg(executable);
    gdb.args(["-ex", &format!("target remote {}", socket.display())])
        .args(args);
    let (start, started) = mpsc::channel();
    // A child of the simulation's thread would inherit its core, and fault on `rdtsc`.
    let thread = thread::Builder::new().spawn(move || {
        started.recv().ok()?;
        let status = run_in_foreground(gdb);
        // This releases the simulation if gdb has never connected.
        _ = UnixStream::connect(socket);
        drop(dir);
        Some(status)
    })?;
    let accept = move || {
        _ = start.send(());
        Ok(Box::new(listener.accept()?.0) as Box<dyn Socket>)
    };
    Ok((Box::new(accept), thread))
}

/// Runs gdb, and leaves Ctrl-C to it meanwhile.
fn run_in_foreground(mut gdb: Command) -> io::Result<ExitStatus> {
    trace::disregarding(Signal::SIGINT, || gdb.status())?.map_err(|error| {
        let name = gdb.get_program().display();
        io::Error::other(format!(
            "cannot start `{name}` ({error}): install gdb, or name it with --gdb"
        ))
    })
}
