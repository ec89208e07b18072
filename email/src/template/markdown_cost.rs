//! Parses Markdown within a message's rendering budget. The parser builds its whole tree before it
//! returns an event, so the tree's cost is estimated from the text and charged before parsing.

use pulldown_cmark::{Event, Options, Parser, Tag, TextMergeStream};
use sojourn_journey::language::template::{Budget, OverBudget};

const PARSER_OPTIONS: Options = Options::ENABLE_TABLES.union(Options::ENABLE_STRIKETHROUGH);
/// The size of a node in the parser's tree.
const NODE_BYTES: usize = 48;
/// The memory charged for each parser event, which can be in two vectors at once.
const EVENT_BYTES: usize = 160;
/// The cost of checking whether a line continues one open list.
const LIST_LEVEL_COST_BYTES: usize = 4;

pub(super) fn parse<'a>(text: &'a str, budget: &Budget) -> Result<Vec<Event<'a>>, OverBudget> {
    charge_for_parse_tree(text, budget)?;
    let events = TextMergeStream::new(Parser::new_ext(text, PARSER_OPTIONS)).map(|event| {
        // Charge for every link's URL and title, because each reference-style link copies them from
        // its definition.
        if let Event::Start(
            Tag::Link { dest_url, title, .. } | Tag::Image { dest_url, title, .. },
        ) = &event
        {
            budget.spend_on_output(dest_url.len() + title.len())?;
        }
        budget.spend(EVENT_BYTES).map(|()| event)
    });
    events.collect()
}

fn charge_for_parse_tree(text: &str, budget: &Budget) -> Result<(), OverBudget> {
    // Upper bounds for the open table's width, to which the parser pads every row, and for the
    // depth of lists.
    let mut columns = 0;
    let mut depth = 0;
    for line in text.lines().flat_map(|line| line.split('\r')) {
        let count = |wanted: fn(&u8) -> bool| line.bytes().filter(wanted).count();
        if line.trim_start_matches([' ', '\t']).is_empty() {
            columns = 0;
        } else if line.contains('-') && line.bytes().all(|byte| b"|:-> \t".contains(&byte)) {
            columns = count(|byte| *byte == b'|').max(columns);
        }
        let bullets =
            line.bytes().take_while(|byte| matches!(byte, b' ' | b'\t' | b'>' | b')'..=b'9'));
        depth = bullets.filter(u8::is_ascii_whitespace).count().max(depth);
        let nodes = 1 + columns + count(u8::is_ascii_punctuation);
        budget.spend(line.len() + nodes * NODE_BYTES + depth * LIST_LEVEL_COST_BYTES)?;
    }
    Ok(())
}
