//! Formats the plan of a migration.

use crate::show::count;
use crate::table::{Align, Table};
use serde_json::{Value, json};
use sojourn_journey::language::place::Place;
use sojourn_proto::v1;

pub(super) fn format_plan(
    journey: &str,
    migration: &v1::Migration,
    plan: &v1::PlanMigrationResponse,
) -> String {
    let from = migration.from_version;
    let to = migration.to_version;
    let at_least = if plan.at_least { "at least " } else { "" };
    let plural = if plan.executions == 1 { "" } else { "s" };
    let mut sections = vec![format!(
        "{journey}: {at_least}{} execution{plural} to migrate from version {from} to version {to}",
        count(plan.executions)
    )];
    if plan.executions > 0 {
        sections.push(stages_text(plan));
        // Show timers and effects only if every stage with executions maps to a stage of the new
        // version.
        if plan.stages.iter().all(|stage| stage.problem.is_empty()) {
            sections.extend([timers_text(plan), effects_text(plan)]);
        }
    }
    sections.retain(|section| !section.is_empty());
    sections.join("\n\n")
}

fn stages_text(plan: &v1::PlanMigrationResponse) -> String {
    let mut table = Table::new(&[
        ("stage", Align::Left),
        ("continues in", Align::Left),
        ("executions", Align::Right),
    ]);
    for stage in plan.stages.iter().filter(|stage| stage.executions > 0) {
        let to = match (stage.to.as_str(), stage.problem.is_empty()) {
            ("", _) => "(no counterpart)".to_owned(),
            (to, true) => to.to_owned(),
            (to, false) => format!("{to} (not possible)"),
        };
        table.row([stage.stage.clone(), to, count(stage.executions)]);
    }
    table.to_string()
}

fn timers_text(plan: &v1::PlanMigrationResponse) -> String {
    if plan.timers.is_empty() {
        return String::new();
    }
    let mut table =
        Table::new(&[("stage", Align::Left), ("timer", Align::Left), ("executions", Align::Left)]);
    for timer in &plan.timers {
        let fates = [
            (timer.kept, "kept"),
            (timer.rescheduled, "rescheduled"),
            (timer.added, "added"),
            (timer.unscheduled, "waiting for a value"),
            (timer.dropped, "dropped"),
        ];
        let fates: Vec<String> = fates
            .into_iter()
            .filter(|(number, _)| *number > 0)
            .map(|(number, fate)| format!("{} {fate}", count(number)))
            .collect();
        let stage = Place::parse(&timer.place).stage.unwrap_or("-");
        table.row([stage.to_owned(), timer.description.clone(), fates.join(", ")]);
    }
    table.to_string()
}

fn effects_text(plan: &v1::PlanMigrationResponse) -> String {
    let mut lines = vec![format!(
        "at once: {} would move, {} would run actions, {} would be contacted",
        count(plan.move_at_once),
        count(plan.act_at_once),
        count(plan.contacted_at_once)
    )];

    if plan.catch_up > 0 {
        let executions = count(plan.catch_up);
        lines
            .insert(0, format!("{executions} would catch up on signals that arrived out of order"));
    }
    if plan.held > 0 {
        let held = count(plan.held);
        lines.push(format!("{held} on hold may move or act when resumed"));
    }
    lines.extend(plan.losses.iter().map(|loss| format!("warning: {loss}")));
    for refusal in &plan.refusals {
        lines.push(format!(
            "{} would be refused, such as {}: {}",
            count(refusal.executions),
            refusal.example,
            refusal.reason
        ));
    }

    if plan.examined < plan.executions {
        lines.push(format!(
            "timers and effects are counted for only {} of the {} executions",
            count(plan.examined),
            count(plan.executions)
        ));
    }
    lines.join("\n")
}

pub(super) fn plan_to_json(
    journey: &str,
    migration: &v1::Migration,
    plan: &v1::PlanMigrationResponse,
) -> Value {
    let text = |text: &String| Some(text.clone()).filter(|text| !text.is_empty());
    let stage = |s: &v1::MigrationStage| json!({ "stage": s.stage, "to": text(&s.to), "executions": s.executions, "problem": text(&s.problem) });
    let timer = |t: &v1::MigrationTimer| {
        json!({
            "place": t.place, "description": t.description, "kept": t.kept, "rescheduled": t.rescheduled,
            "added": t.added, "unscheduled": t.unscheduled, "dropped": t.dropped,
        })
    };
    let refusal = |r: &v1::MigrationRefusal| json!({ "reason": r.reason, "executions": r.executions, "example": r.example });
    json!({
        "journey": journey, "from": migration.from_version, "to": migration.to_version,
        "executions": plan.executions, "examined": plan.examined, "at_least": plan.at_least,
        "stages": plan.stages.iter().map(stage).collect::<Vec<_>>(),
        "timers": plan.timers.iter().map(timer).collect::<Vec<_>>(),
        "move_at_once": plan.move_at_once, "act_at_once": plan.act_at_once,
        "contacted_at_once": plan.contacted_at_once, "held": plan.held, "refused": plan.refused,
        "refusals": plan.refusals.iter().map(refusal).collect::<Vec<_>>(),
        "missing_shards": plan.missing_shards, "losses": plan.losses, "catch_up": plan.catch_up,
    })
}
