//! Finds the files of a directory, and decides from its path what each one is.

use super::object::{DefinitionFile, Problem, normalize_file_text};
use crate::exit::CliError;
use sojourn_proto::definition_kinds::AppliedKind;
use std::path::Path;

/// The most files that are read.
const MAX_FILES: usize = 5_000;
/// The maximum folder depth. It also stops symlink loops.
const MAX_FOLDER_DEPTH: usize = 8;

const YAML_EXTENSIONS: [&str; 3] = ["yaml", "yml", "json"];
const PICTURE_EXTENSIONS: [&str; 4] = ["png", "jpg", "jpeg", "gif"];
const TEMPLATE_EXTENSIONS: [&str; 5] = ["md", "markdown", "html", "htm", "mjml"];

/// A file's name without its folders and extension, and its extension in lower case.
pub(super) fn stem_and_extension(path: &str) -> (&str, String) {
    let name = path.rsplit('/').next().unwrap_or(path);
    let (stem, extension) = name.rsplit_once('.').unwrap_or((name, ""));
    (stem, extension.to_lowercase())
}

fn kind_of_folder(name: &str) -> Option<AppliedKind> {
    let name = name.to_lowercase();
    AppliedKind::ALL.iter().copied().find(|kind| kind.folder() == Some(name.as_str()))
}

/// The kind of object that a path holds, if it holds any.
pub(super) fn kind_of(path: &str) -> Option<AppliedKind> {
    let (stem, extension) = stem_and_extension(path);
    let kind = match path.split_once('/') {
        Some((folder, _)) => kind_of_folder(folder)?,
        None => AppliedKind::ALL
            .iter()
            .copied()
            .find(|kind| kind.folder().is_none() && stem.eq_ignore_ascii_case(kind.key()))?,
    };
    let extensions: &[&str] = match kind {
        AppliedKind::Picture => &PICTURE_EXTENSIONS,
        AppliedKind::Template => &TEMPLATE_EXTENSIONS,
        AppliedKind::Workspace
        | AppliedKind::Identity
        | AppliedKind::Endpoint
        | AppliedKind::Integration
        | AppliedKind::ContactPolicy
        | AppliedKind::Meanings
        | AppliedKind::Audience
        | AppliedKind::Paths
        | AppliedKind::Journey
        | AppliedKind::Hook
        | AppliedKind::EventStream
        | AppliedKind::Titles
        | AppliedKind::Dashboard
        | AppliedKind::View
        | AppliedKind::Alerts => &YAML_EXTENSIONS,
    };
    extensions.contains(&extension.as_str()).then_some(kind)
}

/// Whether a name belongs to an editor, the operating system or the repository, and needs no
/// warning.
fn is_silently_ignored(name: &str) -> bool {
    let names = ["thumbs.db", "desktop.ini"];
    // A template may be called `readme`, but its name is never in capitals.
    name.starts_with(['.', '_', '~', '#'])
        || name.ends_with('~')
        || ["README", "Readme", "LICENSE", "LICENCE"].contains(&stem_and_extension(name).0)
        || names.iter().any(|known| name.eq_ignore_ascii_case(known))
}

struct DirectoryScan<'a> {
    root: &'a Path,
    files: Vec<DefinitionFile>,
    problems: &'a mut Vec<Problem>,
}

/// Reads the files that hold definitions, sorted by path. Those that are skipped or cannot be read
/// become problems.
pub(super) fn read_definition_files(
    root: &Path,
    problems: &mut Vec<Problem>,
) -> Result<Vec<DefinitionFile>, CliError> {
    let mut scan = DirectoryScan { root, files: Vec::new(), problems };
    scan.visit_folder("")?;

    let mut files = scan.files;
    let skipped: Vec<Problem> =
        files.iter().filter_map(|file| mjml_source_warning(file, &files)).collect();
    files.retain(|file| skipped.iter().all(|warning| warning.path != file.path));
    problems.extend(skipped);
    Ok(files)
}

fn is_mjml_file(file: &DefinitionFile) -> bool {
    stem_and_extension(&file.path).1 == "mjml"
}

/// The HTML or Markdown template with the same name as an `.mjml` file.
fn compiled_file<'a>(
    source: &DefinitionFile,
    all: &'a [DefinitionFile],
) -> Option<&'a DefinitionFile> {
    let name = stem_and_extension(&source.path).0;
    all.iter().find(|other| {
        stem_and_extension(&other.path).0 == name
            && !is_mjml_file(other)
            && kind_of(&other.path) == Some(AppliedKind::Template)
    })
}

