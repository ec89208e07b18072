//! Explains TOML syntax errors that are caused by invisible characters.

/// If a no-break space caused the syntax error, returns a message with its position. Text copied
/// from a web page often contains such spaces.
pub fn no_break_space(text: &str, error: &toml::de::Error) -> Option<String> {
    let is_valid = |text: &str| text.parse::<toml::Table>().is_ok();
    if is_valid(text) || !is_valid(&text.replace('\u{a0}', " ")) {
        return None;
    }
    let before = text.get(..error.span()?.start)?;
    let start = before.rfind('\n').map_or(0, |end| end + 1);
    let found = text[start..].lines().next()?;
    let (column, _) = (1..).zip(found.chars()).find(|(_, c)| *c == '\u{a0}')?;
    let line = 1 + before.matches('\n').count();
    Some(format!(
        "line {line}, column {column}: this is a no-break space (U+00A0), but TOML needs an ordinary space; replace it"
    ))
}
