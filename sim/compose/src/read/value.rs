//! The values of Compose files after substitution, and the rules by which they merge.

use super::{files::clean, variables::Variables};
use squall_input::{
    escape, excerpt,
    secrets::{Secrets, find_in_text},
};
use squall_scenario::{
    split_tag,
    yaml::{Kind, Node},
};
use std::{collections::BTreeSet, fmt::Display, path::PathBuf, rc::Rc, time::Duration};

/// A Compose file, with the surroundings in which it is read.
pub(crate) struct Origin {
    pub(crate) file: PathBuf,
    /// The directory that relative paths start from.
    pub(crate) dir: PathBuf,
    pub(crate) variables: Variables,
}

#[derive(Clone)]
pub(super) enum Data {
    Null,
    Text(String),
    List(Vec<Value>),
    Map(Vec<Value>),
}

/// The effect of a value on the same key of an earlier file.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Merge {
    Combine,
    Replace,
    Remove,
}

/// A value with its location.
#[derive(Clone)]
pub(crate) struct Value {
    /// The key of the value, or of the list that contains it.
    pub(crate) key: String,
    pub(super) data: Data,
    /// The text before substitution.
    pub(crate) written: Option<String>,
    pub(super) merge: Merge,
    pub(crate) origin: Rc<Origin>,
    line: usize,
}

impl Value {
    pub(super) fn of(
        node: &Node,
        key: &str,
        line: usize,
        origin: &Rc<Origin>,
    ) -> Result<Value, String> {
        let (tag, node) = split_tag(node);
        let mut value = Value {
            key: key.to_string(),
            written: None,
            data: Data::Null,
            merge: Merge::Combine,
            origin: origin.clone(),
            line,
        };
        value.merge = match tag {
            None | Some("str" | "int" | "float" | "bool" | "null" | "seq" | "map") => {
                Merge::Combine
            }
            Some("override") => Merge::Replace,
            Some("reset") => {
                return Ok(Value {
                    merge: Merge::Remove,
                    ..value
                });
            }
            Some(_) => {
                return Err(
                    value.error("unknown tag: use `!reset` or `!override`, or quote the text")
                );
            }
        };
        value.data = match &node.kind {
            Kind::Scalar(_) if node.is_null() && tag != Some("str") => Data::Null,
            Kind::Scalar(text) => {
                value.written = Some(text.clone());
                Data::Text(
                    origin
                        .variables
                        .substitute(text)
                        .map_err(|it| value.error(it))?,
                )
            }
            Kind::List(items) => {
                let items = items
                    .iter()
                    .map(|it| Value::of(it, key, it.place.line, origin));
                Data::List(items.collect::<Result<_, _>>()?)
            }
            Kind::Map(entries) => {
                let (mut all, mut names) = (Vec::new(), BTreeSet::new());
                for (key, node) in entries {
                    let Kind::Scalar(name) = &key.kind else {
                        return Err(
                            value.error("a key must be text: quote a value that starts with `{`")
                        );
                    };
                    let entry = Value::of(node, name, key.place.line, origin)?;
                    if !names.insert(name) {
                        return Err(entry.problem("appears twice: remove one"));
                    }
                    all.push(entry);
                }
                Data::Map(all)
            }
        };
        Ok(value)
    }

    /// Returns another value at the same location.
    pub(super) fn derive(&self, key: &str, data: Data) -> Value {
        Value {
            key: key.to_string(),
            written: None,
            data,
            merge: Merge::Combine,
            origin: self.origin.clone(),
            line: self.line,
        }
    }

    /// Returns `message` with the file and the line before it.
    pub(crate) fn error(&self, message: impl Display) -> String {
        escape(&format!(
            "{}:{}: {message}",
            self.origin.file.display(),
            self.line
        ))
        .into_owned()
    }

    /// Like [`error`](Self::error), with the key as the subject of the message.
    pub(crate) fn problem(&self, predicate: impl Display) -> String {
        self.error(format!("`{}` {predicate}", excerpt(&self.key)))
    }

    /// Returns the error for a value of the wrong form. It quotes the value, without its secrets.
    pub(crate) fn expected(&self, form: &str) -> String {
        match self.as_text() {
            Some(text) => {
                let shown = Secrets::of_values(&find_in_text(text)).hide(text);
                self.problem(format!("must be {form}, found `{}`", excerpt(&shown)))
            }
            None => self.problem(format!("must be {form}")),
        }
    }

    pub(crate) fn is_null(&self) -> bool {
        matches!(self.data, Data::Null)
    }

    pub(crate) fn as_text(&self) -> Option<&str> {
        if let Data::Text(text) = &self.data {
            Some(text)
        } else {
            None
        }
    }

