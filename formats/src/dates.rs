//! Normalises the time formats of spreadsheets, databases and people. For example,
//! `5 Mar 2026 9:30 PM` becomes 2026-03-05T21:30.

use super::mapping::DateOrder;
use jiff::Timestamp;

/// Advice for errors that no command-line option can resolve.
const SAVE: &str = "format the column as yyyy-mm-dd hh:mm:ss and save the file again";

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
pub(super) struct Usual {
    /// `2026-03-05T21:30`, with its offset if it has one.
    pub text: String,
    /// A time zone abbreviation such as `PST`. It is ambiguous until it is checked against the
    /// mapping's zone.
    pub zone: Option<String>,
}

/// Normalises a time to ISO 8601. Returns `None` if the text does not look like a time, and an
/// error if it is ambiguous.
pub(super) fn usual(text: &str, order: Option<DateOrder>) -> Result<Option<Usual>, String> {
    // .NET writes times in JSON as `/Date(1772703000250)/`.
    let text = text.strip_prefix("/Date(").and_then(|text| text.strip_suffix(")/")).unwrap_or(text);
    if text.starts_with(|c: char| c.is_ascii_digit()) {
        if let Some(time) = unix(text) {
            let text = time.to_string();
            return Ok(Some(Usual { text, zone: None }));
        }
        if let Some(text) = compact(text) {
            return Ok(Some(Usual { text, zone: None }));
        }
        if text.replace(',', ".").parse::<f64>().is_ok() {
            return Err(format!(
                "is a number, probably a spreadsheet date that has lost its format; {SAVE}"
            ));
        }
    }

    let mut parts = Parts::default();
    for word in text.split(|c: char| c.is_whitespace() || c == ',') {
        // Ignore a zone name in parentheses, as in `GMT+0100 (Central European Time)`.
        if word.starts_with('(') {
            break;
        }
        if !word.is_empty() && !parts.take(word) {
            return Ok(None);
        }
    }

    let text = parts.written(order)?;
    Ok(text.map(|text| Usual { text, zone: parts.zone }))
}

/// Parses a Unix timestamp in seconds or smaller units. Numbers with this many digits cannot be
/// anything else.
fn unix(text: &str) -> Option<Timestamp> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    // A leading 1 covers 2001 to 2033. A number that starts with 2 could be a compact date such
    // as 2026031409.
    if !whole.starts_with('1') || !digits(whole) || !digits(fraction) {
        return None;
    }
    let number: i128 = whole.parse().ok()?;
    let nanos = match whole.len() {
        10 => {
            let fraction: String = fraction.chars().chain("000000000".chars()).take(9).collect();
            number * 1_000_000_000 + fraction.parse::<i128>().ok()?
        }
        13 => number * 1_000_000,
        16 => number * 1_000,
        19 => number,
        _ => return None,
    };
    Timestamp::from_nanosecond(nanos).ok()
}

/// Reads `2026031409`, `202603140900` and `20260314090000`.
fn compact(text: &str) -> Option<String> {
    let is_digits =
        matches!(text.len(), 10 | 12 | 14) && text.bytes().all(|byte| byte.is_ascii_digit());
    if !is_digits || !matches!(&text[..2], "19" | "20") {
        return None;
    }
    let usual = format!("{}T{}", &text[..8], &text[8..]);
    usual.parse::<jiff::civil::DateTime>().ok().map(|local| local.to_string())
}

/// The components of a date and time that have been parsed so far.
#[derive(Default)]
struct Parts {
    /// Day, month and year in the order of the text, each with the number of its digits.
    numbers: Vec<(u16, usize)>,
    /// The separator between the numbers: `/`, `.` or `-`.
    mark: Option<char>,
    /// The month, if given by name, and how many numbers precede it.
    month: Option<(u16, usize)>,
    /// The time of day, such as `9:30:15`.
    clock: Option<String>,
    /// The hours to add on a 12-hour clock: 0 for AM and 12 for PM.
    half: Option<u8>,
    offset: Option<String>,
    zone: Option<String>,
}

