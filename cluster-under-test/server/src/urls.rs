//! Completes member URLs that are only `host:port`, such as the addresses to listen on.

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
