//! Checks that the paths, identifiers, links, commands and flags in the documentation exist.

use crate::examples::fenced_blocks;
use crate::{files, read, root};
use clap::{CommandFactory, Parser};
use sojourn_journey::feature::OLDEST_LEVEL;
use sojourn_node::cli::{CommandLine, reference};
use std::collections::BTreeSet;
use std::path::PathBuf;

/// Every documentation page, with its path from the repository root.
fn documents() -> Vec<(String, String)> {
    let root = root();
    let mut paths: Vec<PathBuf> = files(&root.join("docs"), &[".md"]);
    paths.push(root.join("README.md"));
    paths.push(root.join("CHANGELOG.md"));
    paths.push(root.join("ARCHITECTURE.md"));
    paths
        .into_iter()
        .map(|path| {
            let name =
                path.strip_prefix(&root).expect("it is under the root").display().to_string();
            let text = read(&name);
            (name, text)
        })
        .collect()
}

/// The text without its fenced blocks.
fn without_code_blocks(page: &str) -> String {
    let mut fenced = false;
    let mut prose = String::new();
    for line in page.lines() {
        if line.trim_start().starts_with("```") {
            fenced = !fenced;
        } else if !fenced {
            prose.push_str(line);
            prose.push('\n');
        }
    }
    prose
}

/// The inline code spans.
fn inline_code_spans(prose: &str) -> Vec<&str> {
    prose.split('`').skip(1).step_by(2).collect()
}

fn is_path(span: &str) -> bool {
    let endings = [".rs", ".md", ".toml", ".yaml", ".json", ".proto", ".lock"];
    !span.contains(' ') && (span.contains('/') || endings.iter().any(|e| span.ends_with(e)))
}

/// Splits an identifier such as `decide::decide_events` or `Host::open()`; `None` for any other
/// text.
fn split_rust_path(span: &str) -> Option<Vec<&str>> {
    let parts: Vec<&str> = span.trim_end_matches("()").split("::").collect();
    let word = |p: &&str| {
        p.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
            && p.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || c == '-')
    };
    parts.iter().all(word).then_some(parts)
}

/// Every name defined in our sources, plus our crates and their dependencies.
fn defined_names() -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    let root = root();
    let keywords = [
        "fn", "struct", "enum", "trait", "mod", "const", "static", "type", "service", "rpc",
        "message",
    ];

    for path in files(&root, &[".rs", ".proto"]) {
        let text = std::fs::read_to_string(&path).unwrap_or_default();
        for line in text.lines() {
            names.extend(leading_variant_name(line));
            let mut words = line
                .split(|c: char| !(c.is_ascii_alphanumeric() || c == '_'))
                .filter(|w| !w.is_empty());
            while let Some(word) = words.next() {
                if keywords.contains(&word)
                    && let Some(name) = words.next()
                {
                    names.insert(name.to_owned());
                }
            }
        }
        if let Some(stem) = path.file_stem().and_then(|s| s.to_str()) {
            names.insert(stem.to_owned());
        }
    }

    for path in files(&root, &["Cargo.toml"]) {
        let text = std::fs::read_to_string(&path).unwrap_or_default();
        for line in text.lines() {
            if let Some((name, _)) = line.split_once([' ', '.', '=']) {
                names.insert(name.to_owned());
            }
        }
        let folder = path.parent().and_then(|p| p.file_name());
        names.extend(folder.and_then(|n| n.to_str()).map(str::to_owned));
    }

    names
}

/// The name that a line begins with, if it looks like a variant of an enum.
fn leading_variant_name(line: &str) -> Option<String> {
    let line = line.trim_start();
    let end = line.find(|c: char| !c.is_ascii_alphanumeric())?;
    let (name, rest) = line.split_at(end);
    let is = name.starts_with(|c: char| c.is_ascii_uppercase())
        && (rest == "," || rest == " {" || rest.starts_with('('));
    is.then(|| name.to_owned())
}

#[test]
fn every_path_and_identifier_in_the_developer_pages_exists() {
    let pages = ["ARCHITECTURE.md", "docs/develop/extending.md", "docs/develop/invariants.md"];
    let prose = without_code_blocks(&pages.map(read).concat());
    let root = root();
    let defined = defined_names();

    let mut paths = 0;
    let mut names = 0;
    let mut missing = Vec::new();
    for span in inline_code_spans(&prose) {
        if is_path(span) {
            paths += 1;
            if !root.join(span).exists() {
                missing.push(span);
            }
        } else if let Some(parts) = split_rust_path(span) {
            names += 1;
            if !parts.iter().all(|p| defined.contains(*p)) {
                missing.push(span);
            }
        } else {
            missing.push(span);
        }
    }

    assert!(
        missing.is_empty(),
        "{pages:?} name paths or identifiers that do not exist: {missing:?}"
    );
    assert!(paths >= 20 && names >= 20, "{paths} paths, {names} names");
}

