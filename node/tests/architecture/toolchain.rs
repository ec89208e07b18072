//! Every file that names a toolchain asks for the same one, and an outdated Node.js is refused.

#[expect(dead_code, clippy::print_stdout, reason = "only the build script calls `check_node`")]
#[path = "../../../proto/build/toolchain.rs"]
mod build_check;

use crate::read;
use build_check::{MIN_NODE_VERSION, refuse_outdated_node};

#[test]
fn an_outdated_node_is_refused_with_both_remedies() {
    let why = refuse_outdated_node("v22.12.0\n").expect("it is too old");
    assert!(why.contains("needs Node.js 26 or later, but this is 22.12.0"), "{why}");
    assert!(why.contains("SOJOURN_CONSOLE=off"), "{why}");

    assert_eq!(refuse_outdated_node("v26.0.0\n"), None);
    assert_eq!(refuse_outdated_node("v100.1.0\n"), None);
}

#[test]
fn the_readme_the_packages_and_ci_ask_for_the_same_toolchains() {
    let rust = env!("CARGO_PKG_RUST_VERSION");
    let node = MIN_NODE_VERSION;
    for (file, expected) in [
        ("README.md", format!("Rust {rust} or later")),
        ("README.md", format!("Node.js {node} or later")),
        ("console/package.json", format!("\"node\": \">={node}\"")),
        ("client/typescript/package.json", format!("\"node\": \">={node}\"")),
        ("packaging/image/Containerfile", format!("/rust:{rust}-")),
        ("packaging/image/Containerfile", format!("/node:{node}-")),
        (".ci/common.sh", format!("require_version Rust {rust} ")),
        (".ci/common.sh", format!("require_version Node.js {node} ")),
        (".github/actions/setup/action.yml", format!("rustup default {rust}.")),
        (".github/actions/setup/action.yml", format!("node-version: {node}\n")),
        (".github/workflows/release.yml", format!("node-version: {node}\n")),
    ] {
        assert!(read(file).contains(&expected), "{file} lacks {expected:?}");
    }
}
