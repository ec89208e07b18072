//! Starts and ends the test of an email, by editing a journey's text. The journey need not be valid
//! otherwise, as a draft often is not.

use super::conditions::{resists_widening, widen};
use super::{GROUPS, TEST_KEY};
use crate::language::place::{Item, Part, Place};
use crate::language::source::Source;
use crate::problem::shorten;
use std::collections::BTreeSet;

/// The keys whose values are expressions that can ask about an email.
const CONDITION_KEYS: [&str; 3] = ["where", "when", "from"];

/// An email of a journey, as it is written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrittenEmail {
    pub place: String,
    pub template: Option<String>,
    /// Whether the action has a subject, which replaces its template's.
    pub has_subject: bool,
    /// Its test, if it has other versions.
    pub test: Option<String>,
    /// The group that a further version would have; `None` if there is no room for one.
    pub next_group: Option<&'static str>,
}

/// How a new version differs from the email that it copies.
#[derive(Clone, Copy, Debug)]
pub struct NewVersion<'a> {
    pub test: &'a str,
    pub template: Option<&'a str>,
    pub subject: Option<&'a str>,
}

/// An email action, and its surroundings in the text.
struct Located<'s, 't> {
    place: Place<'s>,
    list: &'s Source<'t>,
    position: usize,
    keys: &'s Source<'t>,
}

impl Located<'_, '_> {
    fn test(&self) -> Option<&str> {
        self.keys.text_of(TEST_KEY)
    }

    fn template(&self) -> Option<&str> {
        self.keys.text_of("template")
    }
}

/// Each list of actions that belongs to a stage, or else to the whole journey.
fn action_lists<'s, 't>(
    owner: &'s Source<'t>,
    stage: Option<&'s str>,
) -> Vec<(Place<'s>, &'s Source<'t>)> {
    let direct = [("enter", Part::Enter), ("leave", Part::Leave), ("on_move", Part::OnMove)];
    let mut lists = Vec::from_iter(direct.map(|(key, part)| (part, owner.get(key))));

    let mut add_rules = |key: &str, actions: &str, part: fn(usize) -> Part<'s>| {
        let rules = owner.get(key).map_or(&[][..], Source::items).iter().enumerate();
        lists.extend(rules.map(|(number, rule)| (part(number), rule.get(actions))));
    };
    add_rules("deadline", "escalate", Part::Deadline);
    add_rules("repeat", "do", Part::Repeat);
    add_rules("remind", "do", Part::Remind);
    add_rules("transitions", "do", Part::Transition);

    lists.into_iter().filter_map(|(part, list)| Some((part.place_in(stage), list?))).collect()
}

fn emails<'s, 't>(root: &'s Source<'t>) -> Vec<Located<'s, 't>> {
    let mut lists = action_lists(root, None);
    for stage in root.get("stages").map_or(&[][..], Source::items) {
        lists.extend(action_lists(stage, stage.text_of("stage")));
    }

    let mut found = Vec::new();
    for (place, list) in lists.into_iter().filter(|(_, list)| !list.is_map()) {
        for (position, action) in list.items().iter().enumerate() {
            let place = place.with_item(Item::Action(position));
            let keys = action.get("email").filter(|keys| keys.is_map());
            found.extend(keys.map(|keys| Located { place, list, position, keys }));
        }
    }
    found
}

fn versions<'s, 't>(root: &'s Source<'t>, test: &str) -> Vec<Located<'s, 't>> {
    emails(root).into_iter().filter(|email| email.test() == Some(test)).collect()
}

/// Each condition, with its map and key.
fn conditions<'s, 't>(root: &'s Source<'t>) -> Vec<(&'s Source<'t>, &'static str, &'s str)> {
    let of_map = |map: &'s Source<'t>| {
        CONDITION_KEYS.into_iter().filter_map(move |key| Some((map, key, map.text_of(key)?)))
    };
    root.descendants().into_iter().flat_map(of_map).collect()
}

fn distinct_templates<'a>(versions: impl Iterator<Item = &'a Located<'a, 'a>>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let templates = versions.filter_map(Located::template);
    templates.filter(|name| seen.insert(*name)).map(str::to_owned).collect()
}

