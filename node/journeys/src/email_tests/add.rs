//! `Experiments.AddEmailVersion`, which copies an email of a definition, and stores nothing.

use crate::batches::BatchesService;
use crate::journeys::emails;
use sojourn_email::template::{Library, split_name, subject};
use sojourn_engine::catalog::WorkspaceView;
use sojourn_journey::feature::Feature;
use sojourn_journey::language::email_test::GROUPS;
use sojourn_journey::language::email_test::edit::{self, NewVersion, WrittenEmail};
use sojourn_journey::language::place::Place;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::v1;
use tonic::Status;

/// The longest name of a template or split.
const MAX_NAME_BYTES: usize = 32;
const MAX_SUBJECT_BYTES: usize = 1_024;

pub(super) async fn add_version(
    api: &BatchesService,
    _: CallContext,
    request: v1::AddEmailVersionRequest,
) -> Result<v1::AddEmailVersionResponse, Status> {
    let space = validate_workspace(&request.workspace)?.to_owned();
    api.require_feature(Feature::EmailTests)?;
    emails::check_request(api, request.edited.as_ref())?;
    if request.subject.len() > MAX_SUBJECT_BYTES || request.subject.contains(char::is_control) {
        let why = format!("expected one line of up to {MAX_SUBJECT_BYTES} bytes");
        return Err(invalid_field("subject", why));
    }

    let api = api.api.clone();
    let copying = tokio::task::spawn_blocking(move || copy_email(&api, &space, request));
    copying.await.map_err(|error| Status::internal(error.to_string()))?
}

fn copy_email(
    api: &ApiContext,
    space: &str,
    request: v1::AddEmailVersionRequest,
) -> Result<v1::AddEmailVersionResponse, Status> {
    let text = &request.text;
    let invalid_email = |why: String| invalid_field("email", why);
    let (journey, splits) = edit::names(text).map_err(|why| invalid_field("text", why))?;
    let original = edit::find_email(text, &request.email).map_err(invalid_email)?;
    let group = original
        .next_group
        .ok_or_else(|| invalid_email(format!("an email can have {} versions", GROUPS.len())))?;

    let view = api.catalog.newest_view();
    let workspace = view.workspace_or_empty(space);
    let test = original.test.clone().unwrap_or_else(|| {
        // A name that an earlier version has used would keep its customers' groups.
        let published = workspace.journeys.get(&journey).into_iter();
        let versions = published.flat_map(|journey| journey.versions.values());
        let earlier = Vec::from_iter(versions.filter_map(|one| one.compiled.as_deref().ok()));
        unused_name(test_stem(&original), "test", |name| {
            splits.contains(name) || earlier.iter().any(|one| one.split(name).is_some())
        })
    });

    let mut edited = request.edited.unwrap_or_default();
    let library = api.actions.templates(space).with_edited_emails(&edited.emails);
    let new_subject = Some(request.subject.as_str()).filter(|subject| !subject.is_empty());
    let is_subject_in_action = original.has_subject || original.template.is_none();
    let mut copies = Vec::new();
    let mut warnings = Vec::new();
    if let Some(name) = &original.template {
        let own_subject = new_subject.filter(|_| !is_subject_in_action);
        copies =
            copy_template(&library, (name, group), own_subject, text).map_err(invalid_email)?;
        warnings = outside_reference_warnings(workspace, &journey, name);
    }
    if copies.len() > 1 {
        warnings.push("its translations are copied unchanged; edit them too".to_owned());
    }

    let template = copies.first().map(|copy| copy.template.clone());
    let new = NewVersion {
        test: &test,
        template: template.as_deref(),
        subject: new_subject.filter(|_| is_subject_in_action),
    };
    let (text, place) = edit::add_version(text, &original.place, new).map_err(invalid_email)?;
    edited.emails.extend(copies);
    Ok(v1::AddEmailVersionResponse {
        text,
        edited: Some(edited),
        test,
        group: group.to_owned(),
        place,
        template: template.unwrap_or_default(),
        warnings,
    })
}

fn test_stem(email: &WrittenEmail) -> &str {
    let template = email.template.as_deref().map(|name| split_name(name).0);
    template.or(Place::parse(&email.place).stage).unwrap_or("email")
}

/// The first of `STEM_SUFFIX`, `STEM_SUFFIX2` and so on that is not taken.
fn unused_name(stem: &str, suffix: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let names = (1_u32..).map(|number| {
        let end = if number == 1 { format!("_{suffix}") } else { format!("_{suffix}{number}") };
        format!("{}{end}", &stem[..stem.floor_char_boundary(MAX_NAME_BYTES - end.len())])
    });
    names.into_iter().find(|name| !is_taken(name)).unwrap_or_default()
}

/// Copies a template and then its language variants, under a name that neither the workspace nor
/// the `journey` has.
fn copy_template(
    library: &Library,
    (name, group): (&str, &str),
    new_subject: Option<&str>,
    journey: &str,
) -> Result<Vec<v1::JourneyEmail>, String> {
    let original =
        library.get(name).ok_or_else(|| format!("there is no template `{name}` to copy"))?;
    let stem = split_name(&original.name).0;
    let new_stem = unused_name(stem, group, |name| {
        library.get(name).is_some()
            || library.with_variants(name).next().is_some()
            || journey.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == name)
    });
    let copy = |saved: &SavedText, text| v1::JourneyEmail {
        template: saved.name.replacen(stem, &new_stem, 1),
        text,
        base_revision: 0,
    };

    let mut text = original.text.clone();
    if let Some((old, new)) = subject(original).zip(new_subject) {
        let start = old.as_ptr().addr() - original.text.as_ptr().addr();
        text.replace_range(start..start + old.len(), new);
    }
    let variants = library.with_variants(&original.name).filter(|one| one.name != original.name);
    let variants = variants.map(|variant| copy(variant, variant.text.clone()));
    Ok(std::iter::once(copy(original, text)).chain(variants).collect())
}

/// Only the journey's own conditions match every version.
fn outside_reference_warnings(
    workspace: &WorkspaceView,
    journey: &str,
    template: &str,
) -> Vec<String> {
    let asks = |text: &str| {
        text.contains(".template") && text.split(['"', '\'', '\\']).any(|part| part == template)
    };
    let audiences =
        workspace.audiences.all().iter().filter(|saved| asks(&saved.audience.when.source));
    let audiences = audiences.map(|saved| format!("audience {}", saved.audience.name));
    let others = workspace.journeys.values().filter(|other| {
        other.name != journey && !other.deleted && other.live().is_some_and(|live| asks(&live.text))
    });
    let journeys = others.map(|other| format!("journey {}", other.name));

    let warn = |asker| {
        format!("{asker} asks about the template {template}; add the new version's template to it")
    };
    audiences.chain(journeys).map(warn).collect()
}
