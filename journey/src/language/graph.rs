//! Renders a journey as a Mermaid or Graphviz diagram.

use crate::customers::notice;
use crate::language::compiled::{CompiledJourney, Transition, Trigger};
use crate::language::expr::Expression;
use crate::language::wait::Wait;
use crate::problem::shorten;
use std::fmt::Write;

pub fn mermaid(journey: &CompiledJourney) -> String {
    let mut text = String::from("flowchart TD\n");
    for (number, stage) in journey.stages.iter().enumerate() {
        let label = escape_mermaid(&label(&stage.title, stage.end.as_deref()));
        let (open, close) = if stage.end.is_some() { ("([", "])") } else { ("[", "]") };
        push_line(&mut text, &format!("    s{number}{open}\"{label}\"{close}"));
    }
    if !journey.stages.is_empty() {
        push_line(&mut text, "    start((\"entry\"))");
        for edge in edges(journey) {
            let arrow = if edge.dashed { "-.->" } else { "-->" };
            push_line(
                &mut text,
                &format!(
                    "    {} {arrow}|\"{}\"| {}",
                    edge.from,
                    escape_mermaid(&edge.label),
                    edge.to
                ),
            );
        }
        for (name, label) in non_stage_nodes(journey) {
            push_line(&mut text, &format!("    {name}([\"{}\"])", escape_mermaid(&label)));
        }
    }
    text
}

pub fn graphviz(journey: &CompiledJourney) -> String {
    let mut text = format!("digraph \"{}\" {{\n", escape_graphviz(&journey.name));
    push_line(&mut text, "    node [shape=box, style=rounded];");
    for (number, stage) in journey.stages.iter().enumerate() {
        let label = escape_graphviz(&label(&stage.title, stage.end.as_deref()));
        let ends = if stage.end.is_some() { ", peripheries=2" } else { "" };
        push_line(&mut text, &format!("    s{number} [label=\"{label}\"{ends}];"));
    }

    if !journey.stages.is_empty() {
        push_line(&mut text, "    start [label=\"entry\", shape=circle];");
        for (name, label) in non_stage_nodes(journey) {
            push_line(
                &mut text,
                &format!("    {name} [label=\"{}\", shape=ellipse];", escape_graphviz(&label)),
            );
        }
        for edge in edges(journey) {
            let style = if edge.dashed { ", style=dashed" } else { "" };
            push_line(
                &mut text,
                &format!(
                    "    {} -> {} [label=\"{}\"{style}];",
                    edge.from,
                    edge.to,
                    escape_graphviz(&edge.label)
                ),
            );
        }
    }

    text.push_str("}\n");
    text
}

/// Describes a trigger, such as `docs.file.uploaded or desk.ticket.closed`; empty if the transition
/// has only a condition.
pub(crate) fn describe_trigger(way: &Transition) -> String {
    let within = |within: &Option<Wait>| {
        within.as_ref().map(|w| format!(" within {}", w.source)).unwrap_or_default()
    };
    let entries = |kinds: &[String]| -> Vec<String> {
        let entry = |(n, kind): (usize, &String)| match way.trigger.filter(n) {
            Some(filter) => {
                format!("{} (where {})", notice::describe_signal_type(kind), filter.source)
            }
            None => notice::describe_signal_type(kind),
        };
        kinds.iter().enumerate().map(entry).collect()
    };

    match &way.trigger {
        Trigger::Any(kinds) => notice::describe_signal_types(kinds),
        Trigger::All { kinds, within: w, .. } => {
            format!("all of {}{}", entries(kinds).join(", "), within(w))
        }
        Trigger::Sequence { kinds, within: w, .. } => {
            format!("{}{}", entries(kinds).join(" then "), within(w))
        }
        Trigger::Absent { kind, after: None, within } => {
            format!("no {kind} within {}", within.source)
        }
        Trigger::Absent { kind, after: Some(after), within } => {
            format!("no {kind} within {} after {after}", within.source)
        }
        Trigger::Idle { kinds, period } => {
            format!("no {} for {}", kinds.join(" or "), period.source)
        }
        Trigger::After(wait) => format!("after {}", wait.source),
        Trigger::At(expression) if way.skips_past => {
            format!(
                "at {}{}, unless that has passed",
                shorten(&expression.source),
                way.date_suffix()
            )
        }
        Trigger::At(expression) => {
            format!("at {}{}", shorten(&expression.source), way.date_suffix())
        }
        Trigger::Condition if way.otherwise => "otherwise".to_owned(),
        Trigger::Condition => String::new(),
        Trigger::ByHand => "by hand".to_owned(),
    }
}

