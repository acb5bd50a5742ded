//! The `wide` format: like `text`, with more columns in a sweep's table.

use super::{Format, text};

pub(super) const FORMAT: Format = Format {
    for_people: true,
    sweep: Some(|sweep| text::sweep(sweep, true)),
    ..Format::new("wide", "like text, with more columns")
};
