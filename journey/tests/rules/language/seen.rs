//! Lint against the signal catalogue.

use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::seen::{Fields, SeenNames};

const CART_JOURNEY: &str = r#"
journey: cart
entry: [{ on: shop.cart.updated, where: signal.data.cart.total > 10 }]
variables: { coupon: { from: signal.data.coupon } }
stages:
  - stage: open
    enter: [{ log: "{{ customer.name }} {{ customer.id }}" }]
    transitions:
      - { to: done, on: shop.order.placed, where: signal.data.coupon == "x" }
      - { to: done, on: email.clicked }
      - { to: done, when: 'shop.order.status == "paid" && customer.country == "US"' }
  - { stage: done, end: converted }
"#;

fn fields(paths: &[&str]) -> Fields {
    Fields { paths: paths.iter().map(|path| (*path).to_owned()).collect(), ..Fields::default() }
}

fn names_seen_by_shop() -> SeenNames {
    let types = [
        ("shop.cart.updated", fields(&["cart", "cart.total"])),
        ("shop.order.placed", fields(&["coupon", "status"])),
    ];
    SeenNames {
        types: types.map(|(kind, data)| (kind.to_owned(), data)).into(),
        customer: fields(&["email", "name", "country"]),
        ..SeenNames::default()
    }
}

fn warnings(text: &str, seen: SeenNames) -> Vec<String> {
    let known = CompileContext { seen: Some(seen), ..CompileContext::default() };
    let warnings = Journey::compile(text, &known).unwrap().warnings;
    let line = |w: sojourn_journey::problem::Problem| {
        format!("{}: {} ({})", w.path, w.message, w.help.unwrap_or_default())
    };
    warnings.into_iter().map(line).collect()
}

