//! Builds `sojourn` once per test process, so that tests run the working tree's code. `SOJOURN_BIN`
//! overrides this.

use anyhow::{Context, Result, anyhow, bail};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

pub fn workspace() -> &'static Path {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    here.parent().unwrap_or(here)
}

/// Returns the path of the `sojourn` binary. If the build fails, the compiler's output is on
/// stderr.
pub fn sojourn() -> Result<&'static Path> {
    static BUILT: OnceLock<Result<PathBuf, String>> = OnceLock::new();
    let built = BUILT.get_or_init(|| find().map_err(|e| format!("{e:#}")));
    built.as_deref().map_err(|why| anyhow!("{why}"))
}

// The tests of all packages share one binary. If it is rebuilt during a run, servers that start
// later use the new build.
fn find() -> Result<PathBuf> {
    if let Some(named) = std::env::var_os("SOJOURN_BIN") {
        let named = PathBuf::from(named);
        if !named.is_file() {
            bail!("SOJOURN_BIN names {}, which is no file", named.display());
        }
        return Ok(named);
    }

    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let mut command = Command::new(cargo);
    command
        .current_dir(workspace())
        .args(["build", "-q", "--bin", "sojourn"])
        .args(["--message-format", "json-render-diagnostics"])
        .stderr(Stdio::inherit());
    if cfg!(debug_assertions) {
        // Match the features of `cargo test --workspace`, or Cargo would recompile most crates.
        // `--examples` brings in the features of dev-dependencies.
        command.args(["--workspace", "--examples"]);
    } else {
        // Benchmarks use the binary as it is shipped.
        command.args(["-p", "sojourn-node", "--release"]);
    }

    // Build scripts such as ring's watch these variables. Inheriting them would cause a rebuild
    // whenever this build alternates with one from a shell.
    for (name, _) in std::env::vars_os() {
        let name = name.to_string_lossy();
        if name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_") {
            command.env_remove(&*name);
        }
    }
    // .ci/timed sets this for the test program, and build scripts watch it too.
    command.env_remove("RUSTC_BOOTSTRAP");

    let built = command.output().context("cargo cannot be started")?;
    if !built.status.success() {
        bail!("the binary sojourn cannot be built: see above");
    }
    built
        .stdout
        .split(|b| *b == b'\n')
        .filter_map(|line| serde_json::from_slice::<serde_json::Value>(line).ok())
        .filter(|message| message["target"]["name"] == "sojourn")
        .find_map(|message| message["executable"].as_str().map(PathBuf::from))
        .context("cargo built sojourn and did not say where it is")
}
