//! Dependencies run in one direction: each crate uses only those below it.

use crate::root;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::Command;

/// The crates of ours that each one may use, including to build and to test. All names but
/// `chaos-tests` have the prefix `sojourn-`.
#[rustfmt::skip]
const ALLOWED_DEPENDENCIES: [(&str, &str); 22] = [
    ("proto", ""),
    ("journey", ""),
    ("paths", "proto journey"),
    ("email", "proto journey"),
    ("cluster", "proto"),
    ("console", ""),
    ("types", "proto journey"),
    ("sdk", "proto journey types"),
    ("formats", "proto journey paths types"),
    ("cli", "proto journey paths sdk formats"),
    ("client", "proto journey paths sdk formats cli"),
    ("engine", "proto journey paths email cluster"),
    ("node-allocator", ""),
    ("node-runtime", "proto journey cluster engine sdk"),
    ("node-journeys", "proto journey paths email cluster engine formats node-runtime"),
    // Feature crates don't use each other, with one exception: a hook adds the opt-outs and bounces
    // that a vendor reports to the suppression list.
    ("node-intake", "proto journey email engine types formats node-runtime node-journeys node-messaging"),
    ("node-messaging", "proto journey email engine formats node-runtime node-journeys"),
    ("node-insight", "proto journey paths cluster engine formats node-runtime node-journeys"),
    ("node-admin", "proto journey email cluster engine sdk formats node-runtime node-journeys"),
    ("node", "proto journey cluster console engine sdk formats cli client node-runtime node-journeys node-intake \
              node-messaging node-insight node-admin node-allocator"),
    ("chaos-tests", "proto journey paths email cluster client engine"),
    ("fuzz", "proto journey paths email cluster client engine"),
];

fn full_crate_name(name: &str) -> String {
    match name {
        "chaos-tests" => name.to_owned(),
        _ => format!("sojourn-{name}"),
    }
}

/// The libraries that the journey rules may use. None has side effects, and adding one must be
/// deliberate.
const PURE_LIBRARIES: [&str; 14] = [
    "cel",
    "jiff",
    "pure-rust-locales",
    "regex",
    "regex-automata",
    "schemars",
    "serde",
    "serde-saphyr",
    "serde_json",
    "strsim",
    "strum",
    "thiserror",
    "unicode-normalization",
    "xxhash-rust",
];

/// The libraries that email templates may use. Of `lettre`, they use only the address types.
const TEMPLATE_LIBRARIES: [&str; 15] = [
    "bytes",
    "hex",
    "htmlize",
    "imagesize",
    "lettre",
    "mailparse",
    "mrml",
    "parking_lot",
    "pulldown-cmark",
    "regex",
    "sha2",
    "sojourn-journey",
    "sojourn-proto",
    "url",
    "xxhash-rust",
];

#[derive(Deserialize)]
struct Metadata {
    packages: Vec<Package>,
}

#[derive(Deserialize)]
struct Package {
    name: String,
    dependencies: Vec<Dependency>,
}

#[derive(Deserialize)]
struct Dependency {
    name: String,
    /// `dev`, `build` or none.
    kind: Option<String>,
}

/// Runs Cargo on the workspace and returns its output.
fn run_cargo(arguments: &[&str]) -> String {
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    let output = cargo.current_dir(root()).args(arguments).output().expect("cargo can be started");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn metadata() -> Metadata {
    let json = run_cargo(&["metadata", "--no-deps", "--format-version", "1"]);
    serde_json::from_str(&json).expect("the format is stable")
}

fn packages(metadata: &Metadata) -> BTreeMap<&str, &Package> {
    metadata.packages.iter().map(|p| (p.name.as_str(), p)).collect()
}

/// The dependencies that are not allowed, as `from -> to`.
fn forbidden_dependencies<'a>(arrows: impl IntoIterator<Item = (&'a str, &'a str)>) -> Vec<String> {
    let is_allowed = |from: &str, to: &str| {
        let row = ALLOWED_DEPENDENCIES.iter().find(|(name, _)| full_crate_name(name) == from);
        row.is_some_and(|(_, below)| {
            below.split_whitespace().any(|name| full_crate_name(name) == to)
        })
    };
    arrows
        .into_iter()
        .filter(|(_, to)| *to == "chaos-tests" || to.starts_with("sojourn"))
        .filter(|(from, to)| !is_allowed(from, to))
        .map(|(from, to)| format!("{from} -> {to}"))
        .collect()
}

