//! Handles member URLs that are given as `host:port` without a scheme. This form is deprecated, but
//! release 1657bdb accepted it.

/// Prefixes `scheme` (such as `http://`) to each URL of a comma-separated list that has none.
pub(crate) fn with_scheme(urls: &str, scheme: &str) -> String {
    let complete = |url: &str| {
        if url.contains("://") {
            url.to_string()
        } else {
            format!("{scheme}{url}")
        }
    };
    urls.split(',').map(complete).collect::<Vec<_>>().join(",")
}

/// Removes the scheme from each URL of a comma-separated list.
pub(crate) fn without_scheme(urls: &str) -> String {
    urls.split(',')
        .map(|url| url.split_once("://").map_or(url, |(_, address)| address))
        .collect::<Vec<_>>()
        .join(",")
}
