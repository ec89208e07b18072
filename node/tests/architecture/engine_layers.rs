//! The engine's modules have an order, which ARCHITECTURE.md gives. Each imports only those that
//! come before it.

use crate::imports::paths_within_crate;
use crate::{files, read, root};
use std::collections::BTreeSet;

/// The imports that still go against the order, as the importing module and the imported path.
/// This list may only shrink: instead of adding to it, move the shared item to a lower module.
const EXCEPTIONS: &[(&str, &str)] = &[
    // History redacts and trims the decisions that it stores, whose contents only a shard can read.
    ("history", "shard::replica::mentions::ErasedRecords"),
    ("history", "shard::replica::trim::HistoryTrim"),
    // A view keeps the parsed batches, so that each is parsed once for all shards.
    ("catalog", "batch::selection::Selection"),
    // Reading the visits from before a merge follows pointers across shards.
    ("shard", "linking::route::Router"),
];

/// One module's reference to a path in the engine.
struct Import {
    file: String,
    module: String,
    path: String,
}

impl Import {
    /// Whether the path leads to a later module. A path that names no module, such as `crate::*`,
    /// could lead to any.
    fn goes_up(&self, order: &[String]) -> bool {
        let position = |name: &str| order.iter().position(|module| module == name);
        let target = self.path.split("::").next().and_then(position);
        target.is_none() || target > position(&self.module)
    }

    fn is(&self, (module, path): (&str, &str)) -> bool {
        self.module == module && self.path == path
    }
}

/// The modules in ARCHITECTURE.md's table of layers, lowest first.
fn documented_order() -> Vec<String> {
    let page = read("ARCHITECTURE.md");
    let (_, section) = page.split_once("### The engine's layers").expect("a section on the layers");
    let is_row = |line: &&str| line.starts_with('|');
    let rows = section.lines().skip_while(|line| !is_row(line)).take_while(is_row);
    let cells = rows.filter_map(|row| row.split('|').nth(2));
    cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).map(str::to_owned).collect()
}

/// The imports in a file, given its path from `engine/src`.
fn imports_in(file: &str, source: &str) -> Vec<Import> {
    let module: Vec<&str> =
        file.trim_end_matches(".rs").trim_end_matches("/mod").split('/').collect();
    let import = |path| Import { file: file.to_owned(), module: module[0].to_owned(), path };
    paths_within_crate(source, &module).into_iter().map(import).collect()
}

fn upward_imports() -> Vec<Import> {
    let folder = root().join("engine/src");
    let mut imports = Vec::new();
    for path in files(&folder, &[".rs"]) {
        let file = path.strip_prefix(&folder).expect("a file of the engine").display().to_string();
        imports.extend(imports_in(&file, &read(&format!("engine/src/{file}"))));
    }

    let order = documented_order();
    imports.retain(|import| import.goes_up(&order));
    imports
}

#[test]
fn the_layers_of_the_engine_import_none_above_them() {
    let unlisted: BTreeSet<String> = upward_imports()
        .iter()
        .filter(|import| !EXCEPTIONS.iter().any(|exception| import.is(*exception)))
        .map(|import| format!("{} imports crate::{}", import.file, import.path))
        .collect();
    assert!(
        unlisted.is_empty(),
        "these imports go against the order in ARCHITECTURE.md; move what they need to a lower \
         module: {unlisted:#?}"
    );
}

#[test]
fn every_exception_to_the_engines_layers_is_still_needed() {
    let imports = upward_imports();
    let stale: Vec<_> = EXCEPTIONS
        .iter()
        .filter(|exception| !imports.iter().any(|import| import.is(**exception)))
        .collect();
    assert!(stale.is_empty(), "remove these from EXCEPTIONS: {stale:#?}");
}

/// An item or a re-export in the root would belong to no layer.
#[test]
fn the_engines_root_only_declares_the_documented_modules() {
    let source = read("engine/src/lib.rs");
    let code = source.lines().filter(|line| !line.is_empty() && !line.starts_with("//"));
    let mut declared: Vec<&str> = code
        .map(|line| {
            let declaration = line.trim_start_matches("pub ").strip_prefix("mod ");
            let name = declaration.and_then(|rest| rest.strip_suffix(';'));
            name.unwrap_or_else(|| panic!("move this out of engine/src/lib.rs: {line}"))
        })
        .collect();
    declared.sort_unstable();

    let mut documented = documented_order();
    documented.sort_unstable();
    assert_eq!(declared, documented, "list each module once in ARCHITECTURE.md's table of layers");
}

#[test]
fn an_import_from_a_later_module_or_through_the_root_is_detected() {
    let order = ["clock", "shard", "owner"].map(str::to_owned);
    let source = "use crate::{Shard, clock, owner::Shard, shard::env}; use super::*;";
    let imports = imports_in("shard.rs", source);
    let upward = imports.iter().filter(|import| import.goes_up(&order));
    let paths: Vec<&str> = upward.map(|import| import.path.as_str()).collect();
    assert_eq!(paths, ["Shard", "owner::Shard", "*"]);
}
