//! Tests what each Cargo feature links.

use std::process::Command;

#[test]
fn only_the_feature_etcd_links_the_built_in_cluster() {
    for (selection, has_cluster) in [
        (
            "-p squall --no-default-features --features binary,cli",
            false,
        ),
        ("-p squall-harness", false),
        ("-p squall-binary", true),
    ] {
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args(["tree", "--frozen", "--edges=normal", "--prefix=none"]);
        let output = cargo.args(selection.split(' ')).output().unwrap();
        let tree = crate::ledger::output_text(&output);
        assert!(tree.contains("squall-supervisor v"), "{selection}: {tree}");
        for name in ["openraft v", "squall-etcd-model v"] {
            assert_eq!(tree.contains(name), has_cluster, "{selection}: {name}");
        }
    }
}
