//! Makes a condition that names the template of one version of an email match its other versions.

use regex::{Captures, Regex};

const FIELD: &str = r"\b(?:signal\.data|email\.\w+)\.template\b";
const NAME: &str = r#""[^"]*"|'[^']*'"#;

/// Matches a comparison of an email's template with a name or a list of names.
fn comparison_pattern() -> Option<Regex> {
    let forward = format!(r"(?<field>{FIELD})\s*(?<op>==|!=|in)\s*(?<names>{NAME}|\[[^\]]*\])");
    let reversed = format!(r"(?<name>{NAME})\s*(?<reversed_op>==|!=)\s*(?<last>{FIELD})");
    Regex::new(&format!("{forward}|{reversed}")).ok()
}

fn mentions(condition: &str, templates: &[String]) -> bool {
    condition.contains(".template")
        && condition.split(['"', '\'']).any(|part| templates.iter().any(|name| name == part))
}

/// The condition with all of `templates` wherever it compares with one of them, or `None` if that
/// changes nothing.
pub(crate) fn widen(condition: &str, templates: &[String]) -> Option<String> {
    if templates.len() < 2 || !mentions(condition, templates) {
        return None;
    }

    let widened = comparison_pattern()?.replace_all(condition, |found: &Captures<'_>| {
        let part = |forward, reversed| {
            found.name(forward).or_else(|| found.name(reversed)).map_or("", |part| part.as_str())
        };
        let listed = part("names", "name").trim_matches(['[', ']']).split(',').map(str::trim);
        let (tested, others): (Vec<&str>, Vec<&str>) = listed
            .filter(|item| !item.is_empty())
            .partition(|item| templates.iter().any(|name| name == item.trim_matches(['"', '\''])));
        if tested.is_empty() {
            return found[0].to_owned();
        }

        let quoted = templates.iter().map(|name| format!("{name:?}"));
        let names = Vec::from_iter(quoted.chain(others.into_iter().map(str::to_owned)));
        let test = format!("{} in [{}]", part("field", "last"), names.join(", "));
        if part("op", "reversed_op") == "!=" { format!("!({test})") } else { test }
    });
    (widened != condition).then(|| widened.into_owned())
}

/// Whether a condition asks about a template in a way that [`widen`] does not follow.
pub(super) fn resists_widening(condition: &str, template: &str) -> bool {
    let templates = [template.to_owned()];
    mentions(condition, &templates)
        && comparison_pattern()
            .is_none_or(|pattern| mentions(&pattern.replace_all(condition, ""), &templates))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comparison_with_one_version_covers_both() {
        let versions = ["hello".to_owned(), "hello_b".to_owned()];
        for (written, expected) in [
            ("signal.data.template == 'hello'", Some("signal.data.template in BOTH]")),
            ("\"hello_b\"==signal.data.template && x", Some("signal.data.template in BOTH] && x")),
            ("email.clicked.template != 'hello'", Some("!(email.clicked.template in BOTH])")),
            ("signal.data.template in ['x', 'hello']", Some("signal.data.template in BOTH, 'x']")),
            ("signal.data.template in [\"hello\", \"hello_b\"]", None),
            ("signal.data.template == 'bye' || customer.name == 'hello'", None),
            ("signal.data.template == 'hello_again'", None),
        ] {
            let expected = expected.map(|text| text.replace("BOTH", r#"["hello", "hello_b""#));
            assert_eq!(widen(written, &versions), expected, "{written}");
        }
    }
}
