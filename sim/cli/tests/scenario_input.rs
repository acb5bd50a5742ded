//! The encodings and spellings of scenarios, durations and sizes.
