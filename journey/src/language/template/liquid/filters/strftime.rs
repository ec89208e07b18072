//! Formats a time with the `%` codes of Liquid, and with the month and day names of a locale.

use super::locale::Locale;
use jiff::ZonedDateTime;

/// The maximum width of one field, in characters.
const MAX_WIDTH: usize = 64;

pub(super) fn strftime(
    time: &ZonedDateTime,
    format: &str,
    locale: Locale,
) -> Result<String, String> {
    // Some languages use a different form of the month's name when the date includes a day.
    let has_day = ["%d", "%-d", "%e", "%-e", "%_d"].iter().any(|day| format.contains(day));
    let mut written = String::new();
    let mut rest = format;
    while let Some((before, field)) = rest.split_once('%') {
        written.push_str(before);
        let (flags, after) = split_prefix_while(field, |c| "-_0^#:".contains(c));
        let (width, after) = split_prefix_while(after, |c| c.is_ascii_digit());
        let mut characters = after.chars();
        let code = characters.next().unwrap_or('%');
        rest = characters.as_str();

        let takes_flags = match code {
            'z' => width.is_empty() && flags.chars().all(|flag| flag == ':'),
            'c' => !flags.contains([':', '#']),
            _ => !flags.contains(':'),
        };
        if !takes_flags {
            return Err(format!("has no code `%{flags}{width}{code}`; write `%{code}`"));
        }

        let width = width.parse().ok().map(|width: usize| width.min(MAX_WIDTH));
        let (text, usual_width, usual_padding) = match (code, numeric_field(time, code)) {
            (_, Some((number, width, padding))) => (number.to_string(), width, padding),
            ('L' | 'N', _) => {
                let digits = width.unwrap_or(if code == 'L' { 3 } else { 9 });
                let nanoseconds = format!("{:09}", time.subsec_nanosecond());
                (format!("{nanoseconds:0<digits$.digits$}"), 0, '0')
            }
            ('z', _) => {
                let format = ["%z", "%:z", "%::z", "%:::z"][flags.matches(':').count().min(3)];
                (time.strftime(format).to_string(), 0, ' ')
            }
            _ => (text_field(time, code, locale, has_day)?, 0, ' '),
        };

        let padding = match flags.chars().rfind(|flag| "_0".contains(*flag)) {
            Some('_') => ' ',
            flag => flag.unwrap_or(usual_padding),
        };
        if !flags.contains('-') {
            let lacking = width.unwrap_or(usual_width).saturating_sub(text.chars().count());
            written.extend(std::iter::repeat_n(padding, lacking));
        }
        written.push_str(&match code {
            'p' | 'Z' if flags.contains('#') => text.to_lowercase(),
            _ if flags.contains(['^', '#']) => text.to_uppercase(),
            _ => text,
        });
    }
    Ok(written + rest)
}

fn split_prefix_while(text: &str, belongs: fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.len() - text.trim_start_matches(belongs).len())
}

/// A numeric field with its usual width and padding.
fn numeric_field(time: &ZonedDateTime, code: char) -> Option<(i64, usize, char)> {
    let year = i64::from(time.year());
    let week = |weekday: i8| (i64::from(time.day_of_year()) + 6 - i64::from(weekday)) / 7;
    let (number, width) = match code {
        'Y' => (year, 4),
        'C' => (year.div_euclid(100), 2),
        'y' => (year.rem_euclid(100), 2),
        'm' => (time.month().into(), 2),
        'd' | 'e' => (time.day().into(), 2),
        'j' => (time.day_of_year().into(), 3),
        'H' | 'k' => (time.hour().into(), 2),
        'I' | 'l' => (((time.hour() + 11) % 12 + 1).into(), 2),
        'M' => (time.minute().into(), 2),
        'S' => (time.second().into(), 2),
        's' => (time.timestamp().as_second(), 1),
        'u' => (time.weekday().to_monday_one_offset().into(), 1),
        'w' => (time.weekday().to_sunday_zero_offset().into(), 1),
        'U' => (week(time.weekday().to_sunday_zero_offset()), 2),
        'W' => (week(time.weekday().to_monday_zero_offset()), 2),
        'V' => (time.date().iso_week_date().week().into(), 2),
        'G' => (time.date().iso_week_date().year().into(), 4),
        'g' => (time.date().iso_week_date().year().rem_euclid(100).into(), 2),
        _ => return None,
    };
    Some((number, width, if "ekl".contains(code) { ' ' } else { '0' }))
}

fn text_field(
    time: &ZonedDateTime,
    code: char,
    locale: Locale,
    has_day: bool,
) -> Result<String, String> {
    let name =
        |names: &[&str], at: i8| names.get(at as usize).map_or("", |name| name.trim()).to_owned();
    let month = time.month() - 1;
    let weekday = time.weekday().to_sunday_zero_offset();
    let half = || {
        Some(name(locale.day_halves(), time.hour() / 12))
            .filter(|own| !own.is_empty())
            .unwrap_or_else(|| name(&["AM", "PM"], time.hour() / 12))
    };

    Ok(match code {
        'B' => {
            name(locale.standalone_months().filter(|_| !has_day).unwrap_or(locale.months()), month)
        }
        'b' | 'h' => name(locale.short_months(), month),
        'A' => name(locale.days(), weekday),
        'a' => name(locale.short_days(), weekday),
        'p' => half().to_uppercase(),
        'P' => half().to_lowercase(),
        'Z' => time.strftime("%Z").to_string(),
        'c' => strftime(time, "%a %b %e %T %Y", locale)?,
        'D' | 'x' => strftime(time, "%m/%d/%y", locale)?,
        'F' => strftime(time, "%Y-%m-%d", locale)?,
        'T' | 'X' => strftime(time, "%H:%M:%S", locale)?,
        'R' => strftime(time, "%H:%M", locale)?,
        'r' => strftime(time, "%I:%M:%S %p", locale)?,
        'v' => strftime(time, "%e-%^b-%Y", locale)?,
        'n' => "\n".to_owned(),
        't' => "\t".to_owned(),
        '%' => "%".to_owned(),
        _ => {
            return Err(format!(
                "has no code `%{code}`; use codes such as `%d`, `%B` and `%H`, or `%%` for a percent sign"
            ));
        }
    })
}
