//! Decides which of a broadcast's links a click counts for.

use crate::catalog::WorkspaceView;
use crate::messages::OWN_SIGNAL_SOURCE;
use serde::Deserialize;
use sojourn_journey::customers::activity::Activity;
use sojourn_journey::customers::broadcast::broadcast_of_journey;
use sojourn_journey::customers::turn::Changes;
use sojourn_proto::stored::{CatalogBroadcast, LinkClick, cause::Cause};
use sojourn_proto::v1;
use xxhash_rust::xxh3::xxh3_64;

const CLICKED_SIGNAL: &str = "email.clicked";
/// The characters after which a customer's value can begin in a URL.
const URL_SEPARATORS: [char; 5] = ['/', '?', '&', '=', '#'];

/// The fields of a click's data that name its link.
#[derive(Deserialize)]
struct Click {
    journey: String,
    url: String,
}

/// Whether the clicks on a broadcast's links are counted. That began at the same feature level as
/// `strict_consent`, and an earlier broadcast's counts would lack its first clicks.
pub fn counts_links(broadcast: &CatalogBroadcast) -> bool {
    broadcast.strict_consent
}

/// If a decision records the first click on a link in a broadcast's email, returns that link and
/// notes in `changes` that it has been counted.
pub(crate) fn count_first_click(
    workspace: &WorkspaceView,
    cause: &Cause,
    changes: &mut Changes,
) -> Option<LinkClick> {
    let Cause::Signal(sent) = cause else { return None };
    let is_own_click = sent.r#type == CLICKED_SIGNAL
        && sent.source == OWN_SIGNAL_SOURCE
        && sent.history() == v1::History::Unspecified;
    if !is_own_click {
        return None;
    }

    let (email, _) = sent.id.split_once(".email.")?;
    let click: Click = serde_json::from_slice(&sent.data).ok()?;
    let name = broadcast_of_journey(&click.journey)?;
    let broadcast = workspace.broadcasts.get(name).filter(|found| counts_links(found))?;
    let link = written_part(&click.url, &impersonal_texts(broadcast));

    let hash = xxh3_64(format!("{email} clicked {link}").as_bytes());
    if changes.customer.activity.engagements.contains(&hash) {
        return None;
    }
    changes.add_activity(&Activity { engagements: vec![hash], ..Activity::default() });
    Some(LinkClick { broadcast: name.to_owned(), link: link.to_owned() })
}

/// The texts of a broadcast's email that contain no customer's values.
fn impersonal_texts(broadcast: &CatalogBroadcast) -> Vec<&str> {
    let copies = broadcast.sent_emails.iter();
    let rendered = copies.clone().filter_map(|copy| copy.email.as_ref()?.html.as_deref());
    let sources = copies.map(|copy| copy.text.as_str());
    let own = broadcast.content.iter().map(|content| content.email.as_str());
    rendered.chain(sources).chain(own).collect()
}

/// The longest start of a URL that one of the texts spells out, ending at a separator unless it is
/// the whole URL. It is empty if even the host is missing.
fn written_part<'a>(url: &'a str, texts: &[&str]) -> &'a str {
    let host_start = url.find("://").map_or(0, |scheme_end| scheme_end + 3);
    let is_written = |start: &&str| {
        let escaped = start.replace('&', "&amp;");
        texts.iter().any(|text| text.contains(*start) || text.contains(&escaped))
    };

    let separators = url.rmatch_indices(URL_SEPARATORS).map(|(position, _)| position);
    let ends = separators.filter(|position| *position > host_start).flat_map(|at| [at + 1, at]);
    let mut starts = std::iter::once(url.len()).chain(ends).map(|end| &url[..end]);
    starts.find(is_written).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_links_key_ends_before_any_value_of_the_customer() {
        let texts = [
            r#"<a href="https://shop.example/sale?a=1&amp;b=2">Sale</a>"#,
            "[Cart](https://shop.example/cart/{{ customer.cart }}?from=news)",
            "https://shop.example/hello?name={{ customer.name }}&x=1 {{ customer.website }}",
            "https://blog.example{{ customer.page }}",
        ];
        for (url, expected) in [
            ("https://shop.example/sale?a=1&b=2", "https://shop.example/sale?a=1&b=2"),
            ("https://shop.example/cart/c81f?from=news", "https://shop.example/cart/"),
            ("https://shop.example/hello?name=Zoë&x=1", "https://shop.example/hello?name="),
            ("https://blog.example/ann", "https://blog.example"),
            ("https://ann.example/about", ""),
        ] {
            assert_eq!(written_part(url, &texts), expected);
        }
    }
}
