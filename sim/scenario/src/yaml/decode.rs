//! Decodes the YAML tree without serde, so that every error is found and reported with its
//! position.

use super::{
    Alias, Diagnostic, Kind, Node, SourceLocation,
    hints::{closest, is_same_word, is_synonym, lookalike, meant, quoted, suggest},
};
use squall_collections::DynSort;
use squall_input::excerpt;
use std::collections::{BTreeMap, BTreeSet};

/// The placeholder at the start of each error message that [`invalid`] creates. [`name_keys`] later
/// replaces the placeholder with the name of the YAML key.
const UNNAMED: &str = "the value";

/// Creates the error "the value must be `what`, found ..." for `node`. `what` describes a valid
/// value, for example "a duration such as 250ms".
pub(crate) fn invalid(node: &Node, what: &str) -> Diagnostic {
    let found = match &node.kind {
        _ if node.is_empty() => "no value".to_string(),
        Kind::Scalar(text) if text.is_empty() => "empty text".to_string(),
        Kind::Scalar(text) => format!("`{}`", excerpt(text)),
        Kind::List(_) => "a list".to_string(),
        Kind::Map(_) => "a mapping".to_string(),
    };
    Diagnostic::new(
        node.place,
        format!("{UNNAMED} must be {what}, found {found}"),
    )
    .maybe_help(node.as_text().and_then(lookalike))
}

/// Inserts the name of the offending key into each error that [`invalid`] created. A decoding
/// function sees only the value, so the key is looked up by the error's position.
pub(crate) fn name_keys(errors: &mut [Diagnostic], tree: &Node) {
    let mut owners = BTreeMap::new();
    collect_owners(tree, None, &mut owners);
    for error in errors {
        if let Some(rest) = error.message.strip_prefix(UNNAMED)
            && let Some(owner) = owners.get(&error.position())
        {
            let prefix = if owner.is_item { "each item of " } else { "" };
            error.message = format!("{prefix}`{}`{rest}", excerpt(owner.key));
        }
    }
}

/// The key that a value belongs to.
#[derive(Clone, Copy)]
struct Owner<'n> {
    key: &'n str,
    /// Whether the value is an item of the key's list.
    is_item: bool,
}

/// Records the owner of `node` and of each value in it, by line and column.
fn collect_owners<'n>(
    node: &'n Node,
    owner: Option<Owner<'n>>,
    owners: &mut BTreeMap<(usize, usize), Owner<'n>>,
) {
    if let Some(owner) = owner {
        owners
            .entry((node.place.line, node.place.column))
            .or_insert(owner);
    }
    match &node.kind {
        Kind::Scalar(_) => {}
        Kind::List(items) => {
            let owner = owner.map(|owner| Owner {
                is_item: true,
                ..owner
            });
            for item in items {
                collect_owners(item, owner, owners);
            }
        }
        Kind::Map(entries) => {
            for (key, value) in entries {
                let owner = key.as_text().map(|key| Owner {
                    key,
                    is_item: false,
                });
                // An empty value is positioned at its key, as is the mapping that starts with that
                // key.
                if let Some(owner) = owner.filter(|_| value.is_empty()) {
                    owners.insert((value.place.line, value.place.column), owner);
                }
                collect_owners(value, owner, owners);
            }
        }
    }
}

/// Decodes values from the tree and collects all errors. The scope `S` defines which names are
/// valid.
#[derive(Default)]
pub struct Decoder<S> {
    /// The errors found so far.
    pub mistakes: Vec<Diagnostic>,
    /// The key whose value is being decoded.
    pub(crate) key: &'static str,
    /// The scope that defines which names, such as those of workloads and bugs, are valid.
    pub(crate) scope: S,
}

impl<S> Decoder<S> {
    /// Records an error. Always returns `None`, so that a decoding function can write `return
    /// decoder.error(...)`.
    pub fn error<T>(&mut self, error: Diagnostic) -> Option<T> {
        self.mistakes.push(error);
        None
    }