    pub(crate) fn text(&self) -> Result<&str, String> {
        self.as_text()
            .ok_or_else(|| self.problem("must be text: quote it if it contains `: ` or brackets"))
    }

    pub(crate) fn number(&self) -> Result<u32, String> {
        self.text()?
            .parse()
            .map_err(|_| self.expected("a whole number"))
    }

    pub(crate) fn duration(&self) -> Result<Duration, String> {
        match self.text()? {
            "0" => Ok(Duration::ZERO),
            text => squall_input::units::duration(text)
                .map_err(|_| self.expected("a time such as `1m30s`")),
        }
    }

    /// Returns the path on the host that this value names.
    pub(crate) fn path(&self) -> Result<PathBuf, String> {
        let text = self.text()?;
        Ok(clean(
            &match (text.strip_prefix('~'), std::env::home_dir()) {
                (Some(rest), Some(home)) => home.join(rest.trim_start_matches('/')),
                _ => self.origin.dir.join(text),
            },
        ))
    }

    /// Returns the entries of a mapping.
    pub(crate) fn entries(&self) -> Result<&[Value], String> {
        match &self.data {
            Data::Map(entries) => Ok(entries),
            Data::Null => Ok(&[]),
            Data::Text(_) | Data::List(_) => {
                Err(self.problem("must be a mapping: check the indentation"))
            }
        }
    }

    /// Returns the items of a list. Any other value is a list of one.
    pub(crate) fn items(&self) -> &[Value] {
        match &self.data {
            Data::List(items) => items,
            Data::Null => &[],
            Data::Text(_) | Data::Map(_) => std::slice::from_ref(self),
        }
    }

    /// Returns the value of a key, even if it is null.
    pub(crate) fn entry(&self, key: &str) -> Option<&Value> {
        self.entries().ok()?.iter().find(|it| it.key == key)
    }

    /// Returns the value at a path such as `deploy.replicas`, unless it is null.
    pub(crate) fn get(&self, path: &str) -> Option<&Value> {
        path.split('.')
            .try_fold(self, Value::entry)
            .filter(|it| !it.is_null())
    }

    pub(crate) fn required(&self, key: &str) -> Result<&Value, String> {
        self.get(key)
            .ok_or_else(|| self.problem(format!("needs the key `{key}`")))
    }

    pub(crate) fn text_at(&self, path: &str) -> Result<Option<&str>, String> {
        Ok(self
            .get(path)
            .map(Value::text)
            .transpose()?
            .filter(|it| !it.is_empty()))
    }

    pub(crate) fn items_at(&self, path: &str) -> &[Value] {
        self.get(path).map_or(&[], Value::items)
    }

    pub(crate) fn entries_at(&self, path: &str) -> Result<&[Value], String> {
        self.get(path).map_or(Ok(&[]), Value::entries)
    }

    pub(crate) fn flag_at(&self, path: &str, default: bool) -> Result<bool, String> {
        let Some(value) = self.get(path) else {
            return Ok(default);
        };
        match value.text()?.to_lowercase().as_str() {
            "true" | "yes" | "y" | "on" => Ok(true),
            "false" | "no" | "n" | "off" => Ok(false),
            _ => Err(value.expected("true or false")),
        }
    }

    pub(super) fn entries_mut(&mut self) -> &mut [Value] {
        if let Data::Map(entries) = &mut self.data {
            entries
        } else {
            &mut []
        }
    }

    pub(super) fn entry_mut(&mut self, key: &str) -> Option<&mut Value> {
        self.entries_mut().iter_mut().find(|it| it.key == key)
    }

    /// Applies the value of a later file. Mappings are merged, and lists are joined.
    pub(super) fn apply(&mut self, mut later: Value) {
        match (&mut self.data, &mut later.data) {
            _ if later.merge != Merge::Combine => *self = later,
            (_, Data::Null) => {}
            (Data::List(items), Data::List(more)) => items.append(more),
            (Data::Map(entries), Data::Map(more)) => {
                more.drain(..).for_each(|it| it.add_to(entries))
            }
            _ => *self = later,
        }
    }

    /// Adds this entry to a mapping, or applies it to the one with the same key.
    pub(super) fn add_to(self, entries: &mut Vec<Value>) {
        match entries.iter_mut().find(|it| it.key == self.key) {
            Some(earlier) => earlier.apply(self),
            None => entries.push(self),
        }
    }

    /// Removes the values that have the tag `!reset`.
    pub(super) fn prune(&mut self) {
        if let Data::List(all) | Data::Map(all) = &mut self.data {
            all.retain(|it| it.merge != Merge::Remove);
            all.iter_mut().for_each(Value::prune);
        }
    }
}
