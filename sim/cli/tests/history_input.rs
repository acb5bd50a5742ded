//! The encodings and layouts of histories that `squall check` reads.
