//! Compiles the versions of a [tested email](crate::language::email_test) to a split.

use super::{Defaults, JourneyCompiler, MAX_LIST_ITEMS};
use crate::data::draw::DRAW_BUCKETS;
use crate::data::value::Value;
use crate::executions::split::{Group, Split};
use crate::feature::Feature;
use crate::language::action_kind::Destination;
use crate::language::compiled::{Action, Body};
use crate::language::definition::{self, Condition, Location, is_slug};
use crate::language::email_test::conditions::widen;
use crate::language::email_test::{EmailVersion, GROUPS, TEST_KEY};
use crate::language::place::Place;

fn written_test(action: &Action) -> Option<&Body> {
    match &action.body {
        Body::Map(keys) if action.kind.has_destination(Destination::Relay) => keys.get(TEST_KEY),
        _ => None,
    }
}

fn test_name(action: &Action) -> Option<&str> {
    match written_test(action)? {
        Body::Plain(Value::String(name)) if is_slug(name) => Some(name),
        _ => None,
    }
}

impl JourneyCompiler<'_> {
    /// Finds the tests in one list of actions.
    pub(super) fn compile_email_tests(
        &mut self,
        actions: &mut [Action],
        written: &[definition::Action],
    ) {
        if actions.iter().all(|action| written_test(action).is_none()) {
            return;
        }
        self.features.insert(Feature::EmailTests);
        // Earlier releases ignored the key.
        if self.known.defaults != Defaults::Current {
            return;
        }

        let mut position = 0;
        for versions in actions
            .chunk_by_mut(|one, next| test_name(one).is_some() && test_name(one) == test_name(next))
        {
            let at = &written[position].place;
            position += versions.len();
            match test_name(&versions[0]).map(str::to_owned) {
                Some(name) => self.compile_email_test(name, versions, at),
                None if written_test(&versions[0]).is_some() => {
                    self.problems
                        .error(at, format!("`{TEST_KEY}` must be a name, such as welcome"));
                }
                None => {}
            }
        }
    }

    fn compile_email_test(&mut self, name: String, versions: &mut [Action], at: &Location) {
        if !self.split_names.insert(name.clone()) {
            self.problems.error_with_help(
                at,
                format!("the name `{name}` belongs to another test or split"),
                "put the versions of an email directly after one another, and give each test its own name",
            );
        }
        self.check_limit(versions.len(), GROUPS.len(), "versions of one email", at);
        // Once its other versions have been deleted, everyone gets the email.
        if versions.len() == 1 {
            return;
        }
        self.check_limit(self.email_tests.len() + 1, MAX_LIST_ITEMS, "tested emails", at);
        if versions.iter().any(Action::is_email_to_members) {
            let message = "an email to an account's members cannot be tested";
            self.problems.error_with_help(at, message, "use a split");
        }

        // A new subject must not change when the email is withdrawn.
        let is_named_as_demand = versions[0].options.is_named_as_demand;
        let stage = Place::parse(&versions[0].place).stage;
        let to = stage.and_then(|stage| self.by_name.get(stage)).copied().unwrap_or_default();
        let count = versions.len().min(GROUPS.len()) as u32;
        let mut groups = Vec::new();
        for ((email, group), number) in versions.iter_mut().zip(GROUPS).zip(0..) {
            email.options.version = Some(EmailVersion { test: name.clone(), group });
            email.options.is_named_as_demand = is_named_as_demand;
            groups.push(Group {
                place: email.place.clone(),
                name: group.to_owned(),
                share: DRAW_BUCKETS / count + u32::from(number < DRAW_BUCKETS % count),
                to,
                holdout: false,
            });
        }
        self.email_tests.push(Split { name, groups, metrics: Vec::new() });
    }

    /// The text of a condition, in which the template of a tested email stands for all its
    /// versions.
    pub(super) fn text_for_all_versions(&self, condition: &Condition) -> String {
        let tests = self.tested_templates.iter();
        tests
            .fold(condition.text.clone(), |text, templates| widen(&text, templates).unwrap_or(text))
    }
}
