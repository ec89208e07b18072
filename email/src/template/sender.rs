//! The `From:` and `Reply-To:` lines. The author's text decides which part is the name and which
//! the address, so a value in a name can never change the address.

use super::PartEvaluator;
use super::error::{Part, SyntaxError};
use super::header::{HeaderName, Sections};
use crate::address::{collapse_to_one_line, parse_mailbox, unquote};
use crate::content::Sender;
use lettre::Address;
use lettre::message::Mailbox;
use sojourn_journey::language::template::{Template, TextWithValueMarkers, has_tags};

#[derive(Debug)]
pub(super) struct Addresses {
    from: Option<Template>,
    reply_to: Option<Template>,
}

impl Addresses {
    /// Parses both lines, and validates those without expressions.
    pub fn read(sections: &Sections<'_>) -> Result<Addresses, SyntaxError> {
        let read = |key: HeaderName, part: Part| -> Result<Option<Template>, SyntaxError> {
            let Some(text) = sections.get(key) else {
                return Ok(None);
            };
            let line = sections.parse_line(part, &format!("`{}`", key.name()), text)?;
            if line.is_plain() && (key == HeaderName::ReplyTo || has_address(text)) {
                parse_mailbox(key.name(), text).map_err(|why| SyntaxError::new(part, why))?;
            }
            Ok(Some(line))
        };
        Ok(Addresses {
            from: read(HeaderName::From, Part::From)?,
            reply_to: read(HeaderName::ReplyTo, Part::ReplyTo)?,
        })
    }

    pub fn lines(&self) -> impl Iterator<Item = &Template> {
        self.from.iter().chain(&self.reply_to)
    }

    /// The sender's name, unless it has expressions.
    pub fn fixed_name(&self) -> Option<String> {
        let line = self.from.as_ref().filter(|line| line.is_plain())?;
        Some(name_and_address(HeaderName::From, &line.marked_source()).ok()?.0)
            .filter(|name| !name.is_empty())
    }

    /// Whether the `From:` line has an address, rather than only a name.
    pub fn has_sender(&self) -> bool {
        let line = self.from.as_ref();
        line.is_some_and(|line| has_address(&line.marked_source().text))
    }

    /// The sender's address, unless it contains expressions. Expressions in the display name don't
    /// matter.
    pub fn fixed_sender(&self) -> Option<Address> {
        let line = self.from.as_ref().filter(|line| !has_tags(&line.source))?;
        let (_, address) = name_and_address(HeaderName::From, &line.marked_source()).ok()?;
        parse_mailbox(HeaderName::From.name(), &address)
            .ok()
            .filter(|_| !address.contains("{{"))
            .map(|from| from.email)
    }

    pub fn render_sender(&self, values: &mut PartEvaluator<'_>) -> Result<Option<Sender>, String> {
        render_address_line(HeaderName::From, self.from.as_ref(), values)
    }

    pub fn render_reply_to(
        &self,
        values: &mut PartEvaluator<'_>,
    ) -> Result<Option<Mailbox>, String> {
        let filled = render_address_line(HeaderName::ReplyTo, self.reply_to.as_ref(), values)?;
        Ok(match filled {
            Some(Sender::Mailbox(mailbox)) => Some(mailbox),
            Some(Sender::Name(_)) | None => None,
        })
    }
}

fn has_address(text: &str) -> bool {
    text.contains(['@', '<'])
}

fn render_address_line(
    key: HeaderName,
    line: Option<&Template>,
    values: &mut PartEvaluator<'_>,
) -> Result<Option<Sender>, String> {
    let Some(line) = line else {
        return Ok(None);
    };
    let marked = values.render_marked(line)?;
    let (name, address) = name_and_address(key, &marked)?;
    let name = Some(name).filter(|name| !name.is_empty());
    // A missing value is reported as missing, not as an invalid address.
    if address.trim().is_empty() || !marked.missing.is_empty() {
        return Ok(name.map(Sender::Name));
    }
    let parsed = parse_mailbox(key.name(), &address)?;
    let named = Mailbox::new(name.or(parsed.name), parsed.email);
    Ok(Some(Sender::Mailbox(named)))
}

fn name_and_address(
    key: HeaderName,
    marked: &TextWithValueMarkers,
) -> Result<(String, String), String> {
    let text = marked.text.trim();
    let (name, address) = match text.strip_suffix('>').and_then(|t| t.rsplit_once('<')) {
        Some((name, address)) => (name.trim(), address),
        None if key == HeaderName::ReplyTo || has_address(text) => ("", text),
        None => (text, ""),
    };
    let name = unquote(name).unwrap_or_else(|| name.to_owned());
    let name = collapse_to_one_line(&marked.fill_verbatim(&name)?);
    Ok((name, marked.fill_verbatim(address)?))
}
