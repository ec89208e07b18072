//! `completions`: generates shell completion scripts.

use super::Output;
use super::exit::{CliError, Exit};

/// `sojourn completions SHELL`.
#[derive(Debug, clap::Args)]
pub struct CompletionsArgs {
    /// Shell to generate completions for
    shell: clap_complete::Shell,
}

pub(super) fn run(
    args: &CompletionsArgs,
    mut root: clap::Command,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let name = root.get_name().to_owned();
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut root, name, &mut script);
    output.data(String::from_utf8_lossy(&script).trim_end());
    Ok(Exit::Done)
}
