//! The flags that describe a migration, for one execution or a whole journey.

use crate::exit::CliError;
use sojourn_proto::v1;
use std::collections::BTreeMap;

/// The versions of a migration, and how they correspond.
#[derive(Debug, clap::Args)]
pub struct VersionArgs {
    /// Version to migrate from
    #[arg(long, value_name = "N")]
    from: u32,
    /// Version to migrate to
    #[arg(long, value_name = "N")]
    to: u32,
    #[command(flatten)]
    mapping: MappingArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct MappingArgs {
    /// Continue stage OLD as stage NEW; may be repeated [default: the stage of the same name]
    #[arg(long, value_name = "OLD=NEW", value_parser = parse_stage_pair)]
    map: Vec<(String, String)>,
    /// What happens to timers
    #[arg(long, default_value = "keep")]
    timers: TimerPolicyArg,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum TimerPolicyArg {
    /// Pending timers keep their due times, and new ones count from the migration
    Keep,
    /// All timers count from their usual start with the new durations, and overdue ones fire at
    /// once
    Recompute,
}

fn parse_stage_pair(text: &str) -> Result<(String, String), String> {
    match text.split_once('=').map(|(a, b)| (a.trim(), b.trim())) {
        Some((old, new)) if !old.is_empty() && !new.is_empty() => Ok((old.into(), new.into())),
        _ => Err("expected two stages, such as waiting=reminded".to_owned()),
    }
}

impl VersionArgs {
    pub(crate) fn migration(&self) -> Result<v1::Migration, CliError> {
        self.mapping.migration(self.from, self.to)
    }
}

impl MappingArgs {
    pub(crate) fn migration(
        &self,
        from_version: u32,
        to_version: u32,
    ) -> Result<v1::Migration, CliError> {
        let mut stages = BTreeMap::new();
        for (old, new) in &self.map {
            if let Some(other) = stages.insert(old.clone(), new.clone())
                && other != *new
            {
                return Err(CliError::usage(format!(
                    "--map sends stage {old} to both {other} and {new}: choose one"
                )));
            }
        }
        Ok(v1::Migration {
            from_version,
            to_version,
            stages,
            recompute_timers: self.timers == TimerPolicyArg::Recompute,
            share: 0,
        })
    }
}
