//! Merges several definitions into one and writes its text. The result covers the past signals of
//! all of them.

use super::{Definition, Repeats, Source, Stage};
use std::fmt::Write as _;

impl Definition {
    /// Combines the stages and touchpoints of all definitions, in order. The title, and the goal
    /// with its order, come from the first that has one, `repeats` comes from the first
    /// definition, and the longest inactivity timeout applies.
    ///
    /// # Errors
    /// `all` is empty, or a stage or variable has conflicting definitions.
    pub fn merge(name: &str, all: &[Definition]) -> Result<Definition, String> {
        let Some((first, others)) = all.split_first() else {
            return Err("there is nothing to merge".to_owned());
        };

        let mut merged = first.clone();
        name.clone_into(&mut merged.paths);
        merged.last_upload = None;
        for other in others {
            for stage in &other.stages {
                match merged.stages.iter_mut().find(|one| one.stage == stage.stage) {
                    None => merged.stages.push(stage.clone()),
                    Some(one) if one == stage => {}
                    Some(one) if is_mergeable(one) && is_mergeable(stage) => {
                        extend_unique(&mut one.on, &stage.on)
                    }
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

            extend_unique(&mut merged.touchpoints, &other.touchpoints);
            merged.logs.extend(&other.logs);
            extend_unique(&mut merged.ends.at, &other.ends.at);
            // `None` means no timeout, so it wins over any duration.
            merged.ends.after = merged.ends.after.zip(other.ends.after).map(|(a, b)| a.max(b));
            if merged.goal.is_none() && other.goal.is_some() {
                merged.goal.clone_from(&other.goal);
                merged.order.clone_from(&other.order);
            }
            if merged.title.is_empty() {
                merged.title.clone_from(&other.title);
            }
        }
        Ok(merged)
    }

    /// Serialises the definition as YAML that [`Self::read`] accepts.
    pub fn to_yaml(&self) -> String {
        let mut text = format!("paths: {}\n", self.paths);
        let mut line = |line: String| {
            let _ = writeln!(text, "{line}"); // writing to a String does not fail
        };

        if !self.title.is_empty() {
            line(format!("title: {}", yaml_string(&self.title)));
        }
        if let Some(goal) = &self.goal {
            line(format!("goal: {}", yaml_string(goal)));
        }
        if !self.order.is_empty() {
            line(format!("order: {}", yaml_list(&self.order)));
        }

        if !self.stages.is_empty() {
            line("stages:".to_owned());
        }
        for stage in &self.stages {
            let mut keys = vec![format!("stage: {}", yaml_string(&stage.stage))];
            for (key, kinds) in
                [("on", &stage.on), ("all", &stage.all), ("sequence", &stage.sequence)]
            {
                if !kinds.is_empty() {
                    keys.push(format!("{key}: {}", yaml_list(kinds)));
                }
            }
            keys.extend(stage.within.map(|within| format!("within: {}", format_duration(within))));
            keys.extend(
                stage.where_.as_ref().map(|condition| format!("where: {}", yaml_string(condition))),
            );
            line(format!("  - {{ {} }}", keys.join(", ")));
        }

        if !self.touchpoints.is_empty() {
            line(format!("touchpoints: {}", yaml_list(&self.touchpoints)));
        }

        if !self.variables.is_empty() {
            line("variables:".to_owned());
        }
        for (name, source) in &self.variables {
            let source = match source {
                Source::Typed { kind: Some(kind), from } => {
                    format!("{{ type: {}, from: {} }}", yaml_string(kind), yaml_string(from))
                }
                Source::From(from) | Source::Typed { from, .. } => yaml_string(from),
            };
            line(format!("  {}: {source}", yaml_string(name)));
        }

        let after = self.ends.after.map_or_else(|| "never".to_owned(), format_duration);
        line(format!("ends: {{ after: {after}, at: {} }}", yaml_list(&self.ends.at)));
        if self.repeats == Repeats::Keep {
            line("repeats: keep".to_owned());
        }
        if !self.logs.is_all() {
            line(format!("logs: {}", self.logs.to_yaml()));
        }
        if let Some(upload) = &self.last_upload {
            line(format!("last_upload: {}", upload.to_yaml()));
        }
        text
    }
}

/// Whether a stage is a plain `on` list without a condition, which can be merged with another such
/// list.
fn is_mergeable(stage: &Stage) -> bool {
    !stage.on.is_empty() && stage.where_.is_none()
}

fn extend_unique(to: &mut Vec<String>, new: &[String]) {
    for one in new {
        if !to.contains(one) {
            to.push(one.clone());
        }
    }
}

/// Quotes text for YAML, which accepts JSON's string syntax.
pub(super) fn yaml_string(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

fn yaml_list(texts: &[String]) -> String {
    let texts: Vec<String> = texts.iter().map(|text| yaml_string(text)).collect();
    format!("[{}]", texts.join(", "))
}

fn format_duration(micros: i64) -> String {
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

    const WEB_DEFINITION: &str = "
paths: web
goal: paid
order: [seen]
stages:
  - { stage: seen, on: web.seen }
  - { stage: paid, on: shop.paid, where: 'signal.data.amount > 10' }
variables: { amount: { type: number, from: signal.data.amount } }
ends: { after: 90m, at: paid }
";
    const DESK_DEFINITION: &str = "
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
        let both = Definition::merge("both", &[read(WEB_DEFINITION), read(DESK_DEFINITION)])
            .expect("they fit");
        assert_eq!(both.stages[0].on, ["web.seen", "desk.came"]);
        assert_eq!(both.stages.len(), 3);
        assert_eq!(both.ends.after, None);
        assert_eq!(both.title, "At the \"desk\"");
        for one in [read(WEB_DEFINITION), read(DESK_DEFINITION), both] {
            assert_eq!(read(&one.to_yaml()), one, "{}", one.to_yaml());
        }
        let other = read(&DESK_DEFINITION.replace("stage: checked", "stage: paid"));
        let wrong =
            Definition::merge("both", &[read(WEB_DEFINITION), other]).expect_err("two stages paid");
        assert!(wrong.contains("the stage paid"), "{wrong}");
    }
}
