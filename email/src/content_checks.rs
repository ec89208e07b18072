//! Signs that an email is unfinished. They are advice for its author, and never stop it from being
//! saved or sent.

use crate::content::GMAIL_CLIP_BYTES;
use crate::entities::decode;
use crate::template::distinct;
use sojourn_journey::language::template::html::{self, Tag, Token};
use sojourn_journey::problem::shorten;

/// The wording of designs, starters and filler text, in lower case.
const SAMPLE_PHRASES: [&str; 4] = ["[replace:", "lorem ipsum", "acme homes", "example street"];
/// The domains that RFC 2606 reserves for examples.
const SAMPLE_DOMAINS: [&str; 4] = [".example", ".example.com", ".example.org", ".example.net"];
const SAMPLE_PICTURE_PREFIX: &str = "picture:sample_";
/// Roughly what tracking adds to a link, besides encoding its URL.
const TRACKED_LINK_OVERHEAD_BYTES: usize = 250;
const MAX_WARNINGS_PER_EMAIL: usize = 20;

/// Checks header lines, such as the subject, and HTML whose pictures still have their names.
pub fn content_warnings(header_lines: &[&str], html: &str) -> Vec<String> {
    let mut warnings = Vec::from_iter(header_lines.iter().copied().filter_map(sample_text_warning));
    let mut tracked_bytes = html.len();
    // The URL of the open link, until something that can be clicked is found in it.
    let mut blank_link = None;

    for token in html::tokens(html) {
        match token {
            Token::Text(text) if !text.trim().is_empty() => {
                blank_link = None;
                warnings.extend(sample_text_warning(&decode(text)));
            }
            Token::Tag(tag) if tag.name == "img" && !tag.closing => {
                blank_link = None;
                warnings.extend(sample_picture_or_alt_text_warning(&tag));
            }
            Token::Tag(tag) if tag.name == "a" && tag.closing => {
                warnings.extend(blank_link.take().map(|url: String| {
                    format!(
                        "the link to {} has no text: add some, or remove the link",
                        shorten(&url)
                    )
                }));
            }
            Token::Tag(tag) if tag.name == "a" => {
                blank_link = tag.attribute("href").map(decode).filter(|url| !url.is_empty());
                tracked_bytes += blank_link.as_deref().map_or(0, link_tracking_overhead_bytes);
                warnings.extend(sample_link_warning(&tag));
            }
            _ => {}
        }
    }

    let mut warnings = distinct(warnings.into_iter());
    warnings.truncate(MAX_WARNINGS_PER_EMAIL);
    // HTML that is too long even without tracking has a warning of its own.
    if html.len() <= GMAIL_CLIP_BYTES && tracked_bytes > GMAIL_CLIP_BYTES {
        let limit = GMAIL_CLIP_BYTES / 1000;
        warnings.push(format!("if its links are tracked, the HTML will probably exceed {limit} kB: Gmail hides the rest, which may include the unsubscribe link"));
    }
    warnings
}

fn sample_text_warning(text: &str) -> Option<String> {
    let lower = text.to_ascii_lowercase();
    let start = SAMPLE_PHRASES.iter().filter_map(|phrase| lower.find(phrase)).min()?;
    let sample = text[start..].split_inclusive([']', '\n']).next()?;
    Some(format!("\"{}\" is sample text: replace it with your own", shorten(sample.trim())))
}

fn sample_link_warning(link: &Tag<'_>) -> Option<String> {
    let url = decode(link.attribute("href")?);
    is_sample_url(&url)
        .then(|| format!("the link to {} is a sample: enter your own address", shorten(&url)))
}

fn sample_picture_or_alt_text_warning(picture: &Tag<'_>) -> Option<String> {
    let url = decode(picture.attribute("src").filter(|url| !url.is_empty())?);
    let name = shorten(url.trim_end_matches('/').rsplit(['/', ':']).next()?);
    if url.starts_with(SAMPLE_PICTURE_PREFIX) || is_sample_url(&url) {
        return Some(format!("the picture {name} is a sample: choose your own"));
    }

    let description = picture.attribute("alt").unwrap_or_default();
    let is_decoration = matches!(picture.attribute("role"), Some("presentation" | "none"))
        || matches!(picture.attribute("width"), Some("0" | "1"));
    if description.trim().is_empty() && !is_decoration {
        return Some(format!(
            "the picture {name} has no alt text: describe it for readers who cannot see it"
        ));
    }
    sample_text_warning(&decode(description))
}

fn is_sample_url(url: &str) -> bool {
    let address = url.split(['?', '#']).next().unwrap_or_default();
    let Some((_, rest)) = address.split_once("://").or_else(|| address.split_once('@')) else {
        return false;
    };
    let host = rest.split(['/', ':']).next().unwrap_or_default();
    let dotted = format!(".{}", host.to_ascii_lowercase());
    SAMPLE_DOMAINS.iter().any(|domain| dotted.ends_with(domain))
}

/// The bytes that tracking adds to a link.
fn link_tracking_overhead_bytes(url: &str) -> usize {
    if url.starts_with("http") { TRACKED_LINK_OVERHEAD_BYTES + url.len() / 3 } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::content_warnings;

    #[test]
    fn sample_content_missing_text_and_oversized_html_each_get_one_warning() {
        for (html, expected) in [
            ("<p>Hi. [Replace: your offer] Bye</p>", "\"[Replace: your offer]\" is sample text"),
            ("<a href='https://www.Example.com/a'>Go</a>", "is a sample"),
            ("<a href='mailto:help@acme.example'>Go</a>", "is a sample"),
            ("<a href='https://shop.test/'> <b></b></a>", "has no text"),
            ("<img src='picture:sample_lake.jpg' alt='A lake'>", "sample_lake.jpg is a sample"),
            ("<img src='picture:a.png' alt=''><img src='picture:a.png'>", "a.png has no alt text"),
            ("<a href='https://shop.test/'>Go</a>".repeat(500).as_str(), "Gmail hides"),
        ] {
            let warnings = content_warnings(&[], html);
            assert!(matches!(&warnings[..], [only] if only.contains(expected)), "{warnings:?}");
        }
        assert_eq!(content_warnings(&["Lorem ipsum"], "").len(), 1);
    }

    #[test]
    fn a_finished_email_gets_no_warning() {
        let html = "<a href='https://myexample.com/?to=ann@example.org'><img src='picture:a.png' alt='Shop'></a>
            <a name='top'></a><img src='https://shop.test/pixel' width='1'> For example, replace the filter.";
        assert_eq!(content_warnings(&["Your free sample"], html), Vec::<String>::new());
    }
}