    /// Returns the text of a scalar node. For a list or a mapping, records an error that says that
    /// the value must be `what`, for example "a duration such as 250ms".
    pub fn text<'n>(&mut self, node: &'n Node, what: &str) -> Option<&'n str> {
        node.as_text().or_else(|| self.error(invalid(node, what)))
    }

    /// Decodes a scalar with `read`, and records an error if that returns `None`.
    pub fn scalar<T>(
        &mut self,
        node: &Node,
        what: &str,
        read: impl FnOnce(&str) -> Option<T>,
    ) -> Option<T> {
        read(self.text(node, what)?).or_else(|| self.error(invalid(node, what)))
    }

    /// Decodes a scalar with `read`. If `read` fails, records an error that says that the value
    /// must be `what`. The string that `read` failed with is shown as advice on how to fix the
    /// value, unless it is empty.
    pub(crate) fn parsed<T>(
        &mut self,
        node: &Node,
        what: &str,
        read: impl FnOnce(&str) -> Result<T, String>,
    ) -> Option<T> {
        match read(self.text(node, what)?) {
            Ok(value) => Some(value),
            Err(hint) => {
                let error = invalid(node, what);
                let has_hint = error.help.is_none() && !hint.is_empty() && !node.is_empty();
                self.error(error.maybe_help(has_hint.then(|| excerpt_of_hint(&hint))))
            }
        }
    }

    /// Looks up the node's text in `words` and returns the paired value, or records an error.
    /// Letter case is ignored, and `_` matches `-`.
    pub fn word<T: Copy>(&mut self, node: &Node, what: &str, words: &[(&str, T)]) -> Option<T> {
        let text = self.text(node, what)?;
        let exact = words.iter().find(|(word, _)| *word == text);
        if let Some((_, value)) =
            exact.or_else(|| words.iter().find(|(word, _)| is_same_word(word, text)))
        {
            return Some(*value);
        }
        let names: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
        self.error(invalid(node, what).help(suggest(text, &names)))
    }

    /// Decodes a boolean: `true`, `yes`, `on`, `false`, `no` or `off`, in any letter case.
    pub fn flag(&mut self, node: &Node) -> Option<bool> {
        self.scalar(node, "true or false", boolean)
    }

    /// Returns the items of a list. Null is an empty list.
    pub fn list<'n>(&mut self, node: &'n Node, what: &str) -> Option<&'n [Node]> {
        let help = match &node.kind {
            Kind::List(items) => return Some(items),
            _ if node.is_null() => return Some(&[]),
            Kind::Map(entries) if entries.is_empty() => "write `[]` for an empty list".to_string(),
            Kind::Scalar(text) if text.eq_ignore_ascii_case("none") => {
                "write `[]` for an empty list".to_string()
            }
            Kind::Scalar(text) => {
                lookalike(text).unwrap_or_else(|| format!("write `[{}]`", excerpt(text)))
            }
            Kind::Map(_) => "start each item with `- `, or put the items in `[ ]`".to_string(),
        };
        self.error(Diagnostic::new(node.place, format!("{what} must be a list")).help(help))
    }

    /// Returns the items of a list, treating null as an empty list. For any other value, records an
    /// error that names the key that is being decoded.
    pub fn items<'n>(&mut self, node: &'n Node) -> Option<&'n [Node]> {
        let what = format!("`{}`", self.key);
        self.list(node, &what)
    }

    /// Returns the fields of a mapping. Null is an empty mapping, and a duplicate key is an error.
    pub fn fields<'n>(&mut self, node: &'n Node, what: &'static str) -> Option<Fields<'n>> {
        let entries = match &node.kind {
            Kind::Map(entries) => &entries[..],
            _ if node.is_null() => &[],
            Kind::Scalar(_) | Kind::List(_) => {
                let is_word = |text: &str| {
                    text.len() < 40
                        && text
                            .bytes()
                            .all(|byte| byte.is_ascii_lowercase() || byte == b'-')
                };
                let help = node.as_text().and_then(|text| match what {
                    "a workload" if is_word(text) => Some(format!("write `{text}: {{}}`")),
                    _ if text.contains(':') => Some("put a space after the colon".to_string()),
                    _ => lookalike(text),
                });
                return self.error(
                    Diagnostic::new(
                        node.place,
                        format!("{what} must be a mapping of keys to values"),
                    )
                    .maybe_help(help),
                );
            }
        };
        let mut fields = Fields {
            what,
            place: node.place,
            left: Vec::new(),
            known: Vec::new(),
            taken: Vec::new(),
            aliases: Vec::new(),
        };
        let mut seen = BTreeSet::new();
        for (key, value) in entries {
            match key.as_text() {
                Some(name) if seen.insert(name) => fields.left.push(Entry {
                    name,
                    place: key.place,
                    value,
                }),
                Some(name) => {
                    let error =
                        Diagnostic::new(key.place, format!("duplicate key `{}`", excerpt(name)));
                    self.mistakes.push(error.help(
                        "remove the duplicate; if this key starts a new list item, \
                         put `- ` before it",
                    ));
                }
                None => self.mistakes.push(Diagnostic::new(
                    key.place,
                    "a key must be text, not a list or a mapping",
                )),
            }
        }
        Some(fields)
    }
}

