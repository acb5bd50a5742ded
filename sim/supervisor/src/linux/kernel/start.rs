//! The start of the first process of a program or a command.

use super::{
    clock::Clock,
    commands::{Command, Commands},
    family::Member,
    init::{INIT, Init},
    input::Input,
    output::Output,
    preemption::Preemption,
    process::UserProcess,
    segments::Segments,
    settings::Settings,
    state::{Kernel, lock, random_bytes},
    streams::Streams,
    thread::{Thread, Wait},
    timing::Timing,
};
use crate::{
    linux::{
        credentials::Credentials,
        end::End,
        fs::{FileSystem, Locks, Outside},
        objects::{Device, Edges, FileTable, Network, Object, Pipe, SignalBoard, TimerFds},
        tracee::{Cpu, Launch, TracedThread, check_cpu_level, sdk_environment},
    },
    program::{CommandRequest, DATA_DIR, OutputFn, OutputStream, Program},
    script::SCRIPT_PATH,
};
use nix::errno::Errno;
use squall_machine::{HostEvent, Process, SimDisk};
use std::{
    collections::{BTreeMap, VecDeque},
    ffi::CString,
    fmt::Display,
    sync::Arc,
    task::Context,
};
use tokio::sync::mpsc::UnboundedReceiver;

const DEFAULT_ENV: [(&str, &str); 4] = [
    ("HOME", DATA_DIR),
    ("PATH", "/usr/bin:/bin"),
    ("TMPDIR", DATA_DIR),
    ("TZ", "UTC"),
];

fn cannot_start(program: &Program, reason: impl Display) -> End {
    End::Unsupported(format!(
        "cannot start {}: {reason}",
        program.executable.display()
    ))
}

fn cannot_mount(program: &Program, errno: Errno) -> End {
    cannot_start(
        program,
        format_args!("cannot mount its volumes ({})", errno.desc()),
    )
}

/// Starts the real process. Also returns its main thread.
fn launch(
    program: &Program,
    fs: &mut FileSystem,
    random: [u8; 16],
    is_test: bool,
) -> Result<(UserProcess, TracedThread), End> {
    let (container, has_image) = (&program.container, program.container.image.is_some());
    let user = Credentials::of(&container.user);
    fs.install(&container.files)
        .map_err(|reason| cannot_start(program, reason))?;
    let dir = match (&program.project, &container.workdir) {
        (Some(project), _) => format!("{DATA_DIR}/{}", project.workdir),
        (None, Some(dir)) => dir.clone(),
        (None, None) => if has_image { "/" } else { DATA_DIR }.to_string(),
    };
    let cannot_enter = |errno: Errno| {
        cannot_start(
            program,
            format_args!("cannot enter {dir} ({})", errno.desc()),
        )
    };
    let dir = fs.canonical(&user, "/", &dir).map_err(cannot_enter)?;
    let working_dir = fs.open_dir(&dir, true).map_err(cannot_enter)?;
    let entry = fs
        .entry(program, &dir)
        .map_err(|reason| cannot_start(program, reason))?;
    let mut env = BTreeMap::new();
    if !has_image {
        env.extend(DEFAULT_ENV);
        env.extend(entry.is_interpreter().then_some(("PATH", SCRIPT_PATH)));
    }
    env.extend(
        program
            .env
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str())),
    );
    sdk_environment::add_defaults(&mut env);
    let c_string = |text: &str| {
        CString::new(text)
            .map_err(|_| cannot_start(program, format_args!("{text:?} contains a zero byte")))
    };
    let args = entry
        .args
        .iter()
        .chain(&program.args)
        .map(|arg| c_string(arg));
    let env = env
        .iter()
        .map(|(name, value)| c_string(&format!("{name}={value}")));
    let mut env = env.collect::<Result<Vec<_>, _>>()?;
    if is_test {
        fs.outside.hook_python(&entry.path, &mut env);
    }
    fs.outside.sdk_paths.add(&env);
    let command = if has_image && !fs.outside.layout.command.contains('/') {
        &entry.path
    } else {
        &fs.outside.layout.command
    };
    let launch = Launch {
        name: &program.executable.to_string_lossy(),
        executable: &entry.file,
        args: args.collect::<Result<_, _>>()?,
        env,
        ignored_signals: 0,
        credentials: user.clone(),
        random,
        open_loader: &|name| fs.open_loader(&user, name),
        will_run: true,
    };
    let (tracee, main) = launch.start_as(command)?;
    Ok((UserProcess::first(tracee, entry.path, working_dir), main))
}

/// Returns the settings of the first thread. In an image, it is named after the command, which may
/// be a link or a script.
fn first_settings(program: &Program, first: &UserProcess, cpus: u32) -> Settings {
    let name = match program.container.image {
        Some(_) => program.executable.to_string_lossy(),
        None => first.executable.as_str().into(),
    };
    Settings::first(&name, cpus, Credentials::of(&program.container.user))
}

