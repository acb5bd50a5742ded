//! Explains why a program may have failed to start, or died.

use crate::nodes::interpreter::is_system_path;
use regex_lite::Regex;
use squall_run::SimDisk;
use squall_supervisor::{CpuModel, Program, UnavailableCalls, host};
use std::{collections::BTreeSet, path::Path, sync::LazyLock};

/// The directories that the simulation provides itself.
const SIMULATED_DIRS: [&str; 6] = ["/data", "/dev", "/opt/service", "/proc", "/sys", "/tmp"];

/// The errors with which glibc, Go and other runtimes reject an x86-64-v2 CPU.
static NEEDS_NEWER_CPU: LazyLock<Regex> = LazyLock::new(|| {
    let level = r"x86.64.v[34]|v[34] microarchitecture|CPU ISA level is lower";
    let feature = r"(requires?|needs?|lacks?|not support|without)\b.{0,60}\b(AVX|BMI2|FMA\b)";
    Regex::new(&format!("(?i){level}|{feature}")).expect("the pattern is valid")
});

const CPU_HINT: &str = "the simulated CPU is x86-64-v2. For a newer one, set `cpu_model: x86-64-v3` \
    in the system file, or pass `--cpu-model x86-64-v3` to `squall test`";

/// The TCP ports of localhost that a starting program has used.
#[derive(Default)]
pub(crate) struct LocalPorts {
    bound: BTreeSet<u16>,
    /// The ports to which it has tried to connect, in order.
    wanted: Vec<u16>,
}

impl LocalPorts {
    pub(crate) fn note(&mut self, port: u16, is_bound: bool) {
        if is_bound {
            self.bound.insert(port);
        } else if !self.wanted.contains(&port) {
            self.wanted.push(port);
        }
    }

    /// Returns a hint if the program has tried to reach a service that its node does not have. `own`
    /// is the port on which it should serve.
    pub(crate) fn missing_service(&self, own: u16) -> Option<String> {
        let port = (self.wanted.iter()).find(|it| **it != own && !self.bound.contains(it))?;
        Some(format!(
            "It tried to connect to port {port} of localhost, where nothing listens. If it needs a \
             database or another service, give that a role under `nodes` in the system file, or start from \
             `squall init --compose`."
        ))
    }
}

/// Lists the calls that failed because Squall lacks them, if any could explain a crash.
pub(crate) fn unavailable_note(calls: &UnavailableCalls) -> Option<String> {
    // The C library, libuv and Rust's standard library try this once, and then use `stat`.
    let is_stat = |call: &str| call.starts_with("statx(") && call.ends_with("(1x)");
    let is_probe = |call: &&str| is_stat(call) || call.starts_with("openat(O_TMPFILE|O_EXCL)");
    let summary = calls.summary()?;
    let rest = Vec::from_iter(summary.split(", ").filter(|it| !is_probe(it))).join(", ");
    (!rest.is_empty()).then(|| format!("calls that Squall does not provide: {rest}"))
}

/// Returns the call that Squall lacks, if the `message` with which a program has ended is its error.
pub(crate) fn fatal_call(calls: Vec<String>, message: &str) -> Option<String> {
    let message = message.to_lowercase();
    calls.into_iter().find(|call| {
        let name = call.split('(').next().unwrap_or_default();
        let error = call.rsplit(' ').next().unwrap_or_default();
        let (text, is_common) = match error {
            "ENOPROTOOPT" => ("protocol not available", false),
            "ENOSYS" => ("function not implemented", false),
            "EOPNOTSUPP" => ("operation not supported", false),
            "EPROTONOSUPPORT" => ("protocol not supported", false),
            "EINVAL" => ("invalid argument", true),
            "EPERM" => ("operation not permitted", true),
            _ => return false,
        };
        let has_error = message.contains(text) || message.contains(&error.to_lowercase());
        // A bug can cause a common error too, so the message must also name the call.
        has_error && (!is_common || message.contains(name))
    })
}

/// Returns a hint if the `output` of a program that has failed suggests that it needs a newer CPU.
pub(crate) fn cpu_note(program: &Program, output: &[String]) -> Option<String> {
    let is_oldest = (program.cpu, program.cpu_level) == (CpuModel::Portable, 2);
    (is_oldest && output.iter().any(|it| NEEDS_NEWER_CPU.is_match(it)))
        .then(|| CPU_HINT.to_string())
}

/// Returns the possible causes of a program's failure that lie in the simulation.
pub(crate) fn notes(program: &Program, calls: &UnavailableCalls, output: &[String]) -> Vec<String> {
    Vec::from_iter(
        [unavailable_note(calls), cpu_note(program, output)]
            .into_iter()
            .flatten(),
    )
}

/// Formats a note as a line that follows a program's own output.
pub(crate) fn note_line(note: String) -> String {
    format!("[{note}]")
}

/// Returns a hint about the first argument that names a path of the host which the program
/// cannot see. `dir` is the directory of the system file.
pub(crate) fn hidden_path(program: &Program, dir: &Path, disk: &SimDisk) -> Option<String> {
    let paths = program
        .args
        .iter()
        .map(|arg| arg.split_once('=').map_or(&**arg, |it| it.1));
    let mut on_host =
        paths.filter(|path| !path.is_empty() && host::is_known_to_exist(&dir.join(path)));
    on_host.find_map(|text| {
        let path = Path::new(text);
        if path.is_relative() {
            let text = text.trim_start_matches("./");
            return (text != "." && disk.status(text).is_err()).then(|| {
                format!(
                    "`{text}` is beside the system file, but the program runs in /data: write \
                     `{{system_dir}}/{text}`, or copy it with `files`."
                )
            });
        }
        // The host's files in its own `/tmp` are hidden like any others.
        let is_simulated = |dir: &&str| match *dir {
            "/tmp" => path == Path::new(dir),
            _ => path.starts_with(dir),
        };
        let is_visible = is_system_path(path)
            || path.parent().is_none()
            || SIMULATED_DIRS.iter().any(is_simulated)
            || program.mounts.iter().any(|(at, _)| path.starts_with(at));
        (!is_visible).then(|| {
            format!(
                "`{text}` exists on this computer, but not in the simulation: add it to `mounts` \
                 to read it, or write below `{{data_dir}}`."
            )
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_error_of_a_missing_call_excuses_an_exit() {
        let calls = ["fallocate(0x1) = EOPNOTSUPP", "splice() = EINVAL"];
        for (message, expected) in [
            (
                "cannot grow the log: Operation not supported",
                Some(calls[0]),
            ),
            ("splice: invalid argument", Some(calls[1])),
            ("seek: invalid argument", None),
            ("the log is corrupt", None),
        ] {
            let found = fatal_call(calls.map(String::from).into(), message);
            assert_eq!(found.as_deref(), expected, "{message}");
        }
    }

    #[test]
    fn newer_cpu_is_suggested_only_to_a_program_that_complains_about_the_oldest() {
        let mut program = Program::new("server");
        let hints = |program: &Program, line: &str| cpu_note(program, &[line.into()]).is_some();
        let complaints = [
            "Fatal glibc error: CPU does not support x86-64-v3",
            "./server: CPU ISA level is lower than required",
            "This program can only be run on AMD64 processors with v3 microarchitecture support.",
            "WARNING: MongoDB 5.0+ requires a CPU with AVX support",
        ];
        assert!(complaints.iter().all(|it| hints(&program, it)));
        assert!(!hints(&program, "checksums use AVX2: false"));
        program.cpu_level = 3;
        assert!(!hints(&program, complaints[0]));
    }
}
