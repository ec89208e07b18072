//! A broadcast that tests several subjects: who gets which, and the journey that sends them.
//!
//! Each subject has a stage of its own, so the journey's counters are the test's results. The other
//! recipients' emails are created at once too, and wait until a subject has been picked. Every
//! email carries all subjects as they read for its recipient, and sending takes one of them. A
//! value that only one subject needs therefore excludes the same people from every group.

use super::{SENDING_STAGE, email_action, journey_heading, journey_name, quoted};
use crate::data::draw::{DRAW_BUCKETS, draw};
use crate::data::signal::Identifier;
use crate::language::place::Place;

/// The field of the entry signal that has the position of a test recipient's subject.
pub const SUBJECT_FIELD: &str = "subject";
/// The key of the email's `with` that lists the subjects.
pub const SUBJECTS_KEY: &str = "_subjects";
const SUBJECT_STAGE_PREFIX: &str = "subject_";
const REST_STAGE: &str = "rest";

/// Who an email of a subject test is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TestGroup {
    /// The recipients who test the subject at this position.
    Subject(usize),
    /// The recipients who get the winner.
    Rest,
}

impl TestGroup {
    /// Draws a recipient's group. `percent` of them share the subjects equally.
    pub fn draw(
        (workspace, broadcast): (&str, &str),
        (subjects, percent): (usize, u32),
        customer: &Identifier,
    ) -> TestGroup {
        let bucket = draw(workspace, &journey_name(broadcast), SUBJECT_FIELD, customer);
        if subjects > 0 && bucket / (DRAW_BUCKETS / 100) < percent {
            TestGroup::Subject(bucket as usize % subjects)
        } else {
            TestGroup::Rest
        }
    }

    /// The group of the email at a place in a broadcast's journey; `None` if it tests no subjects.
    pub fn of_place(place: &str) -> Option<TestGroup> {
        let stage = Place::parse(place).stage?;
        if stage == REST_STAGE {
            return Some(TestGroup::Rest);
        }
        let number: usize = stage.strip_prefix(SUBJECT_STAGE_PREFIX)?.parse().ok()?;
        number.checked_sub(1).map(TestGroup::Subject)
    }

    /// The stage that sends the group's email.
    pub fn stage(self) -> String {
        match self {
            TestGroup::Subject(position) => format!("{SUBJECT_STAGE_PREFIX}{}", position + 1),
            TestGroup::Rest => REST_STAGE.to_owned(),
        }
    }
}

/// Like [`super::journey_text`], for a broadcast that tests these subjects.
pub fn journey_text(
    name: &str,
    audience: &str,
    template: &str,
    subjects: &[String],
    topic: &str,
) -> String {
    let mut lines = journey_heading(name, audience, topic);
    lines.push(format!(
        "variables: {{ subject: {{ type: number, from: signal.data.{SUBJECT_FIELD} }} }}"
    ));
    lines.push("stages:\n  - stage: drawn\n    transitions:".to_owned());
    for position in 0..subjects.len() {
        let stage = TestGroup::Subject(position).stage();
        lines.push(format!("      - {{ to: {stage}, when: \"vars.subject == {position}\" }}"));
    }
    lines.push(format!("      - {{ to: {REST_STAGE}, when: \"true\" }}"));

    let list = Vec::from_iter(subjects.iter().map(|subject| quoted(subject))).join(", ");
    let email = email_action(template, &format!(", with: {{ {SUBJECTS_KEY}: [{list}] }}"));
    for group in (0..subjects.len()).map(TestGroup::Subject).chain([TestGroup::Rest]) {
        lines.push(format!("  - stage: {}\n    enter:\n      - {email}", group.stage()));
        lines.push(format!("    transitions: [{{ to: {SENDING_STAGE}, when: \"true\" }}]"));
    }
    lines.push(format!("  - {{ stage: {SENDING_STAGE}, end: {SENDING_STAGE} }}\n"));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group_of(broadcast: &str, reader: usize) -> TestGroup {
        let key = Identifier::new("email", &format!("reader{reader}@example.org")).unwrap();
        TestGroup::draw(("shop", broadcast), (3, 30), &key)
    }

    #[test]
    fn each_subject_gets_an_equal_part_of_the_share() {
        for position in 0..3 {
            let own = (0..10_000).filter(|n| group_of("may", *n) == TestGroup::Subject(position));
            assert!((880..1_120).contains(&own.count()), "subject {position}");
        }
    }

    #[test]
    fn each_broadcast_tests_on_other_recipients() {
        let is_tested = |broadcast, reader| group_of(broadcast, reader) != TestGroup::Rest;
        let in_both = (0..10_000).filter(|n| is_tested("may", *n) && is_tested("june", *n));
        assert!((780..1_020).contains(&in_both.count()));
    }

    #[test]
    fn an_emails_place_names_its_group() {
        assert_eq!(TestGroup::of_place("stage/subject_2/enter/0"), Some(TestGroup::Subject(1)));
        assert_eq!(TestGroup::of_place("stage/rest/enter/0"), Some(TestGroup::Rest));
        assert_eq!(TestGroup::of_place("stage/sent/enter/0"), None);
    }
}