impl Kernel {
    /// Starts `program` as the simulated process `process`, which must be the current one.
    pub(crate) fn start(
        program: &Program,
        process: Arc<Process>,
        input: Option<UnboundedReceiver<Vec<u8>>>,
        on_line: OutputFn,
        is_test: bool,
    ) -> Result<Kernel, End> {
        let failed = |error: std::io::Error| cannot_start(program, error);
        if !(1..=64).contains(&program.cpus) {
            let reason = format!("it must have 1 to 64 CPUs, not {}", program.cpus);
            return Err(cannot_start(program, reason));
        }
        check_cpu_level(program.cpu_level).map_err(|reason| cannot_start(program, reason))?;
        let clock = program
            .date
            .map_or(Some(Clock::default()), Clock::starting_at);
        let clock =
            clock.ok_or_else(|| cannot_start(program, "its date must be from 1970 to 2199"))?;
        let wakeups = Arc::default();
        let (stdin, input) = match input {
            None => (Object::Device(Device::Null), None),
            Some(source) => {
                let [reader, writer] = Pipe::pair(&Edges::new(&wakeups));
                (Object::Pipe(reader), Some(Input::new(source, writer)))
            }
        };
        let streams = Streams::new(&process);
        let disk = SimDisk::current();
        disk.set_guarantees(program.disk).map_err(failed)?;
        disk.allocate_whole_blocks().map_err(failed)?;
        let net = Network::new(program);
        let outside = Outside::new(program, &process, net.ip());
        let mut entropy = streams.entropy(&process);
        let random = random_bytes(&mut entropy, 16).as_chunks().0[0];
        let mut fs = FileSystem::new(&disk, outside).map_err(|it| cannot_mount(program, it))?;
        let (mut first, main) = launch(program, &mut fs, random, is_test)?;
        let settings = first_settings(program, &first, program.cpus);
        let init = Init::of(&program.container, &process, streams.earlier_programs);
        let (pid, parent) = init.first_and_parent();
        first.signals.harmless = if pid == INIT { u64::MAX } else { 0 };
        let mut kernel = Kernel {
            processes: BTreeMap::from([(pid, first)]),
            family: BTreeMap::from([(pid, Member::new(parent, pid, pid))]),
            last_thread_id: init.last_id(),
            init,
            host_name: (program.container.host_name.clone()).unwrap_or_else(|| process.host_name()),
            killed: VecDeque::new(),
            is_stopping: false,
            pid,
            threads: vec![Thread::new(pid, pid, main, settings)],
            current: 0,
            cpus: program.cpus,
            cpu: Cpu::of(program),
            clock,
            timing: Timing::new(streams.threads(&process)),
            computed: 0,
            preemption: Preemption::new(streams.preemption(&process)),
            entropy,
            streams,
            signal_board: SignalBoard::new(Edges::new(&wakeups)),
            files: FileTable::default(),
            fs,
            locks: Locks::default(),
            io_contexts: BTreeMap::new(),
            segments: Segments::default(),
            mappings: Arc::default(),
            net,
            timer_fds: TimerFds::default(),
            output: Output::new(process.clone(), on_line, input.is_some()),
            input,
            sdk_lines: BTreeMap::new(),
            sdk_prefixes: BTreeMap::new(),
            blame: None,
            commands: Commands::default(),
            wakeups,
            process,
        };
        kernel.listen_to_host();
        kernel.clock.synchronize();
        kernel.load(stdin);
        Ok(kernel)
    }

    /// Gives the newest process, which must be the current one, its descriptors and its start time.
    fn load(&mut self, stdin: Object) {
        for (object, flags) in [
            (stdin, libc::O_RDONLY),
            (Object::Output(OutputStream::Stdout), libc::O_WRONLY),
            (Object::Output(OutputStream::Stderr), libc::O_WRONLY),
        ] {
            self.open(object, flags).expect("all descriptors are free");
        }
        self.own_member().started = self.clock.now();
        let started = self.clock.after(self.timing.start_delay());
        let main = self.threads.last_mut().expect("a process has a thread");
        main.wait = Some(Wait::delay(started));
    }

    /// Starts the requested commands, and kills those whose caller has stopped waiting.
    pub(crate) fn receive_commands(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        while let Some(request) = self.commands.next_request(cx) {
            self.start_command(request)?;
        }
        for (first, command) in &mut self.commands.running {
            if command.caller.poll_closed(cx).is_ready() {
                self.killed.push_back(*first);
            }
        }
        Ok(())
    }

    fn start_command(&mut self, request: CommandRequest) -> Result<(), End> {
        let program = &request.program;
        let outside = Outside::new(program, &self.process, self.net.ip());
        let fs = FileSystem::new(&SimDisk::current(), outside);
        let mut fs = fs.map_err(|it| cannot_mount(program, it))?;
        let random = self.random_bytes(16).as_chunks().0[0];
        let (mut first, main) = launch(program, &mut fs, random, false)?;
        self.last_thread_id += 1;
        let (pid, parent) = (self.last_thread_id, self.init.operator().pid);
        let settings = first_settings(program, &first, self.cpus);
        (first.is_main, first.command) = (false, Some(pid));
        self.processes.insert(pid, first);
        self.family.insert(pid, Member::new(parent, pid, pid));
        self.threads.push(Thread::new(pid, pid, main, settings));
        let mut output = Output::new(self.process.clone(), request.on_output, false);
        output.secrets = crate::secrets::secrets_of(program);
        let command = Command {
            outside: fs.outside,
            output,
            exit: None,
            traffic: request.traffic,
            unavailable: request.unavailable,
            caller: request.exit,
        };
        self.commands.running.insert(pid, command);
        self.enter(pid);
        self.load(Object::Device(Device::Null));
        Ok(())
    }

    fn listen_to_host(&self) {
        // Avoid a reference cycle: the mappings hold files, which hold the process, which holds
        // this listener.
        let (mappings, wakeups) = (Arc::downgrade(&self.mappings), self.wakeups.clone());
        let process = Arc::downgrade(&self.process);
        self.process.on_host_event(move |event| {
            let Some(mappings) = mappings.upgrade() else {
                return;
            };
            let result = match event {
                HostEvent::BeforeEnd | HostEvent::BeforePause | HostEvent::BeforeDiskDamage => {
                    lock(&mappings).write_back_all()
                }
                HostEvent::AfterDiskDamage => lock(&mappings).reload_all(),
                _ => return wakeups.task.wake(),
            };
            if let (Err(error), Some(process)) = (result, process.upgrade()) {
                End::of_mapping(error).exit_or_abort(&process);
            }
        });
    }
}
