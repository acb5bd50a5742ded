//! Writes values as Python and as JSON. No text of a user becomes code.

use serde_json::Value as Json;

/// The width from which a list or a call gets a line for each item.
const WIDTH: usize = 120;

/// Joins `items` between two brackets.
fn group(open: &str, items: Vec<String>, close: &str) -> String {
    let line = format!("{open}{}{close}", items.join(", "));
    if line.len() <= WIDTH && !line.contains('\n') {
        return line;
    }
    let lines = items.iter().map(|it| it.replace('\n', "\n    "));
    let lines = String::from_iter(lines.map(|it| format!("    {it},\n")));
    format!("{open}\n{lines}{close}")
}

/// Returns the Python form of a value. A string has no line break, and is ASCII.
pub(super) fn literal(value: &Json) -> String {
    match value {
        Json::Null => "None".into(),
        Json::Bool(true) => "True".into(),
        Json::Bool(false) => "False".into(),
        Json::Number(number) => number.to_string(),
        Json::String(_) => String::from_iter(value.to_string().chars().map(|it| match it {
            ' '..='~' => it.to_string(),
            _ => format!("\\U{:08x}", u32::from(it)),
        })),
        Json::Array(items) => group("[", items.iter().map(literal).collect(), "]"),
        Json::Object(_) => mapping(value, literal),
    }
}

fn mapping(object: &Json, write: fn(&Json) -> String) -> String {
    let entries = object.as_object().into_iter().flatten();
    let entry = |(key, it): (&String, _)| format!("{}: {}", literal(&key[..].into()), write(it));
    group("{", entries.map(entry).collect(), "}")
}

/// Calls `class` with the fields of `object`: the `positional` ones, and the others unless they are empty.
fn construct(class: &str, positional: &[&str], object: &Json) -> String {
    let write = |name: &str| match name {
        "program" | "prepare" => program(&object[name]),
        _ => literal(&object[name]),
    };
    let is_empty = |it: &Json| ["None", "\"\"", "[]", "{}"].contains(&&*literal(it));
    let fields = object.as_object().into_iter().flatten();
    let named = fields.filter(|(name, it)| !positional.contains(&&name[..]) && !is_empty(it));
    let named = named.map(|(name, _)| format!("{name}={}", write(name)));
    let arguments = positional.iter().map(|it| write(it)).chain(named);
    group(&format!("{class}("), arguments.collect(), ")")
}

fn program(object: &Json) -> String {
    construct("Program", &["executable", "args"], object)
}

pub(super) fn nodes(list: &Json) -> String {
    let nodes = list.as_array().into_iter().flatten();
    let nodes = nodes.map(|it| construct("Node", &["name", "program"], it));
    group("[", nodes.collect(), "]")
}

pub(super) fn programs(object: &Json) -> String {
    mapping(object, program)
}

/// Returns a pattern in the syntax of Python, which writes named groups differently.
pub(super) fn pattern(source: &str) -> String {
    source.replace("(?<", "(?P<").replace("\\z", "\\Z")
}

/// Returns `object` as JSON, with a line for each field and for each item of its lists.
pub(super) fn document(object: &Json) -> String {
    let fields = object.as_object().into_iter().flatten().map(|(name, it)| {
        let items = it.as_array().filter(|it| it.iter().any(Json::is_object));
        let items = items.map(|it| Vec::from_iter(it.iter().map(Json::to_string)));
        let value = items.map_or(it.to_string(), |it| {
            format!("[\n  {}\n ]", it.join(",\n  "))
        });
        format!(" \"{name}\": {value}")
    });
    format!("{{\n{}\n}}\n", Vec::from_iter(fields).join(",\n"))
}

/// Returns `text` as an indented block of Markdown, which no content can end.
pub(super) fn quoted_block(text: &str) -> String {
    let line = |it: &str| format!("\n    {}", it.replace(char::is_control, " ").trim_end());
    let block = String::from_iter(text.lines().map(line));
    if text.is_empty() { block } else { block + "\n" }
}

/// Calls `each` with every value in `tree` and the key under which it is.
pub(super) fn visit<'j>(tree: &'j Json, each: &mut dyn FnMut(&'j str, &'j Json)) {
    let items = tree.as_array().into_iter().flatten().map(|it| ("", it));
    let fields = tree.as_object().into_iter().flatten();
    for (key, value) in items.chain(fields.map(|(key, it)| (&key[..], it))) {
        each(key, value);
        visit(value, each);
    }
}
