//! `meanings.yaml`: a workspace's own meanings, its choice of purchases and its main currency.

use super::validate::expressions;
use super::{Means, find_kind, from_means, is_plain_path};
use crate::presets::{MAX_FILE_BYTES, parse};
use serde::Deserialize;
use sojourn_journey::data::identifier::is_name;
use sojourn_journey::language::document::{self, Node, NodeKind};
use sojourn_journey::language::template::language::parse_currency_code;
use sojourn_proto::v1;
use std::collections::{BTreeMap, BTreeSet};

const FILE_NAME: &str = "meanings.yaml";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct MeaningsFile {
    #[serde(default)]
    purchases: String,
    #[serde(default)]
    currency: String,
    #[serde(default)]
    signals: Vec<SignalEntry>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SignalEntry {
    #[serde(rename = "type")]
    kind: String,
    means: Means,
}

/// The meanings that a workspace has defined itself.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct OwnMeanings {
    /// The source whose purchases count as revenue; empty if nobody has chosen one.
    pub purchases: String,
    /// The main currency's code; empty if nobody has chosen one.
    pub currency: String,
    /// Each type's meanings. They replace those from a preset, even if there are none.
    pub by_type: BTreeMap<String, Vec<v1::SignalMeaning>>,
}

impl OwnMeanings {
    /// Reads the file, without [validating](super::validate) its meanings.
    ///
    /// # Errors
    /// The text is too large, or does not have the file's structure.
    pub fn parse(text: &str) -> Result<OwnMeanings, String> {
        if text.len() > MAX_FILE_BYTES {
            return Err(format!("{FILE_NAME} is larger than {MAX_FILE_BYTES} bytes"));
        }
        if text.lines().map(str::trim).all(|line| line.is_empty() || line.starts_with('#')) {
            return Ok(OwnMeanings::default());
        }

        let file: MeaningsFile = parse(FILE_NAME, text)?;
        if let Some(key) = document::read(text).ok().as_ref().and_then(find_repeated_key) {
            return Err(format!("{FILE_NAME}, line {}: `{}` is repeated", key.line, key.name));
        }

        let mut by_type = BTreeMap::new();
        for SignalEntry { kind, means } in file.signals {
            if !is_name(&kind) {
                return Err(format!("{FILE_NAME}: {kind:?} is not a valid signal type"));
            }
            if by_type.insert(kind.clone(), from_means(&kind, &means)).is_some() {
                return Err(format!(
                    "{FILE_NAME}: {kind} is listed twice; put all of its meanings under one `means`"
                ));
            }
        }

        let mut own = OwnMeanings { purchases: file.purchases, currency: String::new(), by_type };
        own.set_currency(&file.currency).map_err(|why| format!("{FILE_NAME}: {why}"))?;
        Ok(own)
    }

    /// Chooses the main currency. An empty code clears the choice.
    ///
    /// # Errors
    /// The code is invalid.
    pub fn set_currency(&mut self, code: &str) -> Result<(), String> {
        let code = code.trim();
        self.currency = if code.is_empty() { String::new() } else { parse_currency_code(code)? };
        Ok(())
    }

    /// All meanings, sorted by type.
    pub fn meanings(&self) -> Vec<v1::SignalMeaning> {
        self.by_type.values().flatten().cloned().collect()
    }

    /// Replaces the meanings of `types`, and of any other type in `meanings`.
    pub fn replace(&mut self, types: &[String], meanings: &[v1::SignalMeaning]) {
        for signal_type in types.iter().chain(meanings.iter().map(|one| &one.r#type)) {
            self.by_type.remove(signal_type);
        }
        for meaning in meanings {
            let meaning = v1::SignalMeaning { source: String::new(), ..meaning.clone() };
            self.by_type.entry(meaning.r#type.clone()).or_default().push(meaning);
        }
    }

    /// Writes the file. It is empty if there is nothing to say.
    pub fn to_text(&self) -> String {
        let mut lines = Vec::new();
        if !self.purchases.is_empty() {
            lines.push(format!("purchases: {}", scalar(&self.purchases)));
        }
        if !self.currency.is_empty() {
            lines.push(format!("currency: {}", scalar(&self.currency)));
        }
        if !self.by_type.is_empty() {
            lines.push("signals:".to_owned());
        }

        for (signal_type, meanings) in &self.by_type {
            lines.push(format!("  - type: {}", scalar(signal_type)));
            lines.push(format!("    means:{}", if meanings.is_empty() { " {}" } else { "" }));
            for meaning in meanings {
                lines.extend(meaning_lines(meaning));
            }
        }
        lines.into_iter().map(|line| line + "\n").collect()
    }
}

fn meaning_lines(meaning: &v1::SignalMeaning) -> Vec<String> {
    let fields = find_kind(&meaning.meaning).map(|kind| kind.fields).unwrap_or_default();
    let mut entries = expressions(meaning);
    entries.sort_by_key(|(name, _)| fields.iter().position(|field| field.name == *name));

    let empty = if entries.is_empty() { " {}" } else { "" };
    let mut lines = vec![format!("      {}:{empty}", scalar(&meaning.meaning))];
    for (name, expression) in entries {
        lines.push(format!("        {}: {}", scalar(name), scalar(expression)));
    }
    lines
}

/// Writes text as a YAML scalar that reads back unchanged.
pub(crate) fn scalar(text: &str) -> String {
    let is_word = text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-'))
        && !["true", "false", "null"].iter().any(|word| text.eq_ignore_ascii_case(word));
    if is_word || is_plain_path(text) {
        text.to_owned()
    } else if text.chars().any(char::is_control) {
        serde_json::Value::from(text).to_string()
    } else {
        format!("'{}'", text.replace('\'', "''"))
    }
}

fn find_repeated_key(node: &Node) -> Option<&document::Key> {
    match &node.kind {
        NodeKind::List(items) => items.iter().find_map(find_repeated_key),
        NodeKind::Map(entries) => {
            let mut names = BTreeSet::new();
            entries.iter().find_map(|(key, value)| {
                if names.insert(key.name.as_str()) { find_repeated_key(value) } else { Some(key) }
            })
        }
        _ => None,
    }
}