/// The source files of all of the server's crates.
fn server_sources() -> Vec<PathBuf> {
    let node = root().join("node");
    let mut files = crate::files(&node, &[".rs"]);
    files.retain(|file| !file.starts_with(node.join("tests")));
    files
}

/// A feature that only tests turn on would make `cargo test` compile a library again after
/// `cargo run` has built it, along with everything that uses it.
#[test]
fn cargo_test_reuses_the_dependencies_compiled_for_the_demo() {
    let tree = |edges| {
        let format = ["--prefix", "none", "--format", "{p} {f}"];
        run_cargo(&[&["tree", "--workspace", "--edges", edges], &format[..]].concat())
    };
    let demo = tree("normal,build");
    let tests = tree("normal,build,dev");
    let lines = |tree: &str| -> BTreeSet<String> {
        tree.lines().map(|line| line.trim_end_matches(" (*)")).map(str::to_owned).collect()
    };
    let demo = lines(&demo);
    let tests = lines(&tests);
    let rebuilt: Vec<_> = demo.difference(&tests).collect();
    assert!(demo.len() > 100, "{demo:?}");
    assert!(
        rebuilt.is_empty(),
        "a dev-dependency changes the features of these crates: {rebuilt:#?}"
    );
}

#[test]
fn crates_depend_only_on_lower_layers() {
    let metadata = metadata();
    let packages = packages(&metadata);
    let known: Vec<&str> = packages.keys().copied().collect();
    let mut expected: Vec<String> =
        ALLOWED_DEPENDENCIES.iter().map(|(name, _)| full_crate_name(name)).collect();
    expected.sort_unstable();
    assert_eq!(
        known, expected,
        "the crates of the workspace; say in ALLOWED_DEPENDENCIES what a new one may know"
    );
    let arrows = packages
        .values()
        .flat_map(|p| p.dependencies.iter().map(|d| (p.name.as_str(), d.name.as_str())));
    let wrong = forbidden_dependencies(arrows);
    assert!(wrong.is_empty(), "arrows that do not go down: {wrong:?}");
}

#[test]
fn an_upward_or_sideways_dependency_is_detected() {
    let found = forbidden_dependencies([
        ("sojourn-journey", "sojourn-proto"),
        ("sojourn-cluster", "sojourn-journey"),
        ("sojourn-client", "sojourn-node"),
        ("sojourn-engine", "sojourn-node"),
        ("sojourn-node", "sojourn-later"),
        ("sojourn-node-runtime", "sojourn-node-journeys"),
        ("sojourn-node-admin", "sojourn-node-insight"),
        ("sojourn-cluster", "sojourn-proto"),
        ("sojourn-cluster", "tokio"),
    ]);
    assert_eq!(
        found,
        [
            "sojourn-journey -> sojourn-proto",
            "sojourn-cluster -> sojourn-journey",
            "sojourn-client -> sojourn-node",
            "sojourn-engine -> sojourn-node",
            "sojourn-node -> sojourn-later",
            "sojourn-node-runtime -> sojourn-node-journeys",
            "sojourn-node-admin -> sojourn-node-insight",
        ]
    );
}