/// Parses a boolean word, such as `true` or `off`.
pub(super) fn boolean(text: &str) -> Option<bool> {
    let is_one_of = |words: [&str; 3]| words.iter().any(|word| word.eq_ignore_ascii_case(text));
    is_one_of(["true", "yes", "on"])
        .then_some(true)
        .or(is_one_of(["false", "no", "off"]).then_some(false))
}

/// Truncates an error's help text if it exceeds 300 bytes, as it can when it quotes a long value.
fn excerpt_of_hint(hint: &str) -> String {
    if hint.len() > 300 {
        excerpt(hint)
    } else {
        hint.to_string()
    }
}

/// A YAML mapping that is being decoded. Each known key is taken (removed) from it, and
/// [`Fields::finish`] reports the remaining keys as unknown.
pub struct Fields<'n> {
    what: &'static str,
    pub(crate) place: SourceLocation,
    left: Vec<Entry<'n>>,
    known: Vec<&'static str>,
    taken: Vec<(&'static str, SourceLocation)>,
    aliases: Vec<Alias>,
}

/// A key of a mapping, with its value.
#[derive(Clone, Copy)]
struct Entry<'n> {
    name: &'n str,
    /// The location of the key.
    place: SourceLocation,
    value: &'n Node,
}

impl<'n> Fields<'n> {
    /// Lets the mapping use either the current or the old name of a renamed key. Call this before
    /// reading the key, and pass the old name ([`Alias::original`]) to the other methods.
    ///
    /// If the mapping has both names, reports an error at the later one.
    pub fn alias<S>(&mut self, decoder: &mut Decoder<S>, alias: Alias) {
        self.aliases.push(alias);
        let Alias { original, standard } = alias;
        let index = |key: &str| self.left.iter().position(|entry| entry.name == key);
        if let Some(old) = index(original)
            && let Some(current) = index(standard)
        {
            let place = self.left.remove(old.max(current)).place;
            let message = format!(
                "{} cannot have both `{standard}` and `{original}`",
                self.what
            );
            let help = format!("`{original}` is the old name of `{standard}`: remove it");
            decoder
                .mistakes
                .push(Diagnostic::new(place, message).help(help));
        }
    }

