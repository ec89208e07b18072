//! Writes the report of a chaos run in Markdown.

use super::nemesis::ViolationKind;
use super::plan::FaultKind;
use super::{Outcome, Plan};
use crate::history::{Answer, History};
use crate::invariants::history::InvariantResult;
use anyhow::Result;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::Write as _;
use std::path::Path;

/// The maximum number of violations shown per invariant.
const MAX_VIOLATIONS_SHOWN: usize = 20;
/// The maximum number of characters in a table cell. A finding may have ten times as many.
const MAX_CELL_CHARS: usize = 400;

fn shorten(text: &str, letters: usize) -> String {
    let mut short: String =
        text.replace('\n', " ").replace('|', "\\|").chars().take(letters).collect();
    if text.chars().count() > letters {
        short.push('…');
    }
    short
}

/// The result in one line.
pub fn verdict(outcome: &Outcome) -> &'static str {
    match outcome.worst_violation() {
        None => "clean",
        Some(ViolationKind::Liveness) => "broken: something did not work (11)",
        Some(ViolationKind::Safety) => "broken: a promise about safety (10)",
    }
}

/// Renders the report. `commit` identifies the build under test.
pub fn markdown(plan: &Plan, outcome: &Outcome, commit: &str) -> String {
    let mut text = String::new();
    // Writing to a String cannot fail.
    let _ = write_report(&mut text, plan, outcome, commit);
    text
}

fn write_report(
    text: &mut String,
    plan: &Plan,
    outcome: &Outcome,
    commit: &str,
) -> std::fmt::Result {
    let history = &outcome.history;
    let build = if cfg!(debug_assertions) { "debug" } else { "release" };
    writeln!(text, "# Chaos run: {}\n", verdict(outcome))?;
    writeln!(
        text,
        "Seed {}, {} nodes, {} shards, {:.1} minutes of faults, {build} build of {commit}; {} clients, {} calls a second \
         at most.\n",
        plan.seed,
        plan.nodes,
        plan.shards,
        plan.duration.as_secs_f64() / 60.0,
        plan.clients,
        plan.load.rate,
    )?;

    writeln!(text, "## What was done\n")?;
    writeln!(text, "| what | times |\n| --- | --- |")?;
    let mut times: BTreeMap<FaultKind, usize> = BTreeMap::new();
    for one in &outcome.injected {
        *times.entry(one.kind).or_default() += 1;
    }
    for (kind, count) in times {
        writeln!(text, "| {} | {count} |", kind.description())?;
    }

    writeln!(text, "\n## What was seen\n")?;
    write_response_summary(text, history)?;
    match outcome.healed {
        Some(healed) => {
            writeln!(text, "\nWhole {:.1} s after the last step.", healed.as_secs_f64())?
        }
        None => writeln!(text, "\nNot whole after the last step.")?,
    }
    writeln!(text, "Decisions that came too late and were ignored: {}.\n", outcome.ignored)?;
    writeln!(text, "| promise | held against | broken |\n| --- | --- | --- |")?;
    for checked in outcome.safety.iter().chain(&outcome.liveness) {
        let InvariantResult { invariant: promise, coverage: looked_at, broken } = checked;
        writeln!(text, "| {promise} | {looked_at} | {} |", broken.len())?;
    }

    if outcome.worst_violation().is_some() {
        write_violations(text, outcome)?;
    }

    writeln!(text, "\n## Step by step\n")?;
    writeln!(
        text,
        "| at | took | what | to whom | what came of it |\n| --- | --- | --- | --- | --- |"
    )?;
    for one in &outcome.injected {
        writeln!(
            text,
            "| {:.1} s | {:.1} s | {} | {} | {} |",
            one.at.as_secs_f64(),
            one.took.as_secs_f64(),
            one.kind.description(),
            shorten(&one.what, MAX_CELL_CHARS),
            shorten(&one.result, MAX_CELL_CHARS)
        )?;
    }
    Ok(())
}

fn write_violations(text: &mut String, outcome: &Outcome) -> std::fmt::Result {
    writeln!(text, "\n## What is broken\n")?;
    for finding in &outcome.findings {
        writeln!(text, "- {:?}: {}", finding.about, shorten(&finding.text, 10 * MAX_CELL_CHARS))?;
    }
    for checked in outcome.safety.iter().chain(&outcome.liveness) {
        for one in checked.broken.iter().take(MAX_VIOLATIONS_SHOWN) {
            writeln!(text, "- {}", shorten(one, 10 * MAX_CELL_CHARS))?;
        }
        if checked.broken.len() > MAX_VIOLATIONS_SHOWN {
            writeln!(
                text,
                "- and {} more of this promise",
                checked.broken.len() - MAX_VIOLATIONS_SHOWN
            )?;
        }
    }
    writeln!(text, "\nThe nodes' folders, and `history.txt` in the first:\n")?;
    for folder in &outcome.evidence {
        writeln!(text, "- `{}`", folder.display())?;
    }
    Ok(())
}

/// Summarises the responses that clients received.
fn write_response_summary(text: &mut String, history: &History) -> std::fmt::Result {
    let count =
        |which: fn(&Answer) -> bool| history.attempts.iter().filter(|a| which(&a.answer)).count();
    let signals = history.by_signal();
    let acknowledged =
        signals.values().filter(|of| of.iter().any(|a| a.answer.stored_receipt().is_some()));
    let duplicates = count(|t| t.stored_receipt().is_some_and(|r| r.duplicate));
    let looks = history.reads.iter().filter(|l| l.saw.is_ok()).count();
    writeln!(
        text,
        "{} customers, {} signals sent {} times: {} acknowledged; of the answers {} receipts ({duplicates} of them marked as \
         duplicates), {} refusals, {} unknown. {} reads, {looks} answered.",
        history.customers.len(),
        signals.len(),
        history.attempts.len(),
        acknowledged.count(),
        count(|t| matches!(t, Answer::Receipt(_))),
        count(|t| matches!(t, Answer::Refused(_))),
        count(|t| matches!(t, Answer::Unknown(_))),
        history.reads.len(),
    )
}

/// Writes every client call to a file, one per line, for debugging.
pub fn write_history(file: &Path, history: &History) -> Result<()> {
    let mut out = std::io::BufWriter::new(std::fs::File::create(file)?);
    for attempt in &history.attempts {
        writeln!(out, "{attempt:?}")?;
    }
    for look in &history.reads {
        writeln!(out, "{look:?}")?;
    }
    Ok(out.flush()?)
}