#[test]
fn the_documentation_checks_detect_a_name_that_does_not_exist() {
    assert_eq!(split_rust_path("decide::evolve()"), Some(vec!["decide", "evolve"]));
    assert_eq!(split_rust_path("a + b"), None);
    assert!(is_path("journey/src/nowhere.rs") && !is_path("evolve"));
    let defined = defined_names();
    assert!(defined.contains("evolve") && defined.contains("openraft"));
    assert!(!defined.contains(&["evolve", "backwards"].join("_")));
}

#[test]
fn every_link_in_the_manual_has_a_target() {
    let root = root();
    let mut missing = Vec::new();
    let mut seen = 0;
    for (name, page) in documents() {
        let prose = without_code_blocks(&page);
        let folder = root.join(&name).parent().expect("a folder").to_owned();
        for link in prose.split("](").skip(1) {
            let target = link.split(')').next().unwrap_or_default();
            if ["http", "#", "unsubscribe:", "subscribe:", "picture:"]
                .iter()
                .any(|start| target.starts_with(start))
            {
                continue;
            }
            seen += 1;
            let file = target.split('#').next().unwrap_or_default();
            if !folder.join(file).exists() {
                missing.push(format!("{name}: {target}"));
            }
        }
    }
    assert!(missing.is_empty(), "links that lead nowhere: {missing:?}");
    assert!(seen >= 10, "{seen} links");
}

/// The numbers that follow the word "level" or "levels" in a text.
fn mentioned_levels(text: &str) -> Vec<u32> {
    let words = Vec::from_iter(text.split_whitespace());
    let is_level = |word: &str| {
        let word = word.trim_matches(['(', '[', ']', '*', '"']).to_lowercase();
        matches!(word.as_str(), "level" | "levels")
    };
    let number = |word: &str| word.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok();
    words.windows(2).filter(|pair| is_level(pair[0])).filter_map(|pair| number(pair[1])).collect()
}

#[test]
fn no_task_or_reference_page_mentions_a_feature_level_that_is_no_longer_supported() {
    let sample = "Needs [feature level\n9](a.md). Levels 7, at level `x`, top-level 3.";
    assert_eq!(mentioned_levels(sample), [9, 7]);

    let may_tell_history = [
        "docs/production/upgrading",
        "docs/develop/",
        "docs/decisions/",
        "CHANGELOG.md",
        "ARCHITECTURE.md",
    ];
    let mut outdated = Vec::new();
    for (name, page) in documents() {
        if !may_tell_history.iter().any(|prefix| name.starts_with(prefix)) {
            let levels = mentioned_levels(&page).into_iter().filter(|level| *level < OLDEST_LEVEL);
            outdated.extend(levels.map(|level| format!("{name}: level {level}")));
        }
    }
    assert!(outdated.is_empty(), "no cluster runs at these levels any more: {outdated:#?}");
}

