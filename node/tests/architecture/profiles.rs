//! What the profile of the tests leaves out is not relied on.

use crate::{files, read, root};

#[test]
fn no_debug_assertion_is_where_it_would_never_run() {
    let manifest: toml::Table = read("Cargo.toml").parse().expect("TOML");
    let packages = manifest["profile"]["dev"]["package"].as_table();
    for (package, profile) in packages.expect("a table") {
        if let Some(folder) = package.strip_prefix("sojourn-")
            && profile.get("debug-assertions") == Some(&false.into())
        {
            for path in files(&root().join(folder).join("src"), &[".rs"]) {
                let text = std::fs::read_to_string(&path).expect("a source file");
                assert!(
                    !text.contains("debug_assert"),
                    "{}: Cargo.toml turns debug assertions off for {package}",
                    path.display()
                );
            }
        }
    }
}
