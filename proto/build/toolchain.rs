//! Stops a build of the server if Node.js is too old to build its web console.
//!
//! The check is in this crate because Cargo builds it early, and the console almost last. A missing
//! Node.js is left to console/embed/build.rs, which leaves the console out.

use std::process::Command;

/// The oldest major version of Node.js that builds the console, as its package.json says.
pub const MIN_NODE_VERSION: u32 = 26;

pub fn check_node() {
    if std::env::var("SOJOURN_CONSOLE").is_ok_and(|wanted| wanted == "off") {
        return;
    }
    let Ok(output) = Command::new("node").arg("--version").output() else { return };
    if let Some(why) = refuse_outdated_node(&String::from_utf8_lossy(&output.stdout)) {
        println!("cargo::error={why}");
    }
}

/// Says what to do if `version`, such as `v22.1.0`, is too old.
pub fn refuse_outdated_node(version: &str) -> Option<String> {
    let version = version.trim().strip_prefix('v')?;
    let major: u32 = version.split('.').next()?.parse().ok()?;
    (major < MIN_NODE_VERSION).then(|| {
        format!(
            "Sojourn's web console needs Node.js {MIN_NODE_VERSION} or later, but this is \
             {version}; update Node.js, or set SOJOURN_CONSOLE=off to build without the console"
        )
    })
}
