//! Formats a journey report, from a server or a simulation, as a table or JSON.

pub(crate) mod goal;
mod messages;
pub(crate) mod revenue;

use super::show;
use super::table::{Align, Table};
use serde_json::{Value, json};
use sojourn_journey::executions::split::{CONVERTED_OUTCOME, NEUTRAL_OUTCOME};
use sojourn_journey::linking::MERGED_OUTCOME;
use sojourn_journey::reports::tally::{Durations, JourneyTally, StageTally};
use sojourn_proto::v1;
use sojourn_sdk::{Client, Error};

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Report {
    pub journey: String,
    pub started: u64,
    pub active: u64,
    pub moves: u64,
    pub stages: Vec<Stage>,
    pub outcomes: Vec<Outcome>,
    pub flows: Vec<StageFlow>,
    pub overrides: u64,
    pub migrated_in: u64,
    pub migrated_out: u64,
    /// For a server, the executions with an open incident. For a simulation, the total number of
    /// incidents.
    pub incidents: u64,
    pub is_from_server: bool,
    pub messages: Vec<v1::MessageCounts>,
    pub entry_caps: Vec<v1::EntryCapReport>,
    /// The results of the goal, if that is a signal.
    pub goal: Option<v1::GetGoalResponse>,
    /// What its emails earned, if the workspace counts purchases.
    pub revenue: Option<v1::JourneyResults>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Stage {
    pub stage: String,
    pub here: u64,
    pub entered: u64,
    pub completed: u64,
    pub migrated_in: u64,
    pub migrated_out: u64,
    /// The mean duration of completed visits, in seconds; `None` if there are none.
    pub mean: Option<f64>,
    pub median: Option<f64>,
    pub p90: Option<f64>,
    pub end: bool,
}

/// How executions ended.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Outcome {
    pub status: String,
    pub outcome: String,
    pub stage: String,
    pub count: u64,
}

/// Moves from one stage to another.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StageFlow {
    pub from: String,
    pub to: String,
    pub count: u64,
    pub ways: Vec<TransitionCount>,
}

impl StageFlow {
    /// The number of moves that are not attributed to a transition, because an older release
    /// recorded them.
    fn unattributed_moves(&self) -> u64 {
        let counted: u64 = self.ways.iter().map(|way| way.count).sum();
        self.count.saturating_sub(counted)
    }
}

/// The number of moves through one transition.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TransitionCount {
    /// Identifies the transition or deadline. Empty for a manual move, or if the journey no longer
    /// has it.
    pub place: String,
    pub by_hand: bool,
    pub count: u64,
}

impl Report {
    /// Builds a simulation's report. `stages` has each stage's name and whether it is an end, in
    /// definition order.
    pub fn from_tally(
        journey: &str,
        stages: &[(String, bool)],
        tally: &JourneyTally<Durations>,
    ) -> Report {
        let none = StageTally::default();
        let stages = stages.iter().map(|(name, end)| {
            let counted = tally.stages.get(name).unwrap_or(&none);
            Stage {
                stage: name.clone(),
                here: counted.here,
                entered: counted.entered,
                completed: counted.completed,
                migrated_in: counted.migrated_in,
                migrated_out: counted.migrated_out,
                mean: counted.time.mean(),
                median: counted.time.median(),
                p90: counted.time.quantile(0.9),
                end: *end,
            }
        });
        let outcomes = tally.outcomes.iter().map(|((status, outcome, stage), count)| Outcome {
            status: status.word().to_owned(),
            outcome: outcome.clone(),
            stage: stage.clone(),
            count: *count,
        });
        let flows = tally.flows.iter().map(|((from, to), count)| {
            let ways = tally
                .ways
                .get(&(from.clone(), to.clone()))
                .into_iter()
                .flatten()
                .map(|(place, count)| TransitionCount {
                    place: place.clone(),
                    by_hand: place.is_empty(),
                    count: *count,
                })
                .collect();
            StageFlow { from: from.clone(), to: to.clone(), count: *count, ways }
        });

        Report {
            journey: journey.to_owned(),
            started: tally.started,
            active: tally.active(),
            moves: tally.moves(),
            stages: stages.collect(),
            outcomes: outcomes.collect(),
            flows: flows.collect(),
            overrides: tally.overrides,
            incidents: tally.incidents,
            ..Report::default()
        }
    }

