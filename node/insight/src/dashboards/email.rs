//! Renders a computed dashboard as an email, in HTML and plain text. It uses tables and inline
//! styles only, and names no customers unless a card groups by a property that does.

use crate::notify::Message;
use sojourn_journey::language::template::escape_html;
use sojourn_proto::v1::{
    CardCell, CardHeading, CardHeadingKind, CardResult, CardRow, RunDashboardResponse,
};

/// The most rows and columns of a card that an email shows, including totals.
const MAX_CARD_ROWS: usize = 32;
const MAX_CARD_COLUMNS: usize = 10;
/// The width of the longest bar in pixels.
const MAX_BAR_PIXELS: f64 = 160.0;

const CELL_STYLE: &str = "padding:4px 8px;border-bottom:1px solid #e4e4e7";
const NOTE_STYLE: &str = "margin:4px 0;color:#52525b;font-size:13px";

/// The same content in both formats.
#[derive(Default)]
struct EmailBody {
    text: String,
    html: String,
}

pub(super) fn render_message(result: &RunDashboardResponse, link: &str) -> Message {
    let mut body = EmailBody::default();
    body.push_line("h1", "margin:0;font-size:22px", &result.title);
    body.push_note(&format!("Period: {} ({})", result.period, result.time_zone));
    for filter in result.filters.iter().filter(|one| !one.selected.is_empty()) {
        let values = filter.selected.iter().map(|value| match value.as_str() {
            "" => "not set",
            value => value,
        });
        let values = Vec::from_iter(values).join(", ");
        body.push_note(&format!("{}: {values}", filter.title));
    }
    if !result.missing_shards.is_empty() {
        body.push_note("These numbers are incomplete, because some shards were unavailable.");
    }

    for card in &result.cards {
        body.push_card(card);
    }

    body.text += &format!("\nOpen the dashboard: {link}\n");
    body.html += &format!(
        r#"<p style="margin-top:28px"><a href="{}">Open the dashboard</a></p>"#,
        escape_html(link)
    );
    body.push_note("To change or stop this report, open the dashboard and choose Email.");

    let html = format!(
        r#"<!doctype html><html lang="en"><head><meta charset="utf-8"></head><body style="max-width:720px;margin:16px auto;font:14px/1.4 system-ui,sans-serif;color:#18181b">{}</body></html>"#,
        body.html
    );
    Message {
        subject: format!("{}: {}", result.title, result.period),
        text: body.text,
        html: Some(html),
    }
}

impl EmailBody {
    fn push_line(&mut self, tag: &str, style: &str, text: &str) {
        self.text += &format!("{text}\n");
        self.html += &format!("<{tag} style=\"{style}\">{}</{tag}>\n", escape_html(text));
    }

    fn push_note(&mut self, text: &str) {
        self.push_line("p", NOTE_STYLE, text);
    }

    fn push_card(&mut self, card: &CardResult) {
        self.text.push('\n');
        self.push_line("h2", "margin:28px 0 0;font-size:16px", &card.title);
        if !card.error.is_empty() {
            self.push_note(&format!("This card could not be computed: {}", card.error));
            return;
        }

        self.push_note(&format!("{}; {}", card.metric, card.scope));
        if let Some(comparison) = &card.comparison {
            self.push_note(&comparison.text);
        }

        let cell = card.rows.last().and_then(|row| row.cells.last());
        if card.r#type == "number" {
            let number = cell.map(value_text).unwrap_or_default();
            self.push_line("p", "margin:0;font-size:28px;font-weight:600", &number);
            if let Some(change) = cell.and_then(format_cell_change) {
                self.push_line("p", "margin:0", &change);
            }
        } else {
            self.push_table(card);
        }

