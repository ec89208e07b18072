//! Prints text tables, with each column as wide as its widest cell and two spaces between columns.

use std::fmt;
use unicode_width::UnicodeWidthStr as _;

/// How a column is aligned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Align {
    Left,
    Right,
}

/// Rows under a header.
///
/// ```
/// use sojourn_cli::table::{Align, Table};
/// let mut table = Table::new(&[("fate", Align::Left), ("rows", Align::Right)]);
/// table.row(["moved", "12"]);
/// assert_eq!(table.to_string(), "fate   rows\nmoved    12");
/// ```
#[derive(Clone, Debug)]
pub struct Table {
    aligns: Vec<Align>,
    rows: Vec<Vec<String>>,
}

impl Table {
    pub fn new(columns: &[(&str, Align)]) -> Table {
        Table {
            aligns: columns.iter().map(|(_, align)| *align).collect(),
            rows: vec![columns.iter().map(|(name, _)| (*name).to_owned()).collect()],
        }
    }

    /// Adds a row; cells beyond the columns are dropped, missing ones are empty.
    pub fn row<C: Into<String>>(&mut self, cells: impl IntoIterator<Item = C>) {
        // Replace control characters, so that a cell cannot move the terminal's cursor.
        let clean = |cell: String| {
            cell.chars().map(|c| if c.is_control() { '\u{fffd}' } else { c }).collect::<String>()
        };
        let mut row: Vec<String> = cells.into_iter().map(|c| clean(c.into())).collect();
        row.resize(self.aligns.len(), String::new());
        self.rows.push(row);
    }

    /// Whether there is only a header.
    pub fn is_empty(&self) -> bool {
        self.rows.len() == 1
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut widths = vec![0; self.aligns.len()];
        for row in &self.rows {
            for (width, cell) in widths.iter_mut().zip(row) {
                *width = (*width).max(cell.width());
            }
        }
        for (number, row) in self.rows.iter().enumerate() {
            let mut line = String::new();
            for ((cell, align), width) in row.iter().zip(&self.aligns).zip(&widths) {
                let padding = " ".repeat(width - cell.width());
                match align {
                    Align::Left => line.push_str(&format!("{cell}{padding}  ")),
                    Align::Right => line.push_str(&format!("{padding}{cell}  ")),
                }
            }
            if number > 0 {
                writeln!(f)?;
            }
            f.write_str(line.trim_end())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wide_and_combining_characters_keep_columns_aligned() {
        let mut table = Table::new(&[("name", Align::Left), ("n", Align::Right)]);
        table.row(["山田太郎", "1"]);
        table.row(["Zoe\u{308}", "22"]);
        assert_eq!(table.to_string(), "name       n\n山田太郎   1\nZoe\u{308}       22");
    }

    #[test]
    fn columns_are_aligned_and_control_characters_are_removed() {
        let mut table =
            Table::new(&[("stage", Align::Left), ("here", Align::Right), ("note", Align::Left)]);
        table.row(["angefragt", "7", ""]);
        table.row(["überprüft", "1,234", "a\u{1b}[31mb"]);
        assert_eq!(
            table.to_string(),
            "stage       here  note\n\
             angefragt      7\n\
             überprüft  1,234  a\u{fffd}[31mb"
        );
    }
}
