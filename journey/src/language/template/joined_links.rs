//! Finds links that an expression builds with `+`. The result is a single value, so its parts
//! cannot be encoded.

use super::html::{self, Token};
use super::{MARKER_CLOSE, MARKER_OPEN, Template, TextWithValueMarkers, url};
use crate::customers::contact::broken_links::{BrokenLink, MAX_REPORTED_LINKS};
use crate::problem::shorten;
use std::collections::BTreeSet;

impl Template {
    /// Warns about each expression that appends a value to a URL with `+`. `written` is the result
    /// of [`Template::marked_source`], and `html` is its text, or HTML generated from that text.
    pub fn concatenated_link_warnings(
        &self,
        written: &TextWithValueMarkers,
        html: &str,
    ) -> Vec<BrokenLink> {
        let starts = html::tokens(html).filter_map(|token| {
            let Token::Tag(tag) = token else { return None };
            let url = tag.attribute("href").or(tag.attribute("src"))?;
            let (index, _) =
                url.trim_start().strip_prefix(MARKER_OPEN)?.split_once(MARKER_CLOSE)?;
            let input = written.value(index)?.text.split('|').next()?;
            Some(input.trim_matches(|c: char| "{-}".contains(c) || c.is_whitespace()))
        });
        let starts: BTreeSet<&str> = starts.collect();
        let is_tested = |at| self.program().is_some_and(|p| p.tested.contains(&at));
        let joined = self.expressions().enumerate().filter(|(at, expression)| {
            let starts_url = starts.contains(expression.source.trim());
            let is_url = |text: &str| {
                let word = text.rsplit(char::is_whitespace).next().unwrap_or_default();
                starts_url || url::occurs_in(word) || url::has_safe_link_scheme(word)
            };
            !is_tested(*at) && expression.appends_value(&is_url)
        });
        let warnings = joined.take(MAX_REPORTED_LINKS).map(|(_, expression)| BrokenLink {
            problem: format!(
                "`{}` builds a URL with `+`, which does not encode values, so a value can add parameters or change the link",
                shorten(&expression.source)
            ),
            remedy: "use `append`, or write the URL around the value, as in https://example.org/?q={{ vars.query }}".to_owned(),
        });
        warnings.collect()
    }
}
