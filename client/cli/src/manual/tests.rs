use super::*;

const HOOKS_PAGE: &str = "\
# Hooks

See [fields](../reference/forms.md#fields), [retries](#retries) and [the SDK](../../client/python/README.md).
Copy [an example](../../examples/a.yaml), but not `[code](forms.md)` or [a site](https://example.org/a.md).
![A hook](hook.png)

## Retries

A failed call is repeated.

```sh
# not a heading
```

### Limits

Set `limits.retry_bytes`.

## The sender's `id`

Tagged addresses are migrated. One retry has limits on its bytes.

### Limits

None.
";

fn sample_manual() -> Manual {
    let page = |path, title, markdown| PageSource { group: "Connect", title, path, markdown };
    Manual::new(&[
        page(
            "CHANGELOG.md",
            "Changelog",
            "# Changelog\n\n## Retries\n\nA failed call is repeated.\n",
        ),
        page("docs/connect/hooks.md", "Receive webhooks", HOOKS_PAGE),
        page("docs/connect/forms.md", "Add a form", "# Forms\n"),
        page("docs/reference/forms.md", "Form settings", "# Form settings\n\n## Fields\n"),
        page("client/python/README.md", "Python", "# Python\n"),
    ])
}

fn best_match(query: &str) -> Option<String> {
    sample_manual().search(query, 1).pop().map(|result| result.name)
}

#[test]
fn a_page_is_found_by_its_name_its_path_or_its_last_part() {
    for name in ["connect/hooks", "Hooks", "docs/connect/hooks.md", "hooks#hooks"] {
        let page = sample_manual().read(name).unwrap();
        assert_eq!(page.name, "connect/hooks");
        assert!(page.text.starts_with("# Hooks") && page.text.ends_with("None."), "{name}");
    }
}

#[test]
fn a_section_includes_its_subsections_and_ends_at_the_next_section() {
    let section = sample_manual().read("hooks#Retries").unwrap();
    assert!(section.text.starts_with("## Retries"), "{section:?}");
    assert!(section.text.ends_with("Set `limits.retry_bytes`."), "{section:?}");
    assert_eq!(sample_manual().read("hooks#limits-1").unwrap().text, "### Limits\n\nNone.");
}

#[test]
fn the_outline_has_the_anchors_of_the_site_and_ignores_comments_in_code() {
    let expected = [
        "connect/hooks#retries  Retries",
        "  connect/hooks#limits  Limits",
        "connect/hooks#the-senders-id  The sender's id",
        "  connect/hooks#limits-1  Limits",
    ];
    assert_eq!(sample_manual().read("hooks").unwrap().outline(), expected.join("\n"));
}

#[test]
fn links_become_page_names_while_code_and_other_sites_are_left_alone() {
    let text = sample_manual().read("hooks").unwrap().text;
    for expected in [
        "See [fields](reference/forms#fields), [retries](connect/hooks#retries) and",
        "[the SDK](client/python).",
        "Copy an example (examples/a.yaml in the source code),",
        "`[code](forms.md)` or [a site](https://example.org/a.md).",
        "\n(Picture: A hook)\n",
    ] {
        assert!(text.contains(expected), "{expected} is not in {text}");
    }
}

#[test]
fn an_unknown_or_ambiguous_name_gets_suggestions() {
    for (name, advice) in [
        ("hoosk", "try connect/hooks"),
        ("connect", "try connect/hooks, connect/forms"),
        ("forms", "use connect/forms or reference/forms"),
        ("hooks#retires", "its sections include retries"),
        ("zebra", "search for it instead"),
    ] {
        let error = sample_manual().read(name).unwrap_err();
        assert!(error.ends_with(advice), "{error}");
    }
}

#[test]
fn search_matches_other_forms_of_a_word() {
    for query in ["tags", "tagging", "address", "Migration", "migrate"] {
        assert_eq!(best_match(query).unwrap(), "connect/hooks#the-senders-id", "{query}");
    }
}

#[test]
fn search_prefers_headings_and_phrases_to_mentions_and_the_changelog() {
    assert_eq!(best_match("retry").unwrap(), "connect/hooks#retries");
    assert_eq!(best_match("limits.retry_bytes").unwrap(), "connect/hooks#limits");
}

#[test]
fn search_prefers_the_table_that_defines_a_key_to_a_shorter_mention() {
    let markdown = "# Language\n\nUse reentry here.\n\n## Keys\n\n| Key | Meaning |\n| --- | --- |\n| `reentry` | Repeats |\n";
    let page = PageSource { group: "", title: "Language", path: "docs/language.md", markdown };
    assert_eq!(Manual::new(&[page]).search("reentry", 1)[0].name, "language#keys");
}

#[test]
fn a_query_without_a_known_word_finds_nothing() {
    for query in ["", "?!", "the", "zebra", "日本語"] {
        assert_eq!(best_match(query), None, "{query}");
    }
}

#[test]
fn the_snippet_of_a_long_paragraph_shows_the_match() {
    let filler = "größer ".repeat(100);
    let markdown = format!("# Long\n\nFirst.\n\n{filler}needle {filler}\n").leak();
    let page = PageSource { group: "", title: "Long", path: "docs/long.md", markdown };
    let snippet = Manual::new(&[page]).search("needle", 1).remove(0).snippet;
    assert!(snippet.starts_with("…größer") && snippet.ends_with("größer…"), "{snippet}");
    assert!(snippet.contains("needle") && snippet.chars().count() <= 202, "{snippet}");
}