    /// Returns the current name of `key` if the key has been renamed, and otherwise `key` itself.
    fn standard<'k>(&self, key: &'k str) -> &'k str {
        let alias = self.aliases.iter().find(|alias| alias.original == key);
        alias.map_or(key, |alias| alias.standard)
    }

    /// Returns the index of `key`, under its old or current name, among the remaining entries.
    fn index_of(&self, key: &str) -> Option<usize> {
        let spellings = [key, self.standard(key)];
        self.left
            .iter()
            .position(|entry| spellings.contains(&entry.name))
    }

    /// Returns the name, old or current, under which `key` appears in the mapping. Call this before
    /// the key is removed with [`Fields::take`].
    pub(crate) fn spelling(&self, key: &'static str) -> &'static str {
        match self.index_of(key) {
            Some(index) if self.left[index].name == key => key,
            _ => self.standard(key),
        }
    }

    /// Suggests which of `keys` was meant by the unknown key `name`. If `name` resembles the old
    /// name of a renamed key, suggests the current name.
    fn suggestion(&self, name: &str, keys: &[&str]) -> Option<String> {
        meant(name, keys).or_else(|| {
            let is_close = |alias: &&Alias| {
                keys.contains(&alias.standard) && closest(name, &[alias.original]).is_some()
            };
            let alias = self.aliases.iter().find(is_close)?;
            Some(format!("did you mean `{}`?", alias.standard))
        })
    }

    /// Removes `key` from the mapping and returns its value, or `None` if the key is absent.
    pub fn take(&mut self, key: &'static str) -> Option<&'n Node> {
        self.known.push(self.standard(key));
        let at = self.index_of(key)?;
        let node = self.left.remove(at).value;
        self.taken.push((key, node.place));
        Some(node)
    }

    /// Removes `key` from the mapping and returns its value. Returns `None` if the key is absent or
    /// its value is `~` or `null`.
    pub fn optional(&mut self, key: &'static str) -> Option<&'n Node> {
        let node = self.take(key)?;
        if node.is_explicit_null() {
            self.taken.pop();
            return None;
        }
        Some(node)
    }

    /// Returns the keys that have been read from the mapping so far, with the locations of their
    /// values.
    pub fn taken(&self) -> &[(&'static str, SourceLocation)] {
        &self.taken
    }

    /// Removes an optional key that appears only in plan files, and returns its value. The key is
    /// never suggested as the correction of an unknown key.
    pub fn take_plan_only(&mut self, key: &'static str) -> Option<&'n Node> {
        let found = self.optional(key);
        self.known.pop();
        found
    }

    /// Returns a key's value without removing the key from the mapping.
    pub fn peek(&self, key: &str) -> Option<&'n Node> {
        self.index_of(key).map(|index| self.left[index].value)
    }

    /// Removes `key` from the mapping and returns its value. Records an error if the key is
    /// missing.
    pub fn require<S>(&mut self, decoder: &mut Decoder<S>, key: &'static str) -> Option<&'n Node> {
        let standard = self.standard(key);
        match self.take(key) {
            Some(node) => Some(node),
            // If a similar key is present, report it as a misspelling instead.
            None => match self.left.iter().position(|entry| {
                closest(entry.name, &[standard, key]).is_some()
                    || (matches!(key, "target" | "for") && is_synonym(entry.name, key))
            }) {
                Some(at) => {
                    let Entry { name, place, .. } = self.left.remove(at);
                    decoder.error(
                        self.unknown(name, place)
                            .maybe_help(self.suggestion(name, &[standard])),
                    )
                }
                None => decoder.error(Diagnostic::new(
                    self.place,
                    format!("{} needs the key `{standard}`", self.what),
                )),
            },
        }
    }

    /// Removes and returns the entry for whichever one of `keys` the mapping has. Records an error
    /// if the mapping has none of them, or more than one.
    pub fn one_of<S>(
        &mut self,
        decoder: &mut Decoder<S>,
        keys: &[&'static str],
    ) -> Option<(&'static str, &'n Node)> {
        struct Found<'n> {
            key: &'static str,
            entry: Entry<'n>,
        }
        let mut found = Vec::new();
        for &key in keys {
            let entry = self.index_of(key).map(|index| self.left[index]);
            // This also records an absent key as known.
            self.take(key);
            found.extend(entry.map(|entry| Found { key, entry }));
        }
        found.dyn_sort_by_key(|found| (found.entry.place.line, found.entry.place.column));
        match &found[..] {
            [only] => Some((only.key, only.entry.value)),
            [] => decoder.error(self.missing(keys)),
            [first, second, ..] => decoder.error(Diagnostic::new(
                second.entry.place,
                format!(
                    "{} cannot have both `{}` and `{}`",
                    self.what, first.entry.name, second.entry.name
                ),
            )),
        }
    }

    fn missing(&self, keys: &[&str]) -> Diagnostic {
        let keys: &[&str] = &keys
            .iter()
            .map(|key| self.standard(key))
            .collect::<Vec<_>>();
        let mut diagnostic = Diagnostic::new(
            self.place,
            format!("{} needs one of the keys {}", self.what, quoted(keys)),
        );
        // Point at an unknown key, which is probably a misspelling of one of `keys`.
        if let Some(entry) = self.left.first() {
            diagnostic.place = entry.place;
        }
        for entry in &self.left {
            if let Some(help) = self.suggestion(entry.name, keys) {
                diagnostic.place = entry.place;
                diagnostic.help = Some(help);
                break;
            }
        }
        // Listings show a nested kind as `clock-jump`, but a scenario must write `clock: { jump:
        // ... }`.
        let group = |name: &str| {
            Some(*keys.iter().find(|key| {
                name.strip_prefix(**key)
                    .is_some_and(|rest| rest.starts_with('-'))
            })?)
        };
        if let Some(entry) = self.left.iter().find(|entry| group(entry.name).is_some())
            && let Some(key) = group(entry.name)
            && !keys.contains(&entry.name)
        {
            let nested = &entry.name[key.len() + 1..];
            diagnostic.place = entry.place;
            diagnostic.help = Some(format!("write `{key}: {{ {nested}: ... }}`"));
        }
        diagnostic
    }

    /// Removes a key for which an error has already been recorded, so that it is not also reported
    /// as unknown.
    pub fn discard(&mut self, key: &str) {
        self.left.retain(|entry| entry.name != key);
    }

    /// Returns the first key that has not been read from the mapping yet, and its location.
    pub fn first_remaining(&self) -> Option<(&'n str, SourceLocation)> {
        self.left.first().map(|entry| (entry.name, entry.place))
    }

    /// Records an unknown-key error for each key that has not been read from the mapping.
    pub fn finish<S>(self, decoder: &mut Decoder<S>) {
        for Entry { name, place, .. } in &self.left {
            let help = match *name {
                "anchors" | "defaults" | "definitions" | "templates" | "common" | "vars"
                    if self.what == "a scenario" =>
                {
                    format!(
                        "to define YAML anchors here, rename the key to `x-{name}`: top-level \
                         keys that start with `x-` are ignored"
                    )
                }
                _ if name.starts_with(|c: char| c.is_ascii_digit()) => {
                    "inside `{ }` a comma ends the value: write numbers without commas, such as \
                     `1.5` or `1_500`"
                        .to_string()
                }
                _ => {
                    match self.taken.iter().find(|(_, value)| {
                        value.column == place.column && value.line + 1 == place.line
                    }) {
                        // An empty value is positioned at its key, so this is an empty key with the
                        // same indentation on the line above.
                        Some((above, _)) if self.suggestion(name, &self.known).is_none() => {
                            let above = self.standard(above);
                            format!("if this key belongs under `{above}`, indent it further")
                        }
                        _ => self
                            .suggestion(name, &self.known)
                            .unwrap_or_else(|| suggest(name, &self.known)),
                    }
                }
            };
            decoder.mistakes.push(self.unknown(name, *place).help(help));
        }
    }

    fn unknown(&self, name: &str, place: SourceLocation) -> Diagnostic {
        Diagnostic::new(
            place,
            format!("{} has no key `{}`", self.what, excerpt(name)),
        )
    }
}