/// A warning if an `.mjml` file is not a template itself, but input for the author's own compiler.
fn mjml_source_warning(file: &DefinitionFile, all: &[DefinitionFile]) -> Option<Problem> {
    if !is_mjml_file(file) {
        return None;
    }
    if let Some(compiled) = compiled_file(file, all) {
        return Some(Problem::warning(
            &file.path,
            format!("skipped; {} defines this template", compiled.path),
        ));
    }

    let compact = file.text.to_lowercase().replace([' ', '-'], "");
    let has_subject = compact.lines().any(|line| line.starts_with("subject:"));
    let is_layout = compact.contains("{{content}}");
    let message = "skipped; a template needs a `Subject:` line above <mjml>, and a layout needs `{{ content }}`";
    (!has_subject && !is_layout).then(|| Problem::warning(&file.path, message))
}

impl DirectoryScan<'_> {
    /// Visits a folder, whose path is empty or ends with a slash.
    fn visit_folder(&mut self, folder: &str) -> Result<(), CliError> {
        let place = self.root.join(folder);
        let failed = |why: String| CliError::failure(format!("{}: {why}", place.display()));
        if folder.matches('/').count() > MAX_FOLDER_DEPTH {
            return Err(failed(format!("folders nest deeper than {MAX_FOLDER_DEPTH} levels")));
        }

        let mut entries = std::fs::read_dir(&place)
            .and_then(Iterator::collect::<Result<Vec<_>, _>>)
            .map_err(|e| failed(format!("cannot read the directory: {e}")))?;
        entries.sort_by_key(std::fs::DirEntry::file_name);

        for entry in entries {
            let name = entry.file_name().to_string_lossy().into_owned();
            let path = format!("{folder}{name}");
            if is_silently_ignored(&name) {
                continue;
            }
            if self.files.len() >= MAX_FILES {
                return Err(failed(format!("there are more than {MAX_FILES} files")));
            }

            let is_read = !folder.is_empty() || kind_of_folder(&name).or(kind_of(&name)).is_some();
            if is_read && self.leads_outside(&entry.path()) {
                let message = "this link leads outside the directory; replace it with a copy";
                self.problems.push(Problem::error(&path, message));
            } else if !entry.path().is_dir() {
                self.visit_file(path, &entry.path());
            } else if !folder.is_empty() || kind_of_folder(&name).is_some() {
                self.visit_folder(&format!("{path}/"))?;
            } else if kind_of_folder(&format!("{name}s")).is_some() {
                // With --prune, skipping this folder would delete everything in it.
                let message = format!("rename this folder to `{}s`", name.to_lowercase());
                self.problems.push(Problem::error(&path, message));
            } else {
                let folders = Vec::from_iter(
                    AppliedKind::ALL.iter().copied().filter_map(AppliedKind::folder),
                );
                let message = format!("skipped; the folders are {}", folders.join(", "));
                self.problems.push(Problem::warning(&path, message));
            }
        }
        Ok(())
    }

    /// Whether this is a symlink that does not resolve to a path inside the directory. Following it
    /// would let anyone who can add a link have other files uploaded, printed or overwritten.
    fn leads_outside(&self, place: &Path) -> bool {
        let is_inside =
            || Some(place.canonicalize().ok()?.starts_with(self.root.canonicalize().ok()?));
        place.is_symlink() && is_inside() != Some(true)
    }

    fn visit_file(&mut self, path: String, place: &Path) {
        if kind_of(&path).is_none() {
            self.problems.extend(skipped_file_warning(&path));
            return;
        }
        let text = std::fs::metadata(place).and_then(|meta| {
            if !meta.is_file() {
                Err(std::io::Error::other("it is not a regular file"))
            } else if kind_of(&path) == Some(AppliedKind::Picture) {
                crate::picture::read_picture_file(place).map(hex::encode)
            } else {
                sojourn_formats::read_text(place)
            }
        });
        match text {
            Ok(text) => {
                let text = normalize_file_text(&text);
                self.files.push(DefinitionFile { path, text });
            }
            Err(why) => {
                let message = format!("cannot read the file: {why}");
                self.problems.push(Problem::error(&path, message));
            }
        }
    }
}

/// A warning about a file that is not read, if its author may have expected it to be.
fn skipped_file_warning(path: &str) -> Option<Problem> {
    let message = match path.split_once('/') {
        Some((folder, _)) if kind_of_folder(folder) == Some(AppliedKind::Template) => {
            "skipped; a template's name ends with .md, .html or .mjml"
        }
        Some((folder, _)) if kind_of_folder(folder) == Some(AppliedKind::Picture) => {
            "skipped; a picture's name ends with .png, .jpg, .jpeg or .gif"
        }
        Some(_) => "skipped; a definition's name ends with .yaml, .yml or .json",
        None if path.split('.').any(|part| YAML_EXTENSIONS.contains(&&*part.to_lowercase())) => {
            "skipped; only workspace, identity, contact, alerts, meanings, titles and views.yaml are read outside the folders"
        }
        None => return None,
    };
    Some(Problem::warning(path, message))
}
