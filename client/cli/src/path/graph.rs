//! `path graph`: prints the directly-follows graph for Mermaid or Graphviz.

use crate::show::{count, span};
use serde_json::Value;
use sojourn_journey::graph::{dot_text, mermaid_text};
use std::collections::BTreeMap;

/// What it is made of.
pub(super) const REPORTS: &str = "dfg,activities,start_activities,end_activities";

/// A diagram format.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum GraphFormat {
    /// Mermaid
    Mermaid,
    /// Graphviz
    Dot,
}

/// A graph, and how many edges it lacks.
pub(super) struct Graph {
    pub text: String,
    pub left_out: usize,
}

/// The most frequent edges and the activities at their ends.
pub(super) fn graph(reports: &Value, edges: usize, format: GraphFormat) -> Graph {
    let dfg = &reports["dfg"];
    let mut rows: Vec<&Value> = dfg.as_array().into_iter().flatten().collect();
    // those of equal numbers stay in the order of their names
    rows.sort_by_key(|row| std::cmp::Reverse(row["n"].as_u64()));
    let left_out = rows.len().saturating_sub(edges);
    rows.truncate(edges);
    let mut numbers: BTreeMap<&str, usize> = BTreeMap::new();
    for row in &rows {
        for end in ["from", "to"] {
            let next = numbers.len();
            numbers.entry(text(&row[end])).or_insert(next);
        }
    }
    let (starts, ends) = (&reports["start_activities"], &reports["end_activities"]);
    for (name, _) in [starts, ends]
        .into_iter()
        .filter_map(Value::as_object)
        .flatten()
    {
        let next = numbers.len();
        // a log of single events has no edges
        if dfg.as_array().is_none_or(Vec::is_empty) {
            numbers.entry(name).or_insert(next);
        }
    }
    let activities = &reports["activities"];
    let mut writer = Writer::new(format);
    for (name, number) in &numbers {
        let events = activities[name]["events"].as_u64().unwrap_or_default();
        writer.node(&format!("a{number}"), &[name, &count(events)]);
    }
    for (edge, counts) in [("begin", starts), ("end", ends)] {
        let counts = counts.as_object().into_iter().flatten();
        let drawn = counts.filter_map(|(name, cases)| Some((numbers.get(name.as_str())?, cases)));
        for (at, (number, cases)) in drawn.enumerate() {
            if at == 0 {
                writer.end(edge);
            }
            let activity = format!("a{number}");
            let (from, to) = match edge {
                "begin" => (edge, activity.as_str()),
                _ => (activity.as_str(), edge),
            };
            writer.edge(from, to, &count(cases.as_u64().unwrap_or_default()));
        }
    }
    for row in rows {
        let name = |end: &str| format!("a{}", numbers[text(&row[end])]);
        let times = count(row["n"].as_u64().unwrap_or_default());
        let median = span(row["median"].as_f64().unwrap_or_default());
        writer.edge(&name("from"), &name("to"), &format!("{times}, {median}"));
    }
    Graph {
        text: writer.finish(),
        left_out,
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

struct Writer {
    format: GraphFormat,
    lines: Vec<String>,
}

impl Writer {
    fn new(format: GraphFormat) -> Writer {
        let lines = match format {
            GraphFormat::Mermaid => vec!["flowchart TD".to_owned()],
            GraphFormat::Dot => vec![
                "digraph paths {".to_owned(),
                "    node [shape=box, style=rounded];".to_owned(),
            ],
        };
        Writer { format, lines }
    }

    fn node(&mut self, id: &str, label: &[&str; 2]) {
        self.lines.push(match self.format {
            GraphFormat::Mermaid => {
                let label = label.map(mermaid_text).join("<br>");
                format!("    {id}[\"{label}\"]")
            }
            GraphFormat::Dot => {
                let label = label.map(dot_text).join("\\n");
                format!("    {id} [label=\"{label}\"];")
            }
        });
    }

    /// Where all paths begin, or end.
    fn end(&mut self, name: &str) {
        self.lines.push(match self.format {
            // a node must not be called `end` there
            GraphFormat::Mermaid => format!("    {name}_((\"{name}\"))"),
            GraphFormat::Dot => format!("    {name} [shape=circle];"),
        });
    }

    fn edge(&mut self, from: &str, to: &str, label: &str) {
        self.lines.push(match self.format {
            GraphFormat::Mermaid => {
                let id = |name: &str| match name {
                    "begin" | "end" => format!("{name}_"),
                    name => name.to_owned(),
                };
                format!("    {} -->|\"{label}\"| {}", id(from), id(to))
            }
            GraphFormat::Dot => format!("    {from} -> {to} [label=\"{label}\"];"),
        });
    }

    fn finish(mut self) -> String {
        if matches!(self.format, GraphFormat::Dot) {
            self.lines.push("}".to_owned());
        }
        self.lines.join("\n")
    }
}
