//! Looks up a container's user in its `/etc/passwd` and `/etc/group`, as Docker does.

use squall_collections::DynSort;
use squall_image::Image;
use squall_supervisor::User;

/// The users and groups of a node's root.
pub(crate) struct Accounts {
    passwd: String,
    groups: String,
    /// True if the accounts are those of an image.
    has_image: bool,
}

/// One line of either file.
struct Entry<'a> {
    name: &'a str,
    id: u32,
    /// A user's group, or a group's members.
    related: &'a str,
    home: Option<&'a str>,
}

fn entries(file: &str) -> impl Iterator<Item = Entry<'_>> {
    let lines = file
        .lines()
        .map(str::trim)
        .filter(|it| !it.starts_with('#'));
    lines.filter_map(|line| {
        let mut fields = line.split(':');
        Some(Entry {
            name: fields.next()?,
            id: fields.nth(1)?.parse().ok()?,
            related: fields.next().unwrap_or_default(),
            home: fields.nth(1).filter(|it| !it.is_empty()),
        })
    })
}

impl Accounts {
    /// Reads the accounts of an image. The host's are not used, because they differ between computers.
    pub(crate) fn of(image: Option<&Image>) -> Accounts {
        let read = |path| {
            let bytes = image.and_then(|it| it.read(path).ok()).unwrap_or_default();
            String::from_utf8_lossy(&bytes).into_owned()
        };
        Accounts {
            passwd: read("/etc/passwd"),
            groups: read("/etc/group"),
            has_image: image.is_some(),
        }
    }

    /// Returns the user that `USER[:GROUP]` describes, and its home directory. An error names the
    /// user or group that is unknown.
    pub(crate) fn find(&self, text: &str, further: &[&str]) -> Result<(User, String), String> {
        let (name, group) = text.split_once(':').unwrap_or((text, ""));
        let id = match name {
            "" if self.has_image => 0,
            "" => User::DEFAULT_ID,
            _ => self.id_of(name, &self.passwd, "user")?,
        };
        let entry = entries(&self.passwd).find(|it| it.name == name && it.id == id);
        let entry = entry.or_else(|| entries(&self.passwd).find(|it| it.id == id));
        let mut groups = Vec::new();
        let group = match (group, &entry) {
            ("", Some(user)) => {
                let has_user = |it: &Entry<'_>| it.related.split(',').any(|it| it == user.name);
                groups.extend(entries(&self.groups).filter(has_user).map(|it| it.id));
                user.related.parse().unwrap_or(0)
            }
            ("", None) if self.has_image => 0,
            ("", None) => id,
            _ => self.id_of(group, &self.groups, "group")?,
        };
        groups.extend(self.has_image.then_some(group));
        for name in further {
            groups.push(self.id_of(name, &self.groups, "group")?);
        }
        groups.dyn_sort();
        groups.dedup();
        let home = entry.and_then(|it| it.home).unwrap_or("/");
        Ok((User { id, group, groups }, home.to_string()))
    }

    fn id_of(&self, name: &str, file: &str, what: &str) -> Result<u32, String> {
        let number = name
            .parse::<i32>()
            .ok()
            .and_then(|it| u32::try_from(it).ok());
        let listed = || entries(file).find(|it| it.name == name).map(|it| it.id);
        let id = number.or_else(listed).or((name == "root").then_some(0));
        id.ok_or_else(|| {
            if self.has_image {
                format!("the image has no {what} `{name}`: write one that it has, or a number")
            } else {
                format!("without an image, the {what} `{name}` must be `root` or a number")
            }
        })
    }
}
