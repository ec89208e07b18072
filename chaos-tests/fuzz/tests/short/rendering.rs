//! Renders short templates that would expand to gigabytes, in a process with a memory limit.

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use sojourn_fuzz::render_email;
use sojourn_journey::language::template::Syntax;
use std::process::Command;

/// The memory limit. It also covers reserved memory, including 64 MiB for the parser's stack.
const MEMORY_CAP_MIB: usize = 256;
const RANDOM_TEMPLATES: usize = 24;

/// Reruns the calling test in a child process with a memory limit, and calls `work` there.
fn run_with_memory_cap(work: fn()) {
    const CHILD_MARKER_ENV: &str = "FUZZ_MEMORY_IS_CAPPED";
    if std::env::var_os(CHILD_MARKER_ENV).is_some() {
        return work();
    }
    let output = Command::new("sh")
        .args(["-c", &format!("ulimit -d {} && exec \"$0\" \"$@\"", MEMORY_CAP_MIB << 10)])
        .arg(std::env::current_exe().unwrap())
        .args([std::thread::current().name().unwrap(), "--exact", "--nocapture"])
        .env(CHILD_MARKER_ENV, "1")
        .output()
        .unwrap();
    let printed = [output.stdout, output.stderr].concat();
    let printed = String::from_utf8_lossy(&printed);
    assert!(output.status.success() && printed.contains(" 1 passed"), "{printed}");
}

fn render(body: &str) -> Result<usize, String> {
    eprintln!("{:?}", &body[..body.floor_char_boundary(1_000)]);
    render_email(&format!("Subject: Hi\n\n{body}"), Syntax::Liquid).map(|mime| mime.len())
}

fn repeat_in_template(count: usize, text: &str) -> String {
    format!("{{% for i in (1..{count}) %}}{text}{{% endfor %}}")
}

/// Sets `a` to a text that is doubled this many times.
fn doubling_template(count: usize, text: &str) -> String {
    let doubling = repeat_in_template(count, "{% capture a %}{{ a }}{{ a }}{% endcapture %}");
    format!("{{% capture a %}}{text}{{% endcapture %}}{doubling}")
}

#[test]
fn every_step_that_multiplies_its_input_stops_at_the_budget() {
    run_with_memory_cap(|| {
        let sparse_table = ["|a".repeat(500), "|-".repeat(500), "a\n".repeat(500)].join("\n");
        let copies = repeat_in_template(220, "{% assign a = vars.long %}");

        for body in [
            repeat_in_template(9_000, "<ul><li>a<ul><li>b"),
            repeat_in_template(9_000, "<blockquote>")
                + "<pre>"
                + &repeat_in_template(999, &"a\n".repeat(99)),
            repeat_in_template(9_000, "[r] ") + "\n\n[r]: https://a.test/ \"{{ vars.long }}\"",
            "{{ vars.long }} ".to_owned() + &repeat_in_template(9_000, "&#xFDD0;0&#xFDD1; "),
            repeat_in_template(150, &format!("\n{sparse_table}")),
            " ".repeat(100_000) + "|a|\n|-|\n" + &repeat_in_template(9_000, "|a|\n"),
            "- ".repeat(20_000)
                + "a\n"
                + &repeat_in_template(9_000, "{% raw %}\n\n\n{% endraw %}")
                + "b",
            repeat_in_template(9_000, &"*a* ".repeat(14)),
            "<a href=\"https://a.test/".to_owned()
                + &repeat_in_template(9_000, " {{ vars.v }}")
                + "\">",
            doubling_template(13, &"x".repeat(1_000)) + "{{ a | split: '' }}",
            doubling_template(30, "{{ nil }}"),
            "{% assign a = [{'a': {'a': {'a': 1}}}, 1] %}".to_owned()
                + &repeat_in_template(30, "{% assign a = a | concat: a %}"),
            // The template and the layout each fit the rendering budget, but together they exceed
            // it.
            format!(
                "{copies}{}\n===\n{copies}{{{{ content }}}}",
                repeat_in_template(2_500, "<ul><li>a")
            ),
        ] {
            let why = render(&body).unwrap_err();
            assert!(why.contains("exceeds the budget"), "{why}");
        }

        let why = render(&"{{a}}".repeat(200_000)).unwrap_err();
        assert!(why.contains("outputs"), "{why}");

        let patterns = (0..3_000).map(|n| format!("{{{{ ''.matches('[a-z]{{3000}}{n}') }}}}"));
        let why = render(&String::from_iter(patterns)).unwrap_err();
        assert!(why.contains("patterns of `matches`"), "{why}");

        let list = format!("{{{{ [{}1] }}}}", "'some text', ".repeat(200));
        let why = render(&list.repeat(380)).unwrap_err();
        assert!(why.contains("too many expressions"), "{why}");
    });
}

#[test]
fn an_email_far_larger_than_real_ones_is_within_the_budget() {
    let row = "| {{ i }} | **{{ vars.v }}** | [Buy](https://a.test/{{ i }}){.button} |\n";
    let table = format!("|a|b|c|\n|-|-|-|\n{}", repeat_in_template(2_500, row));
    assert!(render(&table).unwrap() > 1_500_000);
}

#[test]
fn random_repetitions_stay_under_the_memory_cap() {
    const TEMPLATE_FRAGMENTS: &str = "<ul><li>a¦<blockquote>¦<pre>¦> ¦- ¦1. ¦\n¦\n\n¦    ¦|a¦|-¦*a¦`¦[r]¦![r]¦{.button}¦<div>¦<a href=\"¦\">¦\
        https://a.test/?q=¦ onclick=¦(unsubscribe:)¦&quot;¦<{{ vars.v }}>¦{{ vars.v }}¦{{ a }}¦\
        \n\n[r]: https://a.test/{{ vars.long }}\n\n¦{% capture a %}{{ a }}?q={{ vars.v }}{% endcapture %}¦\
        {% assign a = a | append: a | escape %}";
    run_with_memory_cap(|| {
        let pieces: Vec<&str> = TEMPLATE_FRAGMENTS.split('¦').collect();
        for seed in 0..crate::scale::scaled(RANDOM_TEMPLATES) {
            let mut dice = SmallRng::seed_from_u64(seed as u64);
            let mut body = String::new();
            for part in 0..5 {
                if part == 3 && dice.random() {
                    body += "\n===\n{{ content }}";
                }
                let run: String = (0..dice.random_range(1..4))
                    .map(|_| pieces[dice.random_range(0..pieces.len())])
                    .collect();
                body += &repeat_in_template([1, 1, 40, 3_000][dice.random_range(0..4)], &run);
            }
            drop(render(&body));
        }
    });
}
