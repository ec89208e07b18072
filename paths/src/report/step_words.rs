//! Guesses from the words in a step's name how it went. In a list of words, a trailing `*` matches
//! any ending.

use crate::definition::matches_pattern;

/// Words that suggest an outcome, the most decisive first, each with its score.
const OUTCOME_WORDS_BY_SCORE: [(i8, &str); 4] = [
    (
        -2,
        "abandon* bounce* cancel* churn* declin* delet* error expir* fail* lost not refund* refus* reject* return* unsubscrib* withdr*",
    ),
    (-1, "added clicked opened reminder requested sent started viewed visited"),
    (2, "activated bought converted paid pay placed purchase* redeemed sold won"),
    (
        1,
        "accepted approved booked complete* confirmed order* payment renewed signed subscri* succe* upgrade*",
    ),
];

/// Words which say that the customer or the business has said no.
const REFUSAL_WORDS: &str = "cancel* declin* emptied refus* reject* withdr*";

/// Words for a purchase, which a customer can make again even if nobody has yet.
const PURCHASE_WORDS: &str =
    "bought buy checkout* order orders ordered paid pay payment* purchase* sale sold";

/// How much a step's name sounds like success, from -2 to 2.
pub(super) fn outcome_score(step: &str) -> i8 {
    let found = OUTCOME_WORDS_BY_SCORE.iter().find(|(_, words)| has_any_word(step, words));
    found.map_or(0, |(score, _)| *score)
}

pub(crate) fn sounds_like_refusal(step: &str) -> bool {
    has_any_word(step, REFUSAL_WORDS)
}

pub(crate) fn sounds_like_purchase(step: &str) -> bool {
    has_any_word(step, PURCHASE_WORDS)
}

fn has_any_word(step: &str, patterns: &str) -> bool {
    let name = split_camel_case(step).to_lowercase();
    let mut words = name.split(|c: char| !c.is_alphanumeric());
    words.any(|word| patterns.split(' ').any(|pattern| matches_pattern(pattern, word)))
}

/// Turns `OrderPaid` into `Order Paid`.
fn split_camel_case(name: &str) -> String {
    let mut words = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && words.ends_with(char::is_lowercase) {
            words.push(' ');
        }
        words.push(letter);
    }
    words
}
