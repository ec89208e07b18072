//! UTM tags, which tell web analytics that a visit came from a broadcast or a journey.

mod choice;
#[cfg(test)]
mod tests;
mod written;

pub(super) use choice::tags_for_attempt;

use sojourn_email::content::RenderedContent;
use sojourn_email::entities::decode;
use sojourn_journey::language::template::html::{self, Token};
use sojourn_journey::language::template::{escape_html, url};
use std::collections::BTreeMap;
use written::WrittenLinks;

/// Punctuation that may follow a URL in the text part.
const CLOSING_PUNCTUATION: [char; 9] = [')', '>', '.', ',', ';', ':', '!', '?', '"'];
const MAX_CLOSING_PUNCTUATION_CHARS: usize = 4;

/// The tags of one email.
#[derive(Clone, Debug)]
pub(super) struct UtmTags {
    /// The name of the broadcast or journey.
    campaign: String,
    links: TaggedLinks,
}

/// The links of an email that get tags.
#[derive(Clone, Debug)]
enum TaggedLinks {
    /// Every web link, as a broadcast can ask.
    All,
    /// The links to the workspace's own sites that the email's author wrote. A link from a signal may
    /// have a signature, which tags would break.
    Own { sites: Vec<String>, written: WrittenLinks },
}

/// The domain of a website that was given as a domain or as the URL of its home page. It lacks
/// `www.`, because a site includes its subdomains.
pub fn parse_site(text: &str) -> Option<String> {
    let text = text.strip_prefix("*.").unwrap_or(text);
    let scheme = if text.contains("://") { "" } else { "https://" };
    let home = ::url::Url::parse(&format!("{scheme}{text}")).ok()?;
    let host = home.host_str()?;

    let is_web = matches!(home.scheme(), "http" | "https");
    let is_home = home.path() == "/" && home.username().is_empty();
    let site = host.strip_prefix("www.").unwrap_or(host);
    let is_label = |label: &str| {
        !label.is_empty() && label.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_".contains(&b))
    };
    let is_domain = (site.contains('.') || site == "localhost") && site.split('.').all(is_label);
    (is_web && is_home && is_domain).then(|| site.to_owned())
}

fn leads_to_any_site(link: &str, sites: &[String]) -> bool {
    let Ok(link) = ::url::Url::parse(link) else { return false };
    let host = link.host_str().unwrap_or_default();
    let mut subdomains = sites.iter().filter_map(|site| host.strip_suffix(site.as_str()));
    subdomains.any(|subdomain| subdomain.is_empty() || subdomain.ends_with('.'))
}

fn query_string(campaign: &str) -> String {
    format!("utm_source=sojourn&utm_medium=email&utm_campaign={}", url::escape(campaign, ""))
}

fn split_fragment(link: &str) -> (&str, &str) {
    link.split_at(link.find('#').unwrap_or(link.len()))
}

/// A link with the tags; `None` if it is not a web link, or its author has tagged it.
fn add_utm_tags_if_untagged_web_link(link: &str, campaign: &str) -> Option<String> {
    url::split_scheme(link).filter(|(scheme, _)| scheme == "http" || scheme == "https")?;
    let (page, fragment) = split_fragment(link);
    let is_tag = |parameter: &str| {
        ["utm_source=", "utm_medium=", "utm_campaign="].iter().any(|key| parameter.starts_with(key))
    };
    let separator = match page.split_once('?') {
        Some((_, query)) if query.split('&').any(is_tag) => return None,
        Some(_) => '&',
        None => '?',
    };
    Some(format!("{page}{separator}{}{fragment}", query_string(campaign)))
}

/// A link as its author wrote it, if it has the campaign's tags.
pub fn without_utm_tags(link: &str, campaign: &str) -> Option<String> {
    let (page, fragment) = split_fragment(link);
    let page = page.strip_suffix(query_string(campaign).as_str())?.strip_suffix(['?', '&'])?;
    Some(format!("{page}{fragment}"))
}

impl UtmTags {
    /// Tags the links in both parts of an email.
    pub(super) fn add_to(&self, content: &mut RenderedContent) {
        let mut in_html = BTreeMap::new();
        if let Some(html) = &mut content.html {
            *html = self.tag_html(html, &mut in_html);
        }

        if let Some(text) = &mut content.text {
            let tag = |word: &str| {
                let tagged = replace_link_in_word(word, &in_html);
                tagged
                    .or_else(|| self.tag_own_link_in_word(word))
                    .unwrap_or_else(|| word.to_owned())
            };
            *text = text.split_inclusive(char::is_whitespace).map(tag).collect();
        }
    }

    /// A link with the tags, if it gets them.
    fn tag(&self, link: &str) -> Option<String> {
        if let TaggedLinks::Own { sites, written } = &self.links
            && !(leads_to_any_site(link, sites) && written.contains(link))
        {
            return None;
        }
        add_utm_tags_if_untagged_web_link(link, &self.campaign)
    }

    /// Tags the links in HTML, and notes each in `replacements`.
    fn tag_html(&self, source: &str, replacements: &mut BTreeMap<String, String>) -> String {
        let mut rewritten = String::with_capacity(source.len());
        for token in html::tokens(source) {
            match &token {
                Token::Tag(tag) if tag.name == "a" || tag.name == "area" => {
                    rewritten.push_str(&tag.rewrite(|attribute| {
                        let old = decode((attribute.name == "href").then_some(attribute.value)?);
                        let new = self.tag(old.trim())?;
                        let href = format!("href=\"{}\"", escape_html(&new));
                        // The text part encodes a URL, unless it is also the link's label.
                        replacements.insert(url::normalize(&old), url::normalize(&new));
                        replacements.insert(old.trim().to_owned(), new);
                        Some(href)
                    }));
                }
                _ => rewritten.push_str(token.source()),
            }
        }
        rewritten
    }

    /// Tags a link that only the text part has, as in a journey's email without HTML.
    fn tag_own_link_in_word(&self, word: &str) -> Option<String> {
        let TaggedLinks::Own { .. } = self.links else { return None };
        let (before, rest) = word.split_at(word.find("http")?);
        let link = rest.trim_end().trim_end_matches(CLOSING_PUNCTUATION);
        Some(format!("{before}{}{}", self.tag(link)?, &rest[link.len()..]))
    }
}

/// Replaces the link in one word of the text part.
fn replace_link_in_word(word: &str, replacements: &BTreeMap<String, String>) -> Option<String> {
    let (before, rest) = word.split_at(word.find("http")?);
    let mut link = rest.trim_end();
    for _ in 0..=MAX_CLOSING_PUNCTUATION_CHARS {
        if let Some(new) = replacements.get(link) {
            return Some(format!("{before}{new}{}", &rest[link.len()..]));
        }
        link = link.strip_suffix(CLOSING_PUNCTUATION)?;
    }
    None
}