impl Parts {
    /// Parses the next word. Returns `false` if it cannot be part of a date or time.
    fn take(&mut self, word: &str) -> bool {
        let small = word.to_ascii_lowercase();
        // `05/Mar/2026:09:30:00`, as web servers write it
        if self.numbers.is_empty()
            && let Some((date, clock)) = small.split_once(':')
            && date.contains('/')
        {
            return self.date(date) && self.clock(clock);
        }
        let date_is_known = self.numbers.len() + usize::from(self.month.is_some()) >= 3;
        let digits = small.starts_with(|c: char| c.is_ascii_digit());
        if digits && (small.contains(':') || date_is_known && self.clock.is_none()) {
            return self.clock(&small);
        }
        if digits {
            // A `T` may join the date and time, as in `05/03/2026T09:30`.
            return match small.split_once('t').filter(|(_, clock)| clock.contains(':')) {
                Some((date, clock)) => self.date(date) && self.clock(clock),
                None => self.date(&small),
            };
        }
        self.word(&small)
    }

    /// A word that does not begin with a digit.
    fn word(&mut self, word: &str) -> bool {
        match word {
            "am" | "a.m." | "a.m" | "a." => self.half = Some(0),
            "pm" | "p.m." | "p.m" | "p." => self.half = Some(12),
            // The second word of `p. m.` or `a. m.`
            "m." if self.half.is_some() => {}
            "at" | "um" | "uhr" | "kl" | "kl." => {}
            "z" | "utc" | "gmt" => self.offset = Some("Z".to_owned()),
            _ if self.clock.is_some() && self.offset(word) => {}
            _ if name(word, &WEEKDAYS).is_some() => {}
            _ if self.month.is_none() && name(word, &MONTHS).is_some() => return self.date(word),
            _ if self.clock.is_some() && word.bytes().all(|b| b.is_ascii_alphabetic()) => {
                self.zone = Some(word.to_ascii_uppercase());
            }
            _ => return false,
        }
        true
    }

    /// Parses a UTC offset such as `+0100` or `gmt+1`.
    fn offset(&mut self, word: &str) -> bool {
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
    fn clock(&mut self, word: &str) -> bool {
        let end = word
            .find(|c: char| !c.is_ascii_digit() && !matches!(c, ':' | '.'))
            .unwrap_or(word.len());
        let (clock, rest) = word.split_at(end);
        let clock = if clock.contains(':') { clock.to_owned() } else { clock.replace('.', ":") };
        if self.clock.is_some() || !clock.contains(':') {
            return false;
        }
        self.clock = Some(clock);
        rest.is_empty() || self.word(rest)
    }

    /// Parses one or more of day, month and year, separated by `/`, `.` or `-`.
    fn date(&mut self, word: &str) -> bool {
        let mark = |c: char| matches!(c, '/' | '.' | '-');
        self.mark = self.mark.or_else(|| word.chars().find(|c| mark(*c)));
        for part in word.split(mark).filter(|part| !part.is_empty()) {
            let number = ["st", "nd", "rd", "th"]
                .iter()
                .find_map(|ending| part.strip_suffix(ending))
                .unwrap_or(part);
            if let Some(month) = name(part, &MONTHS).filter(|_| self.month.is_none()) {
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
    fn day(&self, order: Option<DateOrder>) -> Result<Option<(u16, u16, u16)>, String> {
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
                let order =
                    order.or((self.mark == Some('.') && third.1 == 4).then_some(DateOrder::Day));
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

    fn written(&self, order: Option<DateOrder>) -> Result<Option<String>, String> {
        let Some((year, month, day)) = self.day(order)? else {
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
            return Ok(self.half.is_none().then_some(date));
        };
        let (hour, rest) = clock.split_once(':').unwrap_or((clock, "00"));
        let Ok(hour) = hour.parse::<u8>() else {
            return Ok(None);
        };
        let hour = match self.half {
            Some(_) if !(1..=12).contains(&hour) => return Ok(None),
            Some(later) => hour % 12 + later,
            None => hour,
        };
        let offset = self.offset.as_deref().unwrap_or_default();
        Ok(Some(format!("{date}T{hour:02}:{rest}{offset}")))
    }
}

/// The 1-based position of the name that `word` spells or abbreviates to at least three letters.
fn name(word: &str, names: &[&str]) -> Option<u16> {
    let word = word.trim_end_matches('.');
    let at = names.iter().position(|name| word.len() >= 3 && name.starts_with(word))?;
    u16::try_from(at + 1).ok()
}
