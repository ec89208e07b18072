//! Tags: list edits, the actions that make them, and the conditions on tags and topics.

use crate::helper::{at, compile, key, parse_map, problems, signal};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::language::expr::{EvalSettings, Expression, Scope};
use sojourn_journey::linking::{Link, LinkCause};
use sojourn_journey::testing::simulate::Simulation;
use sojourn_journey::testing::testfile;

fn signal_with_tags(time: &str, value: &str) -> Signal {
    Signal {
        attributes: parse_map(&format!(r#"{{"tags": {value}}}"#)),
        edit_lists: true,
        ..signal("crm.updated", "1", at(time))
    }
}

/// A customer who has received these values of `tags`, each with its event time.
fn customer_after(values: &[(&str, &str)]) -> Customer {
    let mut customer = Customer::new(key());
    for (time, value) in values {
        let change = customer.compute_change(&signal_with_tags(time, value), at("1d"));
        customer.apply(&change);
    }
    customer
}

fn merge(mut survivor: Customer, other: &Customer) -> Customer {
    let identifier = Identifier::new("id", "c2").expect("an identifier");
    let link = Link {
        identifier,
        into: key(),
        revision: 1,
        at: at("1d"),
        cause: LinkCause::Backfill,
        inherits_forgotten_runs: true,
    };
    survivor.absorb(other, link);
    survivor
}

fn assert_passes(journey: &str, tests: &str) {
    let report = testfile::run(tests, &compile(journey)).expect("a test file");
    assert!(report.passed(), "{report:#?}");
}

#[test]
fn an_edit_of_tags_stored_as_text_keeps_the_other_tags_and_their_spelling() {
    let customer = customer_after(&[
        ("1s", r#""VIP, newsletter, Été""#),
        ("2s", r#"{"$add": ["vip", " fair ", "FAIR", ""], "$remove": ["éTÉ", "news"]}"#),
    ]);
    assert_eq!(customer.attributes["tags"].value.to_json(), r#"["VIP","newsletter","fair"]"#);
}

#[test]
fn edits_and_replacements_give_the_same_tags_in_any_order_and_when_repeated() {
    let values = [
        ("1s", r#"{"$add": ["replaced"]}"#),
        ("2s", r#"["kept", "trial"]"#),
        ("3s", r#"{"$add": ["vip", "lead"], "$remove": ["back"]}"#),
        ("4s", r#"{"$remove": ["trial", "lead"]}"#),
        ("5s", r#"{"$add": ["back"]}"#),
    ];
    for permutation in 0..120 {
        let mut left = values.to_vec();
        let mut order = Vec::new();
        let mut digits = permutation;
        for count in (1..=values.len()).rev() {
            order.push(left.remove(digits % count));
            digits /= count;
        }

        for arrivals in [order.repeat(2), order] {
            let mut tags = customer_after(&arrivals).tags();
            tags.sort();
            assert_eq!(tags, ["back", "kept", "vip"], "{arrivals:?}");
        }
    }
}

#[test]
fn a_tag_edit_is_stored_as_a_plain_map_unless_its_signal_asks_to_edit_lists() {
    let mut simulation = Simulation::new([], "default");
    for (edit_lists, tag, stored) in
        [(false, "a", r#"{"$add":["a"]}"#), (true, "b", r#"["a","b"]"#)]
    {
        let edit = signal_with_tags("1s", &format!(r#"{{"$add": ["{tag}"]}}"#));
        simulation.signal(&Signal { id: tag.to_owned(), edit_lists, ..edit });
        let customer = simulation.customer(&key()).expect("a customer");
        assert_eq!(customer.attributes["tags"].value.to_json(), stored);
    }
}

#[test]
fn a_tag_edit_over_the_size_limit_is_reported_and_changes_nothing() {
    let customer = customer_after(&[("1s", r#"["vip"]"#)]);
    let many = Vec::from_iter((0..500).map(|number| format!("tag-{number}")));
    let edit = signal_with_tags("2s", &format!(r#"{{"$add": {many:?}}}"#));
    let change = customer.compute_change(&edit, at("1d"));
    assert_eq!(change.left_out, ["tags"]);
    assert!(change.is_empty());
}

#[test]
fn a_merge_combines_edited_lists_but_keeps_the_newer_of_two_unedited_lists() {
    for (older, newer, expected) in [
        (r#"{"$add": ["a", "b"]}"#, r#"{"$add": ["B", "c"]}"#, "a b c"),
        (r#"{"$add": ["a"]}"#, r#""b, c""#, "a b c"),
        (r#"["a"]"#, r#"{"$add": ["b"]}"#, "a b"),
        (r#"["a", "b"]"#, r#"{"$add": ["c"], "$remove": ["a"]}"#, "b c"),
        (r#"["a"]"#, r#"["b"]"#, "b"),
    ] {
        let merged = merge(customer_after(&[("1s", older)]), &customer_after(&[("2s", newer)]));
        assert_eq!(merged.tags().join(" "), expected);
    }
}

#[test]
fn a_removal_from_a_record_without_tags_counts_in_a_merge_whichever_record_survives() {
    for tags in [r#"{"$add": ["vip", "fair"]}"#, r#"["vip", "fair"]"#, r#""vip, fair""#] {
        for (removed_at, expected) in [("3s", "fair"), ("1s", "vip fair")] {
            let tagged = customer_after(&[("2s", tags)]);
            let untagged = customer_after(&[(removed_at, r#"{"$remove": ["vip"]}"#)]);
            for merged in [merge(tagged.clone(), &untagged), merge(untagged.clone(), &tagged)] {
                assert_eq!(merged.tags().join(" "), expected, "{tags}, {removed_at}");
            }
        }
    }
}

#[test]
fn a_merge_that_removes_nothing_leaves_the_only_value_as_it_is() {
    let untagged = customer_after(&[("1s", r#"{"$remove": ["lead"]}"#)]);
    for value in [r#""Smith, Jones""#, "5"] {
        let tagged = customer_after(&[("2s", value)]);
        for merged in [merge(tagged.clone(), &untagged), merge(untagged.clone(), &tagged)] {
            assert_eq!(merged.attributes["tags"].value, tagged.attributes["tags"].value);
        }
    }
}

#[test]
fn an_outdated_list_is_still_ignored_after_a_merge_with_a_record_without_tags() {
    let tagged = customer_after(&[("2s", r#"["vip"]"#)]);
    let untagged = customer_after(&[("3s", r#"{"$remove": ["lead"]}"#)]);
    let outdated = signal_with_tags("1s", r#"["old"]"#);

    for mut merged in [merge(tagged.clone(), &untagged), merge(untagged.clone(), &tagged)] {
        let change = merged.compute_change(&outdated, at("1d"));
        merged.apply(&change);
        assert_eq!(merged.tags(), ["vip"]);
    }
}

#[test]
fn the_has_tag_function_matches_whole_tags_ignoring_case_and_is_false_without_tags() {
    let condition = Expression::parse(r#"has_tag("vip")"#).expect("a condition");
    let holds = |customer: &Customer| {
        condition.holds(&EvalSettings::default(), &Scope::for_customer(customer, at("1d")))
    };
    for (tags, expected) in [
        (r#"["Trade", "VIP"]"#, true),
        (r#""wholesale, Vip""#, true),
        (r#"["Former VIP"]"#, false),
        (r#""non-vip""#, false),
        ("null", false),
    ] {
        assert_eq!(holds(&customer_after(&[("1s", tags)])), Ok(expected), "{tags}");
    }
    assert_eq!(holds(&customer_after(&[])), Ok(false));
}

#[test]
fn text_conditions_still_find_a_tag_after_the_attribute_becomes_a_list() {
    let source = r#"customer.tags.contains("vip") && customer.tags.lowerAscii().contains("vip")
        && "trade" in customer.tags.split(", ") && customer.tags.matches("^vip")"#;
    let condition = Expression::parse(source).expect("a condition");
    let customer = customer_after(&[("1s", r#""vip, trade""#), ("2s", r#"{"$add": ["fair"]}"#)]);
    let scope = Scope::for_customer(&customer, at("1d"));
    assert_eq!(condition.holds(&EvalSettings::default(), &scope), Ok(true));
}

#[test]
fn a_tag_action_with_invalid_or_ambiguous_settings_does_not_compile() {
    for (settings, expected) in [
        ("[]", "needs `tags`"),
        ("[1.10]", "put it in quotes"),
        ("' '", "not a valid tag"),
        ("{ tags: [a], atribute: b }", "unknown key `atribute`"),
        ("{ tags: [a], attribute: email }", "cannot hold tags"),
        ("{ tags: [a], to: id=2 }", "remove `to`"),
    ] {
        let found = problems(&format!(
            "journey: j\nentry: [{{ on: a.b }}]\nstages: [{{ stage: s, end: done, enter: [{{ add_tags: {settings} }}] }}]"
        ));
        assert!(found.contains(expected), "{settings}: {found}");
    }
}

const BUYER_JOURNEY: &str = r#"
journey: buyer
entry: [{ on: shop.ordered }]
stages:
  - stage: ordered
    enter:
      - add_tags: [buyer, "{{ signal.data.line }}"]
      - remove_tags: lead
    transitions: [{ to: tagged, when: 'has_tag("BUYER") && !has_tag("lead")' }]
  - stage: tagged
    transitions: [{ to: refunded, on: shop.refunded }]
  - { stage: refunded, end: lost, enter: [{ remove_tags: { tags: [buyer] } }] }
"#;

#[test]
fn tag_actions_affect_conditions_and_audiences_but_do_not_run_for_imported_history() {
    let tests = r#"
audiences: [{ audience: buyers, when: 'has_tag("buyer")' }]
tests:
  - test: an order and a refund
    customer: { id: c1 }
    steps:
      - signal: shop.ordered
        data: { line: "Tea, loose" }
        attributes: { tags: "Lead, fair" }
        expect: { stage: tagged, tags: [fair, buyer, "Tea, loose"], audiences: [buyers] }
      - signal: shop.refunded
        expect: { tags: [fair, "Tea, loose"], audiences: [] }
  - test: a hold keeps the tag and delays the move
    customer: { id: c1 }
    steps:
      - { signal: shop.ordered, data: { line: tea } }
      - hold: checking
      - { signal: shop.refunded, expect: { tags: [buyer, tea] } }
      - { resume: checked, expect: { tags: [tea] } }
  - test: an application edits tags in history and during a hold
    customer: { id: c1 }
    steps:
      - history: [{ signal: crm.synced, time: -3d, edit_lists: true, attributes: { tags: { $add: [old] } } }]
      - { signal: shop.ordered, data: { line: tea } }
      - hold: checking
      - { signal: shop.refunded, edit_lists: true, attributes: { tags: { $add: [vip] } } }
      - { resume: checked, expect: { tags: [old, tea, vip] } }
  - test: history runs no action
    customer: { id: c1 }
    steps:
      - history: [{ signal: shop.ordered, time: -3d, data: { line: tea } }]
        expect: { tags: [] }
"#;
    assert_passes(BUYER_JOURNEY, tests);
}

#[test]
fn the_subscribed_function_reflects_topic_defaults_choices_and_opt_outs() {
    let journey = "journey: welcome\nentry: [{ joins: readers, per_day: 10 }]\nstages: [{ stage: welcomed, end: done }]";
    let tests = r#"
contact: { topics: [{ topic: news, default: unsubscribed }, { topic: offers }] }
audiences:
  - { audience: readers, when: 'subscribed("news")' }
  - { audience: no_offers, when: '!subscribed(offers)' }
  - { audience: misspelt, when: '!subscribed("newz")' }
tests:
  - test: joining and leaving
    customer: { id: c1 }
    steps:
      - { signal: crm.updated, attributes: { name: Ann }, expect: { audiences: [] } }
      - { topics: { news: true }, expect: { audiences: [readers] } }
      - { after: 2m, expect: { stage: welcomed } }
      - { signal: email.unsubscribed, expect: { audiences: [no_offers] } }
"#;
    assert_passes(journey, tests);
}