        for (term, total) in card.terms.iter().zip(cell.iter().flat_map(|c| &c.terms)) {
            let name = &term.name;
            let total = value_text(total);
            self.push_note(&format!("{name}: {}, {total} in total", term.metric));
        }
        for remark in card.warnings.iter().chain(&card.notes) {
            self.push_note(&format!("Note: {remark}"));
        }
    }

    fn push_table(&mut self, card: &CardResult) {
        let blank = CardHeading::default();
        let headings: Vec<&CardHeading> = card
            .rows
            .iter()
            .map(|row| row.heading.as_ref())
            .map(|one| one.unwrap_or(&blank))
            .collect();
        let rows = visible_indexes(&headings, MAX_CARD_ROWS);
        let columns = visible_indexes(&Vec::from_iter(&card.columns), MAX_CARD_COLUMNS);
        let has_bars = card.columns.len() == 1
            || card.r#type == "time_to_convert"
            || (card.r#type == "funnel" && card.row_heading == "Step");
        let bar = |at: usize| {
            card.rows[at]
                .cells
                .first()
                .and_then(|cell| cell.value)
                .filter(|_| has_bars && headings[at].kind() != CardHeadingKind::Total)
        };
        let longest = rows.iter().filter_map(|at| bar(*at)).fold(0.0, f64::max);

        let mut lines = vec![vec![card.row_heading.clone()]];
        lines[0].extend(columns.iter().map(|at| format_heading(&card.columns[*at])));
        self.html += "<table style=\"border-collapse:collapse\">\n";
        self.push_html_row("th", &lines[0], None);
        for at in rows.iter().copied() {
            let line = format_row(headings[at], &card.rows[at], &columns);
            let width = bar(at).filter(|value| *value > 0.0);
            self.push_html_row("td", &line, width.map(|value| MAX_BAR_PIXELS * value / longest));
            lines.push(line);
        }
        self.html += "</table>\n";
        self.push_text_table(&lines);
        let is_marked = |cell: &CardCell| cell.incomplete && cell.value.is_some();
        let mut cells = rows.iter().flat_map(|at| {
            let cells = &card.rows[*at].cells;
            columns.iter().filter_map(move |column| cells.get(*column))
        });
        if rows.iter().any(|at| headings[*at].incomplete)
            || columns.iter().any(|at| card.columns[*at].incomplete)
            || cells.any(|cell| is_marked(cell) || cell.previous.as_deref().is_some_and(is_marked))
        {
            self.push_note("* Incomplete period.");
        }
        if rows.len() < card.rows.len() || columns.len() < card.columns.len() {
            self.push_note("This table is shortened. The dashboard has all rows and columns.");
        }
    }

    fn push_html_row(&mut self, tag: &str, cells: &[String], bar: Option<f64>) {
        self.html += "<tr>";
        for (at, cell) in cells.iter().enumerate() {
            let align = if at == 0 { "left" } else { "right" };
            let cell = escape_html(cell);
            self.html += &format!(r#"<{tag} align="{align}" style="{CELL_STYLE}">{cell}</{tag}>"#);
        }
        if let Some(width) = bar {
            self.html += &format!(
                r#"<td><div style="width:{width:.0}px;height:10px;background:#4f6bed"></div></td>"#
            );
        }
        self.html += "</tr>\n";
    }

    fn push_text_table(&mut self, lines: &[Vec<String>]) {
        let width = |at: usize| {
            lines
                .iter()
                .filter_map(|line| line.get(at))
                .map(|cell| cell.chars().count())
                .max()
                .unwrap_or(0)
        };
        let widths: Vec<usize> = (0..=MAX_CARD_COLUMNS).map(width).collect();
        for line in lines {
            for (at, (cell, width)) in line.iter().zip(widths.iter().copied()).enumerate() {
                self.text += &match at {
                    0 => format!("{cell:<width$}"),
                    _ => format!("  {cell:>width$}"),
                };
            }
            self.text.push('\n');
        }
    }
}

/// The positions of at most `limit` rows or columns: the newest periods, or else the first ones and
/// the last.
fn visible_indexes(headings: &[&CardHeading], limit: usize) -> Vec<usize> {
    let count = headings.len();
    if count <= limit {
        return (0..count).collect();
    }
    if headings.iter().any(|one| one.kind() == CardHeadingKind::Time) {
        (count - limit..count).collect()
    } else {
        (0..limit - 1).chain([count - 1]).collect()
    }
}

fn format_row(heading: &CardHeading, row: &CardRow, columns: &[usize]) -> Vec<String> {
    let cells = columns.iter().filter_map(|at| row.cells.get(*at));
    std::iter::once(format_heading(heading))
        .chain(cells.map(|cell| match format_cell_change(cell) {
            Some(change) => format!("{} ({change})", value_text(cell)),
            None => value_text(cell),
        }))
        .collect()
}

/// A heading on one line of bounded length, whatever a variable's value holds.
fn format_heading(heading: &CardHeading) -> String {
    let characters = heading.label.chars().take(80);
    let line = characters.map(|c| if c.is_control() { ' ' } else { c });
    mark_if_incomplete(line.collect(), heading.incomplete)
}

fn value_text(cell: &CardCell) -> String {
    match cell.value {
        Some(_) => mark_if_incomplete(cell.text.clone(), cell.incomplete),
        None => "–".to_owned(),
    }
}

/// How a cell has changed, such as `+25.0% from 80`.
fn format_cell_change(cell: &CardCell) -> Option<String> {
    let previous = cell.previous.as_deref().filter(|one| one.value.is_some());
    let previous = value_text(previous?);
    Some(match cell.change_text.as_str() {
        "" => format!("was {previous}"),
        change => format!("{change} from {previous}"),
    })
}

fn mark_if_incomplete(text: String, is_incomplete: bool) -> String {
    if is_incomplete { text + " *" } else { text }
}