#[test]
fn text_that_is_compared_with_a_number_is_reported() {
    let mut seen = names_seen_by_shop();
    for (kind, path) in [("shop.cart.updated", "cart.total"), ("shop.order.placed", "status")] {
        let fields = seen.types.get_mut(kind).unwrap();
        fields.texts.insert(path.to_owned());
    }
    seen.customer.texts.insert("country".to_owned());
    let numeric = CART_JOURNEY
        .replace(r#"status == "paid""#, "status != -1")
        .replace(r#"customer.country == "US""#, "1.5 <= customer.country");
    let comparisons = [
        ("entry[0].where", "signal.data.cart.total"),
        ("stages[0].transitions[2].when", "shop.order.status"),
        ("stages[0].transitions[2].when", "customer.country"),
    ];
    let mut expected = comparisons.map(|(place, path)| {
        format!(
            "{place}: `{path}` is compared with a number, but it arrives as text (convert it with `double({path})`)"
        )
    });

    let mut found = warnings(&numeric, seen.clone());
    found.sort();
    expected.sort();
    assert_eq!(found, expected);
    assert_eq!(warnings(&numeric, names_seen_by_shop()), [""; 0]);

    let converted =
        CART_JOURNEY.replace("signal.data.cart.total", "double(signal.data.cart.total)");
    assert_eq!(warnings(&converted, seen), [""; 0]);
}

#[test]
fn an_unseen_name_is_reported_with_a_similar_known_name() {
    assert_eq!(warnings(CART_JOURNEY, names_seen_by_shop()), [""; 0]);
    for (right, wrong, expected) in [
        (
            "on: shop.cart.updated",
            "on: Shop.Cart.updatd",
            "entry[0].on: no signal of type `Shop.Cart.updatd` has been received (did you mean `shop.cart.updated`?)",
        ),
        (
            "shop.order.placed",
            "shop.order.paid",
            "stages[0].transitions[0].on: no signal of type `shop.order.paid` has been received (check the spelling, \
             or ignore this if it has not been sent yet)",
        ),
        (
            "cart.total",
            "cart.totl",
            "entry[0].where: no `shop.cart.updated` signal has had `signal.data.cart.totl` (did you mean \
             `signal.data.cart.total`?)",
        ),
        (
            "where: signal.data.coupon",
            "where: signal.data.cart",
            "stages[0].transitions[0].where: no `shop.order.placed` signal has had `signal.data.cart` (check the \
             spelling, or ignore this if it has not been sent yet)",
        ),
        (
            "from: signal.data.coupon",
            "from: signal.data.cupon",
            "variables.coupon.from: no signal has had `signal.data.cupon` (did you mean `signal.data.coupon`?)",
        ),
        (
            "customer.country",
            "customer.contry",
            "stages[0].transitions[2].when: no signal has set `customer.contry` (did you mean `customer.country`?)",
        ),
        (
            "shop.order.status",
            "shop.order.Status",
            "stages[0].transitions[2].when: no signal has provided `shop.order.Status` (did you mean \
             `shop.order.status`?)",
        ),
    ] {
        assert_eq!(warnings(&CART_JOURNEY.replace(right, wrong), names_seen_by_shop()), [expected]);
    }

    let in_a_template =
        warnings(&CART_JOURNEY.replace("customer.name", "customer.nme"), names_seen_by_shop());
    assert!(in_a_template[0].contains("did you mean `customer.name`?"));
}

#[test]
fn nothing_is_reported_while_the_signal_catalogue_lacks_data() {
    assert_eq!(warnings(CART_JOURNEY, SeenNames::default()), [""; 0]);
    let mut own_only = SeenNames::default();
    own_only.types.insert("email.sent".to_owned(), fields(&[]));
    assert_eq!(warnings(CART_JOURNEY, own_only), [""; 0]);

    let mut full = names_seen_by_shop();
    full.incomplete = true;
    let text = CART_JOURNEY.replace("order.placed", "order.paid");
    assert_eq!(warnings(&text.replace("country", "land"), full), [""; 0]);

    let mut wide = names_seen_by_shop();
    wide.types.values_mut().for_each(|f| f.incomplete = true);
    assert_eq!(warnings(&CART_JOURNEY.replace("total", "sum"), wide), [""; 0]);
}

#[test]
fn a_variable_that_another_signal_type_would_overwrite_is_reported() {
    let with_variable = |keys: &str| CART_JOURNEY.replace("from: signal.data.coupon", keys);
    let warning = |other: &str, intended: &str| {
        format!(
            "variables.coupon: `{other}` would overwrite the variable `coupon` (name the signal types that should \
             set it, as in `on: [{intended}]`)"
        )
    };

    let link = with_variable("from: signal.data.url");
    assert_eq!(warnings(&link, SeenNames::default()), [""; 0]);

    let mut seen = names_seen_by_shop();
    seen.types.insert("page.viewed".to_owned(), fields(&["coupon", "title"]));
    assert_eq!(warnings(CART_JOURNEY, seen.clone()), [warning("page.viewed", "shop.order.placed")]);

    for safe in [
        with_variable("from: signal.data.coupon, on: shop.order.placed"),
        with_variable("from: signal.data.coupon + signal.data.status"),
        with_variable("from: signal.data.title"),
        with_variable("from: \"signal.type == 'page.viewed' ? vars.coupon : signal.data.coupon\""),
        format!("{CART_JOURNEY}instance_key: signal.data.coupon"),
    ] {
        assert_eq!(warnings(&safe, seen.clone()), [""; 0], "{safe}");
    }
}

#[test]
fn a_name_that_resembles_a_mistake_is_accepted_once_it_has_been_received() {
    let mut seen = names_seen_by_shop();
    seen.types.insert("user.updated".to_owned(), fields(&["plan", "boat", "boat.length"]));
    seen.customer.paths.extend(fields(&["attributes", "attributes.plan"]).paths);
    for name in ["user.plan", "user.boat.length", "customer.attributes.plan"] {
        assert_eq!(
            warnings(&CART_JOURNEY.replace("customer.country", name), seen.clone()),
            [""; 0]
        );
    }
}

#[test]
fn a_signal_type_that_the_journey_itself_sends_is_not_reported_as_unseen() {
    let text = CART_JOURNEY
        .replace("email.clicked", "cart.scored")
        .replace("customer.country", "customer.segment")
        .replace(
            "enter: [",
            "enter: [{ signal: { type: cart.scored, attributes: { segment: a } } }, ",
        );
    assert_eq!(warnings(&text, names_seen_by_shop()), [""; 0]);
}

#[test]
fn lint_checks_only_attribute_names_in_a_workspace_with_only_imports() {
    let mut seen = names_seen_by_shop();
    seen.types.clear();
    seen.types.insert("customer.imported".to_owned(), fields(&[]));
    assert_eq!(warnings(CART_JOURNEY, seen.clone()), [""; 0]);
    let found = warnings(&CART_JOURNEY.replace("customer.name", "customer.nme"), seen);
    assert_eq!(found.len(), 1, "{found:?}");
    assert!(found[0].contains("did you mean `customer.name`?"));
}

#[test]
fn a_greeting_with_a_default_is_no_misspelling_while_nobody_has_a_name() {
    let is_awaited = |attribute: &str, source: &str, filter: &str| {
        let mut seen = SeenNames::default();
        seen.customer.paths.extend(["email".to_owned(), attribute.to_owned()]);
        let expression = sojourn_journey::language::expr::Expression::parse(source).unwrap();
        seen.is_awaited_name(&expression, &format!("Hi {{{{ {source}{filter} }}}},"))
    };
    let default = r#" | default: "there""#;

    assert!(is_awaited("plan", "customer.first_name", default));
    assert!(!is_awaited("plan", "customer.first_name", ""));
    assert!(!is_awaited("plan", "customer.frist_name", default));
    assert!(!is_awaited("firstName", "customer.first_name", default));
}
