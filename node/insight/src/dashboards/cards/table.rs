//! A card's table with a key for each row and column, so that the tables of several terms or
//! periods can be matched.

use crate::dashboards::calendar::Grain;
use crate::limits;
use jiff::civil::Date;
use sojourn_proto::v1::{CardCell, CardHeading, CardResult, CardRow};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// The error for a result that exceeds a limit.
pub(in crate::dashboards) const TOO_MANY_CELLS: &str =
    "the dashboard has too many cells; choose a shorter period, or group by week or month";

/// Identifies a row or column. Labels cannot, because two stages may have the same title. Variants
/// are in display order.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key {
    /// All periods before this day.
    Earlier(Option<Date>),
    /// The period that starts on this day.
    Period(Grain, Date),
    /// An hour, weekday or version, or the position of a step or fixed column.
    Ordinal(usize),
    Value(String),
    /// The conversions without a channel.
    Unattributed,
    /// All values except these.
    Others(BTreeSet<String>),
    Total,
}

impl Key {
    pub fn is_remainder(&self) -> bool {
        matches!(self, Key::Earlier(_) | Key::Others(_))
    }

    pub fn ordinals(count: usize) -> Vec<Key> {
        (0..count).map(Key::Ordinal).collect()
    }
}

/// Where a table has the numbers for a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    At(usize),
    /// Nothing was counted for it.
    Empty,
    /// The table cannot tell, for example because the key may be part of its remainder.
    Unknown,
}

/// The rows or the columns of a table.
#[derive(Clone, Default)]
pub(super) struct Axis(pub Vec<(Key, CardHeading)>);

impl Axis {
    pub fn keys(&self) -> impl Iterator<Item = &Key> {
        self.0.iter().map(|(key, _)| key)
    }

    pub fn has_remainder(&self) -> bool {
        self.keys().any(Key::is_remainder)
    }

    /// Adds the entries that are new, except a second remainder. Values follow those that are
    /// already there.
    pub fn merge(&mut self, entries: impl IntoIterator<Item = (Key, CardHeading)>) {
        let known: BTreeSet<Key> = self.keys().cloned().collect();
        let has_remainder = self.has_remainder();
        let is_known = |key: &Key| known.contains(key) || (has_remainder && key.is_remainder());
        self.0.extend(entries.into_iter().filter(|(key, _)| !is_known(key)));
        self.0.sort_by(|(a, _), (b, _)| match (a, b) {
            (Key::Value(_), Key::Value(_)) => Ordering::Equal,
            _ => a.cmp(b),
        });
    }

    /// Returns a function that finds a key on this axis.
    pub fn finder(&self) -> impl Fn(&Key) -> Place {
        let places: BTreeMap<&Key, usize> = self.keys().zip(0..).collect();
        let remainder = self.keys().find(|key| key.is_remainder());
        let lacks_others = move |named: &BTreeSet<String>| {
            self.keys().all(|key| match key {
                Key::Value(value) => named.contains(value),
                other => *other == Key::Total,
            })
        };
        move |key: &Key| match (places.get(key), key, remainder) {
            (Some(at), ..) => Place::At(*at),
            (None, Key::Others(named), None) if lacks_others(named) => Place::Empty,
            (None, Key::Period(_, day), Some(Key::Earlier(Some(end)))) if day >= end => {
                Place::Empty
            }
            (None, _, None) if !key.is_remainder() => Place::Empty,
            _ => Place::Unknown,
        }
    }

    /// The place on this axis of each key of another.
    pub fn places(&self, of: &Axis) -> Vec<Place> {
        of.keys().map(self.finder()).collect()
    }
}

/// A card whose rows and columns have keys.
pub(in crate::dashboards) struct Table {
    /// Everything but the rows and columns.
    pub card: CardResult,
    pub(super) rows: Axis,
    pub(super) columns: Axis,
    pub(super) cells: Vec<Vec<CardCell>>,
    /// Each column's cell if nothing was counted. The last cell also stands for any further
    /// columns.
    pub(super) empty: Vec<CardCell>,
}

impl Table {
    pub(super) fn new(
        mut card: CardResult,
        (rows, columns): (Vec<Key>, Vec<Key>),
        empty: Vec<CardCell>,
    ) -> Table {
        let (headings, cells): (Vec<CardHeading>, _) = std::mem::take(&mut card.rows)
            .into_iter()
            .map(|row| (row.heading.unwrap_or_default(), row.cells))
            .unzip();
        let columns = columns.into_iter().zip(std::mem::take(&mut card.columns));
        Table {
            card,
            rows: Axis(rows.into_iter().zip(headings).collect()),
            columns: Axis(columns.collect()),
            cells,
            empty,
        }
    }

    /// The cell in a row and column, unless one of them is unknown.
    pub(super) fn cell(&self, row: Place, column: Place) -> Option<&CardCell> {
        match (row, column) {
            (Place::Unknown, _) | (_, Place::Unknown) => None,
            (Place::At(row), Place::At(column)) => self.cells.get(row)?.get(column),
            (_, Place::At(column)) => self.empty.get(column).or(self.empty.last()),
            (_, Place::Empty) => self.empty.last(),
        }
    }

    pub fn into_card(self) -> CardResult {
        let rows = self.rows.0.into_iter().zip(self.cells);
        let row = |((_, heading), cells): ((Key, CardHeading), Vec<CardCell>)| CardRow {
            heading: Some(heading),
            cells,
        };
        CardResult {
            rows: rows.map(row).collect(),
            columns: self.columns.0.into_iter().map(|(_, one)| one).collect(),
            ..self.card
        }
    }
}

/// Checks that a table with `each` numbers in every cell is small enough to be matched with others.
pub(super) fn check_size(rows: &Axis, columns: &Axis, each: usize) -> Result<(), String> {
    if rows.0.len() * columns.0.len() * each <= limits::MATCHED_CARD_NUMBERS {
        Ok(())
    } else {
        Err(TOO_MANY_CELLS.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use jiff::civil::date;

    #[test]
    fn a_key_that_may_be_in_the_remainder_is_unknown_rather_than_zero() {
        let value = |name: &str| Key::Value(name.to_owned());
        let others = |name: &str| Key::Others(BTreeSet::from([name.to_owned()]));
        let day = |day: i8| Key::Period(Grain::Day, date(2026, 3, day));
        let earlier = || Key::Earlier(Some(date(2026, 3, 5)));
        for (keys, key, place) in [
            ([value("a"), Key::Total], value("a"), Place::At(0)),
            ([value("a"), Key::Total], value("b"), Place::Empty),
            ([value("a"), Key::Total], others("a"), Place::Empty),
            ([value("a"), Key::Total], others("b"), Place::Unknown),
            ([value("a"), others("a")], value("b"), Place::Unknown),
            ([earlier(), day(5)], day(4), Place::Unknown),
            ([earlier(), day(5)], day(6), Place::Empty),
        ] {
            let axis = Axis(Vec::from(keys.map(|key| (key, CardHeading::default()))));
            let found = axis.finder()(&key);
            assert_eq!(found, place, "{key:?}");
        }
    }
}