/// Every `sojourn …` in a `sh` block is a command line that the binary takes, and the files that it
/// names are there.
#[test]
fn every_command_in_the_manual_parses() {
    let root = root();
    let mut wrong = Vec::new();
    let mut seen = 0;
    for (name, page) in documents() {
        for block in fenced_blocks(&page, "sh") {
            for line in block.text.replace("\\\n", " ").lines() {
                let Some(words) = sojourn_arguments(line) else { continue };
                seen += 1;
                for word in words.iter().filter(|w| w.starts_with("examples/")) {
                    if !root.join(word).exists() {
                        wrong.push(format!("{name}: {word} does not exist"));
                    }
                }
                if let Err(error) = CommandLine::try_parse_from(words) {
                    wrong.push(format!("{name}: {line}\n{error}"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(seen >= 20, "{seen} commands");
}

/// The arguments of a line that invokes the binary under any name, without a trailing comment.
fn sojourn_arguments(line: &str) -> Option<Vec<String>> {
    let mut words = split_shell_words(line);
    let at = if words.first().is_some_and(|w| w == "cargo") {
        let dashes = words.iter().position(|w| w == "--")?;
        if !words[..dashes].iter().any(|w| w == "sojourn") {
            return None;
        }
        dashes
    } else {
        // Skip leading variable assignments.
        let at = words.iter().position(|w| !w.contains('='))?;
        let ours = words[at] == "sojourn" || words[at].ends_with("/sojourn");
        ours.then_some(at)?
    };
    words.drain(..at);
    words[0] = "sojourn".into();
    if let Some(end) = words.iter().position(|w| w == "|" || w == ">" || w == "&") {
        words.truncate(end);
    }
    Some(words)
}

/// Splits a line as a shell would, respecting quotes and `#` comments.
fn split_shell_words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    for c in line.chars() {
        match (quote, c) {
            (Some(q), c) if c == q => quote = None,
            (Some(_), c) => word.get_or_insert_default().push(c),
            (None, '\'' | '"') => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (None, '#') if word.is_none() => break,
            (None, c) if c.is_whitespace() => words.extend(word.take()),
            (None, c) => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    words
}

#[test]
fn a_line_is_split_as_a_shell_does() {
    let line = r#"sojourn signal send a.b --data '{"x": 1}' | less # look"#;
    let expected = ["sojourn", "signal", "send", "a.b", "--data", r#"{"x": 1}"#];
    assert_eq!(sojourn_arguments(line).expect("a command"), expected);
    let run = "cargo run --release --bin sojourn -- demo --once";
    assert_eq!(sojourn_arguments(run).expect("a command"), ["sojourn", "demo", "--once"]);
    assert_eq!(sojourn_arguments("cargo test --workspace"), None);
    assert!(CommandLine::try_parse_from(["sojourn", "signal", "sned"]).is_err());
}

#[test]
fn the_command_reference_is_up_to_date() {
    assert!(
        read("docs/cli.md") == reference::markdown(CommandLine::command()),
        "docs/cli.md is stale; run: cargo run --bin sojourn -- reference > docs/cli.md"
    );
}

#[test]
fn every_command_and_argument_has_help() {
    let root = CommandLine::command();
    let mut missing = Vec::new();
    let mut open = vec![(String::from("sojourn"), &root)];
    while let Some((name, command)) = open.pop() {
        if command.get_about().is_none() {
            missing.push(name.clone());
        }
        let unexplained = command.get_arguments().filter(|a| a.get_help().is_none());
        missing.extend(unexplained.map(|a| format!("{name}: {}", a.get_id())));
        let inner = command.get_subcommands();
        open.extend(inner.map(|inner| (format!("{name} {}", inner.get_name()), inner)));
    }
    assert!(missing.is_empty(), "add a doc comment to {missing:#?}");
}

/// The manual's example of the Rust SDK is the one that the SDK's own documentation compiles.
#[test]
fn the_rust_sdk_example_is_a_doc_test() {
    let documented: Vec<String> = read("client/src/lib.rs")
        .lines()
        .filter_map(|l| l.strip_prefix("//!"))
        .map(|l| l.trim().to_owned())
        .collect();
    let programs = fenced_blocks(&read("docs/reference/rust-sdk.md"), "rust");
    assert_eq!(programs.len(), 1, "one program in docs/reference/rust-sdk.md");
    let strange: Vec<&str> = programs[0]
        .text
        .lines()
        .map(str::trim)
        .filter(|l| !documented.iter().any(|d| d == l))
        .collect();
    assert!(strange.is_empty(), "not in client/src/lib.rs: {strange:?}");
}

/// The words after `mark` in a text, up to the first character that does not belong to a name.
fn names_after_marker<'a>(text: &'a str, mark: &str) -> BTreeSet<&'a str> {
    let ends = |c: char| !(c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_');
    text.split(mark).skip(1).map(|rest| rest.split(ends).next().unwrap_or_default()).collect()
}

#[test]
fn every_log_event_is_documented() {
    let page = read("docs/reference/logs.md");
    let folders = ["cluster/src", "engine/src", "node/src", "node/runtime/src", "node/admin/src"];
    let paths = folders.iter().flat_map(|folder| files(&root().join(folder), &[".rs"]));
    let sources: String =
        paths.map(|path| std::fs::read_to_string(path).expect("a source file")).collect();

    let events = names_after_marker(&sources, "event = \"");
    assert!(events.len() > 15, "{events:?}");
    for event in events {
        assert!(page.contains(&format!("`{event}`")), "logs.md lacks {event}");
    }
}

#[test]
fn every_alert_rule_is_documented_and_tested() {
    let guide = read("docs/production/monitor.md");
    let tests = read("packaging/prometheus/rules.test.yml");
    let rules = read("packaging/prometheus/rules.yml");
    let alerts =
        Vec::from_iter(rules.lines().filter_map(|line| line.trim().strip_prefix("- alert: ")));
    assert!(!alerts.is_empty());
    for alert in alerts {
        assert!(guide.contains(&format!("`{alert}`")), "monitor.md lacks {alert}");
        assert!(tests.contains(&format!("\"{alert}\"")), "no test fires {alert}");
    }
}

#[test]
fn every_metric_in_the_monitoring_guide_dashboard_and_alert_rules_exists() {
    let sources: String = files(&root().join("node"), &[".rs"])
        .iter()
        .filter(|path| path.to_string_lossy().contains("/src/"))
        .filter_map(|path| {
            let text = std::fs::read_to_string(path).expect("it can be read");
            (path.to_string_lossy().contains("metrics") || text.contains(".add_metrics("))
                .then_some(text)
        })
        .collect();

    let guide = read("docs/production/monitor.md") + &read("docs/reference/metrics.md");
    let dashboard = read("docs/grafana/sojourn.json").replace('\\', "");
    for (page, text) in [
        ("monitor.md or metrics.md", guide),
        ("grafana/sojourn.json", dashboard),
        ("rules.yml", read("packaging/prometheus/rules.yml")),
    ] {
        let metrics = names_after_marker(&text, "sojourn_");
        assert!(metrics.len() > 20, "{page} names metrics");
        assert!(
            !text.contains("what=") && !text.contains("endpoint="),
            "{page} uses a deprecated family of metrics or its labels"
        );

        for metric in metrics {
            let name = metric.trim_end_matches("_bucket").replace("_seconds_count", "_seconds");
            assert!(
                sources.contains(&format!("\"sojourn_{name}\"")),
                "{page} names the metric sojourn_{metric}, which there is not"
            );
        }
    }
}
