//! Normalises the time formats of spreadsheets, databases and people. For example,
//! `5 Mar 2026 9:30 PM` becomes 2026-03-05T21:30.

use super::mapping::DateOrder;
use jiff::Timestamp;
use sojourn_journey::data::reading::{NumericTime, parse_finite_number, parse_numeric_time};
use sojourn_journey::data::time::Time;
use std::ops::Range;

/// Advice for errors that no command-line option can resolve.
const REFORMAT_ADVICE: &str = "format the column as yyyy-mm-dd hh:mm:ss and save the file again";

/// The numbers that spreadsheets use for the days from 1927 to 2173.
const SPREADSHEET_DAYS: Range<f64> = 10_000.0..100_000.0;

/// English month names. Any prefix of three or more letters matches.
const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const WEEKDAYS: [&str; 7] =
    ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];

/// A time normalised to ISO 8601.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct IsoTime {
    /// `2026-03-05T21:30`, with its offset if it has one.
    pub text: String,
    /// A time zone abbreviation such as `PST`. It is ambiguous until it is checked against the
    /// mapping's zone.
    pub zone: Option<String>,
}

/// Normalises a time to ISO 8601. Returns `None` if the text does not look like a time, and an
/// error if it is ambiguous.
pub(super) fn to_iso_time(text: &str, order: Option<DateOrder>) -> Result<Option<IsoTime>, String> {
    // .NET writes times in JSON as `/Date(1772703000250)/`.
    let text = text.strip_circumfix("/Date(", ")/").unwrap_or(text);
    if let Some(number) = parse_finite_number(&text.replace(',', ".")) {
        let text = match parse_numeric_time(text, Time(Timestamp::now().as_microsecond())) {
            Some(NumericTime::Day(day)) => day.to_string(),
            Some(NumericTime::Local(local)) => local.to_string(),
            Some(NumericTime::Unix { instant, .. }) => instant.to_string(),
            None => return Err(explain_unreadable_number(text, number)),
        };
        return Ok(Some(IsoTime { text, zone: None }));
    }

    let mut parts = DateTimeParts::default();
    for word in text.split(|c: char| c.is_whitespace() || c == ',') {
        // Ignore a zone name in parentheses, as in `GMT+0100 (Central European Time)`.
        if word.starts_with('(') {
            break;
        }
        if !word.is_empty() && !parts.parse_token(word) {
            return Ok(None);
        }
    }

    let text = parts.to_iso(order)?;
    Ok(text.map(|text| IsoTime { text, zone: parts.zone }))
}

fn explain_unreadable_number(text: &str, number: f64) -> String {
    if SPREADSHEET_DAYS.contains(&number) || text.contains("E+") {
        return format!(
            "is a number, probably a spreadsheet date that has lost its format; {REFORMAT_ADVICE}"
        );
    }
    "is a number, but neither a recent Unix time nor a date such as 20260305 or 202603050930; write it as \
     2026-03-05T09:30:00Z"
        .to_owned()
}

/// The components of a date and time that have been parsed so far.
#[derive(Default)]
struct DateTimeParts {
    /// Day, month and year in the order of the text, each with the number of its digits.
    numbers: Vec<(u16, usize)>,
    /// The separator between the numbers: `/`, `.` or `-`.
    separator: Option<char>,
    /// The month, if given by name, and how many numbers precede it.
    month: Option<(u16, usize)>,
    /// The time of day, such as `9:30:15`.
    clock: Option<String>,
    /// The hours to add on a 12-hour clock: 0 for AM and 12 for PM.
    am_pm_hours: Option<u8>,
    offset: Option<String>,
    zone: Option<String>,
}

impl DateTimeParts {
    /// Parses the next word. Returns `false` if it cannot be part of a date or time.
    fn parse_token(&mut self, word: &str) -> bool {
        let small = word.to_ascii_lowercase();
        // `05/Mar/2026:09:30:00`, as web servers write it
        if self.numbers.is_empty()
            && let Some((date, clock)) = small.split_once(':')
            && date.contains('/')
        {
            return self.parse_date(date) && self.parse_clock(clock);
        }
        let date_is_known = self.numbers.len() + usize::from(self.month.is_some()) >= 3;
        let digits = small.starts_with(|c: char| c.is_ascii_digit());
        if digits && (small.contains(':') || date_is_known && self.clock.is_none()) {
            return self.parse_clock(&small);
        }
        if digits {
            // A `T` may join the date and time, as in `05/03/2026T09:30`.
            return match small.split_once('t').filter(|(_, clock)| clock.contains(':')) {
                Some((date, clock)) => self.parse_date(date) && self.parse_clock(clock),
                None => self.parse_date(&small),
            };
        }
        self.parse_word(&small)
    }

    /// A word that does not begin with a digit.
    fn parse_word(&mut self, word: &str) -> bool {
        match word {
            "am" | "a.m." | "a.m" | "a." => self.am_pm_hours = Some(0),
            "pm" | "p.m." | "p.m" | "p." => self.am_pm_hours = Some(12),
            // The second word of `p. m.` or `a. m.`
            "m." if self.am_pm_hours.is_some() => {}
            "at" | "um" | "uhr" | "kl" | "kl." => {}
            "z" | "utc" | "gmt" => self.offset = Some("Z".to_owned()),
            _ if self.clock.is_some() && self.parse_offset(word) => {}
            _ if position_of_name(word, &WEEKDAYS).is_some() => {}
            _ if self.month.is_none() && position_of_name(word, &MONTHS).is_some() => {
                return self.parse_date(word);
            }
            _ if self.clock.is_some() && word.bytes().all(|b| b.is_ascii_alphabetic()) => {
                self.zone = Some(word.to_ascii_uppercase());
            }
            _ => return false,
        }
        true
    }

