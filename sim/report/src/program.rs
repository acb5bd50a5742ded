//! Builds the command lines that Squall prints. Each is one line that a POSIX shell runs unchanged.

use std::{
    ffi::{OsStr, OsString},
    fmt::{self, Write as _},
    path::{Path, PathBuf},
    sync::{Mutex, OnceLock},
};

/// The path that this program was started with (`argv[0]`).
static STARTED_AS: OnceLock<String> = OnceLock::new();

/// The options with which the user selected a system file.
static SYSTEM_OPTIONS: Mutex<Option<&[(&str, PathBuf)]>> = Mutex::new(None);

/// The word that starts printed commands, if that is not this program's own path.
static PRINTED_PROGRAM: OnceLock<String> = OnceLock::new();

/// The canonical path of the system file that commands use by default.
static PROJECT_SYSTEM: OnceLock<PathBuf> = OnceLock::new();

/// Makes printed commands start with `program`, which builds and starts this one.
pub fn set_printed_program(program: String) {
    _ = PRINTED_PROGRAM.set(program);
}

/// Records the project's system file, so that printed commands omit `--system` with it.
pub fn set_project_system(path: &Path) {
    if let Ok(path) = path.canonicalize() {
        _ = PROJECT_SYSTEM.set(path);
    }
}

/// Returns whether a command has this option without stating it.
fn is_implied(name: &str, value: &Path) -> bool {
    let is_value = |system: &PathBuf| value.canonicalize().is_ok_and(|it| it == *system);
    name == "--system" && PROJECT_SYSTEM.get().is_some_and(is_value)
}

/// The option that selects the programs of an archive. Its value follows a `=`, and is omitted if
/// the command's own argument is that archive.
pub const RUN_PROGRAMS: &str = "--run-programs";

/// The option that gives a worker process the directory in which those programs are unpacked.
pub const UNPACKED_PROGRAMS: &str = "--unpacked-programs";

fn run_programs_of(archive: &Path) -> OsString {
    [RUN_PROGRAMS.as_ref(), archive.as_os_str()].join(OsStr::new("="))
}

/// Records the options with which the user selected a system file, such as `--system` and its
/// path. Every [`CommandLine`] and every worker process then gets them. Only the first call has an
/// effect.
pub fn set_system_options(options: Vec<(&'static str, PathBuf)>) {
    SYSTEM_OPTIONS
        .lock()
        .expect("this mutex is never poisoned")
        .get_or_insert_with(|| options.leak());
}

/// Undoes [`set_system_options`], for a program that tests several systems in turn.
pub fn clear_system_options() {
    *SYSTEM_OPTIONS.lock().expect("this mutex is never poisoned") = None;
}

/// Returns the options that were passed to [`set_system_options`].
pub fn system_options() -> &'static [(&'static str, PathBuf)] {
    SYSTEM_OPTIONS
        .lock()
        .expect("this mutex is never poisoned")
        .unwrap_or_default()
}

/// Returns `squall` if this program is Squall itself, wherever it is installed. If this program is
/// a custom harness, returns the path that the harness was started with.
///
/// Use the result to identify the program. To print a command, use [`CommandLine`].
pub fn program() -> &'static str {
    STARTED_AS
        .get()
        .filter(|path| file_name(path) != "squall")
        .map_or("squall", String::as_str)
}

/// Records the path that this program was started with, such as `target/release/harness`. Only the
/// first call has an effect.
pub fn set_program_path(path: &str) {
    if !file_name(path).is_empty() {
        _ = STARTED_AS.set(path.to_string());
    }
}

/// Returns a shell command that runs this program with `arguments`, which must already be quoted
/// for a shell. Prefer [`CommandLine`], which quotes arguments itself.
pub fn command(arguments: &str) -> String {
    format!("{} {arguments}", CommandLine::quote(CommandLine::program()))
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}

/// Returns only the file name of `started_as` if looking that name up in `search_path` finds the
/// same file. Otherwise returns `started_as` unchanged.
fn shortest_name<'a>(started_as: &'a str, search_path: &OsStr) -> &'a str {
    let name = file_name(started_as);
    let found = which::which_in(name, Some(search_path), ".");
    let is_same = |file: &Path| {
        file.canonicalize().is_ok_and(|file| {
            Path::new(started_as)
                .canonicalize()
                .is_ok_and(|own| own == file)
        })
    };
    if found.is_ok_and(|file| is_same(&file)) {
        name
    } else {
        started_as
    }
}