    /// Fetches a journey's report from the server. The report counts all past incidents, so open
    /// ones need a separate query.
    ///
    /// # Errors
    /// The journey does not exist, or the request fails.
    pub async fn fetch(
        client: &Client,
        journey: &str,
        version: Option<u32>,
    ) -> Result<Report, Error> {
        let report = client.report(journey, version).await?;
        let mut incidents = 0;
        if report.incidents > 0 {
            let filter = v1::ExecutionFilter {
                journeys: vec![journey.to_owned()],
                versions: version.into_iter().collect(),
                incident: Some(true),
                ..Default::default()
            };
            incidents = client.count(filter, false).await?.count;
        }
        Ok(Report::from_proto(report, incidents))
    }

    /// `incidents` is the number of executions with an open incident.
    pub fn from_proto(wire: v1::ReportResponse, incidents: u64) -> Report {
        Report {
            journey: wire.journey,
            started: wire.started,
            active: wire.active,
            moves: wire
                .flows
                .iter()
                .filter(|f| !f.from.is_empty() && !f.to.is_empty())
                .map(|f| f.count)
                .sum(),
            stages: wire
                .stages
                .into_iter()
                .map(|s| {
                    let some = |seconds: f64| (s.completed > 0).then_some(seconds);
                    Stage {
                        here: s.here,
                        entered: s.entered,
                        completed: s.completed,
                        migrated_in: s.migrated_in,
                        migrated_out: s.migrated_out,
                        mean: some(s.mean_seconds),
                        median: some(s.median_seconds),
                        p90: some(s.p90_seconds),
                        end: s.end,
                        stage: s.stage,
                    }
                })
                .collect(),
            outcomes: wire
                .outcomes
                .into_iter()
                .map(|o| Outcome {
                    status: show::status_name(o.status).to_owned(),
                    outcome: o.outcome,
                    stage: o.stage,
                    count: o.count,
                })
                .collect(),
            flows: wire
                .flows
                .into_iter()
                .map(|f| StageFlow {
                    from: f.from,
                    to: f.to,
                    count: f.count,
                    ways: f
                        .ways
                        .into_iter()
                        .map(|w| TransitionCount {
                            place: w.place,
                            by_hand: w.by_hand,
                            count: w.count,
                        })
                        .collect(),
                })
                .collect(),
            overrides: wire.overrides,
            migrated_in: wire.migrated_in,
            migrated_out: wire.migrated_out,
            incidents,
            is_from_server: true,
            messages: wire.messages,
            entry_caps: wire.entry_caps,
            goal: None,
            revenue: None,
        }
    }

    /// Adds the results of the journey's signal goal, if it has one, and its revenue. Returns a
    /// warning if they are not available yet.
    ///
    /// # Errors
    /// They cannot be read. The rest of the report is still valid.
    pub async fn fetch_results(
        &mut self,
        client: &Client,
        version: Option<u32>,
    ) -> Result<Option<String>, Error> {
        let goal = client.goal(&self.journey, version).await?;
        self.goal = goal.goal.is_some().then_some(goal);

        let request = v1::GetResultsRequest {
            journey: self.journey.clone(),
            version: version.unwrap_or_default(),
            ..Default::default()
        };
        let results = client.results(request).await?;
        let current = results.current.filter(|_| results.counts_purchases);
        self.revenue = current.and_then(|mut period| period.journeys.remove(&self.journey));
        Ok(results.progress.map(revenue::progress_text))
    }