#[test]
fn the_journey_crate_has_no_access_to_io_or_clocks() {
    let metadata = metadata();
    let packages = packages(&metadata);
    let used: BTreeSet<&str> = packages["sojourn-journey"]
        .dependencies
        .iter()
        .filter(|d| d.kind.as_deref() != Some("dev"))
        .map(|d| d.name.as_str())
        .collect();
    let strange: Vec<&&str> = used.iter().filter(|d| !PURE_LIBRARIES.contains(d)).collect();
    assert!(strange.is_empty(), "`journey` is pure, and these are not known to be: {strange:?}");

    // The dependency list cannot restrict `std`, so a lint forbids clocks, files, threads and the
    // environment.
    let lint = crate::read("journey/clippy.toml");
    for banned in [
        "std::time::SystemTime",
        "std::time::Instant",
        "std::fs::File",
        "std::net::TcpStream",
        "std::thread::spawn",
        "std::env::var",
        "std::collections::HashMap",
    ] {
        assert!(
            lint.contains(&format!("\"{banned}\"")),
            "journey/clippy.toml no longer bans {banned}"
        );
    }
}

#[test]
fn the_email_crate_has_no_access_to_io_or_clocks() {
    let metadata = metadata();
    let packages = packages(&metadata);
    let unknown: Vec<&str> = packages["sojourn-email"]
        .dependencies
        .iter()
        .map(|dependency| dependency.name.as_str())
        .filter(|name| !TEMPLATE_LIBRARIES.contains(name))
        .collect();
    assert!(unknown.is_empty(), "`email` does no I/O, but these libraries might: {unknown:?}");

    let lint = crate::read("email/clippy.toml");
    for banned in [
        "std::time::SystemTime",
        "std::time::Instant",
        "std::fs::File",
        "std::net::TcpStream",
        "std::thread::spawn",
        "std::env::var",
    ] {
        assert!(
            lint.contains(&format!("\"{banned}\"")),
            "email/clippy.toml no longer bans {banned}"
        );
    }
}

/// Two sources of wall-clock time could disagree.
#[test]
fn the_node_reads_the_wall_clock_in_one_place() {
    let root = root();
    let both = [crate::files(&root.join("engine/src"), &[".rs"]), server_sources()];
    let readers: Vec<String> = both
        .into_iter()
        .flatten()
        .filter(|path| {
            let text = std::fs::read_to_string(path).expect("a source file");
            ["SystemTime::now", "Timestamp::now", "ZonedDateTime::now"]
                .iter()
                .any(|now| text.contains(now))
        })
        .map(|path| {
            let name = path.strip_prefix(&root).expect("it is under the root");
            name.display().to_string()
        })
        .collect();
    assert_eq!(readers, ["engine/src/clock.rs"]);
}

#[test]
fn only_the_servers_command_modules_import_the_cli_crate() {
    let src = root().join("node/src");
    let users: Vec<_> = crate::files(&src, &[".rs"])
        .into_iter()
        .filter(|path| !path.starts_with(src.join("cli")))
        .filter(|path| *path != src.join("cli.rs") && *path != src.join("main.rs"))
        .filter(|path| {
            let text = std::fs::read_to_string(path).expect("a source file");
            text.contains("sojourn_cli::")
        })
        .collect();
    assert!(users.is_empty(), "{users:?}");
}

/// A comparison would silently exclude a new kind, where a property or an exhaustive match forces a
/// decision.
#[test]
fn action_kinds_are_queried_through_methods_instead_of_compared_directly() {
    let mut found = Vec::new();
    for folder in ["journey/src", "email/src", "engine/src", "node", "client/cli/src"] {
        let files = crate::files(&root().join(folder), &[".rs"]).into_iter();
        for path in files.filter(|path| !path.starts_with(root().join("node/tests"))) {
            let text = std::fs::read_to_string(&path).expect("a source file");
            let compares = |line: &&str| {
                line.contains("== ActionKind::")
                    || line.contains("!= ActionKind::")
                    || (line.contains("matches!(") && line.contains("ActionKind::"))
            };
            let lines = text.lines().filter(compares);
            found.extend(lines.map(|line| format!("{}: {}", path.display(), line.trim())));
        }
    }
    assert!(
        found.is_empty(),
        "use `ActionKind::has_destination`, another property or an exhaustive match: {found:#?}"
    );
}
