//! The headings of grouped rows and columns.

use super::table::AxisKey;
use super::{heading, plain_heading};
use crate::dashboards::calendar::{Grain, midnight};
use crate::dashboards::conditions::{describe_earlier, strip_property_prefix};
use crate::dashboards::plan::CardPlan;
use crate::limits;
use jiff::Timestamp;
use jiff::civil::Date;
use serde_json::{Value, json};
use sojourn_paths::Property;
use sojourn_paths::report::types::AxisEntry;
use sojourn_proto::v1::{CardHeading, CardHeadingKind};

const WEEKDAYS: [&str; 7] =
    ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];

/// One row or column.
pub(super) struct AxisGroup {
    pub key: AxisKey,
    pub heading: CardHeading,
    /// Its position in the report, or `None` for an empty period that the report omits.
    pub index: Option<usize>,
    /// How conditions refer to it: the grouping and the key.
    pub at: Value,
}

pub(super) fn is_property(axis: &str) -> bool {
    axis.parse::<Property>().is_ok()
}

fn is_first_time(axis: &str) -> bool {
    axis.parse() == Ok(Property::FirstTime)
}

/// The name of a grouping.
pub(super) fn axis_title(axis: &str) -> String {
    let unit = |name: &str| match name {
        "weekday" => "day of the week".to_owned(),
        name => name.to_owned(),
    };
    if is_first_time(axis) {
        return "First time or repeat".to_owned();
    }
    if matches!(axis.parse(), Ok(Property::Earlier(_))) {
        return "Customer's history".to_owned();
    }
    if is_property(axis) {
        return strip_property_prefix(axis);
    }
    let words = match (axis, axis.strip_prefix("begun_")) {
        (_, Some(name)) => format!("start {}", unit(name)),
        ("next" | "first" | "last", _) => format!("{axis} activity"),
        _ => unit(axis),
    };
    let mut letters = words.chars();
    letters.next().map(|letter| letter.to_ascii_uppercase()).into_iter().chain(letters).collect()
}

/// The groups for a report's keys. A time axis covers the whole period, and its remainder, which is
/// older, comes first.
pub(super) fn axis_groups(plan: &CardPlan, axis: &str, keys: &[AxisEntry]) -> Vec<AxisGroup> {
    let grain = Grain::from_name(axis.strip_prefix("begun_").unwrap_or(axis));
    let day_of = |key: &AxisEntry| {
        let from = key.from.as_ref()?.as_ref()?.parse::<Timestamp>().ok()?;
        Some(plan.context.zone.to_datetime(from).date())
    };
    let days: Vec<Date> = keys.iter().filter_map(day_of).collect();
    let is_ordinal = matches!(axis.trim_start_matches("begun_"), "hour" | "weekday" | "version");
    let key_of = |entry: &AxisEntry| match (&entry.key, grain.zip(day_of(entry))) {
        (_, Some((grain, day))) => AxisKey::Period(grain, day),
        (Some(name), _) => match name.parse() {
            Ok(number) if is_ordinal => AxisKey::Ordinal(number),
            _ => AxisKey::Value(name.clone()),
        },
        (None, _) if grain.is_some() => AxisKey::Earlier(days.first().copied()),
        (None, _) => AxisKey::Others(keys.iter().filter_map(|one| one.key.clone()).collect()),
    };

    let mut groups = Vec::new();
    for (index, key) in keys.iter().enumerate() {
        let group = AxisGroup {
            key: key_of(key),
            heading: match grain.zip(day_of(key)) {
                Some((grain, day)) => period_heading(plan, grain, day),
                None => category_heading(plan, axis, key),
            },
            index: Some(index),
            at: match &key.select {
                Some(select) => json!([axis, select]),
                None => json!([axis, key.key]),
            },
        };
        match grain {
            Some(_) if key.key.is_none() => groups.insert(0, group),
            _ => groups.push(group),
        }
    }

    let Some(grain) = grain else {
        return groups;
    };
    let (before, after) = padding_periods(plan, grain, &days);
    let empty = |day: Date| AxisGroup {
        key: AxisKey::Period(grain, day),
        heading: period_heading(plan, grain, day),
        index: None,
        at: Value::Null,
    };
    // Periods before a remainder are part of it, and not empty.
    let before = before.into_iter().filter(|_| days.len() == keys.len());
    let after = after.into_iter().map(empty);
    before.map(empty).chain(groups).chain(after).collect()
}

