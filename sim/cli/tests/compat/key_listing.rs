//! Reads a listing of JSON keys, and compares documents with it. `.ci/api/README.md` has the format.

use serde_json::{Value, json};
use std::{collections::BTreeSet, fmt};

/// Old spellings in released listings, and the current ones. `interface` tests that they agree.
const SPELLINGS: [(&str, &str); 4] = [
    (" --keep ", " --save "),
    (" --history new.jsonl", " --nights new.jsonl"),
    (" night know ", " night mark-known "),
    (" bench world ", " bench simulator "),
];

pub struct Listing {
    pub steps: Vec<Step>,
}

/// A command's output, or a file that the command wrote.
pub struct Step {
    pub command: String,
    pub file: Option<String>,
    pub keys: Vec<Key>,
}

/// A path such as `.failures[].kinds.*.ok`, with its JSON type.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    /// Each part is `[]`, or a name with its leading dot.
    path: Vec<String>,
    kind: String,
    is_optional: bool,
}

impl Listing {
    /// Parses a listing. A step that occurs twice gets the keys of both occurrences.
    pub fn parse(text: &str) -> Listing {
        let (mut steps, mut at) = (Vec::<Step>::new(), 0);
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            if let Some(key) = line.strip_prefix("  ") {
                steps[at].keys.push(Key::parse(key));
                continue;
            }
            let file = line.strip_prefix("file ").map(str::to_string);
            let command = match file {
                Some(_) => steps[at].command.clone(),
                None => SPELLINGS
                    .iter()
                    .fold(line.to_string(), |line, (old, new)| line.replace(old, new)),
            };
            let earlier = steps
                .iter()
                .position(|it| it.command == command && it.file == file);
            at = earlier.unwrap_or_else(|| {
                // A file is read before the next command can replace it.
                let sibling = steps.iter().rposition(|it| it.command == command);
                let (at, keys) = (sibling.map_or(steps.len(), |it| it + 1), Vec::new());
                steps.insert(
                    at,
                    Step {
                        command,
                        file,
                        keys,
                    },
                );
                at
            });
        }
        Listing { steps }
    }

    /// Returns the keys in the `output` of `step` that no step of the same format lists.
    pub fn unlisted(&self, step: &Step, output: &[Value]) -> Vec<String> {
        let similar = self.steps.iter().filter(|it| it.format() == step.format());
        let listed = Vec::from_iter(similar.flat_map(|it| &it.keys));
        let mut found = keys_of(output);
        found.retain(|key| !listed.iter().any(|it| it.allows(key)));
        let is_parent = |key: &Key| {
            found
                .iter()
                .any(|it| it.path.len() > key.path.len() && it.path.starts_with(&key.path))
        };
        found
            .iter()
            .filter(|it| !is_parent(it))
            .map(Key::to_string)
            .collect()
    }
}

impl Step {
    /// Returns the name of the file, or else of the command. Steps with one format share their keys.
    pub fn format(&self) -> &str {
        match &self.file {
            Some(path) => path.rsplit('/').next().unwrap(),
            None => self.command.split(' ').nth(1).unwrap(),
        }
    }

    /// Returns the keys that this step requires, and that `output` lacks.
    pub fn missing(&self, output: &[Value]) -> Vec<String> {
        let found = keys_of(output);
        let is_missing = |key: &&Key| !key.is_optional && !found.iter().any(|it| key.matches(it));
        self.keys
            .iter()
            .filter(is_missing)
            .map(Key::to_string)
            .collect()
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.command)?;
        self.file.iter().try_for_each(|it| write!(f, "\nfile {it}"))
    }
}

impl Key {
    fn parse(line: &str) -> Key {
        let required = line.trim_end_matches(" optional");
        let (path, kind) = required.rsplit_once(' ').expect(line);
        let parts = path.replace('.', "\n.").replace("[]", "\n[]");
        Key {
            path: parts.lines().skip(1).map(str::to_string).collect(),
            kind: kind.to_string(),
            is_optional: required != line,
        }
    }

