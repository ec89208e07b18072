//! `docs`: prints and searches the manual.

use crate::manual::Manual;
use crate::{Exit, GlobalOpts, Output};
use serde_json::json;

const MAX_SEARCH_RESULTS: usize = 10;

/// Read or search the manual for this version, offline
///
/// Without arguments, lists the pages. Pages are printed as Markdown, and their links name other
/// pages that this command can print. Exits with code 1 if nothing is found.
#[derive(Debug, clap::Args)]
pub struct DocsArgs {
    /// Page to print, such as `reference/language` or just `language`; add `#SECTION` for one
    /// section
    page: Option<String>,
    /// List the page's sections instead of printing it
    #[arg(long, requires = "page")]
    sections: bool,
    /// List the ten sections that best match these words
    #[arg(long, value_name = "WORD", num_args = 1.., conflicts_with_all = ["page", "sections"])]
    search: Vec<String>,
}

/// Runs `docs`.
pub fn run(args: &DocsArgs, global: &GlobalOpts, manual: &Manual, output: &mut Output) -> Exit {
    output.set_json(global.json);
    match &args.page {
        Some(name) => print_page(manual, name, args.sections, output),
        None if args.search.is_empty() => print_contents(manual, output),
        None => print_search_results(manual, &args.search.join(" "), output),
    }
}

fn print_contents(manual: &Manual, output: &mut Output) -> Exit {
    if output.json() {
        let pages = manual.pages().iter();
        let entries = pages
            .map(|page| json!({ "name": page.name(), "title": page.title, "group": page.group }));
        output.value(&entries.collect());
    } else {
        output.data(manual.table_of_contents());
        output
            .talk("\nRead a page with `sojourn docs PAGE`, or use `sojourn docs --search WORDS`.");
    }
    Exit::Done
}

fn print_page(manual: &Manual, name: &str, only_sections: bool, output: &mut Output) -> Exit {
    let excerpt = match manual.read(name) {
        Ok(excerpt) => excerpt,
        Err(error) => {
            output.talk(format_args!("error: {error}"));
            output.talk("help: `sojourn docs` lists the pages, and `sojourn docs --search WORDS` searches them");
            return Exit::No;
        }
    };

    match (only_sections, output.json()) {
        (true, true) => output.value(&json!(excerpt.sections)),
        (true, false) if excerpt.sections.is_empty() => {
            output.talk(format_args!("{} has no sections", excerpt.name));
        }
        (true, false) => output.data(excerpt.outline()),
        (false, true) => output.value(&json!(excerpt)),
        (false, false) => output.data(&excerpt.text),
    }
    Exit::Done
}

fn print_search_results(manual: &Manual, query: &str, output: &mut Output) -> Exit {
    let results = manual.search(query, MAX_SEARCH_RESULTS);
    if output.json() {
        output.value(&json!(results));
    } else {
        for result in &results {
            output.data(format_args!("{result}\n"));
        }
        output.talk(match results.first() {
            Some(best) => format!("Read one with `sojourn docs '{}'`.", best.name),
            None => {
                "nothing matches; try other words, or list the pages with `sojourn docs`".into()
            }
        });
    }
    if results.is_empty() { Exit::No } else { Exit::Done }
}