    /// Durations are in seconds.
    pub fn json(&self) -> Value {
        let stages: Vec<Value> = self
            .stages
            .iter()
            .map(|s| {
                json!({
                    "stage": s.stage, "here": s.here, "entered": s.entered, "completed": s.completed,
                    "mean_seconds": s.mean, "median_seconds": s.median, "p90_seconds": s.p90, "end": s.end,
                    "migrated_in": s.migrated_in, "migrated_out": s.migrated_out,
                })
            })
            .collect();
        let outcomes: Vec<Value> = self
            .outcomes
            .iter()
            .map(|o| json!({ "status": o.status, "outcome": o.outcome, "stage": o.stage, "count": o.count }))
            .collect();
        let flows: Vec<Value> = self
            .flows
            .iter()
            .map(|f| {
                let ways = f.ways.iter().map(|w| json!({ "place": w.place, "by_hand": w.by_hand, "count": w.count }));
                json!({ "from": f.from, "to": f.to, "count": f.count, "ways": ways.collect::<Vec<_>>(), "uncounted": f.unattributed_moves() })
            })
            .collect();
        let messages: Vec<Value> = self.messages.iter().map(messages::message_json).collect();
        let entry_caps: Vec<Value> = self.entry_caps.iter().map(messages::cap_json).collect();

        let mut value = json!({
            "journey": self.journey, "started": self.started, "active": self.active, "moves": self.moves,
            "stages": stages, "outcomes": outcomes, "flows": flows, "overrides": self.overrides,
            "incidents": self.incidents, "messages": messages, "entry_caps": entry_caps,
            "migrated_in": self.migrated_in, "migrated_out": self.migrated_out,
        });
        if let Some(results) = &self.goal {
            value["goal"] = goal::results_json(results);
        }
        if let Some(results) = &self.revenue {
            value["results"] = revenue::journey_json(results);
        }
        value
    }

    /// Sums up the outcomes in the terms of docs/measure/analytics.md.
    fn conversion_summary(&self) -> String {
        let mut converted = 0;
        let mut neutral = 0;
        let mut dropped = 0;
        for ended in &self.outcomes {
            match (ended.status.as_str(), ended.outcome.as_str()) {
                (_, CONVERTED_OUTCOME) => converted += ended.count,
                (_, NEUTRAL_OUTCOME) => neutral += ended.count,
                ("stopped", MERGED_OUTCOME) => {}
                _ => dropped += ended.count,
            }
        }

        let all = converted + neutral + dropped + self.active;
        let [all, converted, dropped, active] =
            [all, converted, dropped, self.active].map(show::count);
        let finished = match neutral {
            0 => String::new(),
            count => format!(", {} finished", show::count(count)),
        };
        format!(
            "{converted} of {all} converted{finished}, {dropped} dropped off, {active} in progress"
        )
    }

