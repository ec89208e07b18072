//! Warnings about fields that signals never had, behind variables and inside lists.

use crate::helper::compile;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::seen::{Fields, SeenNames};
use sojourn_journey::language::template::{Syntax, Template};

const CART_JOURNEY: &str = r#"
journey: cart
entry: [{ on: checkout.started }]
exit: [{ on: order.placed }, { on: cart.emptied }]
variables:
  items: { from: signal.data.lines, on: checkout.started }
  any: { from: signal.data.lines }
  paid: { from: "signal.data.lines.filter(line, line.price > 0)", on: checkout.started }
  renamed: { from: 'signal.data.lines.map(line, {"name": line.title})', on: checkout.started }
  guarded: { from: "signal.data.lines != null ? signal.data.lines : {}.unchanged", on: checkout.started }
  address: { from: signal.data.address, on: checkout.started }
  coupons: { from: signal.data.coupons, on: checkout.started }
  later: { from: signal.data.lines, on: cart.emptied }
stages:
  - stage: open
    enter:
      - email:
          to: "{{ customer.email }}"
          template: cart
          with: { guarded: "{{ vars.guarded | default: null | json }}", passed: "{{ signal.data.lines | json }}", whole: "{{ signal.data | json }}", fixed: [{ name: x }] }
    transitions: [{ to: done, after: 1d }]
  - { stage: done, end: neutral }
"#;

fn shop() -> SeenNames {
    let fields = |paths: &[&str], items: &[&str]| Fields {
        paths: paths.iter().map(|path| (*path).to_owned()).collect(),
        item_paths: items.iter().map(|path| format!("lines[].{path}")).collect(),
        ..Fields::default()
    };
    let checkout = fields(
        &["address", "address.city", "coupons", "lines"],
        &["price", "taxes", "taxes[].rate", "title"],
    );
    let types = [("checkout.started", checkout), ("order.placed", fields(&["lines"], &["name"]))];
    SeenNames {
        types: types.map(|(kind, fields)| (kind.to_owned(), fields)).into(),
        ..SeenNames::default()
    }
}

/// The messages about a template that the cart journey sends, with their advice.
fn check_template(text: &str, seen: &SeenNames) -> Vec<String> {
    let journey = compile(CART_JOURNEY);
    let template = Template::parse_as(text, Syntax::Liquid).expect("a template");
    let found = seen.unreceived_fields(&journey, journey.actions().next(), [&template]);
    found.iter().map(|field| format!("{}: {}", field.describe("it"), field.help)).collect()
}

fn each(list: &str, body: &str) -> String {
    format!("{{% for item in {list} %}}{body}{{% endfor %}}")
}

#[test]
fn a_template_is_traced_to_the_signal_that_lacks_its_field() {
    let name = "{{ item.name }}";
    for (text, field) in [
        (each("vars.items", name), "lines[].name"),
        (each("vars.any", name), "lines[].name"),
        (each("vars.paid", name), "lines[].name"),
        (each("vars.passed", name), "lines[].name"),
        (each("vars.guarded", name), "lines[].name"),
        (each("vars.whole.lines", name), "lines[].name"),
        (each("vars.items", "{{ item['name'] | default: 'Item' }}"), "lines[].name"),
        (each("vars.items", "{% if item.image %}x{% endif %}"), "lines[].image"),
        (each("vars.items", "{{ item.price * item.count }}"), "lines[].count"),
        (
            each("vars.items", "{% for tax in item.taxes %}{{ tax.sum }}{% endfor %}"),
            "lines[].taxes[].sum",
        ),
        (
            format!("{{% assign top = vars.items | sort: 'price' %}}{}", each("top", name)),
            "lines[].name",
        ),
        ("{{ vars.items.first.name }}".to_owned(), "lines[].name"),
        ("{{ vars.items[0].name }}".to_owned(), "lines[].name"),
        ("{{ vars.items | map: 'name' | join }}".to_owned(), "lines[].name"),
        ("{{ vars.address.town }}".to_owned(), "address.town"),
        ("{{ vars.whole.total }}".to_owned(), "total"),
    ] {
        let found = check_template(&text, &shop());
        let expected = format!("no `checkout.started` signal has had `{field}`");
        assert!(found.len() == 1 && found[0].contains(&expected), "{text}: {found:?}");
    }
}

#[test]
fn the_warning_names_the_fields_that_there_are() {
    let found = check_template(&each("vars.items", "{{ item.name }} {{ item.titel }}"), &shop());
    let expected = [
        "it reads `item.name`, but no `checkout.started` signal has had `lines[].name`: the fields there are `price`, `taxes`, `title`",
        "it reads `item.titel`, but no `checkout.started` signal has had `lines[].titel`: did you mean `title`?",
    ];
    assert_eq!(found, expected);

    let found = check_template(&each("vars.renamed", "{{ item.price }}"), &shop());
    let expected = "it reads `item.price`, but the items of `vars.renamed` have no `price`: the journey keeps only `name`";
    assert_eq!(found, [expected]);
}

#[test]
fn nothing_is_reported_if_the_field_has_arrived_or_the_catalogue_cannot_tell() {
    let name = "{{ item.name }}";
    for text in [
        each("vars.items", "{{ item.title }} {{ item.title.size }} {{ forloop.index }}"),
        each("vars.items", "{{ item.name | default: item.title }}"),
        each("vars.items", &each("vars.fixed", name)),
        each("vars.renamed", name),
        each("vars.coupons", name),
        each("vars.later", "{{ item.sku }}"),
        "{{ vars.items.size }} {{ vars.items.last.title }} {{ vars.address.city }}".to_owned(),
    ] {
        assert_eq!(check_template(&text, &shop()), [""; 0], "{text}");
    }

    let mut full = shop();
    full.types.values_mut().for_each(|fields| fields.incomplete = true);
    assert_eq!(check_template(&each("vars.items", name), &full), [""; 0]);
}

#[test]
fn a_journeys_own_conditions_and_texts_are_checked_inside_lists_and_variables() {
    let check = |text: &str| {
        let known = CompileContext { seen: Some(shop()), ..CompileContext::default() };
        let warnings = Journey::compile(text, &known).expect("a journey").warnings;
        Vec::from_iter(warnings.into_iter().map(|w| w.message).filter(|m| m.contains("has had")))
    };
    assert_eq!(check(CART_JOURNEY), [""; 0]);

    let inline = format!("subject: Hi\n          text: '{}'", each("vars.items", "{{ item.sku }}"));
    for (from, to, field) in [
        ("line.title", "line.label", "lines[].label"),
        (
            "after: 1d",
            "after: 1d, when: \"vars.items.exists(i, i.vendor == 'x')\"",
            "lines[].vendor",
        ),
        ("after: 1d", "after: 1d, when: \"vars.address.zip == '1'\"", "address.zip"),
        ("template: cart\n          with:", &format!("{inline}\n          # with:"), "lines[].sku"),
    ] {
        let expected = format!("no `checkout.started` signal has had `{field}`");
        assert_eq!(check(&CART_JOURNEY.replace(from, to)), [expected]);
    }
}
