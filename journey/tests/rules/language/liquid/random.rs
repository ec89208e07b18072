//! Random templates, some of them corrupted, never cause a panic or let a value become markup.

use super::{CUSTOMER_ATTRIBUTES, with_scope};
use sojourn_journey::language::expr::EvalSettings;
use sojourn_journey::language::template::{Syntax, Template};

const TAGS: &str = "{{ V F }};{{- V F F -}};{% assign a = V F %}T;{% capture a %}<b>T</b>{% endcapture %}{{ a F }};TT;\
    {% if V contains V or V %}T{% else %}T{% endif %};{% for a in V limit: 2 %}T{% endfor %};{% cycle V, V %};\
    {% case V %}{% when V %}T{% endcase %};<a href=\"T\">;{% raw %}é{% endraw %};{% liquid\necho V F\n%}";
const VALUES: &str = "a;a.last;customer.typed;customer.typed;customer.items;customer.tags[-1];nil;blank;'é%';'';0;-2.5;\
    9223372036854775807;-9223372036854775808;(1..3);now";
const FILTERS: &str = "append: V;replace: V, V;split: V;slice: V, V;truncate: V;truncatewords: V;join: V;map: V;sort;where: V;\
    times: V;divided_by: V;modulo: V;round: V;abs;default: V;date: '%c';money;number;escape;url_encode;url_decode;\
    newline_to_br;strip;base64_decode;json";

struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 += 1;
        xxhash_rust::xxh3::xxh3_64(&self.0.to_le_bytes()) as usize % bound
    }

    fn expand(&mut self, choices: &str, depth: usize) -> String {
        let choices: Vec<_> = choices.split(';').collect();
        let chosen = choices[self.below(choices.len())];
        chosen
            .chars()
            .map(|c| match c {
                'T' if depth < 4 => self.expand(TAGS, depth + 1),
                'V' => self.expand(VALUES, depth),
                'F' => format!("| {}", self.expand(FILTERS, depth)),
                c => c.to_string(),
            })
            .collect()
    }
}

#[test]
fn random_texts_never_panic_or_turn_a_value_into_markup() {
    const SEEDS: u64 = 1_000;
    let mut rendered = 0;
    for seed in 0..SEEDS {
        let mut random = Random(seed << 32);
        let mut text: Vec<char> = random.expand(TAGS, 0).chars().collect();
        if seed % 4 == 0 {
            let at = random.below(text.len());
            text[at] = ['{', '}', '%', '-', '\'', '(', ']', '|', 'é', '\\'][random.below(10)];
        }

        let text = String::from_iter(text);
        match Template::parse_as(&text, Syntax::Liquid) {
            // An error without a position would mean that the parser panicked.
            Err(refused) => assert!(refused.place.is_some(), "seed {seed}: {text}"),
            Ok(template) => {
                if let Ok(marked) = with_scope(CUSTOMER_ATTRIBUTES, |scope| {
                    template.render_marked(&EvalSettings::default(), scope)
                }) {
                    assert!(
                        !marked.fill_html(&marked.text).unwrap().html.contains("<i>"),
                        "seed {seed}: {text}"
                    );
                    rendered += 1;
                }
            }
        }
    }

    assert!(rendered > SEEDS / 2, "only {rendered} texts were rendered");
}
