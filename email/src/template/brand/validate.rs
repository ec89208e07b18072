//! Validates a brand, so that its values can be written into headers, markup and style sheets.

use super::Colour;
use crate::address::parse_mailbox;
use crate::pictures::{COLUMN_WIDTH_PIXELS, SCHEME};
use sojourn_journey::language::template::{Syntax, Template};
use sojourn_proto::v1::Brand;

const MAX_BRAND_FIELD_BYTES: usize = 200;
const MAX_PRIVACY_URL_BYTES: usize = 2_000;

#[derive(Debug)]
pub struct InvalidBrand {
    /// The name of a field of [`Brand`].
    pub field: &'static str,
    pub why: String,
}

/// Returns the brand in the form in which it is stored. Its logo may be uploaded later.
///
/// # Errors
/// A field is not valid.
pub fn validate(brand: &Brand) -> Result<Brand, InvalidBrand> {
    if brand.logo_width as usize > COLUMN_WIDTH_PIXELS {
        let why = format!("expected at most {COLUMN_WIDTH_PIXELS} pixels");
        return Err(InvalidBrand { field: "logo_width", why });
    }
    Ok(Brand {
        logo: parse_optional_field("logo", &brand.logo, parse_logo)?,
        logo_width: brand.logo_width,
        colour: parse_optional_field("colour", &brand.colour, parse_colour)?,
        background: parse_optional_field("background", &brand.background, parse_colour)?,
        font: parse_optional_field("font", &brand.font, parse_font)?,
        sender_name: parse_optional_field("sender_name", &brand.sender_name, parse_sender_name)?,
        sender_address: parse_optional_field(
            "sender_address",
            &brand.sender_address,
            parse_address,
        )?,
        reply_to: parse_optional_field("reply_to", &brand.reply_to, parse_address)?,
        privacy_url: brand.privacy_url.as_deref().map(parse_privacy_url).transpose()?.flatten(),
    })
}

/// A field's stored form, or what was expected instead.
type ParsedField = Result<String, &'static str>;

fn parse_optional_field(
    field: &'static str,
    text: &str,
    parse: fn(&str) -> ParsedField,
) -> Result<String, InvalidBrand> {
    let parsed = match text.trim() {
        "" => Ok(String::new()),
        text if text.len() > MAX_BRAND_FIELD_BYTES => {
            Err(format!("expected at most {MAX_BRAND_FIELD_BYTES} bytes"))
        }
        text => parse(text).map_err(|expected| format!("expected {expected}")),
    };
    parsed.map_err(|why| InvalidBrand { field, why })
}

/// Returns `None` for a blank text.
fn parse_privacy_url(text: &str) -> Result<Option<String>, InvalidBrand> {
    let url = text.trim();
    if url.is_empty() {
        return Ok(None);
    }

    let rest = ["https://", "http://"].iter().find_map(|scheme| url.strip_prefix(scheme));
    let has_host = rest.is_some_and(|rest| rest.starts_with(char::is_alphanumeric));
    let is_one_word = !url.contains(|c: char| c.is_whitespace() || c.is_control());
    if has_host && is_one_word && url.len() <= MAX_PRIVACY_URL_BYTES {
        return Ok(Some(url.to_owned()));
    }
    let why = format!(
        "expected a full URL of at most {MAX_PRIVACY_URL_BYTES} bytes, such as https://example.com/privacy"
    );
    Err(InvalidBrand { field: "privacy_url", why })
}

fn parse_logo(text: &str) -> ParsedField {
    let name = text.strip_prefix(SCHEME).unwrap_or(text);
    let is_name = name.bytes().all(|b| matches!(b, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-' | b'.'));
    is_name.then(|| name.to_owned()).ok_or("the name of an uploaded picture, such as logo.png")
}

fn parse_colour(text: &str) -> ParsedField {
    let colour = Colour::parse(text).map_err(|_| "a hexadecimal colour, such as #0f766e")?;
    Ok(colour.to_string())
}

fn parse_font(text: &str) -> ParsedField {
    let names = text.replace(['"', '\''], "");
    let is_list = names.chars().all(|c| c.is_alphanumeric() || " ,-".contains(c));
    is_list.then_some(names).ok_or("font names separated by commas, such as Georgia, serif")
}

fn parse_sender_name(text: &str) -> ParsedField {
    is_valid_sender_name(text)
        .then(|| text.to_owned())
        .ok_or("a name on one line, without @, <, > or template tags")
}

fn parse_address(text: &str) -> ParsedField {
    let mailbox = parse_mailbox("address", text).ok();
    let bare =
        mailbox.filter(|mailbox| mailbox.name.is_none() && is_single_line_without_liquid(text));
    bare.map(|mailbox| mailbox.email.to_string())
        .ok_or("an email address, such as hello@example.com")
}

/// Whether a `From:` line would show this text as the sender's name.
pub(super) fn is_valid_sender_name(text: &str) -> bool {
    !text.contains(['@', '<', '>']) && is_single_line_without_liquid(text)
}

fn is_single_line_without_liquid(text: &str) -> bool {
    !text.contains(char::is_control)
        && Template::parse_as(text, Syntax::Liquid).is_ok_and(|line| line.is_plain())
}
