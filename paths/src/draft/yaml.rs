//! Writes the pieces of a journey's YAML.

use std::collections::{BTreeMap, BTreeSet};

const MAX_STAGE_NAME_BYTES: usize = 32;

pub(super) const SECOND_MICROS: i64 = 1_000_000;
pub(super) const HOUR_MICROS: i64 = 3_600 * SECOND_MICROS;
pub(super) const DAY_MICROS: i64 = 24 * HOUR_MICROS;

/// The end stage for customers whose time runs out.
pub(super) const TIMEOUT_STAGE: &str = "stopped";

/// A string literal, which YAML and expressions both read.
pub(super) fn quote(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// A YAML string, in quotes unless it is safe without them.
pub(super) fn quote_if_needed(text: &str) -> String {
    const KEYWORDS: [&str; 12] =
        ["true", "false", "null", "yes", "no", "on", "off", "y", "n", "nan", "inf", "infinity"];
    let is_plain = text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-'))
        && !KEYWORDS.iter().any(|keyword| text.eq_ignore_ascii_case(keyword));
    if is_plain {
        text.to_owned()
    } else if text.contains('"') && !text.contains(|c: char| c == '\'' || c.is_control()) {
        format!("'{text}'")
    } else {
        quote(text)
    }
}

/// The next longer duration in whole days, hours, minutes or seconds. An exact value grows too, so
/// that a signal at exactly that time arrives before the timeout.
pub(super) fn round_up_duration(micros: i64) -> i64 {
    let units = [DAY_MICROS, HOUR_MICROS, 60 * SECOND_MICROS];
    let unit = units.into_iter().find(|unit| micros >= *unit).unwrap_or(SECOND_MICROS);
    (micros / unit + 1) * unit
}

/// Derives a unique, valid stage name for each step from the part of its name after the last dot.
pub(super) fn unique_stage_names_by_step<'a>(steps: &[&'a str]) -> BTreeMap<&'a str, String> {
    let mut taken = BTreeSet::from([TIMEOUT_STAGE.to_owned()]);
    let mut names = BTreeMap::new();
    for step in steps {
        let last = step.rsplit('.').next().unwrap_or(step);
        let underscored = last.to_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
        let plain = underscored.trim_matches('_');
        let stem =
            if quote_if_needed(plain) == plain { plain.to_owned() } else { format!("s_{plain}") };

        let numbered = |number: usize| {
            let suffix = if number == 1 { String::new() } else { format!("_{number}") };
            let start: String = stem.chars().take(MAX_STAGE_NAME_BYTES - suffix.len()).collect();
            format!("{start}{suffix}")
        };
        let name = (1..).map(numbered).find(|name| !taken.contains(name)).unwrap_or_default();
        taken.insert(name.clone());
        names.insert(*step, name);
    }
    names
}