    /// Parses a UTC offset such as `+0100` or `gmt+1`.
    fn parse_offset(&mut self, word: &str) -> bool {
        let word = word.trim_start_matches("utc").trim_start_matches("gmt");
        let Some(sign) = word.chars().next().filter(|c| matches!(c, '+' | '-')) else {
            return false;
        };
        let digits: String = word[1..].chars().filter(|c| *c != ':').collect();
        if !(1..=4).contains(&digits.len()) || !digits.bytes().all(|b| b.is_ascii_digit()) {
            return false;
        }
        let hour = if digits.len() % 2 == 1 { "0" } else { "" };
        self.offset = Some(format!("{sign}{hour}{digits}"));
        true
    }

    /// Parses a time of day such as `9:30` or `9.30`, including any suffix, as in `9:30pm` or
    /// `09:30+01:00`.
    fn parse_clock(&mut self, word: &str) -> bool {
        let end = word
            .find(|c: char| !c.is_ascii_digit() && !matches!(c, ':' | '.'))
            .unwrap_or(word.len());
        let (clock, rest) = word.split_at(end);
        let clock = if clock.contains(':') { clock.to_owned() } else { clock.replace('.', ":") };
        if self.clock.is_some() || !clock.contains(':') {
            return false;
        }
        self.clock = Some(clock);
        rest.is_empty() || self.parse_word(rest)
    }

    /// Parses one or more of day, month and year, separated by `/`, `.` or `-`.
    fn parse_date(&mut self, word: &str) -> bool {
        let mark = |c: char| matches!(c, '/' | '.' | '-');
        self.separator = self.separator.or_else(|| word.chars().find(|c| mark(*c)));
        for part in word.split(mark).filter(|part| !part.is_empty()) {
            let number = ["st", "nd", "rd", "th"]
                .iter()
                .find_map(|ending| part.strip_suffix(ending))
                .unwrap_or(part);
            if let Some(month) = position_of_name(part, &MONTHS).filter(|_| self.month.is_none()) {
                self.month = Some((month, self.numbers.len()));
            } else if let (Ok(value), 1..=4) = (number.parse::<u16>(), number.len()) {
                self.numbers.push((value, number.len()));
            } else {
                return false;
            }
        }
        self.numbers.len() + usize::from(self.month.is_some()) <= 3
    }

    /// Year, month and day; `None` if one is missing.
    fn year_month_day(&self, order: Option<DateOrder>) -> Result<Option<(u16, u16, u16)>, String> {
        let year = |(value, digits): (u16, usize)| match digits {
            1 | 2 if value < 70 => 2000 + value,
            1 | 2 => 1900 + value,
            _ => value,
        };

        Ok(match (&self.numbers[..], self.month) {
            ([(first, 4), day], Some((month, _))) => Some((*first, month, day.0)),
            ([day, last], Some((month, _))) => Some((year(*last), month, day.0)),
            ([(first, 4), month, day], None) => Some((*first, month.0, day.0)),
            ([first, second, third], None) => {
                // Dotted dates such as 05.03.2026 are day-first by convention.
                let order = order
                    .or((self.separator == Some('.') && third.1 == 4).then_some(DateOrder::Day));
                match order {
                    Some(DateOrder::Day) => Some((year(*third), second.0, first.0)),
                    Some(DateOrder::Month) => Some((year(*third), first.0, second.0)),
                    None if first.0 > 12 => {
                        return Err("starts with the day; use --date-order day".to_owned());
                    }
                    None if second.0 > 12 => {
                        return Err("starts with the month; use --date-order month".to_owned());
                    }
                    None => {
                        return Err(
                            "could start with the day or the month; use --date-order day or --date-order month".to_owned(),
                        );
                    }
                }
            }
            _ => None,
        })
    }

    fn to_iso(&self, order: Option<DateOrder>) -> Result<Option<String>, String> {
        let Some((year, month, day)) = self.year_month_day(order)? else {
            return Ok(None);
        };
        if !(1..=12).contains(&month) && order.is_some() {
            return Err(format!(
                "has no month {month}; check --date-order, which should be day for dates like 31/12/2026 and month for \
                 dates like 12/31/2026"
            ));
        }
        let date = format!("{year:04}-{month:02}-{day:02}");
        let Some(clock) = &self.clock else {
            return Ok(self.am_pm_hours.is_none().then_some(date));
        };
        let (hour, rest) = clock.split_once(':').unwrap_or((clock, "00"));
        let Ok(hour) = hour.parse::<u8>() else {
            return Ok(None);
        };
        let hour = match self.am_pm_hours {
            Some(_) if !(1..=12).contains(&hour) => return Ok(None),
            Some(later) => hour % 12 + later,
            None => hour,
        };
        let offset = self.offset.as_deref().unwrap_or_default();
        Ok(Some(format!("{date}T{hour:02}:{rest}{offset}")))
    }
}

/// The 1-based position of the name that `word` spells or abbreviates to at least three letters.
fn position_of_name(word: &str, names: &[&str]) -> Option<u16> {
    let word = word.trim_end_matches('.');
    let at = names.iter().position(|name| word.len() >= 3 && name.starts_with(word))?;
    u16::try_from(at + 1).ok()
}
