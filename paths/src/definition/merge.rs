//! Merges several definitions into one and writes its text. The result covers the past signals of
//! all of them.

use super::{Definition, Repeats, Source, Stage};
use std::fmt::Write as _;

impl Definition {
    /// Combines the stages and touchpoints of all definitions, in order. The goal and title come
    /// from the first that has one, `repeats` comes from the first definition, and the longest
    /// inactivity timeout applies.
    ///
    /// # Errors
    /// `all` is empty, or a stage or variable has conflicting definitions.
    pub fn merged(name: &str, all: &[Definition]) -> Result<Definition, String> {
        let Some((first, others)) = all.split_first() else {
            return Err("there is nothing to merge".to_owned());
        };

        let mut merged = first.clone();
        name.clone_into(&mut merged.paths);
        for other in others {
            for stage in &other.stages {
                match merged.stages.iter_mut().find(|one| one.stage == stage.stage) {
                    None => merged.stages.push(stage.clone()),
                    Some(one) if one == stage => {}
                    Some(one) if is_any_of(one) && is_any_of(stage) => add(&mut one.on, &stage.on),
                    Some(_) => {
                        return Err(format!(
                            "{} and {} define the stage {} differently: rename it in one of them",
                            first.paths, other.paths, stage.stage
                        ));
                    }
                }
            }

            for (variable, source) in &other.variables {
                let known = merged.variables.entry(variable.clone());
                if known.or_insert_with(|| source.clone()) != source {
                    return Err(format!(
                        "{} and {} define the variable {variable} differently",
                        first.paths, other.paths
                    ));
                }
            }

            add(&mut merged.touchpoints, &other.touchpoints);
            add(&mut merged.ends.at, &other.ends.at);
            // `None` means no timeout, so it wins over any duration.
            merged.ends.after = merged.ends.after.zip(other.ends.after).map(|(a, b)| a.max(b));
            merged.goal = merged.goal.or_else(|| other.goal.clone());
            if merged.title.is_empty() {
                merged.title.clone_from(&other.title);
            }
        }
        Ok(merged)
    }

    /// Serialises the definition as YAML that [`Self::read`] accepts.
    pub fn text(&self) -> String {
        let mut text = format!("paths: {}\n", self.paths);
        let mut line = |line: String| {
            let _ = writeln!(text, "{line}"); // writing to a String does not fail
        };

        if !self.title.is_empty() {
            line(format!("title: {}", quoted(&self.title)));
        }
        if let Some(goal) = &self.goal {
            line(format!("goal: {}", quoted(goal)));
        }

        if !self.stages.is_empty() {
            line("stages:".to_owned());
        }
        for stage in &self.stages {
            let mut keys = vec![format!("stage: {}", quoted(&stage.stage))];
            for (key, kinds) in
                [("on", &stage.on), ("all", &stage.all), ("sequence", &stage.sequence)]
            {
                if !kinds.is_empty() {
                    keys.push(format!("{key}: {}", list(kinds)));
                }
            }
            keys.extend(stage.within.map(|within| format!("within: {}", span(within))));
            keys.extend(
                stage.where_.as_ref().map(|condition| format!("where: {}", quoted(condition))),
            );
            line(format!("  - {{ {} }}", keys.join(", ")));
        }

        if !self.touchpoints.is_empty() {
            line(format!("touchpoints: {}", list(&self.touchpoints)));
        }

        if !self.variables.is_empty() {
            line("variables:".to_owned());
        }
        for (name, source) in &self.variables {
            let source = match source {
                Source::Typed { kind: Some(kind), from } => {
                    format!("{{ type: {}, from: {} }}", quoted(kind), quoted(from))
                }
                Source::From(from) | Source::Typed { from, .. } => quoted(from),
            };
            line(format!("  {}: {source}", quoted(name)));
        }

        let after = self.ends.after.map_or_else(|| "never".to_owned(), span);
        line(format!("ends: {{ after: {after}, at: {} }}", list(&self.ends.at)));
        if self.repeats == Repeats::Keep {
            line("repeats: keep".to_owned());
        }
        text
    }
}

/// Whether a stage is a plain `on` list without a condition, which can be merged with another such
/// list.
fn is_any_of(stage: &Stage) -> bool {
    !stage.on.is_empty() && stage.where_.is_none()
}

fn add(to: &mut Vec<String>, new: &[String]) {
    for one in new {
        if !to.contains(one) {
            to.push(one.clone());
        }
    }
}

/// Quotes text for YAML, which accepts JSON's string syntax.
fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

fn list(texts: &[String]) -> String {
    let texts: Vec<String> = texts.iter().map(|text| quoted(text)).collect();
    format!("[{}]", texts.join(", "))
}

fn span(micros: i64) -> String {
    let units = [(86_400_000_000, "d"), (3_600_000_000, "h"), (60_000_000, "m"), (1_000_000, "s")];
    let unit = units.into_iter().find(|(unit, _)| micros % unit == 0);
    match unit {
        Some((unit, name)) => format!("{}{name}", micros / unit),
        None => format!("{micros}us"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WEB: &str = "
paths: web
goal: paid
stages:
  - { stage: seen, on: web.seen }
  - { stage: paid, on: shop.paid, where: 'signal.data.amount > 10' }
variables: { amount: { type: number, from: signal.data.amount } }
ends: { after: 90m, at: paid }
";
    const DESK: &str = "
paths: desk
title: \"At the \\\"desk\\\"\"
stages:
  - { stage: seen, on: [desk.came, web.seen] }
  - { stage: checked, sequence: [desk.asked, desk.answered], within: 2d }
touchpoints: desk.*
repeats: keep
ends: { after: never }
";

    #[test]
    fn a_merged_definition_combines_its_inputs_and_round_trips_as_yaml() {
        let read = |text: &str| Definition::read(text).expect("it is one");
        let both = Definition::merged("both", &[read(WEB), read(DESK)]).expect("they fit");
        assert_eq!(both.stages[0].on, ["web.seen", "desk.came"]);
        assert_eq!(both.stages.len(), 3);
        assert_eq!(both.ends.after, None);
        assert_eq!(both.title, "At the \"desk\"");
        for one in [read(WEB), read(DESK), both] {
            assert_eq!(read(&one.text()), one, "{}", one.text());
        }
        let other = read(&DESK.replace("stage: checked", "stage: paid"));
        let wrong = Definition::merged("both", &[read(WEB), other]).expect_err("two stages paid");
        assert!(wrong.contains("the stage paid"), "{wrong}");
    }
}
