//! The flags and output of a broadcast's subject test.

use crate::args::parse_duration;
use crate::exit::CliError;
use crate::table::{Align, Table};
use crate::{json, show};
use serde_json::{Value, json};
use sojourn_proto::v1::subject_test::PickBy;
use sojourn_proto::v1::{SubjectResult, SubjectTest, SubjectTestResult};

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum PickByArg {
    Clicks,
    Opens,
    Sender,
}

#[derive(Debug, clap::Args)]
pub(super) struct SubjectTestArgs {
    /// Subject to test; give two to four
    #[arg(long, value_name = "TEXT", conflicts_with = "subject")]
    test_subject: Vec<String>,
    /// Percentage of the recipients who test the subjects [default: 20]
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u32).range(1..=90))]
    test_share: Option<u32>,
    /// How long to wait for results after the test has been sent, such as 90m or 4h [default: 4h]
    #[arg(long, value_name = "DURATION", value_parser = parse_minutes)]
    test_wait: Option<u32>,
    /// How the subject for the rest is picked; with `sender`, by `broadcast pick` [default: clicks]
    #[arg(long, value_name = "HOW")]
    pick_by: Option<PickByArg>,
}

fn parse_minutes(text: &str) -> Result<u32, String> {
    let minutes = u32::try_from(parse_duration(text)?.as_secs() / 60).unwrap_or(u32::MAX);
    if minutes == 0 {
        return Err("expected at least a minute, such as 90m or 4h".to_owned());
    }
    Ok(minutes)
}

impl SubjectTestArgs {
    /// `base` with the choices that these flags make.
    pub fn apply_to(self, base: Option<SubjectTest>) -> Result<Option<SubjectTest>, CliError> {
        if base.is_none() && self.test_subject.is_empty() {
            if self.test_share.is_some() || self.test_wait.is_some() || self.pick_by.is_some() {
                return Err(CliError::failure(
                    "there is no test; add --test-subject twice or more",
                ));
            }
            return Ok(None);
        }

        let base = base.unwrap_or_default();
        let pick_by = match self.pick_by {
            Some(PickByArg::Clicks) => PickBy::Clicks,
            Some(PickByArg::Opens) => PickBy::Opens,
            Some(PickByArg::Sender) => PickBy::Sender,
            None => base.pick_by(),
        };
        Ok(Some(SubjectTest {
            subjects: if self.test_subject.is_empty() { base.subjects } else { self.test_subject },
            percent: self.test_share.unwrap_or(base.percent),
            wait_minutes: self.test_wait.unwrap_or(base.wait_minutes),
            pick_by: pick_by.into(),
        }))
    }
}

fn pick_by_name(test: &SubjectTest) -> &'static str {
    match test.pick_by() {
        PickBy::Unspecified | PickBy::Clicks => "clicks",
        PickBy::Opens => "opens",
        PickBy::Sender => "sender",
    }
}

/// What a test does, in one line.
pub(super) fn describe_plan(test: &SubjectTest) -> String {
    let subjects = Vec::from_iter(test.subjects.iter().map(|subject| format!("\"{subject}\"")));
    let share = match test.percent {
        0 => "a share".to_owned(),
        percent => format!("{percent}%"),
    };
    let winner = match test.pick_by() {
        PickBy::Sender => "the one that you pick".to_owned(),
        _ => format!("the best by {}", pick_by_name(test)),
    };
    format!("{share} of the recipients test {}; the rest get {winner}", subjects.join(", "))
}

pub(super) fn settings_json(test: &SubjectTest) -> Value {
    json!({
        "subjects": test.subjects,
        "percent": test.percent,
        "wait_minutes": test.wait_minutes,
        "pick_by": pick_by_name(test),
    })
}

/// Subjects are numbered from 1, as `broadcast pick` takes them.
pub(super) fn result_json(result: &SubjectTestResult) -> Value {
    let subject = |one: &SubjectResult| {
        json!({
            "sent": one.sent,
            "tracked": one.tracked,
            "opened": one.opened,
            "clicked": one.clicked,
        })
    };
    json!({
        "subjects": result.subjects.iter().map(subject).collect::<Value>(),
        "ends_at": json::time_to_json(result.ends_at),
        "winner": result.winner.map(|position| position + 1),
        "picked_at": json::time_to_json(result.picked_at),
        "picked_by": Some(&result.picked_by).filter(|by| !by.is_empty()),
        "leader": result.leader.map(|position| position + 1),
        "significant": result.significant,
        "verdict": result.verdict,
    })
}

/// The results as a table, with the verdict and what happens to the rest.
pub(super) fn result_text(test: &SubjectTest, result: &SubjectTestResult, is_over: bool) -> String {
    let mut table = Table::new(&[
        ("no.", Align::Right),
        ("subject", Align::Left),
        ("sent", Align::Right),
        ("opened", Align::Right),
        ("clicked", Align::Right),
    ]);
    for (position, (subject, counts)) in test.subjects.iter().zip(&result.subjects).enumerate() {
        let with_rate = |count: u64| match counts.tracked {
            0 => "-".to_owned(),
            all => format!("{} ({:.1}%)", show::count(count), count as f64 * 100.0 / all as f64),
        };
        table.row([
            (position + 1).to_string(),
            subject.clone(),
            show::count(counts.sent),
            with_rate(counts.opened),
            with_rate(counts.clicked),
        ]);
    }

    let rest = match (result.winner, result.picked_by.as_str()) {
        (Some(winner), by) => format!(
            "Subject {} was picked for the rest {} at {}, on these results.",
            winner + 1,
            if by.is_empty() { "automatically".to_owned() } else { format!("by {by}") },
            show::time(result.picked_at)
        ),
        (None, _) if is_over => "The broadcast ended before a subject was picked.".to_owned(),
        (None, _) if test.pick_by() == PickBy::Sender => {
            "The rest wait for `sojourn broadcast pick`.".to_owned()
        }
        (None, _) if result.ends_at.is_some() => {
            format!("The rest get the best subject at {}.", show::time(result.ends_at))
        }
        (None, _) => "The wait for results starts once the test has been sent.".to_owned(),
    };
    format!("\n{table}\n{} {rest}", result.verdict)
}