/// Describes a trigger with its conditions, such as `docs.file.uploaded, where …`.
pub fn describe_transition(way: &Transition) -> String {
    let mut text = describe_trigger(way);
    for (word, test) in [("where", &way.where_), ("when", &way.when)] {
        if let Some(test) = test {
            let comma = if text.is_empty() { "" } else { ", " };
            text.push_str(&format!("{comma}{word} {}", shorten(&test.source)));
        }
    }
    text
}

struct Edge {
    from: String,
    to: String,
    label: String,
    dashed: bool,
}

fn edges(journey: &CompiledJourney) -> Vec<Edge> {
    let mut edges = Vec::new();
    for entry in &journey.entry {
        let mut label = format!(
            "{}{}",
            entry.describe_trigger(),
            describe_conditions(entry.where_.as_ref(), entry.when.as_ref())
        );
        for limit in entry.describe_limits().iter().filter(|limit| !limit.is_empty()) {
            label = format!("{label}, {limit}");
        }
        edges.push(Edge {
            from: "start".to_owned(),
            to: format!("s{}", entry.stage),
            label,
            dashed: false,
        });
    }

    for (number, stage) in journey.stages.iter().enumerate() {
        for way in &stage.transitions {
            let stays = if way.to.is_none() { ": act and stay" } else { "" };
            edges.push(Edge {
                from: format!("s{number}"),
                to: format!("s{}", way.to.unwrap_or(number)),
                label: format!("{}{stays}", describe_transition(way)),
                dashed: way.to.is_none(),
            });
        }
        for group in stage.groups() {
            edges.push(Edge {
                from: format!("s{number}"),
                to: format!("s{}", group.to),
                label: group.describe(),
                dashed: false,
            });
        }
        for reminder in &stage.reminders {
            edges.push(Edge {
                from: format!("s{number}"),
                to: format!("s{number}"),
                label: format!("remind {}", reminder.describe()),
                dashed: true,
            });
        }
        for deadline in &stage.deadlines {
            if let Some(to) = deadline.to {
                let label = format!("deadline {}", deadline.after.source);
                edges.push(Edge {
                    from: format!("s{number}"),
                    to: format!("s{to}"),
                    label,
                    dashed: true,
                });
            }
        }
    }

    for (number, exit) in journey.exit.iter().enumerate() {
        let label = format!(
            "{}{}",
            notice::describe_signal_types(&exit.on),
            describe_conditions(exit.where_.as_ref(), exit.when.as_ref())
        );
        edges.push(Edge {
            from: "any".to_owned(),
            to: format!("exit{number}"),
            label,
            dashed: true,
        });
    }
    for deadline in &journey.deadlines {
        let to = deadline.to.map_or_else(|| "expired".to_owned(), |to| format!("s{to}"));
        let label = format!("deadline {}", deadline.after.source);
        edges.push(Edge { from: "any".to_owned(), to, label, dashed: true });
    }

    edges
}

/// The nodes that are not stages. Each is included only if it has an edge.
fn non_stage_nodes(journey: &CompiledJourney) -> Vec<(String, String)> {
    let mut extras = Vec::new();
    if !journey.exit.is_empty() || !journey.deadlines.is_empty() {
        extras.push(("any".to_owned(), "any stage".to_owned()));
    }
    for (number, exit) in journey.exit.iter().enumerate() {
        extras.push((format!("exit{number}"), label("exited", exit.outcome.as_deref())));
    }
    if journey.deadlines.iter().any(|deadline| deadline.to.is_none()) {
        extras.push(("expired".to_owned(), "expired".to_owned()));
    }
    extras
}