/// The templates of each test's versions.
pub(crate) fn tested_templates(text: &str) -> Vec<Vec<String>> {
    let root = text.contains(TEST_KEY).then(|| Source::parse(text).ok()).flatten();
    let all = root.as_ref().map(emails).unwrap_or_default();
    let tests = all.chunk_by(|one, next| one.test().is_some() && one.test() == next.test());
    let tests = tests.filter(|versions| versions.len() > 1);
    tests.map(|versions| distinct_templates(versions.iter())).collect()
}

/// The name of the journey, and those of its tests and splits.
///
/// # Errors
/// The text is not YAML.
pub fn names(text: &str) -> Result<(String, BTreeSet<String>), String> {
    let root = Source::parse(text)?;
    let maps = root.descendants().into_iter();
    let splits =
        maps.filter_map(|map| map.text_of(TEST_KEY).or_else(|| map.get("split")?.text_of("name")));
    let journey = root.text_of("journey").unwrap_or_default();
    Ok((journey.to_owned(), splits.map(str::to_owned).collect()))
}

/// Finds an email by its place, its template or its stage, and checks that it can be tested.
///
/// # Errors
/// There is no such email, there are several, or a test would change what the journey means.
pub fn find_email(text: &str, wanted: &str) -> Result<WrittenEmail, String> {
    let root = Source::parse(text)?;
    let all = emails(&root);
    let mut found = Vec::from_iter(all.iter().filter(|email| {
        email.place.to_string() == wanted
            || email.template() == Some(wanted)
            || email.place.stage == Some(wanted)
    }));
    found.dedup_by(|later, first| first.test().is_some() && later.test() == first.test());

    let email = match found[..] {
        [email] => email,
        [] if all.is_empty() => return Err("the journey sends no email".to_owned()),
        [] => return Err(describe_choice("no email", wanted, all.iter())),
        _ => return Err(describe_choice("several emails", wanted, found.into_iter())),
    };
    check_testable(&root, email)?;

    let count = email.test().map_or(1, |test| versions(&root, test).len());
    Ok(WrittenEmail {
        place: email.place.to_string(),
        template: email.template().map(str::to_owned),
        has_subject: email.keys.get("subject").is_some(),
        test: email.test().filter(|_| count > 1).map(str::to_owned),
        next_group: GROUPS.get(count).copied(),
    })
}

fn describe_choice<'a>(
    found: &str,
    wanted: &str,
    choices: impl Iterator<Item = &'a Located<'a, 'a>>,
) -> String {
    let choices = Vec::from_iter(choices.map(|email| match email.template() {
        Some(template) => format!("{} ({template})", email.place),
        None => email.place.to_string(),
    }));
    format!("the journey has {found} for `{}`; choose from {}", shorten(wanted), choices.join(", "))
}

fn check_testable(root: &Source<'_>, email: &Located<'_, '_>) -> Result<(), String> {
    if email.template().is_some_and(|name| name.contains('{')) {
        return Err("an expression chooses this email's template, so there is none to copy; \
                    give each template an email of its own"
            .to_owned());
    }
    if email.keys.get("to").is_some_and(Source::is_map) {
        return Err("an email to an account's members cannot be tested; use a split".to_owned());
    }

    // A further version moves the later actions of its list.
    let positions = email.position..email.list.items().len();
    let moving = positions.map(|later| email.place.with_item(Item::Action(later)).to_string());
    let moving = Vec::from_iter(moving);
    for (_, _, condition) in conditions(root) {
        let names_place = moving.iter().any(|place| condition.contains(place));
        if names_place || email.template().is_some_and(|name| resists_widening(condition, name)) {
            return Err(format!(
                "the condition `{}` would miss the new version; compare `signal.data.template` \
                 with `==`, or test only the stage in `signal.data.place`",
                shorten(condition)
            ));
        }
    }
    Ok(())
}

