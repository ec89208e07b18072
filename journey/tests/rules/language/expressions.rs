//! Expressions where CEL and RE2 prescribe the result, and the warning about divisions of whole
//! numbers.

use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::problem::{Problem, Severity};
use sojourn_journey::testing::testfile;

fn journey(condition: &str) -> String {
    let condition = serde_json::Value::from(condition);
    format!(
        "journey: check
entry: [{{ on: a.start }}]
variables:
  count: {{ type: number, from: signal.data.count }}
  price: {{ type: number, from: double(signal.data.price) }}
stages:
  - {{ stage: open, transitions: [{{ to: held, on: a.check, where: {condition} }}] }}
  - {{ stage: held, end: done }}
"
    )
}

fn problems(text: &str) -> Vec<Problem> {
    Journey::compile(text, &CompileContext::default())
        .map_or_else(|all| all, |checked| checked.warnings)
}

/// Runs a condition on the data `{ done: 3, lessons: 4 }`, and returns the failures of a test that
/// expects it to hold.
fn failures(condition: &str) -> Vec<String> {
    const TEST: &str = "
tests:
  - test: the condition holds
    customer: { id: c1 }
    steps:
      - signal: a.start
      - { signal: a.check, data: { done: 3, lessons: 4 }, expect: { stage: held } }
";
    let compiled = crate::helper::compile(&journey(condition));
    let report = testfile::run(TEST, &compiled).expect("a test file");
    report.tests.iter().flat_map(|test| &test.failures).map(ToString::to_string).collect()
}

fn assert_holds(condition: &str) {
    assert_eq!(failures(condition), [""; 0], "{condition}");
}

#[test]
fn regular_expressions_follow_re2_semantics() {
    // (pattern, a text that matches, a text that does not)
    for (pattern, matching, other) in [
        (r"^\w{3,16}$", "ann_17", "müller"),
        (r"^[\w.]+@\w+\.\w{2,4}$", "a.b@shop.org", "ä@shop.org"),
        (r"^[\w-.]{1,64}$", "a-b.c", "a/b"),
        (r"^[.-\w]+$", "a-b.c", "a/b"),
        (r"^[+\-\d]+$", "+31-20", "3,1"),
        (r"^\d$", "3", "٣"),
        (r"^\D$", "٣", "3"),
        (r"^\W$", "ü", "u"),
        (r"^[^\d]$", "٣", "3"),
        (r"^[^\W\d]$", "u", "ü"),
        (r"^[]\d]+$", "]3", "]٣"),
        (r"^[[:alpha:]\d]+\b", "a3é", "٣"),
        (r"^\s$", " ", r"\u00a0"),
        (r"^[\s]$", r"\t", r"\v"),
        (r"^\S$", r"\u00a0", " "),
        (r"(?x) ^ a \s b $", "a b", "ab"),
        (r"\bcaf\b", "café", "cafe"),
        (r"caf\B", "cafe", "café"),
        (r"\b{start}fix", "préfix", "prefix"),
        (r"^\\d$", r"\\d", "3"),
        (r"^\<b\>$", "<b>", "b"),
        (r"^\Q1+\d\E$", r"1+\\d", "113"),
        (r"^.$", "ü", "üü"),
        (r"^\p{L}+\d$", "Müller1", "Müller٣"),
        (r"(?i)^É\w$", "éa", "éé"),
    ] {
        assert_holds(&format!(
            "'{matching}'.matches(r'{pattern}') && !'{other}'.matches(r'{pattern}')"
        ));
    }
}

#[test]
fn an_invalid_regular_expression_is_refused_with_a_reason() {
    for (pattern, reason) in [
        (r"(\w", "`(\\w` is not a valid regular expression: unclosed group"),
        (r"[\b]", "is not a valid regular expression"),
        (r"\p{L}{2,400}", "is too large"),
    ] {
        let found = problems(&journey(&format!("signal.id.matches(r'{pattern}')")));
        assert!(found[0].message.contains(reason), "{found:?}");
    }
}

#[test]
fn a_pattern_that_is_too_large_with_unicode_classes_compiles_with_those_of_re2() {
    let text = journey(r"signal.id.matches(r'^\w{3,16}$')");
    assert!(Journey::compile(&text, &CompileContext::default()).is_ok());
}

#[test]
fn the_string_and_split_functions_behave_as_in_cel() {
    assert_holds("string(b'abc') == 'abc'");
    assert_holds(r"string(b'\303\277') == 'ÿ'");
    assert_holds("'aüc'.split('') == ['a', 'ü', 'c']");
    assert_holds("''.split('') == []");
    assert_holds("',a,'.split(',') == ['', 'a', '']");
    let invalid = failures(r"string(b'\000\xff') != ''").join("\n");
    assert!(invalid.contains("UTF-8"), "{invalid}");
}

#[test]
fn dividing_whole_numbers_truncates_unless_one_is_converted() {
    assert_holds("signal.data.done / signal.data.lessons == 0");
    assert_holds("double(signal.data.done) / signal.data.lessons == 0.75");
}

#[test]
fn lint_warns_where_a_division_may_drop_the_fraction() {
    let found = problems(&journey("signal.data.done / signal.data.lessons >= 0.5"));
    let [warning] = found.as_slice() else {
        panic!("{found:?}");
    };
    assert_eq!((warning.severity, warning.line), (Severity::Warning, 7));
    let advice = "`double(signal.data.done) / signal.data.lessons`";
    assert!(warning.to_string().contains(advice), "{warning}");

    for (value, warnings) in [
        ("signal.data.cents / 100", 1),
        ("100 * vars.count / customer.seats", 1),
        ("-Shop.Order.total / (signal.data.n + 1)", 1),
        ("size(signal.data.done) / size(signal.data.all)", 1),
        ("int(signal.data.a) / int(signal.data.b)", 1),
        ("double(signal.data.a / signal.data.b)", 1),
        ("int(signal.data.a / signal.data.b * 100)", 1),
        ("(has(signal.data.a) ? signal.data.a : 0.5) / 2", 1),
        ("signal.data.lines.map(l, l.total / l.count)[0]", 1),
        ("double(signal.data.a) / signal.data.b", 0),
        ("signal.data.cents / 100.0", 0),
        ("100.0 * signal.data.a / signal.data.b", 0),
        ("int(signal.data.a / signal.data.b)", 0),
        ("vars.price / vars.count", 0),
        ("signal.data.a % 2 + 7 / 2", 0),
    ] {
        let found = problems(&journey(&format!("{value} > 1")));
        assert_eq!(found.len(), warnings, "{value}: {found:?}");
        assert!(found.iter().all(|p| p.message.contains("division")));
    }
}

#[test]
fn the_integer_division_lint_covers_variables_and_actions() {
    let found = problems(
        "journey: check
entry: [{ on: a.start }]
variables:
  share: { type: number, from: signal.data.done / signal.data.lessons }
stages:
  - stage: told
    enter: [{ log: '{{ signal.data.cents / 100 }} euros' }]
    end: done
",
    );
    let lines: Vec<u32> = found.iter().map(|problem| problem.line).collect();
    assert_eq!(lines, [4, 7], "{found:?}");
}
