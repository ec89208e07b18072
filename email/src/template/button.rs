//! Buttons: `[Label](URL){.button}`. A button is a single styled link, so it is encoded and tracked
//! like any other.

use super::colour::Colour;
use pulldown_cmark::{Event, Tag, TagEnd, html};

/// Follows a link to make it a button.
pub(super) const LINK_SUFFIX: &str = "{.button}";
/// Identifies a button in the generated HTML.
pub(super) const BUTTON_CLASS: &str = "sojourn-button";
/// The approximate memory that one button takes during rendering, which is charged to the message's
/// budget.
pub(super) const RENDER_COST_BYTES: usize = 1_500;

// Outlook for Windows ignores a link's padding. There, wide spaces and raised text give the button
// the same size.
const HTML_BEFORE_LABEL: &str = "<!--[if mso]><i style=\"mso-font-width:150%;mso-text-raise:24px\" hidden>&emsp;</i><![endif]--><span style=\"mso-text-raise:12px\">";
const HTML_AFTER_LABEL: &str =
    "</span><!--[if mso]><i style=\"mso-font-width:150%\" hidden>&emsp;&#8203;</i><![endif]--></a>";

/// Turns the link that `events` end with into a button. Returns false if they end with something
/// else.
pub(super) fn convert_last_link(events: &mut Vec<Event<'_>>, colour: Colour) -> bool {
    if !matches!(events.last(), Some(Event::End(TagEnd::Link))) {
        return false;
    }
    let is_start = |event: &&mut Event<'_>| matches!(event, Event::Start(Tag::Link { .. }));
    let Some(start) = events.iter_mut().rfind(is_start) else {
        return false;
    };
    let mut tag = String::new();
    html::push_html(&mut tag, std::iter::once(start.clone()));
    let html = format!(
        "{} class=\"{BUTTON_CLASS}\" style=\"display:inline-block;padding:12px 24px;border-radius:6px;\
         background-color:{colour};color:{};font-family:Arial,Helvetica,sans-serif;font-size:16px;\
         font-weight:bold;text-align:center;text-decoration:none;mso-padding-alt:0\">{HTML_BEFORE_LABEL}",
        tag.trim_end_matches('>'),
        colour.text_colour(),
    );
    *start = Event::InlineHtml(html.into());
    events.pop();
    events.push(Event::InlineHtml(HTML_AFTER_LABEL.into()));
    true
}
