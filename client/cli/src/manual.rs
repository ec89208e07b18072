//! The user's manual: its table of contents, its pages and sections by name, and search.
//!
//! The binary supplies the text, so editing a page does not recompile this crate. `page` parses the
//! Markdown, and `search` ranks sections.

mod page;
mod search;
#[cfg(test)]
mod tests;

pub use search::SearchResult;

use page::Page;
use serde::Serialize;
use sojourn_journey::problem::shorten;
use std::fmt::Write as _;
use std::sync::OnceLock;

/// The most names that an error suggests.
const MAX_NAME_SUGGESTIONS: usize = 12;
/// How similar two names must be, from 0 to 1, for one to count as a misspelling of the other.
const MIN_SUGGESTION_SIMILARITY: f64 = 0.7;

/// A page as it is in the repository, with its entry in the site's sidebar.
#[derive(Clone, Copy, Debug)]
pub struct PageSource {
    /// The heading that the sidebar lists it under, which may be empty.
    pub group: &'static str,
    pub title: &'static str,
    /// The path from the repository's root.
    pub path: &'static str,
    pub markdown: &'static str,
}

impl PageSource {
    /// The name that readers ask for, such as `reference/language`.
    pub fn name(&self) -> String {
        page_name(self.path)
    }
}

/// A whole page, or a section with its subsections.
#[derive(Debug, Serialize)]
pub struct Excerpt {
    pub name: String,
    pub title: String,
    /// Markdown, whose links to the manual are names that [`Manual::read`] accepts.
    pub text: String,
    /// The sections within the text.
    pub sections: Vec<SectionHeading>,
}

#[derive(Debug, Serialize)]
pub struct SectionHeading {
    /// The page and anchor, such as `reference/language#stages`.
    pub name: String,
    pub title: String,
    /// The number of `#` signs in the heading.
    pub level: usize,
}

impl Excerpt {
    /// Lists the name and title of each section, with subsections indented.
    pub fn outline(&self) -> String {
        let top_level = self.sections.iter().map(|section| section.level).min().unwrap_or(0);
        let lines = self.sections.iter().map(|section| {
            let indent = "  ".repeat(section.level - top_level);
            format!("{indent}{}  {}", section.name, section.title)
        });
        Vec::from_iter(lines).join("\n")
    }
}

#[derive(Debug)]
pub struct Manual {
    sources: Vec<PageSource>,
    index: OnceLock<search::SearchIndex>,
}

impl Manual {
    pub fn new(pages: &[PageSource]) -> Manual {
        Manual { sources: pages.to_vec(), index: OnceLock::new() }
    }

    /// All pages, in the sidebar's order.
    pub fn pages(&self) -> &[PageSource] {
        &self.sources
    }

    /// Lists the name and title of each page, under the sidebar's headings.
    pub fn table_of_contents(&self) -> String {
        let width = self.sources.iter().map(|page| page.name().len()).max().unwrap_or(0);
        let mut text = format!("The manual for Sojourn {}", env!("CARGO_PKG_VERSION"));
        let mut group = "";
        for page in &self.sources {
            if page.group != group {
                group = page.group;
                let _ = write!(text, "\n\n{group}");
            }
            let _ = write!(text, "\n  {:width$}  {}", page.name(), page.title);
        }
        text
    }

    /// Reads `PAGE` or `PAGE#SECTION`. A page is given by its name, the last part of its name, or
    /// its path in the repository, and a section by its anchor or its title.
    ///
    /// # Errors
    /// There is no such page or section. The message suggests similar ones.
    pub fn read(&self, name: &str) -> Result<Excerpt, String> {
        let (page, section) = name.split_once('#').unwrap_or((name, ""));
        let page = Page::parse(self.find_page(page.trim())?, &self.sources);
        let anchor = page::anchor_of(section.trim());
        if anchor.is_empty() {
            return Ok(page.excerpt(0));
        }
        if let Some(position) = page.sections.iter().position(|one| one.anchor == anchor) {
            return Ok(page.excerpt(position));
        }

        let anchors = Vec::from_iter(page.sections.iter().map(|one| one.anchor.clone()));
        let mut suggestions = similar_names(&anchor, &anchors);
        if suggestions.is_empty() {
            suggestions.extend(anchors.iter().take(MAX_NAME_SUGGESTIONS).map(String::as_str));
        }
        Err(format!(
            "{} has no section `{}`; its sections include {}",
            page.name,
            shorten(section),
            suggestions.join(", ")
        ))
    }

    /// The sections that best match the words of `query`, best first.
    pub fn search(&self, query: &str, limit: usize) -> Vec<SearchResult> {
        self.index.get_or_init(|| search::SearchIndex::new(&self.sources)).search(query, limit)
    }

    fn find_page(&self, given: &str) -> Result<&PageSource, String> {
        let wanted = page_name(given);
        if let Some(page) = self.sources.iter().find(|page| page.name() == wanted) {
            return Ok(page);
        }

        let is_match = |page: &&PageSource| last_path_segment(&page.name()) == wanted;
        match Vec::from_iter(self.sources.iter().filter(is_match)).as_slice() {
            [page] => Ok(*page),
            [] => Err(self.describe_unknown_page(&shorten(&wanted))),
            several => {
                let names = Vec::from_iter(several.iter().map(|page| page.name()));
                Err(format!("several pages are named `{wanted}`; use {}", names.join(" or ")))
            }
        }
    }

    fn describe_unknown_page(&self, wanted: &str) -> String {
        let names = Vec::from_iter(self.sources.iter().map(PageSource::name));
        let similar = similar_names(wanted, &names);
        let advice = if similar.is_empty() {
            "search for it instead".to_owned()
        } else {
            format!("try {}", similar.join(", "))
        };
        format!("the manual has no page `{wanted}`; {advice}")
    }
}

/// Converts a path in the repository to a page's name. A name stays as it is.
fn page_name(path: &str) -> String {
    let path = path.to_lowercase();
    match path.trim_end_matches(".md") {
        "docs/readme" => "overview".to_owned(),
        other => other.trim_start_matches("docs/").trim_end_matches("/readme").to_owned(),
    }
}

fn last_path_segment(name: &str) -> &str {
    name.rsplit('/').next().unwrap_or(name)
}

/// The names that contain `wanted`, or that it could be a misspelling of.
fn similar_names<'a>(wanted: &str, names: &'a [String]) -> Vec<&'a str> {
    let last_part = shorten(last_path_segment(wanted));
    let is_similar = |name: &&str| {
        let similarity =
            strsim::normalized_damerau_levenshtein(last_path_segment(name), &last_part);
        name.contains(wanted) || similarity >= MIN_SUGGESTION_SIMILARITY
    };
    names.iter().map(String::as_str).filter(is_similar).take(MAX_NAME_SUGGESTIONS).collect()
}
