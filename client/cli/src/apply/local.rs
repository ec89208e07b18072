//! Turns the files of a directory into objects.

use super::directory::{kind_of, stem_and_extension};
use super::object::{Content, DefinitionFile, Object, ObjectKey, Problem, label};
use super::yaml::{self, Parsed, error_at};
use super::{connections, settings, stream};
use sojourn_journey::language::document::{self, Node};
use sojourn_proto::definition_kinds::AppliedKind;
use std::collections::{BTreeMap, BTreeSet};

pub(super) type Objects = BTreeMap<ObjectKey, Object>;

/// Parses every file, with the values for `workspace`. Definitions that the server parses are only
/// checked for their names.
pub(super) fn parse(
    files: &[DefinitionFile],
    workspace: &str,
    problems: &mut Vec<Problem>,
) -> Objects {
    let (tests, others): (Vec<&DefinitionFile>, Vec<&DefinitionFile>) =
        files.iter().partition(|f| is_test(f));
    let mut versions = BTreeSet::new();
    let mut by_journey: BTreeMap<&str, Vec<DefinitionFile>> = BTreeMap::new();
    for test in tests {
        let Some(journey) = journey_under_test(test, &others) else {
            let message = "there is no journey for this file; X.test.yaml tests X.yaml or journey.yaml in the same folder";
            problems.push(Problem::error(&test.path, message));
            continue;
        };
        let test = inline_version_files(test, &others, &mut versions);
        by_journey.entry(&journey.path).or_default().push(test);
    }

    let mut objects = Objects::new();
    for file in others {
        let tests = by_journey.remove(file.path.as_str()).unwrap_or_default();
        // An earlier version that a test migrates from must not be published.
        let is_other_version = tests.is_empty() && versions.contains(&file.path);
        let Some(kind) = kind_of(&file.path).filter(|_| !is_other_version) else {
            continue;
        };

        let path = file.path.clone();
        let mut varies = false;
        let root = || {
            let mut root = yaml::parse(&file.text)?;
            varies = yaml::resolve_per_workspace(&mut root, workspace)?;
            Ok(root)
        };
        let (name, content) = match parse_definition(kind, file, root) {
            Ok(defined) => defined,
            Err(detail) => {
                problems.push(Problem { path, detail });
                continue;
            }
        };

        let object = Object { kind, name, path, content, tests, varies };
        if let Some(first) = objects.insert(object.key(), object) {
            let what = label(kind.key(), &first.name);
            let message = format!("{} also defines {what}; remove one of them", first.path);
            problems.push(Problem::error(&file.path, message));
        }
    }
    objects
}

fn parse_definition(
    kind: AppliedKind,
    file: &DefinitionFile,
    root: impl FnOnce() -> Parsed<Node>,
) -> Parsed<(String, Content)> {
    if file.text.trim().is_empty() {
        return Err(error_at(0, 0, "the file is empty"));
    }

    // Journeys are uploaded verbatim, so `per_workspace` in an action's body would send every
    // workspace's value.
    if kind == AppliedKind::Journey
        && yaml::parse(&file.text)
            .is_ok_and(|mut node| yaml::resolve_per_workspace(&mut node, "") != Ok(false))
    {
        return Err(error_at(
            0,
            0,
            "a journey cannot use `per_workspace`; put the value in an endpoint or integration",
        ));
    }

    let text = || Content::Text(file.text.clone());
    let single = |content| (String::new(), content);
    Ok(match kind {
        AppliedKind::Template => (stem_and_extension(&file.path).0.to_owned(), text()),
        AppliedKind::Journey
        | AppliedKind::Audience
        | AppliedKind::Paths
        | AppliedKind::Dashboard => (declared_name(kind, &file.text)?, text()),
        AppliedKind::Picture => {
            let data = hex::decode(&file.text).map_err(|why| error_at(0, 0, why.to_string()))?;
            let name = &file.path[parent_folder(&file.path).len()..];
            (name.to_owned(), Content::Picture(data.into()))
        }
        AppliedKind::ContactPolicy | AppliedKind::Meanings => single(text()),
        AppliedKind::Titles | AppliedKind::View => {
            single(Content::Map(settings::read_map(root()?)?))
        }
        AppliedKind::Identity => single(Content::Identity(settings::read_identity(root()?)?)),
        AppliedKind::Alerts => single(Content::Alerts(settings::read_alerts(root()?)?)),
        AppliedKind::Workspace => {
            single(Content::Workspace(settings::read_workspace(root()?)?.into()))
        }
        AppliedKind::Endpoint => {
            let endpoint = connections::read_endpoint(root()?)?;
            (endpoint.name.clone(), Content::Endpoint(endpoint.into()))
        }
        AppliedKind::Hook => {
            let hook = connections::read_hook(root()?)?;
            (hook.name.clone(), Content::Hook(hook.into()))
        }
        AppliedKind::EventStream => {
            let settings = stream::read_stream(root()?)?;
            (settings.name.clone(), Content::Stream(settings.into()))
        }
        AppliedKind::Integration => {
            let request = connections::read_integration(root()?)?;
            (request.name.clone(), Content::Integration(request.into()))
        }
    })
}

