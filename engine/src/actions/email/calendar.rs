//! Writes a calendar invitation in the iCalendar format (RFC 5545), as a request or a cancellation
//! (RFC 5546).
//!
//! The `icalendar` crate would replace only `escape_text` and `fold`. It takes `chrono`'s types
//! rather than `jiff`'s, and writes double quotes and line breaks in a parameter as they are, so a
//! customer's name would still need escaping here. The end-to-end tests read the result with an
//! independent parser.

use jiff::civil::Date;
use lettre::message::Mailbox;
use sojourn_journey::data::time::Time;
use sojourn_journey::language::email_extras::{CalendarEntry, CalendarPeriod};

const MAX_LINE_BYTES: usize = 75;

pub(super) struct Invitation<'a> {
    pub entry: &'a CalendarEntry,
    /// The same for every email about this entry.
    pub uid: String,
    /// Higher in each later email, so that calendars ignore one that arrives late.
    pub sequence: u64,
    pub organiser: Mailbox,
    pub attendees: Vec<Mailbox>,
    pub now: Time,
}

/// The `method` of an entry's invitation, which its MIME part repeats.
pub(super) fn method(entry: &CalendarEntry) -> &'static str {
    if entry.is_cancelled { "CANCEL" } else { "REQUEST" }
}

impl Invitation<'_> {
    pub fn to_icalendar(&self) -> String {
        let entry = self.entry;
        let mut lines = vec![
            "BEGIN:VCALENDAR".to_owned(),
            "VERSION:2.0".to_owned(),
            "PRODID:-//Sojourn//Sojourn//EN".to_owned(),
            format!("METHOD:{}", method(entry)),
            "BEGIN:VEVENT".to_owned(),
            format!("UID:{}", self.uid),
            format!("SEQUENCE:{}", self.sequence),
            format!("DTSTAMP:{}", utc_time(self.now)),
            format!("STATUS:{}", if entry.is_cancelled { "CANCELLED" } else { "CONFIRMED" }),
        ];

        match entry.period {
            CalendarPeriod::Timed { starts, ends } => {
                lines.push(format!("DTSTART:{}", utc_time(starts)));
                lines.extend(ends.map(|ends| format!("DTEND:{}", utc_time(ends))));
            }
            CalendarPeriod::Days { first, last } => {
                lines.push(format!("DTSTART;VALUE=DATE:{}", day(first)));
                lines.push(format!("DTEND;VALUE=DATE:{}", day(last.tomorrow().unwrap_or(last))));
            }
        }

        let texts = [
            ("SUMMARY", &entry.title),
            ("LOCATION", &entry.location),
            ("DESCRIPTION", &entry.description),
        ];
        for (name, text) in texts.into_iter().filter(|(_, text)| !text.is_empty()) {
            lines.push(format!("{name}:{}", escape_text(text)));
        }

        lines.push(format!("ORGANIZER{}", person(&self.organiser)));
        for attendee in &self.attendees {
            lines.push(format!("ATTENDEE;PARTSTAT=NEEDS-ACTION;RSVP=FALSE{}", person(attendee)));
        }
        lines.extend(["END:VEVENT", "END:VCALENDAR"].map(str::to_owned));
        lines.iter().map(|line| fold(line)).collect()
    }
}

fn utc_time(time: Time) -> String {
    let timestamp = jiff::Timestamp::from_microsecond(time.0).unwrap_or_default();
    timestamp.strftime("%Y%m%dT%H%M%SZ").to_string()
}

fn day(date: Date) -> String {
    date.strftime("%Y%m%d").to_string()
}

/// The name parameter and the value of a property. A parameter cannot contain double quotes.
fn person(mailbox: &Mailbox) -> String {
    let name = mailbox.name.as_ref().map(|name| {
        let name = name.replace('"', "'").replace(char::is_control, " ");
        format!(";CN=\"{name}\"")
    });
    format!("{}:mailto:{}", name.unwrap_or_default(), mailbox.email)
}

fn escape_text(text: &str) -> String {
    let mut escaped = String::new();
    for character in text.chars() {
        match character {
            '\\' | ';' | ',' => escaped.extend(['\\', character]),
            '\n' => escaped.push_str("\\n"),
            _ if character.is_control() && character != '\t' => {}
            _ => escaped.push(character),
        }
    }
    escaped
}

/// Breaks a long line between characters, and ends it. Each continuation starts with a space.
fn fold(line: &str) -> String {
    let mut pieces = Vec::new();
    let mut rest = line;
    while !rest.is_empty() {
        let (piece, after) = rest.split_at(rest.floor_char_boundary(MAX_LINE_BYTES - 1));
        pieces.push(piece);
        rest = after;
    }
    format!("{}\r\n", pieces.join("\r\n "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_cannot_add_a_property_and_long_lines_are_folded() {
        let entry = CalendarEntry {
            id: String::new(),
            title: "Kick-off; day 1, Zürich\r\nATTENDEE:mailto:eve@example.org".to_owned(),
            period: CalendarPeriod::Days {
                first: jiff::civil::date(2027, 3, 30),
                last: jiff::civil::date(2027, 3, 31),
            },
            location: String::new(),
            description: "é".repeat(100),
            is_cancelled: false,
        };
        let address = "ann@example.org".parse().expect("an address");
        let ann = Mailbox::new(Some("Ann \"A\"; Lee".to_owned()), address);
        let invitation = Invitation {
            entry: &entry,
            uid: "one".to_owned(),
            sequence: 1,
            organiser: ann.clone(),
            attendees: vec![ann],
            now: Time(0),
        };

        let text = invitation.to_icalendar();
        assert!(text.split("\r\n").all(|line| line.len() <= MAX_LINE_BYTES), "{text}");
        let unfolded = text.replace("\r\n ", "");
        for line in [
            r"SUMMARY:Kick-off\; day 1\, Zürich\nATTENDEE:mailto:eve@example.org",
            "DTEND;VALUE=DATE:20270401",
            r#"ORGANIZER;CN="Ann 'A'; Lee":mailto:ann@example.org"#,
            &format!("DESCRIPTION:{}", entry.description),
        ] {
            assert!(unfolded.lines().any(|found| found == line), "{line}\n{text}");
        }
    }
}
