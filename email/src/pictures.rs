//! Uploaded pictures. An email names one as `picture:NAME`, which becomes a URL when the email is
//! rendered. Templates therefore work in any workspace that has their pictures, and under any
//! public URL.

use crate::template::Library;
use sha2::{Digest as _, Sha256};
use sojourn_journey::language::template::escape_html;
use sojourn_journey::language::template::html::{self, Attribute, Tag, Token};
use sojourn_journey::problem::shorten;
use sojourn_proto::saved_text::SavedText;

/// Precedes a picture's name where a URL is expected.
pub const SCHEME: &str = "picture:";
const NO_PUBLIC_URL_ERROR: &str = "readers cannot load uploaded pictures without a public URL: add one to the sending settings, or set `listen.public_url`";
/// The width of the text in a layout.
pub(crate) const COLUMN_WIDTH_PIXELS: usize = 536;

/// The unguessable segment of a new picture's URL: a hash of its content.
pub fn content_token(data: &[u8]) -> String {
    hex::encode(&Sha256::digest(data)[..16])
}

/// The path at which every node serves a picture. The revision keeps caches from showing a picture
/// that has been replaced.
pub fn path(picture: &SavedText) -> String {
    let workspace = &picture.workspace;
    let token = &picture.text;
    let name = &picture.name;
    format!("/mail/i/{workspace}/{token}/{name}?v={}", picture.revision)
}

/// The name of the picture that an attribute refers to.
pub(crate) fn name_in<'a>(attribute: &Attribute<'a>) -> Option<&'a str> {
    let name = attribute.value.trim().strip_prefix(SCHEME)?;
    matches!(attribute.name.as_str(), "src" | "background" | "href").then_some(name)
}

/// Replaces the names of pictures with their URLs under `base`.
///
/// # Errors
/// A picture does not exist, or `base` is `None`. The HTML is rewritten anyway, so a preview can
/// still show it.
pub fn resolve_urls(
    html: &mut String,
    library: &Library,
    base: Option<&str>,
) -> Result<(), String> {
    if !html.contains(SCHEME) {
        return Ok(());
    }

    let mut problem: Option<String> = None;
    let mut linked = String::with_capacity(html.len());
    for token in html::tokens(html.as_str()) {
        let Token::Tag(tag) = &token else {
            linked.push_str(token.source());
            continue;
        };
        linked.push_str(&tag.rewrite(|attribute| {
            let key = attribute.name.as_str();
            let name = name_in(attribute)?;
            let Some(picture) = library.picture(name) else {
                let name = shorten(name);
                problem = Some(format!("picture `{name}` does not exist: upload it first"));
                return None;
            };
            if base.is_none() {
                problem = Some(NO_PUBLIC_URL_ERROR.to_owned());
            }

            let url = escape_html(&format!("{}{}", base.unwrap_or_default(), path(picture)));
            Some(format!("{key}=\"{url}\"{}", size_attributes(tag, &picture.data)))
        }));
    }

    *html = linked;
    problem.map_or(Ok(()), Err)
}

/// The attributes that keep a picture within the email, unless its author has styled it.
fn size_attributes(tag: &Tag<'_>, picture: &[u8]) -> String {
    if tag.name != "img" || tag.attribute("style").is_some() {
        return String::new();
    }

    let is_sized = ["width", "height", "class"].iter().any(|name| tag.attribute(name).is_some());
    let is_wide = imagesize::blob_size(picture).is_ok_and(|size| size.width > COLUMN_WIDTH_PIXELS);
    if is_wide && !is_sized {
        // Outlook for Windows reads only the attribute. Elsewhere, the style overrides it.
        format!(" width=\"{COLUMN_WIDTH_PIXELS}\" style=\"width:auto;max-width:100%\"")
    } else {
        " style=\"max-width:100%\"".to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn size_attributes_for(source: &str, width: u16) -> String {
        let gif = [&b"GIF89a"[..], &width.to_le_bytes(), &[1, 0, 0, 0, 0, b';']].concat();
        let Some(Token::Tag(tag)) = html::tokens(source).next() else {
            panic!("{source} is not a tag");
        };
        size_attributes(&tag, &gif)
    }

    #[test]
    fn a_wide_picture_gets_the_columns_width_unless_its_author_sized_it() {
        assert!(size_attributes_for("<img src=a>", 2_400).starts_with(" width=\"536\""));

        assert_eq!(size_attributes_for("<img src=a>", 200), " style=\"max-width:100%\"");
        assert_eq!(
            size_attributes_for("<img src=a height=40>", 2_400),
            " style=\"max-width:100%\""
        );
        assert_eq!(size_attributes_for("<img src=a style='width:50%'>", 2_400), "");
        assert_eq!(size_attributes_for("<td background=a>", 2_400), "");
    }
}
