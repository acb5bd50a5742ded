//! Supports the data directories of release 1657bdb, which derived its ids from URLs that could lack
//! a scheme.

/// Removes the scheme from each URL of a comma-separated list.
pub(crate) fn without_scheme(urls: &str) -> String {
    urls.split(',')
        .map(|url| url.split_once("://").map_or(url, |(_, address)| address))
        .collect::<Vec<_>>()
        .join(",")
}
