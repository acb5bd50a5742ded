//! Chooses the values that logs and reports hide. Generated files contain no value in any case.

use crate::read::Project;

/// The length from which any value from outside the Compose files is hidden. Shorter ones, such as
/// `info` or `5432`, occur in ordinary output.
const LEN_MIN: usize = 8;

/// The length of the shortest credential that is hidden. A shorter one is a word such as `test`.
const CREDENTIAL_LEN_MIN: usize = 6;

/// The last words of names whose values are hidden even if they are short or in a Compose file.
const CREDENTIALS: [&str; 8] = [
    "AUTH", "KEY", "PASS", "PASSWD", "PASSWORD", "_PWD", "SECRET", "TOKEN",
];

/// Returns the part of a variable's value to hide. `is_external` is false if a Compose file has it.
pub(crate) fn hidden_part<'v>(
    project: &Project,
    name: &str,
    value: &'v str,
    is_external: bool,
) -> Option<&'v str> {
    let name = name.to_uppercase();
    let is_hidden =
        (is_external && value.len() >= LEN_MIN) || CREDENTIALS.iter().any(|it| name.ends_with(it));
    let part = password(value)
        .or(is_hidden.then_some(value))
        .filter(|it| it.len() >= CREDENTIAL_LEN_MIN)?;
    // Hiding a value such as `password`, or an image's name, would only garble the logs.
    let services = project
        .root
        .entries_at("services")
        .unwrap_or_default()
        .iter();
    let public =
        services.flat_map(|it| [Some(it.key.as_str()), it.text_at("image").ok().flatten()]);
    let mut public = public
        .flatten()
        .chain([name.as_str(), &project.name])
        .chain(CREDENTIALS);
    (!public.any(|it| it.to_lowercase().contains(&part.to_lowercase()))).then_some(part)
}

fn password(url: &str) -> Option<&str> {
    let (user, _) = url.split_once("://")?.1.rsplit_once('@')?;
    Some(user.split_once(':')?.1)
}
