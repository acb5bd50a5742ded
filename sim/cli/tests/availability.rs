//! Availability of the built-in cluster on slow links, behind partial partitions and with a full disk.