/// A command line that runs this program. It displays as one line of printable text, quoted for a
/// POSIX shell.
///
/// ```
/// use squall_report::CommandLine;
///
/// let command = CommandLine::new("run").path("my scenario.yaml").option("--seed", 3);
/// assert_eq!(command.to_string(), "squall run 'my scenario.yaml' --seed 3");
/// ```
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(transparent)]
pub struct CommandLine {
    /// The unquoted arguments, without the program.
    arguments: Vec<Argument>,
}

/// A command-line argument. `Bytes` is used only for a path that is not valid UTF-8.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(untagged)]
enum Argument {
    Text(String),
    Bytes(Vec<u8>),
}

impl CommandLine {
    /// Starts a command line with a subcommand, such as `replay`, and the [`system_options`] that
    /// the project does not imply.
    pub fn new(subcommand: &str) -> CommandLine {
        let command = CommandLine { arguments: vec![] }.arg(subcommand);
        let options = system_options().iter();
        options.fold(command, |command, (name, path)| match *name {
            RUN_PROGRAMS => command.arg(run_programs_of(path)),
            _ if *name == UNPACKED_PROGRAMS || is_implied(name, path) => command,
            _ => command.arg(name).path(path),
        })
    }

    /// Returns the command that replays a saved run, a plan or an exported zip.
    pub fn replay(path: impl AsRef<Path>) -> CommandLine {
        CommandLine::new("replay").path(path)
    }

    /// Inserts the options with which an earlier process selected its system file, unless this
    /// process has its own. `options` comes from an untrusted file, so options other than
    /// `--system`, `--node-binary`, `--upgrade-binary` and `--set` are dropped.
    #[must_use]
    pub fn with_recorded_system(mut self, options: &[(String, String)]) -> CommandLine {
        if !system_options().is_empty() {
            return self;
        }
        let rest = self.arguments.split_off(self.arguments.len().min(1));
        for (name, path) in options {
            if ["--system", "--node-binary", "--upgrade-binary", "--set"].contains(&name.as_str())
                && !is_implied(name, path.as_ref())
            {
                self = self.arg(name).path(path);
            }
        }
        self.arguments.extend(rest);
        self
    }

    /// Like [`CommandLine::with_recorded_system`], with the options that `other` has.
    #[must_use]
    pub fn with_system_of(self, other: &CommandLine) -> CommandLine {
        let pairs = other.arguments.windows(2).filter_map(|pair| match pair {
            [Argument::Text(name), Argument::Text(value)] => Some((name.clone(), value.clone())),
            _ => None,
        });
        self.with_recorded_system(&pairs.collect::<Vec<_>>())
    }

    /// Appends a flag or a fixed word.
    #[must_use]
    pub fn arg(mut self, word: impl AsRef<OsStr>) -> CommandLine {
        let word = word.as_ref();
        let bytes = || Argument::Bytes(word.as_encoded_bytes().to_vec());
        self.arguments.push(
            word.to_str()
                .map_or_else(bytes, |text| Argument::Text(text.to_string())),
        );
        self
    }

    /// Appends a path. A path that starts with a dash is prefixed with `./`, so that it is not
    /// taken for an option.
    #[must_use]
    pub fn path(mut self, path: impl AsRef<Path>) -> CommandLine {
        let path = path.as_ref();
        if let Some(Argument::Text(option)) = self.arguments.get_mut(1)
            && run_programs_of(path) == **option
        {
            option.truncate(RUN_PROGRAMS.len());
        }
        if path.as_os_str().as_encoded_bytes().starts_with(b"-") {
            self.arg(Path::new(".").join(path))
        } else {
            self.arg(path)
        }
    }

    /// Appends an option and its value. A value with a leading dash is joined to the option by `=`.
    #[must_use]
    pub fn option(self, name: &str, value: impl fmt::Display) -> CommandLine {
        let value = value.to_string();
        if value.starts_with('-') {
            self.arg(format!("{name}={value}"))
        } else {
            self.arg(name).arg(value)
        }
    }

    /// Returns the unquoted word that starts this program from the current directory: its name if
    /// it is on `PATH`, otherwise its path.
    pub fn program() -> &'static str {
        static NAME: OnceLock<&str> = OnceLock::new();
        if let Some(program) = PRINTED_PROGRAM.get() {
            return program;
        }
        let Some(path) = STARTED_AS.get() else {
            return "squall";
        };
        NAME.get_or_init(|| shortest_name(path, &std::env::var_os("PATH").unwrap_or_default()))
    }

    /// Quotes one word for a POSIX shell, unless it needs no quotes.
    ///
    /// Control characters, invisible characters, repeated spaces and invalid UTF-8 would not
    /// survive being displayed and copied, so the quoted word generates them with `printf`.
    pub fn quote(word: impl AsRef<OsStr>) -> String {
        quote(word.as_ref().as_encoded_bytes())
    }
}