fn apply(text: &str, edit: impl FnOnce(&Source<'_>) -> Option<String>) -> Result<String, String> {
    edit(&Source::parse(text)?).ok_or_else(|| "the journey has no such email".to_owned())
}

/// Adds a copy of the email at `place` as the last version of its test. Returns the new text, and
/// the place of the copy.
///
/// # Errors
/// The text is not YAML, or has no email there.
pub fn add_version(
    text: &str,
    place: &str,
    new: NewVersion<'_>,
) -> Result<(String, String), String> {
    let is_original = |email: &Located<'_, '_>| email.place.to_string() == place;
    let mut text = apply(text, |root| {
        Some(emails(root).into_iter().find(is_original)?.keys.set(TEST_KEY, new.test))
    })?;

    let mut copy_place = String::new();
    text = apply(&text, |root| {
        let all = versions(root, new.test);
        let original = all.iter().find(|email| is_original(email))?;
        let last = all.iter().rfind(|email| std::ptr::eq(email.list, original.list))?;
        copy_place = last.place.with_item(Item::Action(last.position + 1)).to_string();
        Some(original.list.copy_item(original.position, last.position))
    })?;

    for (key, value) in [("template", new.template), ("subject", new.subject)] {
        let Some(value) = value else { continue };
        text = apply(&text, |root| {
            let mut all = emails(root).into_iter();
            Some(all.find(|email| email.place.to_string() == copy_place)?.keys.set(key, value))
        })?;
    }
    Source::parse(&text)?;
    Ok((text, copy_place))
}

/// The text with only one version of a test. Unlike [`keep_version`], this changes no condition.
///
/// # Errors
/// The text is not YAML, or has no such version.
pub fn remove_other_versions(text: &str, test: &str, group: &str) -> Result<String, String> {
    let count = versions(&Source::parse(text)?, test).len();
    let groups = &GROUPS[..count.min(GROUPS.len())];
    let Some(kept) = groups.iter().position(|own| own.eq_ignore_ascii_case(group)) else {
        let expected = groups.join(", ");
        return Err(format!("the test {test} has no such version: expected one of {expected}"));
    };

    let mut text = text.to_owned();
    for other in (0..count).rev().filter(|other| *other != kept) {
        text = apply(&text, |root| {
            versions(root, test).get(other).map(|email| email.list.remove_item(email.position))
        })?;
    }
    apply(&text, |root| Some(versions(root, test).first()?.keys.remove_key(TEST_KEY)))
}

/// A journey whose test has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kept {
    pub text: String,
    /// The journey's test file, which expects the kept template in place of the others.
    pub tests: String,
}

/// Ends a test. Conditions go on matching every version, because customers who are in the journey
/// may have been sent any of them.
///
/// # Errors
/// The text is not YAML, or has no such version.
pub fn keep_version(text: &str, tests: &str, test: &str, group: &str) -> Result<Kept, String> {
    let mut kept = remove_other_versions(text, test, group)?;

    let before = Source::parse(text)?;
    let all = versions(&before, test);
    let chosen = all.iter().zip(GROUPS).find(|(_, own)| own.eq_ignore_ascii_case(group));
    let chosen = chosen.map(|(email, _)| email).filter(|email| email.template().is_some());
    let templates = distinct_templates(chosen.into_iter().chain(&all));

    loop {
        let root = Source::parse(&kept)?;
        let widened = conditions(&root)
            .into_iter()
            .find_map(|(map, key, condition)| Some(map.set(key, &widen(condition, &templates)?)));
        let Some(widened) = widened else { break };
        kept = widened;
    }

    let after = Source::parse(&kept)?;
    let sent = distinct_templates(emails(&after).iter());
    let dropped = Vec::from_iter(templates.iter().filter(|name| !sent.contains(name)));
    let tests = match chosen.and_then(Located::template) {
        Some(template) => rename_templates(tests, &dropped, template),
        None => tests.to_owned(),
    };
    Ok(Kept { text: kept, tests })
}

/// Renames templates where a test file expects or reports emails.
fn rename_templates(tests: &str, old: &[&String], new: &str) -> String {
    let rename_one = |text: &str| {
        let root = Source::parse(text).ok()?;
        let maps = root.descendants().into_iter();
        let values = maps.flat_map(|map| ["sent", "template"].map(|key| map.get(key))).flatten();
        let mut names = values.flat_map(Source::items);
        let found = names.find(|name| old.iter().any(|old| name.scalar() == Some(old)))?;
        Some(found.replace_scalar(new))
    };
    let renamed = std::iter::successors(Some(tests.to_owned()), |text| rename_one(text));
    renamed.last().unwrap_or_default()
}
