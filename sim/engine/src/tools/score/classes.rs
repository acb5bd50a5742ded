//! Reads the file that assigns bugs to classes.

use crate::{Error, input};
use serde_json::{Value as Json, json};
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, as_written, serde_yaml::Value as Yaml},
    yaml::{Diagnostic, Node, SourceLocation, suggest},
};
use std::{collections::BTreeMap, path::Path};

/// The class of each bug that has one.
pub(super) type Classes = BTreeMap<String, String>;

#[derive(Clone, Debug, PartialEq)]
struct Entry {
    name: String,
    place: SourceLocation,
    class: String,
}

/// A list of mappings. Keys other than `name` and `class` are the author's notes.
#[derive(Clone, Debug, PartialEq)]
struct Document(Vec<Entry>);

fn read_entry(decoder: &mut Decoder, node: &Node) -> Option<Entry> {
    let mut fields = decoder.fields(node, "a bug")?;
    let name = fields.require(decoder, "name")?;
    let class = fields.require(decoder, "class")?;
    Some(Entry {
        name: decoder.text(name, "a bug's name")?.to_string(),
        place: name.place,
        class: decoder.text(class, "a class")?.to_string(),
    })
}

impl Value for Document {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let items = decoder.list(node, "a list of bugs")?;
        let entries = items.iter().map(|item| read_entry(decoder, item));
        entries.collect::<Option<_>>().map(Document)
    }

    fn write(&self) -> Yaml {
        let mapping = |entry: &Entry| {
            let fields = [("name", &*entry.name), ("class", &*entry.class)];
            Yaml::Mapping(
                fields
                    .into_iter()
                    .map(|(key, text)| (key.into(), text.into()))
                    .collect(),
            )
        };
        self.0.iter().map(mapping).collect()
    }

    fn form() -> String {
        "[{ name: NAME, class: CLASS }]".to_string()
    }

    fn schema(_: &Vocabulary) -> Json {
        json!({ "type": "array", "items": { "required": ["name", "class"] } })
    }
}

/// Reads the classes of the bugs named `known`.
pub(super) fn read(path: &Path, known: &[String]) -> Result<Classes, Error> {
    let known = Vec::from_iter(known.iter().map(String::as_str));
    let mut classes = Classes::new();
    let mut add = |Entry { name, place, class }| {
        let shown = squall_input::excerpt(&name).to_string();
        if !known.contains(&name.as_str()) {
            let error = Diagnostic::new(place, format!("there is no planted bug `{shown}`"));
            return Some(error.help(suggest(&name, &known)));
        }
        classes.insert(name, class)?;
        Some(Diagnostic::new(place, format!("`{shown}` is listed twice")).help("remove one entry"))
    };
    let check = |document: &mut Document| document.0.drain(..).filter_map(&mut add).collect();
    squall_scenario::parse_value_with(&path.display().to_string(), &input::read(path)?, check)?;
    Ok(classes)
}