fn describe_conditions(where_: Option<&Expression>, when: Option<&Expression>) -> String {
    let one = |word: &str, test: Option<&Expression>| {
        test.map(|t| format!(" {word} {}", shorten(&t.source))).unwrap_or_default()
    };
    format!("{}{}", one("where", where_), one("when", when))
}

fn label(title: &str, outcome: Option<&str>) -> String {
    match outcome {
        Some(outcome) => format!("{title}: {outcome}"),
        None => title.to_owned(),
    }
}

fn push_line(text: &mut String, line: &str) {
    let _ = writeln!(text, "{line}"); // writing to a String does not fail
}

/// Escapes a label for Mermaid, which would otherwise interpret entity codes, Markdown and HTML in
/// it.
pub fn escape_mermaid(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '"' | '#' | '<' | '>' | '&' | '`' | '|' | '\\' => {
                let _ = write!(safe, "#{};", u32::from(c));
            }
            c if c.is_control() => safe.push(' '),
            c => safe.push(c),
        }
    }
    safe
}

/// Escapes text for a quoted Graphviz string.
pub fn escape_graphviz(text: &str) -> String {
    let spaced: String = text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    spaced.replace('\\', "\\\\").replace('"', "\\\"")
}

#[cfg(test)]
mod tests {
    use crate::language::compile::{CompileContext, Journey};

    const TEXT: &str = r#"
journey: j
title: "A \"j\""
deadline: { after: 90d }
entry: [{ on: a.b, where: signal.data.form == "loan" }]
exit: [{ on: gone, outcome: lost }]
stages:
  - stage: x
    title: "First | \"x\" #1"
    deadline: { after: 3d, move: y }
    transitions:
      - { to: y, on: [c.d, e.f], where: 'signal.data.k == "v"', when: A.B.c > 1 }
      - { to: y, absent: g.h, within: 2d }
      - { to: y, all: [c.d, e.f], within: 1d }
      - { to: y }
  - { stage: y, end: done }
"#;

    #[test]
    fn a_journey_renders_as_mermaid_and_graphviz() {
        let compiled = Journey::compile(TEXT, &CompileContext::default()).unwrap().compiled;
        assert_eq!(
            super::mermaid(&compiled),
            "flowchart TD
    s0[\"First #124; #34;x#34; #35;1\"]
    s1([\"y: done\"])
    start((\"entry\"))
    start -->|\"a.b where signal.data.form == #34;loan#34;\"| s0
    s0 -->|\"c.d or e.f, where signal.data.k == #34;v#34;, when A.B.c #62; 1\"| s1
    s0 -->|\"no g.h within 2d\"| s1
    s0 -->|\"all of c.d, e.f within 1d\"| s1
    s0 -->|\"by hand\"| s1
    s0 -.->|\"deadline 3d\"| s1
    any -.->|\"gone\"| exit0
    any -.->|\"deadline 90d\"| expired
    any([\"any stage\"])
    exit0([\"exited: lost\"])
    expired([\"expired\"])
"
        );

        assert_eq!(
            super::graphviz(&compiled),
            "digraph \"j\" {
    node [shape=box, style=rounded];
    s0 [label=\"First | \\\"x\\\" #1\"];
    s1 [label=\"y: done\", peripheries=2];
    start [label=\"entry\", shape=circle];
    any [label=\"any stage\", shape=ellipse];
    exit0 [label=\"exited: lost\", shape=ellipse];
    expired [label=\"expired\", shape=ellipse];
    start -> s0 [label=\"a.b where signal.data.form == \\\"loan\\\"\"];
    s0 -> s1 [label=\"c.d or e.f, where signal.data.k == \\\"v\\\", when A.B.c > 1\"];
    s0 -> s1 [label=\"no g.h within 2d\"];
    s0 -> s1 [label=\"all of c.d, e.f within 1d\"];
    s0 -> s1 [label=\"by hand\"];
    s0 -> s1 [label=\"deadline 3d\", style=dashed];
    any -> exit0 [label=\"gone\", style=dashed];
    any -> expired [label=\"deadline 90d\", style=dashed];
}
"
        );
    }
}
