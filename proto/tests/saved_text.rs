//! A saved text and its stored form hold the same data.

use sojourn_proto::saved_text::SavedText;
use sojourn_proto::stored::{CatalogDraft, DraftChange, TemplatePin};
use sojourn_proto::v1::JourneyEmail;

#[test]
fn a_stored_text_is_unchanged_after_it_is_read_and_stored_again() {
    let earlier = CatalogDraft { journey: "welcome".into(), revision: 3, ..Default::default() };
    let record = CatalogDraft {
        workspace: "shop".into(),
        journey: "welcome".into(),
        text: "Hello".into(),
        tests: "tests: []".into(),
        base_version: 2,
        revision: 7,
        at: 11,
        actor: "ann".into(),
        liquid: true,
        earlier: vec![earlier],
        keep_earlier: 5,
        signal_types: vec!["order.paid".into()],
        data: vec![1, 2].into(),
        mjml: true,
        pins: vec![TemplatePin {
            journey: "trial".into(),
            version: 1,
            revision: 3,
            withdrawn: true,
        }],
        edited_emails: vec![JourneyEmail { template: "offer".into(), ..Default::default() }],
    };

    let saved = SavedText::from(record.clone());
    assert_eq!(saved.name, "welcome");
    assert_eq!(saved.earlier[0].name, "welcome");
    assert_eq!(CatalogDraft::from(saved), record);
}

#[test]
fn a_change_stores_the_name_of_its_text_in_the_released_field() {
    let saved = SavedText { text: "Hello".into(), ..Default::default() };
    let expected = DraftChange {
        workspace: "shop".into(),
        journey: "welcome".into(),
        expected: 7,
        save: Some(CatalogDraft { text: "Hello".into(), ..Default::default() }),
    };
    assert_eq!(DraftChange::new("shop", "welcome", 7, Some(saved)), expected);
}
