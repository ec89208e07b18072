//! `path customers`: lists the customers that match a filter.

use crate::output::Output;
use crate::show::{count, span};
use crate::table::{Align, Table};
use serde_json::Value;
use std::collections::BTreeSet;

pub(super) fn show(found: &Value, output: &mut Output) {
    let rows = found["cases"].as_array().map_or(&[][..], Vec::as_slice);
    let total = found["total"].as_u64().unwrap_or_default();
    if output.json() {
        return output.value(found);
    }
    if total == 0 {
        return output.talk("no customers");
    }
    // variables are columns of their own
    let vars = rows.iter().filter_map(|row| row["vars"].as_object());
    let vars: BTreeSet<&str> = vars
        .flat_map(|vars| vars.keys())
        .map(String::as_str)
        .collect();
    let mut columns = vec![
        ("customer", Align::Left),
        ("events", Align::Right),
        ("first", Align::Left),
        ("last", Align::Left),
        ("last event", Align::Left),
        ("took", Align::Right),
    ];
    columns.extend(vars.iter().map(|name| (*name, Align::Left)));
    let mut table = Table::new(&columns);
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    for row in rows {
        let path = match row["path"].as_u64() {
            Some(path) if path > 1 => format!(" ({path})"),
            _ => String::new(),
        };
        let own = [
            text(&row["case"]) + &path,
            row["events"].as_u64().map_or_else(String::new, count),
            text(&row["first"]),
            text(&row["last"]),
            // to the second
            text(&row["last_event"]).chars().take(19).collect(),
            row["duration_s"].as_f64().map_or_else(String::new, span),
        ];
        table.row(
            own.into_iter()
                .chain(vars.iter().map(|name| text(&row["vars"][name]))),
        );
    }
    output.data(table);
    if let Some(customers) = found["customers"]
        .as_u64()
        .filter(|customers| *customers != total)
    {
        let noun = if customers == 1 {
            "customer"
        } else {
            "customers"
        };
        output.talk(format_args!(
            "{} paths of {} {noun}",
            count(total),
            count(customers)
        ));
    }
    let more = total - rows.len() as u64;
    if more > 0 {
        output.talk(format_args!(
            "{} more; raise --top to see them",
            count(more)
        ));
    }
}
