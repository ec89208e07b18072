//! The rules that say which public forms the corrections to consent can affect.

use super::corrections::Correction;
use sojourn_proto::v1;

/// The corrections for a hook; none unless it is a form.
pub(super) fn corrections_for_hook(hook: &v1::Hook) -> Vec<Correction> {
    let Some(form) = &hook.form else { return Vec::new() };

    // Without an email of its own, a form leaves its topics to the links in a journey's email.
    let may_confirm_topics = !form.topics.is_empty() || form.confirmation.is_none();
    let mut corrections = vec![Correction::UnconfirmedSignUps];
    corrections.extend(may_confirm_topics.then_some(Correction::LastTopic));
    corrections
}

#[cfg(test)]
mod tests {
    use super::Correction::{LastTopic, UnconfirmedSignUps};
    use super::*;

    #[test]
    fn every_form_is_reported_and_those_that_can_confirm_a_topic_twice() {
        let confirmed = |topics: &[&str]| v1::PublicForm {
            topics: topics.iter().map(|topic| (*topic).to_owned()).collect(),
            confirmation: Some(Default::default()),
            ..Default::default()
        };

        for (form, expected) in [
            (None, vec![]),
            (Some(confirmed(&[])), vec![UnconfirmedSignUps]),
            (Some(confirmed(&["news"])), vec![UnconfirmedSignUps, LastTopic]),
            (Some(v1::PublicForm::default()), vec![UnconfirmedSignUps, LastTopic]),
        ] {
            let hook = v1::Hook { form, ..Default::default() };
            assert_eq!(corrections_for_hook(&hook), expected);
        }
    }
}
