//! File operations, compiled against both `squall_host` and std or tokio.

use super::{super::Transcript, fs, tokio_fs};
use std::{
    io::{self, Read, Seek, SeekFrom, Write},
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};
use tokio::io::{AsyncReadExt, AsyncSeekExt, AsyncWriteExt};

/// One example of each kind of path in the directory tree that [`fresh_tree`] creates.
const PATHS: [&str; 12] = [
    "file",
    "empty",
    "full",
    "full/file",
    "full/sub",
    "new",
    "full/new",
    "new/new",
    "file/new",
    "full/../file",
    "new/../file",
    "empty/",
];

fn fresh_tree(root: &Path) -> PathBuf {
    let dir = root.join("tree");
    if fs::exists(&dir).unwrap() {
        fs::remove_dir_all(&dir).unwrap();
    }
    fs::create_dir_all(dir.join("full/sub")).unwrap();
    fs::create_dir(dir.join("empty")).unwrap();
    fs::write(dir.join("file"), "outer").unwrap();
    fs::write(dir.join("full/file"), "inner").unwrap();
    dir
}

/// Returns the names and contents of everything below `dir`.
fn listing(dir: &Path) -> String {
    let describe = |entry: fs::DirEntry| {
        if entry.metadata().unwrap().is_dir() {
            format!("{:?}[{}]", entry.file_name(), listing(&entry.path()))
        } else {
            format!(
                "{:?}={:?}",
                entry.file_name(),
                fs::read_to_string(entry.path()).unwrap()
            )
        }
    };
    let mut entries: Vec<String> = fs::read_dir(dir)
        .unwrap()
        .map(|entry| describe(entry.unwrap()))
        .collect();
    entries.sort();
    entries.join(" ")
}

/// A runner that makes each file system call in a new directory tree, and records the call's result
/// and effects.
struct Trials<'t> {
    root: &'t Path,
    dir: PathBuf,
    pristine: String,
    transcript: Transcript,
}

impl Trials<'_> {
    fn run<T: std::fmt::Debug>(&mut self, call: String, act: impl FnOnce(&Path) -> io::Result<T>) {
        let result = act(&self.dir);
        let after = listing(&self.dir);
        let changed = (after != self.pristine).then_some(after);
        if changed.is_some() {
            fresh_tree(self.root);
        }
        self.transcript
            .note(format!("{call} -> {changed:?}"), result);
    }
}

fn operations_on_every_kind_of_path(root: &Path) -> Transcript {
    let dir = fresh_tree(root);
    let mut trials = Trials {
        root,
        pristine: listing(&dir),
        dir,
        transcript: Transcript::default(),
    };
    for path in PATHS.into_iter().chain(["file/"]) {
        trials.run(format!("create_dir {path}"), |dir| {
            fs::create_dir(dir.join(path))
        });
        trials.run(format!("create_dir_all {path}"), |dir| {
            fs::create_dir_all(dir.join(path))
        });
        trials.run(format!("remove_dir {path}"), |dir| {
            fs::remove_dir(dir.join(path))
        });
        trials.run(format!("remove_dir_all {path}"), |dir| {
            fs::remove_dir_all(dir.join(path))
        });
        trials.run(format!("remove_file {path}"), |dir| {
            fs::remove_file(dir.join(path))
        });
        trials.run(format!("read {path}"), |dir| fs::read(dir.join(path)));
        trials.run(format!("read_dir {path}"), |dir| {
            fs::read_dir(dir.join(path)).map(Iterator::count)
        });
        trials.run(format!("exists {path}"), |dir| fs::exists(dir.join(path)));
        trials.run(format!("metadata {path}"), |dir| {
            fs::metadata(dir.join(path)).map(|found| found.is_dir())
        });
    }
    for from in PATHS {
        trials.run(format!("write {from}"), |dir| {
            fs::write(dir.join(from), "x")
        });
        trials.run(format!("copy {from}"), |dir| {
            fs::copy(dir.join(from), dir.join("copy"))
        });
        for to in &PATHS[..PATHS.len() - 3] {
            // With two bad paths, either error is right.
            if from != "new/../file" {
                trials.run(format!("rename {from} {to}"), |dir| {
                    fs::rename(dir.join(from), dir.join(to))
                });
            }
        }
    }
    for (path, bits) in ["file", "new", "empty"]
        .into_iter()
        .flat_map(|path| (0..64).map(move |bits| (path, bits)))
    {
        trials.run(format!("open {path} with options {bits:06b}"), |dir| {
            let on = |bit: u8| bits >> bit & 1 == 1;
            let mut options = fs::OpenOptions::new();
            options
                .read(on(0))
                .write(on(1))
                .append(on(2))
                .truncate(on(3))
                .create(on(4))
                .create_new(on(5));
            let mut file = options.open(dir.join(path))?;
            let results = [
                file.read(&mut [0; 2]),
                file.write(b"W"),
                file.write_at(b"A", 0),
                file.set_len(7).map(|()| 0),
            ];
            Ok(results.map(|result| result.map_err(|error| error.raw_os_error())))
        });
    }
    trials
        .transcript
        .note("open the empty path", fs::File::open("").map(drop));
    trials
        .transcript
        .note("create the empty path", fs::create_dir_all(""));
    trials.transcript
}

