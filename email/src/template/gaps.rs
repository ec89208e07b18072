//! Removes blank lines that would split a Markdown table, list or HTML block in two.

use sojourn_journey::language::template::html::{self, Token};
use sojourn_journey::language::template::{Budget, OverBudget};

/// Joins the rows of tables and the items of lists. A Liquid tag on a line of its own leaves an
/// empty line, which would end a table and turn a list's items into paragraphs.
pub(super) fn remove_blank_lines_in_tables_and_lists(
    text: &str,
    budget: &Budget,
) -> Result<String, OverBudget> {
    let mut closed = String::with_capacity(text.len());
    let mut gap = String::new();
    // The indentation of the open table.
    let mut table: Option<&str> = None;
    let mut in_fence = false;
    let mut after_item = false;
    let mut lines = text.split_inclusive('\n');

    while let Some(line) = lines.next() {
        let content = line.trim_start();
        if content.is_empty() {
            gap.push_str(line);
            continue;
        }

        in_fence ^= content.starts_with("```") || content.starts_with("~~~");
        let mut following = lines.clone().filter(|line| !line.trim().is_empty());
        let is_row = !in_fence && content.starts_with('|');
        let is_heading = is_row && following.next().is_some_and(is_delimiter_row);
        let is_item = !in_fence && is_list_item(content);

        if let Some(indentation) = table.filter(|_| is_row && !is_heading) {
            budget.spend_on_output(indentation.len())?;
            closed.extend([indentation, content]);
        } else {
            if !(is_item && after_item) {
                closed.push_str(&gap);
            }
            closed.push_str(line);
            table = is_heading.then(|| &line[..line.len() - content.len()]);
        }

        after_item = is_item || (after_item && gap.is_empty());
        gap.clear();
    }
    Ok(closed)
}

/// Whether a line is a table's delimiter row, such as `|---|---|`.
fn is_delimiter_row(line: &str) -> bool {
    line.contains('|') && line.contains('-') && line.trim().chars().all(|c| "|:- \t".contains(c))
}

fn is_list_item(line: &str) -> bool {
    let after_number = line.trim_start_matches(|c: char| c.is_ascii_digit());
    let rest = if after_number.len() < line.len() {
        after_number.strip_prefix(['.', ')'])
    } else {
        line.strip_prefix(['-', '*', '+'])
    };
    rest.is_some_and(|rest| rest.starts_with(' '))
}

/// Removes the empty lines of style sheets, where they would end the surrounding block of HTML.
pub(super) fn remove_blank_lines_in_style_sheets(text: &str) -> String {
    let mut closed = String::with_capacity(text.len());
    let mut in_style = false;
    for token in html::tokens(text) {
        match &token {
            Token::RawText(css) if in_style => {
                closed.extend(css.split_inclusive('\n').filter(|l| !l.trim().is_empty()));
            }
            other => closed.push_str(other.source()),
        }
        in_style = matches!(token, Token::Tag(tag) if tag.name == "style");
    }
    closed
}
