//! Finds the links and images of an email that cannot work in a mail client.

use crate::language::template::html::{self, Token};
use crate::language::template::{MARKER_OPEN, foreign, url};
use crate::problem::shorten;
use std::collections::BTreeSet;

/// The maximum number of links that are reported for one message.
pub(crate) const MAX_REPORTED_LINKS: usize = 10;

/// A URL that leads nowhere, or may lead to the wrong place.
#[derive(Debug)]
pub struct BrokenLink {
    /// Describes the problem, quoting the URL.
    pub problem: String,
    /// How to fix it.
    pub remedy: String,
}

/// Finds the broken links in HTML. A URL that starts with the placeholder of a template value is
/// not checked.
pub fn find(html: &str) -> Vec<BrokenLink> {
    let mut seen = BTreeSet::new();
    let broken = html::tokens(html).filter_map(|token| {
        let Token::Tag(tag) = token else { return None };
        let (kind, attribute) = match tag.name.as_str() {
            "img" | "v:fill" | "v:image" => ("image", "src"),
            "body" | "table" | "td" => ("image", "background"),
            "link" => ("style sheet", "href"),
            _ => ("link", "href"),
        };
        let url = tag.attribute(attribute)?.trim();
        let (start, more) = url.split_once(MARKER_OPEN).map_or((url, ""), |(s, _)| (s, "…"));
        if start.is_empty() && (!more.is_empty() || attribute == "background") {
            return None;
        }
        let url = format!("{start}{more}");
        if url.is_empty() && tag.name == "img" {
            let problem = "a picture has not been chosen".to_owned();
            let remedy = "choose one, or remove it".to_owned();
            return seen.insert(problem.clone()).then_some(BrokenLink { problem, remedy });
        }

        let remedy = remedy(&url)?;
        let problem = format!("the {kind} {:?} cannot work in an email", shorten(&url));
        seen.insert(url).then_some(BrokenLink { problem, remedy })
    });
    broken.take(MAX_REPORTED_LINKS).collect()
}

fn remedy(url: &str) -> Option<String> {
    const FULL_URL_ADVICE: &str = "write the whole URL, starting with https://";
    let first = url.split(['/', '?', '#']).next().unwrap_or_default();
    let scheme = url::split_scheme(url);
    let remedy = match scheme.as_ref().map(|(name, rest)| (name.as_str(), *rest)) {
        _ if foreign::starts_with_relay_tag(url) => return None,
        _ if foreign::is_altered_relay_tag(url) => {
            "Markdown alters the relay's tag, so write <a href=\"TAG\">"
        }
        _ if first.starts_with("www.") => return Some(format!("write https://{}", shorten(url))),
        Some(("http" | "https", rest)) => {
            let host = rest.strip_prefix("//").and_then(|r| r.split(['/', '?', '#']).next());
            let is_valid = host.is_some_and(|host| {
                !host.is_empty() && !host.ends_with(':') && !host.contains([' ', ','])
            });
            (!is_valid).then_some("write https:// once, followed by the host name")?
        }
        Some(("mailto" | "tel", "")) => "add the address or number",
        Some(("javascript" | "vbscript", _)) => "mail clients do not run scripts",
        Some(("subscribe", _)) if super::message::subscribe_topic(url).is_none() => {
            "name a topic, as in subscribe:newsletter"
        }
        Some(("cid", _)) => "messages have no attachments, so put the file on a web server",
        Some((name, _)) if name == "file" || name.len() == 1 => "put the file on a web server",
        Some(("htp" | "htps" | "ttp" | "ttps" | "htttp" | "htttps" | "localhost", _)) => {
            FULL_URL_ADVICE
        }
        // A host name with a port looks like a scheme.
        Some((name, rest)) if name.contains('.') && rest.starts_with(char::is_numeric) => {
            FULL_URL_ADVICE
        }
        Some(_) => return None,
        None if url.len() > 1 && url.starts_with('#') => return None,
        None if ["unsubscribe", "preferences"].contains(&url) => "add a colon at the end",
        None if first.contains('@') => "start an email address with mailto:",
        None => FULL_URL_ADVICE,
    };
    Some(remedy.to_owned())
}
