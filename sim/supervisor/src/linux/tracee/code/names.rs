//! Classifies functions and libraries by their names.

use super::symbols::Function;

/// The roots of Go's standard packages that servers commonly run, and of their usual frameworks.
pub(super) const GO_LIBRARIES: &str = "bufio bytes compress container context crypto encoding errors fmt \
    golang google hash internal io log maps math mime net os path reflect regexp runtime slices sort \
    strconv strings sync syscall text time type unicode vendor";

/// The namespaces of the standard libraries and common frameworks of C++ and Rust.
pub(super) const NATIVE_LIBRARIES: &str = "__gnu_cxx absl alloc antithesis_sdk boost bytes core h2 hashbrown \
    http hyper mio parking_lot parking_lot_core std tcmalloc tokio tracing_core";

/// The shared libraries whose instructions are left alone. Their callers identify a place better.
const RUNTIME_FILES: &str = "ld libasan libc libc++ libc++abi libcrypto libdl libgcc_s libjemalloc \
    libm libpthread librt libssl libstdc++ libtcmalloc libtsan libubsan libz";

/// The libraries of the virtual machines of Java and .NET. A stall in their compilers, collectors and
/// class loaders tests only them, whereas the program's own code is generated.
const VIRTUAL_MACHINE_FILES: &str = "libclrjit libcoreclr libextnet libhostfxr libhostpolicy libjava \
    libjimage libjli libjsvml libjvm libmanagement libmanagement_ext libnet libnio libverify libzip";

/// The functions through which a statically linked or inlined runtime reports its caller's error.
const RUNTIME_FUNCTIONS: &str = "_Exit _exit _int_free _int_malloc _start abort calloc exit free \
    gsignal kill malloc malloc_printerr memcpy memmove memset panic_abort panic_unwind \
    pthread_kill raise realloc rust_begin_unwind rust_panic snprintf sprintf strcat strcpy strlen \
    strncpy syscall";

/// The executables and libraries that interpret programs, without their versions.
const INTERPRETERS: &str = "beam bun deno dotnet guile java julia libpython lua luajit mono node \
    nodejs perl php pypy python ruby tclsh";

/// Returns the name of the interpreter that the file at `path` contains, if any.
pub(crate) fn interpreter_of(path: &str) -> Option<&'static str> {
    let name = path.rsplit('/').next()?;
    let is_version = |rest: &str| matches!(rest.as_bytes(), [] | [b'0'..=b'9', ..] | b".smp");
    let found = INTERPRETERS
        .split(' ')
        .find(|it| name.strip_prefix(it).is_some_and(is_version));
    found.map(|it| it.trim_start_matches("lib"))
}

pub(super) fn lists(list: &str, name: &str, separators: &[char]) -> bool {
    let root = name.split(separators).next();
    list.split(' ').any(|it| Some(it) == root)
}

pub(crate) fn is_runtime_file(name: &str) -> bool {
    lists(RUNTIME_FILES, name, &['.', '-']) || is_virtual_machine_file(name)
}

pub(crate) fn is_virtual_machine_file(name: &str) -> bool {
    lists(VIRTUAL_MACHINE_FILES, name, &['.', '-'])
}

/// The reason why a call of a function is a place for a stall.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Purpose {
    Synchronizes,
    Unlocks,
    Stores,
    Spawns,
}

impl Purpose {
    pub(super) fn of_symbol(symbol: &str) -> Option<Purpose> {
        const SYNCHRONIZING: [&str; 8] = [
            "pthread_cond_",
            "sem_",
            "cnd_",
            "condvar",
            "condition_variable",
            "4mpsc",
            "4mpmc",
            "crossbeam_channel",
        ];
        const STORING: [&str; 10] = [
            "memcpy",
            "memmove",
            "memset",
            "strcpy",
            "strncpy",
            "stpcpy",
            "strcat",
            "sprintf",
            "snprintf",
            "vsnprintf",
        ];
        let name = symbol.trim_start_matches('_').to_ascii_lowercase();
        let is_lock =
            |(at, _)| !name[..at].ends_with(['b', 'c']) && !name[at..].starts_with("locked");
        if ["pthread_create", "thrd_create"].contains(&&*name) || name.contains("_m_start_thread") {
            Some(Purpose::Spawns)
        } else if name.contains("lock") && name.match_indices("lock").any(is_lock) {
            let unlocks = name.contains("unlock") || name.contains("release");
            Some(if unlocks {
                Purpose::Unlocks
            } else {
                Purpose::Synchronizes
            })
        } else if SYNCHRONIZING.iter().any(|it| name.contains(it)) {
            Some(Purpose::Synchronizes)
        } else {
            STORING
                .iter()
                .any(|it| name.starts_with(it))
                .then_some(Purpose::Stores)
        }
    }
}