impl fmt::Display for CommandLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&CommandLine::quote(CommandLine::program()))?;
        self.arguments
            .iter()
            .try_for_each(|argument| match argument {
                Argument::Text(text) => write!(f, " {}", quote(text.as_bytes())),
                Argument::Bytes(bytes) => write!(f, " {}", quote(bytes)),
            })
    }
}

/// Returns whether a terminal or a browser shows `c` as itself.
fn is_visible(c: char) -> bool {
    let is_formatting = matches!(c, '\u{ad}' | '\u{feff}' | '\u{200b}'..='\u{200f}')
        || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}');
    c == ' '
        || !(c.is_control()
            || c.is_whitespace()
            || is_formatting
            || matches!(c, '\u{fffe}' | '\u{ffff}'))
}

fn quote(word: &[u8]) -> String {
    let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || b"/:@._-+,%".contains(byte);
    match std::str::from_utf8(word) {
        // shlex would also quote `,` and `%`, which are common in the values of flags.
        Ok(text) if !text.is_empty() && word.iter().all(is_plain) => text.to_string(),
        Ok(text) if text.chars().all(is_visible) && !text.contains("  ") => {
            let quoted = shlex::try_quote(text).expect("visible text has no NUL");
            quoted.into_owned()
        }
        _ => {
            // dash has no $'...'. Command substitution drops final newlines, so these come from
            // IFS, which is space, tab, newline.
            let newlines = word.iter().rev().take_while(|byte| **byte == b'\n').count();
            let mut format = String::new();
            for (i, byte) in word[..word.len() - newlines].iter().enumerate() {
                if is_plain(byte) && *byte != b'%' && (i > 0 || *byte != b'-') {
                    format.push(char::from(*byte));
                } else {
                    _ = write!(format, "\\{byte:03o}");
                }
            }
            format!("\"$(printf '{format}'){}\"", "${IFS#??}".repeat(newlines))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_back_every_quoted_word() {
        let texts = [
            "",
            "a b",
            "it's",
            "$HOME `id` \"x\" \\n",
            "a\nb",
            "end\n\n",
            "\n",
            "-\x1b[0m%s",
            "a  b",
            "é\u{202e}1",
            "~*#;&|<>(){}!",
            "^it's $5, é\\!",
        ];
        let mut words: Vec<&[u8]> = texts.iter().map(|text| text.as_bytes()).collect();
        words.push(b"\xff1");
        let quoted: Vec<String> = words.iter().map(|word| quote(word)).collect();
        assert!(
            quoted
                .iter()
                .all(|word| word.chars().all(is_visible) && !word.contains("  ")),
            "{quoted:?}"
        );
        let expected: Vec<u8> = words
            .iter()
            .flat_map(|word| [*word, b"\0"].concat())
            .collect();
        for shell in ["sh", "bash"] {
            let output = std::process::Command::new(shell)
                .arg("-c")
                .arg(format!("printf '%s\\0' {}", quoted.join(" ")))
                .output()
                .unwrap();
            assert_eq!(output.stdout, expected, "{shell}: {quoted:?}");
        }
    }

    #[test]
    fn paths_and_values_are_not_taken_for_options() {
        let command = CommandLine::new("run")
            .path("-x.yaml")
            .option("--seed", 3)
            .option("--bug", "-b");
        assert_eq!(
            command.to_string(),
            "squall run ./-x.yaml --seed 3 '--bug=-b'"
        );
        assert_eq!(
            CommandLine::replay("rep dir/runs/1").to_string(),
            "squall replay 'rep dir/runs/1'"
        );
        assert_eq!(
            serde_json::to_string(&command).unwrap(),
            r#"["run","./-x.yaml","--seed","3","--bug=-b"]"#
        );
    }

    #[test]
    fn the_bare_name_is_used_only_if_path_finds_this_program() {
        let own = std::env::current_exe().unwrap();
        let path = own.to_str().unwrap();
        assert_eq!(
            shortest_name(path, own.parent().unwrap().as_os_str()),
            file_name(path)
        );
        assert_eq!(shortest_name(path, OsStr::new("/bin")), path);
        assert_eq!(
            shortest_name("elsewhere/sh", OsStr::new("/bin")),
            "elsewhere/sh"
        );
    }
}