/// The keys of these groups and of their total.
pub(super) fn keys_with_total(groups: &[AxisGroup]) -> Vec<AxisKey> {
    groups.iter().map(|group| group.key.clone()).chain([AxisKey::Total]).collect()
}

/// The empty periods that extend an axis to both ends of the dashboard's period, but not into the
/// future.
fn padding_periods(plan: &CardPlan, grain: Grain, days: &[Date]) -> (Vec<Date>, Vec<Date>) {
    let setting = &plan.context;
    let today = setting.zone.to_datetime(setting.now).date();
    let first = setting.period.first;
    let last = setting.period.last;
    let end = first.or(last).map(|_| last.unwrap_or(today).min(today));
    let from = |start: Option<Date>, step: i32| {
        std::iter::successors(start, move |day| Some(grain.shift(*day, step)))
    };
    let next = days.last().map(|day| grain.shift(*day, 1));
    let after: Vec<Date> = from(next.or(first.map(|day| grain.first_day_of_unit(day))), 1)
        .take_while(|day| end.is_some_and(|end| *day <= end))
        .take(limits::MAX_CARD_EMPTY_PERIODS)
        .collect();
    let mut before: Vec<Date> = from(days.first().map(|day| grain.shift(*day, -1)), -1)
        .take_while(|day| first.is_some_and(|first| *day >= grain.first_day_of_unit(first)))
        .take(limits::MAX_CARD_EMPTY_PERIODS)
        .collect();
    before.reverse();
    (before, after)
}

/// The heading of the period that starts on `day`.
pub(super) fn period_heading(plan: &CardPlan, grain: Grain, day: Date) -> CardHeading {
    let setting = &plan.context;
    let next = grain.shift(day, 1);
    let first = setting.period.first;
    let last = setting.period.last;
    let is_cut = first.is_some_and(|first| day < first && first < next)
        || last.is_some_and(|last| day <= last && Grain::Day.shift(last, 1) < next);
    let end = setting.until.unwrap_or(setting.now);
    CardHeading {
        incomplete: is_cut || midnight(next, &setting.zone) > end,
        ..heading(grain.label(day), CardHeadingKind::Time)
    }
}

fn category_heading(plan: &CardPlan, axis: &str, key: &AxisEntry) -> CardHeading {
    let Some(name) = key.key.as_deref() else {
        let is_time = Grain::from_name(axis.strip_prefix("begun_").unwrap_or(axis)).is_some();
        let label = if is_time {
            "Earlier".to_owned()
        } else {
            format!("Others ({})", key.others.unwrap_or_default())
        };
        return heading(label, CardHeadingKind::Remainder);
    };
    if let Ok(Property::Earlier(activity)) = axis.parse()
        && let Ok(had) = name.parse()
    {
        return plain_heading(describe_earlier(&activity, had));
    }
    plain_heading(match axis {
        _ if is_property(axis) && name.is_empty() => "Not set".to_owned(),
        _ if is_first_time(axis) && name == "true" => "First time".to_owned(),
        _ if is_first_time(axis) => "Repeat".to_owned(),
        _ if is_property(axis) => name.to_owned(),
        "version" => format!("Version {name}"),
        "hour" | "begun_hour" => format!("{name}:00"),
        "weekday" | "begun_weekday" => {
            let day = WEEKDAYS.iter().zip(1_u8..).find(|(_, number)| name.parse() == Ok(*number));
            day.map_or(name, |(day, _)| *day).to_owned()
        }
        _ if name == "__END__" => "End of path".to_owned(),
        _ => plan.title(name).to_owned(),
    })
}