/// Returns whether `name` is that of a Rust method such as `<str>::trim` or `<*mut T>::write`. Only the
/// standard library can define those.
pub(super) fn is_of_primitive(name: &str) -> bool {
    let Some((subject, _)) = name
        .strip_prefix('<')
        .and_then(|rest| rest.split_once(">::"))
    else {
        return false;
    };
    let is_built_in = subject.starts_with(['[', '*']) || !subject.contains("::");
    is_built_in && !subject.contains(" as ")
}

impl Function {
    fn starts_with(&self, prefixes: &[&str]) -> bool {
        prefixes.iter().any(|it| self.symbol.starts_with(it))
    }

    pub(super) fn purpose(&self) -> Option<Purpose> {
        const CHANNELS: [&str; 4] = [
            "runtime.chansend",
            "runtime.chanrecv",
            "runtime.closechan",
            "runtime.select",
        ];
        const STORING: [&str; 4] = [
            "runtime.memmove",
            "runtime.typedmemmove",
            "runtime.mapassign",
            "runtime.mapdelete",
        ];
        if !self.is_go {
            Purpose::of_symbol(&self.symbol)
        } else if ["runtime.newproc", "testing.(*T).Parallel"].contains(&&*self.symbol) {
            Some(Purpose::Spawns)
        } else if self.starts_with(&["sync.(*", "internal/sync.(*"]) || self.starts_with(&CHANNELS)
        {
            Purpose::of_symbol(&self.symbol).or(Some(Purpose::Synchronizes))
        } else {
            self.starts_with(&STORING).then_some(Purpose::Stores)
        }
    }

    /// Returns whether this is part of Go's scheduler or collector, where a stall tests only Go.
    pub(crate) fn is_go_runtime(&self) -> bool {
        self.is_go && (self.symbol.starts_with("runtime.") || !self.symbol.contains('.'))
    }

    /// Returns whether the function must get no breakpoint. Go's FIPS module checksums its code.
    pub(super) fn is_off_limits(&self) -> bool {
        const PACKAGES: [&str; 5] = [
            "runtime/",
            "internal/",
            "crypto/",
            "sync.runtime_",
            "syscall.",
        ];
        const CONTAINERS: [&str; 3] = ["runtime.map", "internal/runtime/maps.", "internal/sync."];
        (self.is_go_runtime() || self.is_go && self.starts_with(&PACKAGES))
            && !self.starts_with(&CONTAINERS)
    }

    pub(super) fn is_go_switch(&self) -> bool {
        self.is_go && self.symbol == "runtime.execute"
    }

    /// Returns whether the function is written in Rust or C++.
    pub(crate) fn is_mangled(&self) -> bool {
        self.starts_with(&["_Z", "_R"])
    }

    /// Returns the function's name, or else its position in `file`.
    pub(crate) fn name_in(&self, file: &str) -> String {
        self.name()
            .unwrap_or_else(|| format!("{file}+{:#x}", self.addresses.start))
    }

    /// Returns whether the function belongs to a standard library or a common framework.
    pub(crate) fn is_library(&self) -> bool {
        if self.is_go {
            return lists(GO_LIBRARIES, &self.symbol, &['.', '/', ':']);
        }
        // Rust inlines the body of a thread into this function.
        let name = self
            .name()
            .filter(|it| !it.contains("__rust_begin_short_backtrace"));
        name.is_some_and(|name| {
            lists(NATIVE_LIBRARIES, name.trim_start_matches('<'), &[':']) || is_of_primitive(&name)
        })
    }

    /// Returns whether the cause of a crash or a wait in this function is likely to be in a caller.
    pub(super) fn is_runtime(&self) -> bool {
        let is_listed = |it: String| it.starts_with("__") || lists(RUNTIME_FUNCTIONS, &it, &[':']);
        self.is_library() || self.is_go_runtime() || self.source_name().is_some_and(is_listed)
    }

    /// Like [`Function::name`], but without the suffix of a compiler's copy, such as `.cold`.
    pub(super) fn source_name(&self) -> Option<String> {
        let name = self.name()?;
        let suffix = if self.is_go || name != self.symbol {
            " [clone"
        } else {
            "."
        };
        name.split(suffix).next().map(str::to_string)
    }

    /// Returns the demangled name, without parameters.
    pub(crate) fn name(&self) -> Option<String> {
        let rust = rustc_demangle::try_demangle(&self.symbol).ok();
        let cpp = || {
            let options = cpp_demangle::DemangleOptions::new()
                .no_params()
                .no_return_type();
            let mangled = Some(self.symbol.as_bytes()).filter(|it| it.starts_with(b"_Z"))?;
            cpp_demangle::Symbol::new(mangled)
                .ok()?
                .demangle_with_options(&options)
                .ok()
        };
        let plain = || Some(self.symbol.clone()).filter(|it| !it.is_empty());
        rust.map(|name| format!("{name:#}"))
            .or_else(cpp)
            .or_else(plain)
    }
}