fn clones_share_their_position(dir: &Path) -> io::Result<()> {
    let mut file = fs::File::create_new(dir.join("cloned"))?;
    let (mut clone, mut reopened) = (file.try_clone()?, fs::File::open(dir.join("cloned"))?);
    file.write_all(b"one ")?;
    clone.write_all(b"two ")?;
    (&file).write_all(b"three")?;
    assert_eq!(
        (clone.stream_position()?, reopened.stream_position()?),
        (13, 0)
    );
    clone.seek(SeekFrom::Start(4))?;
    assert_eq!(io::read_to_string(&file)?, "two three");
    Ok(())
}

fn open_handles_follow_renames(dir: &Path) -> io::Result<()> {
    let (handle, mut inner, outer) = (
        fs::File::open(dir.join("full"))?,
        fs::File::create(dir.join("full/file"))?,
        fs::File::open(dir.join("file"))?,
    );
    fs::rename(dir.join("full"), dir.join("moved"))?;
    inner.write_all(b"later")?;
    handle.sync_all()?;
    fs::rename(dir.join("moved/file"), dir.join("file"))?;
    assert_eq!(
        (
            fs::read_to_string(dir.join("file"))?,
            io::read_to_string(outer)?
        ),
        ("later".into(), "outer".into())
    );
    fs::remove_file(dir.join("file"))?;
    inner.write_all(b" still")?;
    assert_eq!(inner.metadata()?.len(), 11);
    Ok(())
}

fn seeking_and_appending(dir: &Path, transcript: &mut Transcript) -> io::Result<()> {
    let path = dir.join("sought");
    let mut file = fs::File::create_new(&path)?;
    file.write_all(b"0123456789")?;
    for to in [
        SeekFrom::End(-11),
        SeekFrom::End(-3),
        SeekFrom::Current(-8),
        SeekFrom::Start(u64::MAX),
        SeekFrom::Current(5),
    ] {
        transcript.note(format!("seek {to:?}"), file.seek(to));
    }
    transcript.note("read past the end", file.read(&mut [0; 4]));
    transcript.note(
        "empty write past the end",
        file.write(b"").and_then(|_| fs::read(&path)),
    );
    transcript.note(
        "write past the end",
        file.write(b"x").and_then(|_| fs::read(&path)),
    );
    transcript.note(
        "position after truncating",
        file.set_len(2).and_then(|()| file.stream_position()),
    );
    transcript.note(
        "read_exact_at past the end",
        file.read_exact_at(&mut [0; 4], 0),
    );
    let mut appender = fs::OpenOptions::new().read(true).append(true).open(&path)?;
    transcript.note("position of a new appender", appender.stream_position());
    transcript.note(
        "position after an empty append",
        appender.write(b"").and_then(|_| appender.stream_position()),
    );
    file.write_all_at(b"abc", 2)?;
    transcript.note(
        "position after an append",
        appender
            .write(b"!")
            .and_then(|_| appender.stream_position()),
    );
    transcript.note("contents", fs::read(&path));
    Ok(())
}

async fn asynchronous_files(dir: &Path) -> io::Result<()> {
    tokio_fs::create_dir(dir.join("staging")).await?;
    let mut file = tokio_fs::OpenOptions::new()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(dir.join("staging/file"))
        .await?;
    let mut clone = file.try_clone().await?;
    file.write_all(b"hello world").await?;
    file.sync_all().await?;
    assert_eq!(clone.seek(SeekFrom::Current(-5)).await?, 6);
    let mut text = String::new();
    file.read_to_string(&mut text).await?;
    assert_eq!(text, "world");
    tokio_fs::rename(dir.join("staging"), dir.join("final")).await?;
    assert_eq!(
        tokio_fs::copy(dir.join("final/file"), dir.join("final/copy")).await?,
        11
    );
    tokio_fs::remove_dir_all(dir.join("final")).await
}

pub async fn observe(root: &Path) -> Transcript {
    let mut transcript = operations_on_every_kind_of_path(root);
    let dir = fresh_tree(root);
    clones_share_their_position(&dir).unwrap();
    open_handles_follow_renames(&dir).unwrap();
    seeking_and_appending(&dir, &mut transcript).unwrap();
    asynchronous_files(&dir).await.unwrap();
    transcript
}
