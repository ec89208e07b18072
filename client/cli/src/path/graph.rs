//! `path graph`: prints the directly-follows graph for Mermaid or Graphviz.

use super::report_set::ReportSet;
use crate::exit::CliError;
use crate::show::{count, duration_from_seconds};
use sojourn_journey::language::graph::{escape_graphviz, escape_mermaid};
use sojourn_paths::report::key;
use std::collections::BTreeMap;

/// The reports that the graph is made from.
pub(super) const REQUIRED_REPORTS: &str = "dfg,activities,start_activities,end_activities";

/// A diagram format.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum GraphFormat {
    /// Mermaid
    Mermaid,
    /// Graphviz
    Dot,
}

/// A graph, and the number of omitted edges.
pub(super) struct RenderedGraph {
    pub text: String,
    pub left_out: usize,
}

/// The most frequent edges and the activities at their ends.
pub(super) fn render_graph(
    found: &ReportSet,
    edges: usize,
    format: GraphFormat,
) -> Result<RenderedGraph, CliError> {
    let mut rows = found.read(&key::DFG)?;
    let activities = found.read(&key::ACTIVITIES)?;
    let starts = found.read(&key::START_ACTIVITIES)?;
    let ends = found.read(&key::END_ACTIVITIES)?;

    let has_edges = !rows.is_empty();
    // The sort is stable, so equally frequent edges stay in the order of their names.
    rows.sort_by_key(|row| std::cmp::Reverse(row.timings.n));
    let left_out = rows.len().saturating_sub(edges);
    rows.truncate(edges);

    let names: Vec<&String> = if has_edges {
        rows.iter().flat_map(|row| [&row.from, &row.to]).collect()
    } else {
        // In a log of single events, the activities are connected only to the start and the end.
        starts.keys().chain(ends.keys()).collect()
    };
    let mut numbers: BTreeMap<&str, usize> = BTreeMap::new();
    for name in names {
        let next = numbers.len();
        numbers.entry(name).or_insert(next);
    }

    let mut writer = DiagramWriter::new(format);
    for (name, number) in &numbers {
        let events = activities.get(*name).map_or(0, |counts| counts.events);
        writer.node(&format!("a{number}"), &[name, &count(events)]);
    }

    for (edge, counts) in [("begin", &starts), ("end", &ends)] {
        let drawn =
            counts.iter().filter_map(|(name, cases)| Some((numbers.get(name.as_str())?, cases)));
        for (at, (number, cases)) in drawn.enumerate() {
            if at == 0 {
                writer.terminal_node(edge);
            }
            let activity = format!("a{number}");
            let (from, to) = match edge {
                "begin" => (edge, activity.as_str()),
                _ => (activity.as_str(), edge),
            };
            writer.edge(from, to, &count(*cases));
        }
    }

    for row in &rows {
        let id = |activity: &str| format!("a{}", numbers[activity]);
        let times = count(row.timings.n);
        let median = duration_from_seconds(row.timings.median.unwrap_or_default());
        writer.edge(&id(&row.from), &id(&row.to), &format!("{times}, {median}"));
    }
    Ok(RenderedGraph { text: writer.finish(), left_out })
}

struct DiagramWriter {
    format: GraphFormat,
    lines: Vec<String>,
}

impl DiagramWriter {
    fn new(format: GraphFormat) -> DiagramWriter {
        let lines = match format {
            GraphFormat::Mermaid => vec!["flowchart TD".to_owned()],
            GraphFormat::Dot => vec![
                "digraph paths {".to_owned(),
                "    node [shape=box, style=rounded];".to_owned(),
            ],
        };
        DiagramWriter { format, lines }
    }

    fn node(&mut self, id: &str, label: &[&str; 2]) {
        self.lines.push(match self.format {
            GraphFormat::Mermaid => {
                let label = label.map(escape_mermaid).join("<br>");
                format!("    {id}[\"{label}\"]")
            }
            GraphFormat::Dot => {
                let label = label.map(escape_graphviz).join("\\n");
                format!("    {id} [label=\"{label}\"];")
            }
        });
    }

    /// Adds the start or end node.
    fn terminal_node(&mut self, name: &str) {
        self.lines.push(match self.format {
            // `end` is a keyword in Mermaid.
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
