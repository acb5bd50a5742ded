//! Runs a function on several items in parallel.

/// Applies `work` to each item, on up to `jobs` threads at a time, and returns the results in the
/// order of the items.
pub(crate) fn map<T: Sync, R: Send>(
    items: &[T],
    jobs: usize,
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let mut results = Vec::new();
    for batch in items.chunks(jobs.max(1)) {
        std::thread::scope(|scope| {
            let threads: Vec<_> = batch
                .iter()
                .map(|item| scope.spawn(|| work(item)))
                .collect();
            for thread in threads {
                let result = thread.join();
                results.push(result.unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
            }
        });
    }
    results
}
