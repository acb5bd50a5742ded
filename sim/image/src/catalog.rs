//! Lists the images in the output of `docker save` or in an OCI layout.

use crate::{
    config::{Document, PLATFORM},
    digest, limits,
    source::Source,
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
};

/// The annotations that name an image, in the order of preference.
const NAME_KEYS: [&str; 2] = [
    "io.containerd.image.name",
    "org.opencontainers.image.ref.name",
];

/// The media types of indexes and manifests. OCI requires readers to ignore entries of other types.
const MANIFEST_TYPES: [&str; 4] = [
    "application/vnd.oci.image.index.v1+json",
    "application/vnd.oci.image.manifest.v1+json",
    "application/vnd.docker.distribution.manifest.list.v2+json",
    "application/vnd.docker.distribution.manifest.v2+json",
];

/// The deepest nesting of indexes.
const NESTING_MAX: usize = 8;

/// One image of a source. For another platform, only the first three fields may be known.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Listed {
    pub(crate) names: Vec<String>,
    /// The digests of the indexes and the manifest that lead to the image.
    pub(crate) manifests: Vec<String>,
    pub(crate) platform: String,
    pub(crate) digest: String,
    /// The members that hold the configuration and the layers.
    pub(crate) config: String,
    pub(crate) layers: Vec<String>,
    /// The reason why the image cannot be read, although the layout is valid. It then has no platform.
    pub(crate) unavailable: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Saved {
    config: String,
    repo_tags: Option<Vec<String>>,
    layers: Option<Vec<String>>,
}

/// An index or a manifest.
#[derive(Deserialize)]
struct Manifest {
    manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Descriptor {
    digest: String,
    media_type: Option<String>,
    platform: Option<Platform>,
    annotations: Option<BTreeMap<String, String>>,
}

#[derive(Deserialize)]
struct Platform {
    os: String,
    architecture: String,
    variant: Option<String>,
}

impl Descriptor {
    fn member(&self) -> io::Result<String> {
        let digits = digest::digits(&self.digest)
            .map_err(|error| io::Error::new(io::ErrorKind::Unsupported, error))?;
        Ok(format!("blobs/sha256/{digits}"))
    }

    fn is_manifest(&self) -> bool {
        let media_type = self.media_type.as_deref();
        media_type.is_none_or(|it| MANIFEST_TYPES.contains(&it))
    }

    /// Returns the level of x86-64 that the image needs, or `None` if it is for another platform.
    fn level(&self) -> Option<&str> {
        let platform = self.platform.as_ref().filter(|it| it.name() == PLATFORM)?;
        Some(platform.variant.as_deref().unwrap_or("v1"))
    }
}

impl Platform {
    fn name(&self) -> String {
        format!("{:.20}/{:.20}", self.os, self.architecture)
    }
}

struct Reader<'a> {
    source: &'a Source,
    found: Vec<Listed>,
    /// The amounts that count against the limits.
    manifests: u64,
    bytes: u64,
}

