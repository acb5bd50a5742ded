//! Verdicts of `squall check` on transactional and other recorded histories.
