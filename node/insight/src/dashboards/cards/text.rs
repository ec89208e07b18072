//! Writes a card's numbers in English. The result also describes one format for each column. Texts
//! follow it if the card has a unit or a formula.

use crate::dashboards::definition::Kind;
use crate::dashboards::emails::REVENUE_COLUMN;
use crate::dashboards::unit::Unit;
use crate::limits;
use sojourn_journey::language::template::amount;
use sojourn_proto::v1::{CardCell, CardFormat, CardResult, CardUnit};
use std::collections::BTreeMap;

/// Sets the formats of a card's columns and terms, and the texts of its cells.
pub(in crate::dashboards) fn format_card(card: &mut CardResult, kind: Kind, unit: &Unit) {
    // On some cards, the unit is only that of the columns with amounts.
    let has_unit = |column: usize| match kind {
        Kind::Attribution => column == 1,
        Kind::Emails => column >= REVENUE_COLUMN,
        Kind::Cohort => column > 0,
        _ => true,
    };
    // Programs read these texts, so cards that use neither keep writing each number on its own.
    let is_plain = *unit == Unit::default() && card.terms.is_empty();

    let mut columns = vec![NumberSummary::default(); card.columns.len()];
    let mut terms = vec![NumberSummary::default(); card.terms.len()];
    for row in &mut card.rows {
        for (column, (cell, values)) in row.cells.iter_mut().zip(&mut columns).enumerate() {
            visit_both_periods(cell, |cell| {
                if let Some(kind) = unit.kind.filter(|_| has_unit(column)) {
                    cell.set_unit(kind);
                }
                values.add(cell);
                terms.iter_mut().zip(&cell.terms).for_each(|(values, term)| values.add(term));
            });
        }
    }

    // Columns with the same unit show the same metric, so they share a format too.
    let group =
        |column: usize| (columns[column].unit, (kind == Kind::Attribution).then_some(column));
    let mut decimals = BTreeMap::new();
    for (column, values) in columns.iter().enumerate() {
        let shared: &mut NumberSummary = decimals.entry(group(column)).or_default();
        shared.merge(*values);
    }
    let formats = (0..columns.len()).map(|column| {
        let plain = decimals[&group(column)].choose_format();
        if has_unit(column) {
            CardFormat {
                decimals: unit.decimals.map_or(plain.decimals, u32::from),
                currency: unit.currency.clone(),
                suffix: unit.suffix.clone(),
            }
        } else {
            plain
        }
    });
    let formats: Vec<CardFormat> = formats.collect();
    let of_terms: Vec<CardFormat> = terms.iter().map(NumberSummary::choose_format).collect();

    for row in &mut card.rows {
        for (cell, format) in row.cells.iter_mut().zip(&formats) {
            visit_both_periods(cell, |cell| {
                set_text(cell, (!is_plain).then_some(format));
                cell.terms
                    .iter_mut()
                    .zip(&of_terms)
                    .for_each(|(term, format)| set_text(term, Some(format)));
            });
            cell.change_text = format_change(cell, format).unwrap_or_default();
        }
    }

    for (heading, format) in card.columns.iter_mut().zip(formats) {
        heading.format = Some(format);
    }
    for (term, format) in card.terms.iter_mut().zip(of_terms) {
        term.format = Some(format);
    }
}

fn visit_both_periods(cell: &mut CardCell, mut visit: impl FnMut(&mut CardCell)) {
    visit(cell);
    if let Some(previous) = &mut cell.previous {
        visit(previous);
    }
}

/// A summary of some numbers, from which their decimals are chosen. Shares count as percentages.
#[derive(Clone, Copy, Default)]
struct NumberSummary {
    unit: CardUnit,
    largest: f64,
    has_fractions: bool,
}

