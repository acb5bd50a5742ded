//! Reads `ports` and `expose`.

use super::remarks::Remarks;
use crate::read::Value;

/// A TCP port of a service.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Port {
    pub(super) target: u16,
    /// The port on localhost, if it is fixed.
    pub(super) published: Option<u16>,
}

/// Returns the TCP ports of a service, in the order of the file.
pub(super) fn of(service: &Value, remarks: &mut Remarks) -> Result<Vec<Port>, String> {
    let mut all = Vec::new();
    for item in service
        .items_at("ports")
        .iter()
        .chain(service.items_at("expose"))
    {
        let (target, published, protocol) = match item.as_text() {
            Some(text) => {
                let (text, protocol) = text.split_once('/').unwrap_or((text, "tcp"));
                let (rest, target) = text.rsplit_once(':').unwrap_or(("", text));
                (target, rest.rsplit(':').next(), protocol)
            }
            None => (
                item.required("target")?.text()?,
                item.text_at("published")?,
                item.text_at("protocol")?.unwrap_or("tcp"),
            ),
        };
        let invalid =
            || item.expected("ports from 1 to 65535, as in `8080:80` or `9000-9002:9000-9002/tcp`");
        let targets = range(target).ok_or_else(invalid)?;
        let published = match published {
            None | Some("" | "0") => Vec::new(),
            Some(text) => range(text)
                .filter(|it| [1, it.len()].contains(&targets.len()))
                .ok_or_else(invalid)?,
        };
        match protocol.to_lowercase().as_str() {
            "tcp" => all.extend(targets.into_iter().enumerate().map(|(index, target)| Port {
                target,
                published: published.get(index).copied(),
            })),
            other @ ("udp" | "sctp") => {
                remarks.ignore(&format!("{}/{other}", item.key), &service.key)
            }
            _ => return Err(invalid()),
        }
    }
    Ok(all)
}

fn range(text: &str) -> Option<Vec<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let (first, last) = (first.parse::<u16>().ok()?, last.parse::<u16>().ok()?);
    (1..=last)
        .contains(&first)
        .then(|| (first..=last).collect())
}