fn mapping_value(map: Node, key: &str) -> Option<Node> {
    let document::NodeKind::Map(entries) = map.kind else {
        return None;
    };
    let found = entries.into_iter().find(|(k, _)| k.name == key);
    found.map(|(_, value)| value)
}

/// The name in a definition, such as `welcome` in `journey: welcome`.
fn declared_name(kind: AppliedKind, text: &str) -> Parsed<String> {
    let key = kind.key();
    // Path definitions and dashboards may use more of YAML than this reader knows, such as anchors.
    let line = text.lines().find(|l| l.starts_with(&format!("{key}:")));
    let root = yaml::parse(text).or_else(|error| match (kind, line) {
        (AppliedKind::Paths | AppliedKind::Dashboard, Some(line)) => yaml::parse(line),
        _ => Err(error),
    })?;
    let missing = || error_at(1, 1, format!("expected `{key}: NAME` in this folder's files"));
    yaml::parse_text(mapping_value(root, key).ok_or_else(missing)?)
}

fn is_test(file: &DefinitionFile) -> bool {
    let stem = stem_and_extension(&file.path).0.to_lowercase();
    kind_of(&file.path) == Some(AppliedKind::Journey) && stem.ends_with(".test")
}

/// The folder of a path, with its last slash.
fn parent_folder(path: &str) -> &str {
    &path[..path.rfind('/').map_or(0, |slash| slash + 1)]
}

/// The journey that a test file tests, by the same rule as in `journey test`.
fn journey_under_test<'a>(
    test: &DefinitionFile,
    files: &[&'a DefinitionFile],
) -> Option<&'a DefinitionFile> {
    let own = stem_and_extension(stem_and_extension(&test.path).0).0;
    let named = |stem: &str| {
        files.iter().copied().find(|file| {
            parent_folder(&file.path) == parent_folder(&test.path)
                && stem_and_extension(&file.path).0.eq_ignore_ascii_case(stem)
        })
    };
    named(own).or_else(|| named("journey"))
}

/// Resolves a path that is relative to a file.
fn resolve_relative_path(from: &str, relative: &str) -> String {
    let mut parts: Vec<&str> = parent_folder(from).split_terminator('/').collect();
    for part in relative.split(['/', '\\']) {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            _ => parts.push(part),
        }
    }
    parts.join("/")
}

/// Replaces each path under a test file's `versions` with that file's text, because the server
/// cannot read files. Line numbers stay the same. The paths are added to `used`.
fn inline_version_files(
    test: &DefinitionFile,
    files: &[&DefinitionFile],
    used: &mut BTreeSet<String>,
) -> DefinitionFile {
    let root = yaml::parse(&test.text).ok();
    let versions = root.and_then(|root| mapping_value(root, "versions"));
    let Some(document::NodeKind::Map(versions)) = versions.map(|node| node.kind) else {
        return test.clone();
    };

    let mut lines: Vec<String> = test.text.split('\n').map(str::to_owned).collect();
    // Later values go first, so that the columns of earlier ones on the same line stay valid.
    for (_, node) in versions.iter().rev() {
        let document::NodeKind::Text(written) = &node.kind else {
            continue;
        };

        let path = resolve_relative_path(&test.path, written);
        let Some(file) = files.iter().find(|file| file.path == path) else {
            continue;
        };
        let Some(line) = lines.get_mut((node.line as usize).saturating_sub(1)) else {
            continue;
        };

        let before = line.chars().take((node.column as usize).saturating_sub(1));
        let start: usize = before.map(char::len_utf8).sum();
        let forms = [yaml::format_quoted(written), format!("'{written}'"), written.clone()];
        if let Some(form) = forms.iter().find(|form| line[start..].starts_with(*form)) {
            line.replace_range(start..start + form.len(), &yaml::format_quoted(&file.text));
            used.insert(path);
        }
    }

    DefinitionFile { path: test.path.clone(), text: lines.join("\n") }
}
