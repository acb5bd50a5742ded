//! Writes small images from the host's programs, in the format of `docker save`.

use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::{collections::BTreeMap, fs, path::Path, process::Command};
use tar::{Builder, EntryType, Header};

/// An image with one layer. Paths are absolute, and missing parents belong to root.
#[derive(Clone)]
pub struct TestImage {
    entries: BTreeMap<String, (Header, Vec<u8>)>,
    config: Value,
}

fn header(kind: EntryType, mode: u32, len: usize) -> Header {
    let mut header = Header::new_gnu();
    header.set_entry_type(kind);
    header.set_mode(mode);
    header.set_size(len as u64);
    header.set_mtime(1_600_000_000);
    header
}

impl TestImage {
    /// Returns an image with `sh`, `cat`, `sleep`, `/tmp`, and the users `root` and `app` (999).
    pub fn new() -> TestImage {
        let empty = TestImage {
            entries: BTreeMap::new(),
            config: json!({ "Env": ["PATH=/usr/local/bin:/usr/bin:/bin"] }),
        };
        empty
            .link("/bin", "usr/bin")
            .dir("/tmp", 0o1777)
            .file(
                "/etc/passwd",
                0o644,
                "root:x:0:0::/root:/bin/sh\napp:x:999:999::/home/app:/bin/sh\n",
            )
            .file("/etc/group", 0o644, "root:x:0:\napp:x:999:\n")
            .tools(&["sh", "cat", "sleep"])
    }

    /// Copies programs of the host to `/usr/bin`.
    pub fn tools(self, names: &[&str]) -> TestImage {
        names.iter().fold(self, |image, name| {
            let places = ["/usr/bin", "/bin", "/usr/sbin"].map(|dir| Path::new(dir).join(name));
            let found = places.iter().find(|it| it.exists()).expect(name);
            image.program(&format!("/usr/bin/{name}"), found)
        })
    }

    /// Copies a program to `path`, and adds its libraries.
    pub fn program(mut self, path: &str, on_host: &Path) -> TestImage {
        let listed = Command::new("ldd").arg(on_host).output().unwrap().stdout;
        for word in String::from_utf8(listed).unwrap().split_whitespace() {
            if word.starts_with('/') && !self.entries.contains_key(word) {
                self = self.file(word, 0o755, fs::read(word).unwrap());
            }
        }
        self.file(path, 0o755, fs::read(on_host).unwrap())
    }

    pub fn file(self, path: &str, mode: u32, contents: impl Into<Vec<u8>>) -> TestImage {
        let contents = contents.into();
        self.add(
            path,
            header(EntryType::Regular, mode, contents.len()),
            contents,
        )
    }

    pub fn dir(self, path: &str, mode: u32) -> TestImage {
        self.add(path, header(EntryType::Directory, mode, 0), Vec::new())
    }

    pub fn link(self, path: &str, target: &str) -> TestImage {
        let mut header = header(EntryType::Symlink, 0o777, 0);
        header.set_link_name_literal(target).unwrap();
        self.add(path, header, Vec::new())
    }

    fn add(mut self, path: &str, header: Header, contents: Vec<u8>) -> TestImage {
        self.entries.insert(path.into(), (header, contents));
        self.owner(path, 0, 0)
    }

    /// Changes the owner of an entry that has been added.
    pub fn owner(mut self, path: &str, user: u64, group: u64) -> TestImage {
        let (header, _) = self.entries.get_mut(path).expect(path);
        header.set_uid(user);
        header.set_gid(group);
        self
    }

    /// Sets a key of the configuration, such as `Cmd` or `User`.
    pub fn config(mut self, key: &str, value: Value) -> TestImage {
        self.config[key] = value;
        self
    }

    /// Writes an archive in which the image is called `name`, and returns the image's digest.
    pub fn write(&self, archive: &Path, name: &str) -> String {
        let digest = |bytes: &[u8]| format!("sha256:{}", hex::encode(Sha256::digest(bytes)));
        let mut layer = Builder::new(Vec::new());
        for (path, (header, contents)) in &self.entries {
            layer
                .append_data(&mut header.clone(), &path[1..], &contents[..])
                .unwrap();
        }
        let layer = layer.into_inner().unwrap();
        let rootfs = json!({ "type": "layers", "diff_ids": [digest(&layer)] });
        let config = json!({ "os": "linux", "architecture": "amd64", "config": self.config, "rootfs": rootfs });
        let manifest =
            json!([{ "Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"] }]);
        let [config, manifest] = [config, manifest].map(|it| it.to_string().into_bytes());
        fs::create_dir_all(archive.parent().unwrap()).unwrap();
        let mut saved = Builder::new(fs::File::create(archive).unwrap());
        for (path, bytes) in [
            ("layer.tar", &layer),
            ("config.json", &config),
            ("manifest.json", &manifest),
        ] {
            let mut header = header(EntryType::Regular, 0o644, bytes.len());
            saved.append_data(&mut header, path, &bytes[..]).unwrap();
        }
        saved.finish().unwrap();
        digest(&config)
    }
}
