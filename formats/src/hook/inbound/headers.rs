//! An email's headers, gathered from the forms in which providers send them.

use serde_json::Value;

/// Names in lower case, with decoded values. If a name is repeated, its first value counts.
#[derive(Default)]
pub(super) struct Headers(Vec<(String, String)>);

impl Headers {
    /// Adds a header unless it is missing or blank. Encoded words (RFC 2047) are decoded.
    pub fn add(&mut self, name: &str, value: Option<&str>) {
        let Some(value) = value else { return };
        let line = format!("X: {}", value.replace(['\r', '\n'], " "));
        if let Ok((header, _)) = mailparse::parse_header(line.as_bytes()) {
            self.push(name, &header.get_value());
        }
    }

    /// Adds a JSON list of `[name, value]` pairs, or of objects with a name and a value.
    pub fn add_list(&mut self, list: &Value) {
        for entry in list.as_array().into_iter().flatten() {
            let name = [&entry[0], &entry["name"], &entry["Name"]];
            let value = [&entry[1], &entry["value"], &entry["Value"]];
            if let Some(name) = name.into_iter().find_map(Value::as_str) {
                self.add(name, value.into_iter().find_map(Value::as_str));
            }
        }
    }

    /// Adds the headers at the start of a message, up to its first empty line.
    pub fn add_raw(&mut self, message: &[u8]) {
        let mut rest = message.trim_ascii_start();
        while !matches!(rest.first(), None | Some(b'\r' | b'\n')) {
            let Ok((header, length)) = mailparse::parse_header(rest) else { return };
            self.push(&header.get_key(), &header.get_value());
            rest = rest.get(length.max(1)..).unwrap_or_default();
        }
    }

    /// Adds the sender of the SMTP envelope, which is empty for a bounce.
    pub fn add_envelope_sender(&mut self, address: Option<&str>) {
        if let Some(address) = address {
            self.push("Return-Path", &format!("<{}>", address.trim_matches(['<', '>', ' '])));
        }
    }

    fn push(&mut self, name: &str, value: &str) {
        if !value.trim().is_empty() {
            self.0.push((name.trim().to_ascii_lowercase(), value.trim().to_owned()));
        }
    }

    /// Every value of a header whose name is given in lower case.
    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// The value of a header whose name is given in lower case; empty if it is missing.
    pub fn get(&self, name: &str) -> &str {
        self.0.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value.as_str())
    }
}