    fn starts_with(&self, found: &Key) -> bool {
        let mut pairs = self.path.iter().zip(&found.path);
        self.path.len() >= found.path.len()
            && pairs.all(|(own, other)| own == other || (own == ".*" && other != "[]"))
    }

    fn matches(&self, found: &Key) -> bool {
        self.path.len() == found.path.len()
            && self.starts_with(found)
            && (self.kind == "any" || self.kind == found.kind)
    }

    /// Returns whether `found` is this key or one that contains it. Either may be `null`.
    fn allows(&self, found: &Key) -> bool {
        self.starts_with(found)
            && (found.kind == "null"
                || match self.path.get(found.path.len()) {
                    None => self.matches(found),
                    Some(next) if next == "[]" => found.kind == "array",
                    Some(_) => found.kind == "object",
                })
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.path.concat(), self.kind)
    }
}

/// Returns the path and the type of every value in the documents.
fn keys_of(documents: &[Value]) -> BTreeSet<Key> {
    let mut pending = Vec::from_iter(documents.iter().map(|it| (Vec::new(), it)));
    let mut found = BTreeSet::new();
    while let Some((path, value)) = pending.pop() {
        let below = |part: String| [&path[..], &[part]].concat();
        let kind = match value {
            Value::Null => "null",
            Value::Bool(_) => "boolean",
            Value::Number(_) => "number",
            Value::String(_) => "string",
            Value::Array(items) => {
                pending.extend(items.iter().map(|it| (below("[]".into()), it)));
                "array"
            }
            Value::Object(entries) => {
                pending.extend(
                    entries
                        .iter()
                        .map(|(name, it)| (below(format!(".{name}")), it)),
                );
                "object"
            }
        };
        found.insert(Key {
            path,
            kind: kind.to_string(),
            is_optional: false,
        });
    }
    found
}

#[test]
fn a_missing_key_or_another_type_is_noticed() {
    let output = [json!({ "runs": [{ "kinds": { "get": { "ok": 1 } } }], "none": [] })];
    let missing = |key| Listing::parse(&format!("squall run\n  {key}")).steps[0].missing(&output);
    for key in [
        ".runs[].kinds.*.ok number",
        ".none array",
        ".rare number optional",
    ] {
        assert_eq!(missing(key), [""; 0]);
    }
    for key in [
        ".runs[].kinds.*.ok string",
        ".runs[].kinds.*.fail any",
        ".none[].ok any",
        ".runs.* any",
    ] {
        assert_eq!(missing(key), [key]);
    }
}

#[test]
fn an_unlisted_key_or_type_is_noticed() {
    let listing = Listing::parse(
        "squall run a\n  .kinds.*.ok number\n  .cause any\n  .gaps array\n\
         squall run b\n  .rare number optional\nsquall sweep\n  .bugs number\n",
    );
    let unlisted = |output| listing.unlisted(&listing.steps[0], &[output]);
    let listed = json!({ "kinds": { "a.b": { "ok": 1 }, "c": null }, "gaps": [], "rare": 1 });
    assert_eq!(unlisted(listed), [""; 0]);
    for (output, key) in [
        (json!({ "bugs": 1 }), ".bugs number"),
        (json!({ "new": [] }), ".new array"),
        (json!({ "rare": "1" }), ".rare string"),
        (json!({ "kinds": [] }), ".kinds array"),
        (json!({ "cause": { "runs": 1 } }), ".cause.runs number"),
        (json!({ "gaps": [{ "name": "" }] }), ".gaps[].name string"),
    ] {
        assert_eq!(unlisted(output), [key]);
    }
}

#[test]
fn additions_join_the_step_that_they_repeat() {
    let text = "squall a\n  .x any\nsquall b\nsquall a\n  .y any\nfile f\n  .z any\n";
    let steps = Listing::parse(text).steps.into_iter();
    assert_eq!(
        Vec::from_iter(steps.map(|it| format!("{it} {}", it.keys.len()))),
        ["squall a 2", "squall a\nfile f 1", "squall b 0"]
    );
}
