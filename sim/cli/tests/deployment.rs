//! Tests of new addresses, `membership` commands and DNS faults.