impl NumberSummary {
    fn add(&mut self, cell: &CardCell) {
        let Some(value) = cell.value else {
            return;
        };
        let unit = cell.unit();
        let size = value.abs() * if unit == CardUnit::Share { 100.0 } else { 1.0 };
        self.merge(NumberSummary {
            unit,
            largest: size,
            has_fractions: (size - size.round()).abs() > 1e-9,
        });
    }

    fn merge(&mut self, other: NumberSummary) {
        self.unit = other.unit;
        self.largest = self.largest.max(other.largest);
        self.has_fractions |= other.has_fractions;
    }

    /// Whole numbers get no decimals. Small ones get enough for the largest to show two digits.
    fn choose_format(&self) -> CardFormat {
        let usual = if self.unit == CardUnit::Share { 1 } else { 2 };
        let shows_two = |decimals: &u8| self.largest * 10_f64.powi((*decimals).into()) >= 10.0;
        let decimals = (usual..limits::MAX_UNIT_DECIMALS).find(shows_two);
        CardFormat {
            decimals: if self.has_fractions {
                decimals.unwrap_or(limits::MAX_UNIT_DECIMALS).into()
            } else {
                0
            },
            ..Default::default()
        }
    }
}

fn set_text(cell: &mut CardCell, format: Option<&CardFormat>) {
    let unit = cell.unit();
    let written = cell.value.map(|value| match format {
        Some(format) => format_value(value, unit, format),
        None => plain_text(value, unit),
    });
    cell.text = if cell.untracked { "Not tracked".to_owned() } else { written.unwrap_or_default() };
}

pub(super) fn plain_text(value: f64, unit: CardUnit) -> String {
    match unit {
        CardUnit::Share => format!("{}%", format_decimal(value * 100.0, 1)),
        CardUnit::Seconds => {
            let units = [("d", 86_400.0), ("h", 3_600.0), ("min", 60.0)];
            let fitting = units.into_iter().find(|(_, size)| value.abs() >= *size);
            let (name, size) = fitting.unwrap_or(("s", 1.0));
            format!("{} {name}", format_decimal(value / size, 1))
        }
        CardUnit::Count | CardUnit::Number | CardUnit::Unspecified => format_decimal(value, 2),
    }
}

fn format_value(value: f64, unit: CardUnit, format: &CardFormat) -> String {
    let decimals = u8::try_from(format.decimals).unwrap_or_default();
    match unit {
        CardUnit::Share => format!("{}%", amount::format_english(value * 100.0, decimals, "")),
        CardUnit::Seconds => plain_text(value, unit),
        CardUnit::Count | CardUnit::Number | CardUnit::Unspecified => {
            let number = amount::format_english(value, decimals, &format.currency);
            match format.suffix.as_str() {
                "" => number,
                suffix => format!("{number} {suffix}"),
            }
        }
    }
}

/// Formats a number with thousands separators. A whole number has no decimals.
fn format_decimal(value: f64, decimals: usize) -> String {
    let plain = format!("{:.decimals$}", value.abs());
    let (integer, fraction) = plain.split_once('.').unwrap_or((&plain, ""));
    let mut text = String::from(if value < 0.0 { "-" } else { "" });
    for (at, digit) in integer.chars().enumerate() {
        if at > 0 && (integer.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    if fraction.bytes().any(|digit| digit != b'0') {
        text.push('.');
        text.push_str(fraction);
    }
    text
}

fn format_change(cell: &CardCell, format: &CardFormat) -> Option<String> {
    let difference = cell.value? - cell.previous.as_ref()?.value?;
    let size = match (cell.unit(), cell.change) {
        (CardUnit::Share, _) => {
            format!("{} pp", amount::format_english(difference.abs() * 100.0, 1, ""))
        }
        (_, Some(change)) => format!("{}%", amount::format_english(change.abs() * 100.0, 1, "")),
        (unit, None) => format_value(difference.abs(), unit, format),
    };
    let sign = match difference {
        0.0 => "",
        ..0.0 => "-",
        _ => "+",
    };
    Some(format!("{sign}{size}"))
}