    /// The human-readable form.
    pub fn text(&self) -> String {
        let mut text = format!(
            "{}: {} started, {} moves after the start, {} active",
            self.journey,
            show::count(self.started),
            show::count(self.moves),
            show::count(self.active)
        );
        if self.overrides > 0 {
            text.push_str(&format!(", {} by hand", show::count(self.overrides)));
        }
        for (number, way) in [(self.migrated_in, "in"), (self.migrated_out, "out")] {
            if number > 0 {
                text.push_str(&format!(", {} migrated {way}", show::count(number)));
            }
        }
        if self.incidents > 0 {
            let what = if self.is_from_server { "with an incident" } else { "incidents" };
            text.push_str(&format!(", {} {what}", show::count(self.incidents)));
        }
        for cap in &self.entry_caps {
            text.push_str(&format!("\n{}", messages::cap_text(cap)));
        }

        let mut columns = vec![
            ("stage", Align::Left),
            ("here", Align::Right),
            ("entered", Align::Right),
            ("completed", Align::Right),
            ("mean", Align::Right),
            ("median", Align::Right),
            ("p90", Align::Right),
        ];
        let has_migrations = self.migrated_in + self.migrated_out > 0;
        if has_migrations {
            columns.extend([("migrated in", Align::Right), ("migrated out", Align::Right)]);
        }
        let mut stages = Table::new(&columns);
        for s in &self.stages {
            let span =
                |x: Option<f64>| x.map_or_else(|| "-".to_owned(), show::duration_from_seconds);
            let mut cells = vec![
                s.stage.clone(),
                show::count(s.here),
                show::count(s.entered),
                show::count(s.completed),
                span(s.mean),
                span(s.median),
                span(s.p90),
            ];
            if has_migrations {
                cells.extend([s.migrated_in, s.migrated_out].map(show::count));
            }
            stages.row(cells);
        }
        text.push_str(&format!("\n\n{stages}"));

        if !self.outcomes.is_empty() {
            let mut outcomes = Table::new(&[
                ("ended", Align::Left),
                ("outcome", Align::Left),
                ("stage", Align::Left),
                ("count", Align::Right),
            ]);
            for o in &self.outcomes {
                outcomes.row([
                    o.status.clone(),
                    o.outcome.clone(),
                    o.stage.clone(),
                    show::count(o.count),
                ]);
            }
            text.push_str(&format!("\n\n{outcomes}"));
        }
        match &self.goal {
            Some(results) => text.push_str(&format!("\n\n{}", goal::results_text(results))),
            None if self.outcomes.is_empty() => {}
            None => text.push_str(&format!("\n\n{}", self.conversion_summary())),
        }
        if let Some(results) = &self.revenue {
            text.push_str(&format!("\n\n{}", revenue::journey_text(results)));
        }
        if let Some(messages) = messages::message_results_table(&self.messages) {
            text.push_str(&format!("\n\n{messages}"));
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_report_is_formatted_as_stage_and_outcome_tables() {
        let answer = v1::ReportResponse {
            journey: "loan".into(),
            started: 13_087,
            active: 1,
            stages: vec![
                v1::StageReport {
                    stage: "submitted".into(),
                    entered: 13_087,
                    completed: 13_087,
                    mean_seconds: 716_400.0,
                    median_seconds: 0.273,
                    p90_seconds: 1.5,
                    ..Default::default()
                },
                v1::StageReport {
                    stage: "approved".into(),
                    here: 1,
                    entered: 1,
                    end: true,
                    ..Default::default()
                },
            ],
            outcomes: vec![v1::OutcomeReport {
                status: v1::Status::Completed.into(),
                outcome: "converted".into(),
                stage: "approved".into(),
                count: 2_115,
            }],
            flows: vec![v1::FlowReport {
                from: "submitted".into(),
                to: "approved".into(),
                count: 7,
                ..Default::default()
            }],
            ..Default::default()
        };

        let report = Report::from_proto(answer, 1);
        assert_eq!(
            report.text(),
            "loan: 13,087 started, 7 moves after the start, 1 active, 1 with an incident\n\
             \n\
             stage      here  entered  completed     mean   median    p90\n\
             submitted     0   13,087     13,087  8 d 7 h  0.273 s  1.5 s\n\
             approved      1        1          0        -        -      -\n\
             \n\
             ended      outcome    stage     count\n\
             completed  converted  approved  2,115\n\
             \n\
             2,115 of 2,116 converted, 0 dropped off, 1 in progress"
        );
        assert_eq!(report.json()["stages"][1]["mean_seconds"], Value::Null);
    }

    #[test]
    fn a_neutral_end_counts_as_finished_and_other_outcomes_as_drop_offs() {
        let counts = [("converted", 1), ("neutral", 2), ("lost", 3), ("done", 4)];
        let outcomes = counts.map(|(outcome, count)| v1::OutcomeReport {
            status: v1::Status::Completed.into(),
            outcome: outcome.into(),
            stage: outcome.into(),
            count,
        });
        let answer = v1::ReportResponse { outcomes: outcomes.into(), ..Default::default() };
        assert_eq!(
            Report::from_proto(answer, 0).conversion_summary(),
            "1 of 10 converted, 2 finished, 7 dropped off, 0 in progress"
        );
    }
}
