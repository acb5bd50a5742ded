//! Tests `docs/cluster/api-coverage.md` against the protobuf descriptors and real traffic.
//!
//! A proxy in front of each node decodes what the workloads send. To find out whether a checker
//! reads a field, the proxy changes that field, and the run must then have a violation. Each section
//! of the page lists exactly the items that fail its test.

mod api;
mod proxy;
mod runs;

use api::{add_fields, corrupt, enum_value_name, message_of, services, short_name};
use prost_reflect::{FieldDescriptor, MethodDescriptor};
use proxy::Direction;
use runs::{is_noticed, is_sent};
use std::collections::BTreeSet;

const PAGE: &str = "docs/cluster/api-coverage.md";

/// Asserts that the section `heading` of the page gives the number of covered items, and lists
/// exactly the others. A name that ends in `*` matches all items that start with it.
fn assert_section(heading: &str, items: impl IntoIterator<Item = (String, bool)>) {
    let page =
        std::fs::read_to_string(format!("{}/../../{PAGE}", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let section = page
        .split("\n## ")
        .find(|section| section.starts_with(heading));
    let section = section.unwrap_or_else(|| panic!("{PAGE} has no section `{heading}`"));
    let mut exceptions = Vec::new();
    for row in section.lines().filter(|line| line.starts_with("| `")) {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        assert!(
            !cells[2].is_empty(),
            "this row of {PAGE} needs a reason: {row}"
        );
        exceptions.extend(cells[1].split('`').skip(1).step_by(2));
    }
    let items: BTreeSet<(String, bool)> = items.into_iter().collect();
    let matches = |exception: &str, name: &str| {
        exception
            .strip_suffix('*')
            .map_or(exception == name, |prefix| name.starts_with(prefix))
    };
    let mut errors = Vec::new();
    for (name, is_covered) in &items {
        match (
            is_covered,
            exceptions.iter().any(|exception| matches(exception, name)),
        ) {
            (false, false) => errors.push(format!(
                "`{name}` is not covered: cover it, or list it with a reason"
            )),
            (true, true) => errors.push(format!("`{name}` is covered: remove it from the list")),
            _ => {}
        }
    }
    let unknown = exceptions
        .iter()
        .filter(|exception| !items.iter().any(|(name, _)| matches(exception, name)));
    errors.extend(
        unknown.map(|exception| format!("`{exception}` is not an item of this section: remove it")),
    );
    let score = format!(
        "**{} of {}**",
        items.iter().filter(|(_, is_covered)| *is_covered).count(),
        items.len()
    );
    if !section.contains(&score) {
        errors.push(format!("the section must state {score}"));
    }
    assert!(
        errors.is_empty(),
        "{PAGE}, section `{heading}`:\n{}",
        errors.join("\n")
    );
}

fn methods() -> Vec<MethodDescriptor> {
    services()
        .flat_map(|service| service.methods().collect::<Vec<_>>())
        .collect()
}

/// Returns the fields of the requests or responses of the selected methods that workloads call.
fn fields(direction: Direction, select: fn(&MethodDescriptor) -> bool) -> Vec<FieldDescriptor> {
    let mut fields = Vec::new();
    for method in methods()
        .iter()
        .filter(|method| select(method) && is_sent(&short_name(method.full_name())))
    {
        add_fields(&message_of(method, direction), &mut fields);
    }
    fields
}

fn with_evidence(name: String) -> (String, bool) {
    let is_covered = is_sent(&name);
    (name, is_covered)
}

#[test]
#[ignore = "slow; CI runs it"]
fn workloads_call_every_method() {
    assert_section(
        "Methods",
        methods()
            .iter()
            .map(|method| with_evidence(short_name(method.full_name()))),
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn workloads_set_every_request_field() {
    let mut names = Vec::new();
    for field in fields(Direction::Request, |_| true) {
        names.push(short_name(field.full_name()));
        if let Some(values) = field.kind().as_enum() {
            names.extend(
                values
                    .values()
                    .filter_map(|value| enum_value_name(&field, value.number())),
            );
        }
    }
    assert_section("Request fields", names.into_iter().map(with_evidence));
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_checkers_notice_each_ignored_kv_request_field() {
    let fields = fields(Direction::Request, |method| {
        method.parent_service().name() == "KV"
    });
    let evidence = |field: &FieldDescriptor| {
        is_noticed(Direction::Request, field, |message, field, _| {
            message.clear_field(field)
        })
    };
    assert_section(
        "Effects of KV request fields",
        fields
            .iter()
            .map(|field| (short_name(field.full_name()), evidence(field))),
    );
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_checkers_notice_each_wrong_response_field() {
    let fields = fields(Direction::Response, |_| true);
    let evidence = |field: &FieldDescriptor| is_noticed(Direction::Response, field, corrupt);
    assert_section(
        "Response fields",
        fields
            .iter()
            .map(|field| (short_name(field.full_name()), evidence(field))),
    );
}
