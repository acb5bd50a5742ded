//! Finds the keys that accept a name or a pattern in the JSON schema of a scenario or a system file.

use crate::support::{expect_exit, squall};
use regex_lite::Regex;
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

/// Texts that no list of keywords has. A key that accepts one takes a name, a path or a pattern.
const FREE_TEXTS: [&str; 4] = ["zz", "/zz", "GET /zz", "write zz"];

const NODE: &str = "n63";

/// A key, with the key of the mapping that has it. Lists, and the keys that a user chooses, are skipped.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    parent: String,
    name: String,
}

impl Key {
    pub fn parse(text: &str) -> Key {
        let (parent, name) = text.split_once('.').unwrap();
        Key {
            parent: parent.to_string(),
            name: name.to_string(),
        }
    }

    fn child(&self, name: &str) -> Key {
        Key {
            parent: self.name.clone(),
            name: name.to_string(),
        }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.parent, self.name)
    }
}

/// The keys of one schema that accept text.
#[derive(Default)]
pub struct TextKeys {
    /// The class of each. Keys with one name and description are one key of a shared type, and so are
    /// those of one name that accept only nodes.
    classes: BTreeMap<Key, String>,
    /// All keys, whatever they accept.
    known: BTreeSet<Key>,
    visited: BTreeSet<(String, Key)>,
    patterns: BTreeMap<String, Regex>,
}

impl TextKeys {
    /// Reads the schema of a `system` or a `scenario`.
    pub fn of(file: &str) -> TextKeys {
        let arguments = ["schema", "--system-file"];
        let arguments = &arguments[..1 + usize::from(file == "system")];
        let printed = expect_exit(&squall(&std::env::temp_dir(), arguments), 0);
        let root: Value = serde_json::from_str(&printed).unwrap();
        let mut keys = TextKeys::default();
        keys.visit(&root, &root, &Key::default(), "");
        keys
    }

    pub fn class_of(&self, key: &Key) -> Option<&String> {
        self.classes.get(key)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&Key, &String)> {
        self.classes.iter()
    }

    /// Returns the key of the entry `name` in the value of `key`.
    pub fn below(&self, key: &Key, name: &str) -> Key {
        let child = Some(key.child(name)).filter(|child| self.known.contains(child));
        child.unwrap_or_else(|| key.clone())
    }

    fn accepts(&mut self, schema: &Value, text: &str) -> bool {
        schema["pattern"].as_str().is_none_or(|pattern| {
            let compiled = self.patterns.entry(pattern.to_string());
            let compiled = compiled.or_insert_with(|| Regex::new(pattern).unwrap());
            compiled.is_match(text)
        })
    }

    fn visit(&mut self, root: &Value, schema: &Value, key: &Key, about: &str) {
        if let Some(reference) = schema["$ref"].as_str() {
            if self.visited.insert((reference.to_string(), key.clone())) {
                self.visit(root, root.pointer(&reference[1..]).unwrap(), key, about);
            }
            return;
        }
        let types = &schema["type"];
        let is_text = types == "string"
            || types
                .as_array()
                .is_some_and(|all| all.contains(&"string".into()));
        if is_text && schema.get("enum").is_none() {
            if FREE_TEXTS.iter().any(|text| self.accepts(schema, text)) {
                self.classes
                    .insert(key.clone(), format!("{}: {about}", key.name));
            } else if self.accepts(schema, NODE) {
                self.classes
                    .entry(key.clone())
                    .or_insert_with(|| key.name.clone());
            }
        }
        let lists = ["anyOf", "oneOf", "allOf"].map(|word| schema[word].as_array());
        let singles =
            ["then", "else", "items", "additionalProperties"].map(|word| schema.get(word));
        let by_pattern = schema["patternProperties"].as_object().into_iter();
        let parts = lists.into_iter().flatten().flatten();
        let parts = parts.chain(singles.into_iter().flatten());
        for part in parts.chain(by_pattern.flat_map(|all| all.values())) {
            self.visit(root, part, key, about);
        }
        for (name, property) in schema["properties"].as_object().into_iter().flatten() {
            if property.get("deprecated").is_none() {
                self.known.insert(key.child(name));
                let about = property["description"].as_str().unwrap_or_default();
                self.visit(root, property, &key.child(name), about);
            }
        }
    }
}