impl Reader<'_> {
    fn parse<T: DeserializeOwned>(&mut self, member: &str) -> io::Result<T> {
        let json = self.source.document(member, &mut self.bytes)?;
        serde_json::from_slice(&json)
            .map_err(|error| io::Error::other(format!("`{member}` is malformed: {error}")))
    }

    fn add(&mut self, mut image: Listed) -> io::Result<()> {
        let json = self.source.document(&image.config, &mut self.bytes)?;
        (image.platform, image.digest) = (Document::parse(&json)?.platform(), digest::of(json));
        self.found.push(image);
        Ok(())
    }

    fn read_saved(&mut self) -> io::Result<()> {
        for saved in self.parse::<Vec<Saved>>("manifest.json")? {
            limits::MANIFESTS.charge(&mut self.manifests, 1)?;
            let image = Listed {
                names: saved.repo_tags.unwrap_or_default(),
                config: saved.config,
                layers: saved.layers.unwrap_or_default(),
                ..Listed::default()
            };
            let result = self.add(image.clone());
            self.allow_absence(result, image)?;
        }
        Ok(())
    }

    fn read_layout(&mut self, member: &str, mut image: Listed) -> io::Result<()> {
        let manifest: Manifest = self.parse(member)?;
        if let Some(config) = manifest.config {
            // A layout can also hold signatures and other artifacts.
            if config
                .media_type
                .as_ref()
                .is_some_and(|it| !it.contains(".image."))
            {
                return Ok(());
            }
            image.config = config.member()?;
            image.layers = manifest
                .layers
                .iter()
                .flatten()
                .map(Descriptor::member)
                .collect::<Result<_, _>>()?;
            return self.add(image);
        }
        if image.manifests.len() > NESTING_MAX {
            return Err(io::Error::other("the indexes are nested too deeply"));
        }
        let mut all = manifest.manifests.unwrap_or_default();
        all.retain(Descriptor::is_manifest);
        let lowest_level = all.iter().filter_map(Descriptor::level).min();
        let is_nested = !image.manifests.is_empty();
        for next in all
            .iter()
            .filter(|it| !is_nested || it.level() <= lowest_level)
        {
            limits::MANIFESTS.charge(&mut self.manifests, 1)?;
            let mut image = image.clone();
            let name = NAME_KEYS
                .iter()
                .find_map(|key| next.annotations.as_ref()?.get(*key));
            image.names.extend(name.map(|it| format!("{it:.500}")));
            image.manifests.push(next.digest.clone());
            match next
                .platform
                .as_ref()
                .map(Platform::name)
                .filter(|it| it != PLATFORM)
            {
                Some(platform) => self.found.push(Listed { platform, ..image }),
                None => self.read_entry(next, image)?,
            }
        }
        Ok(())
    }

    fn read_entry(&mut self, entry: &Descriptor, image: Listed) -> io::Result<()> {
        let result = entry
            .member()
            .and_then(|it| self.read_layout(&it, image.clone()));
        self.allow_absence(result, image)
    }

    /// Lists an image that could not be read. A source may lack its blobs, or use another hash for
    /// them, which matters only if that image is chosen.
    fn allow_absence(&mut self, result: io::Result<()>, mut image: Listed) -> io::Result<()> {
        use io::ErrorKind::{NotFound, Unsupported};
        match result {
            Err(error) if matches!(error.kind(), NotFound | Unsupported) => {
                image.unavailable = Some(error.to_string());
                self.found.push(image);
                Ok(())
            }
            result => result,
        }
    }
}

pub(crate) fn read(source: &Source) -> io::Result<Vec<Listed>> {
    let has = |member| {
        !source
            .open(member)
            .is_err_and(|it| it.kind() == io::ErrorKind::NotFound)
    };
    let mut reader = Reader {
        source,
        found: Vec::new(),
        manifests: 0,
        bytes: 0,
    };
    if has("manifest.json") {
        reader.read_saved()?;
        // The index of a newer Docker adds digests and platforms, but it may be incomplete.
        _ = reader.read_layout("index.json", Listed::default());
    } else if has("index.json") {
        reader.read_layout("index.json", Listed::default())?;
    } else {
        return Err(io::Error::other(
            "it has neither `manifest.json` nor `index.json`. Use an OCI layout or the output of `docker save`, not that of `docker export`",
        ));
    }
    Ok(reader.found)
}

/// Lists the names of `images` for an error message.
pub(crate) fn describe<'a>(images: impl Iterator<Item = &'a Listed>) -> String {
    let names = images
        .map(|it| it.names.first().unwrap_or(&it.digest))
        .filter(|it| !it.is_empty());
    Vec::from_iter(
        BTreeSet::from_iter(names)
            .iter()
            .map(|it| format!("`{it}`")),
    )
    .join(", ")
}

/// Returns the only one of `images` that can run.
pub(crate) fn choose<'a>(images: impl Iterator<Item = &'a Listed>) -> io::Result<&'a Listed> {
    let (usable, others): (Vec<_>, Vec<_>) = images.partition(|it| it.platform == PLATFORM);
    Err(io::Error::other(match (usable.first(), others.first()) {
        (Some(first), _) if usable.iter().all(|it| it.digest == first.digest) => return Ok(first),
        (Some(_), _) => format!(
            "it has several images. Add `:NAME` to its path, with one of {}",
            describe(usable.into_iter())
        ),
        (None, _) if let Some(reason) = others.iter().find_map(|it| it.unavailable.as_ref()) => {
            reason.clone()
        }
        (None, Some(other)) => format!(
            "it is for {}, but Squall runs only {PLATFORM}. Build or pull it with `--platform {PLATFORM}`",
            other.platform
        ),
        (None, None) => "it contains no image".into(),
    }))
}
