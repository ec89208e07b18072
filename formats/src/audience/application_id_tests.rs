//! The ID columns of connected applications in a customer import.

use super::*;
use crate::presets::exports::Exports;

/// Opens a list in a workspace that has connected and linked these presets.
fn open(presets: &[&str], text: &str) -> AudienceFile {
    open_with(presets, text, ListOptions::default())
}

/// Opens a list as the console does, where a user reviews the proposal.
fn open_for_review(presets: &[&str], text: &str) -> AudienceFile {
    let options = ListOptions { propose_personal_details: true, ..ListOptions::default() };
    open_with(presets, text, options)
}

fn open_with(presets: &[&str], text: &str, options: ListOptions) -> AudienceFile {
    let source = |preset: &&str| ImportSource {
        name: (*preset).to_owned(),
        preset: (*preset).to_owned(),
        title: (*preset).to_owned(),
        identifier: Exports::of_preset(preset).unwrap().customers.identifier.clone(),
        linked: true,
        ..ImportSource::default()
    };
    let options = ListOptions {
        purpose: ListPurpose::Import,
        sources: presets.iter().map(source).collect(),
        ..options
    };
    AudienceFile::from_upload(text.to_owned().into(), options).unwrap()
}

/// Each row's identifiers other than its address, or its error.
fn linked_ids(file: &AudienceFile, columns: &[AudienceColumn]) -> Vec<String> {
    let mut rows = Vec::new();
    file.each_row(columns, "", |row| {
        let identifiers = row.customer.unwrap_or_default().identifiers;
        let others = identifiers.iter().filter(|one| one.name != "email");
        rows.push(
            String::from_iter(others.map(|one| format!("{}={}", one.name, one.value))) + &row.error,
        );
    })
    .unwrap();
    rows
}

fn proposed_ids(file: &AudienceFile) -> Vec<String> {
    linked_ids(file, &file.propose(&ColumnHints::default()))
}

fn proposed_notes(file: &AudienceFile) -> String {
    let hints = ColumnHints::default();
    file.notes(&file.propose(&hints), &hints).join("\n")
}

#[test]
fn an_export_supplies_its_ids_as_the_webhooks_send_them_even_if_everything_is_connected() {
    let presets = Vec::from_iter(Exports::all().keys().copied());
    for (text, expected) in [
        ("Customer ID,Email,Accepts Email Marketing\n'7001,a@example.org,yes", "shopify_id=7001"),
        ("Record ID,Email,Lifecycle Stage\n50101,a@example.org,Lead", "hubspot_id=50101"),
        (
            "Record Id,Email\nzcrm_4876876000000624001,a@example.org",
            "zoho_crm_id=4876876000000624001",
        ),
        ("id,Email,Created (UTC)\ncus_Pa1b2,a@example.org,2026-03-01 10:00", "stripe_id=cus_Pa1b2"),
        ("ID,user_login,user_email\n12,ann,a@example.org", "woocommerce_id=12"),
        ("id,email,restricted_agent\n3817,a@example.org,true", "zendesk_id=3817"),
    ] {
        let file = open(&presets, text);
        assert_eq!(proposed_ids(&file), [expected], "{text}");
        assert_eq!(
            file.propose(&ColumnHints::default())[0].role(),
            ColumnRole::Attribute,
            "{text}"
        );
        assert!(file.id_questions(&ColumnHints::default()).is_empty(), "{text}");
    }
}

#[test]
fn a_generic_id_column_raises_a_question_and_links_nobody_until_it_is_answered() {
    for presets in [&["woocommerce", "zendesk"][..], &["zendesk"]] {
        let file = open(presets, "ID,Email\n12,a@example.org");
        let questions = file.id_questions(&ColumnHints::default());
        let expected = Vec::from_iter(presets.iter().map(|preset| format!("{preset}_id")));
        assert_eq!(questions, [IdColumnQuestion { column: 0, identifiers: expected }]);
        assert_eq!(proposed_ids(&file), [""]);

        let mut columns = file.propose(&ColumnHints::default());
        columns[0].linked_identifier = "zendesk_id".to_owned();
        assert_eq!(linked_ids(&file, &columns), ["zendesk_id=12"]);
    }
}

#[test]
fn ids_that_only_have_the_usual_length_are_not_linked_without_a_review() {
    let text = "Record ID,Email\n50101,a@example.org";

    let scripted = open(&["hubspot"], text);
    let question = IdColumnQuestion { column: 0, identifiers: vec!["hubspot_id".to_owned()] };
    assert_eq!(proposed_ids(&scripted), [""]);
    assert_eq!(scripted.id_questions(&ColumnHints::default()), [question]);

    assert_eq!(proposed_ids(&open_for_review(&["hubspot"], text)), ["hubspot_id=50101"]);
}

#[test]
fn an_earlier_integrations_ids_are_linked_only_on_request_or_after_a_review() {
    let text = "Record Id,Email\nzcrm_4876876000000624001,a@example.org";
    let linked = ["zoho_crm_id=4876876000000624001"];

    let mut scripted = open(&["zoho_crm"], text);
    scripted.options.sources[0].links_on_request = true;
    let question = IdColumnQuestion { column: 0, identifiers: vec!["zoho_crm_id".to_owned()] };
    assert_eq!(proposed_ids(&scripted), [""]);
    assert_eq!(scripted.id_questions(&ColumnHints::default()), [question]);

    let mut columns = scripted.propose(&ColumnHints::default());
    columns[0].linked_identifier = "zoho_crm_id".to_owned();
    assert_eq!(linked_ids(&scripted, &columns), linked);

    let mut reviewed = open_for_review(&["zoho_crm"], text);
    reviewed.options.sources[0].links_on_request = true;
    assert_eq!(proposed_ids(&reviewed), linked);
}

#[test]
fn a_mapped_id_keeps_its_export_prefix_only_for_an_earlier_integration() {
    for (is_earlier, expected) in
        [(true, "zoho_crm_id=zcrm_4876876000000624001"), (false, "zoho_crm_id=4876876000000624001")]
    {
        let mut file =
            open(&["zoho_crm"], "zoho_crm_id,Email\nzcrm_4876876000000624001,a@example.org");
        file.options.sources[0].links_on_request = is_earlier;

        let mut columns = file.propose(&ColumnHints::default());
        columns[0].set_role(ColumnRole::Identifier);
        assert_eq!(linked_ids(&file, &columns), [expected]);
    }
}

#[test]
fn the_export_of_another_application_is_said_to_lack_the_id() {
    let file =
        open(&["woocommerce"], "Customer ID,Email,Accepts Email Marketing\n7001,a@example.org,yes");
    assert_eq!(proposed_ids(&file), [""]);
    assert!(file.id_questions(&ColumnHints::default()).is_empty());
    assert!(
        proposed_notes(&file)
            .contains("no column supplies the IDs of woocommerce (`woocommerce_id`)")
    );
}

#[test]
fn another_crms_ids_are_not_taken_for_hubspots() {
    let file = open(&["hubspot"], "Id,Email,Lifecycle stage\n101,a@example.org,Lead");
    assert_eq!(proposed_ids(&file), [""]);
    assert!(proposed_notes(&file).contains("no column supplies the IDs of hubspot"));
}

#[test]
fn a_rounded_or_shared_id_links_nobody_but_its_row_is_imported() {
    let ids = ["7.21045E+12", "7.21045e+12", "7210450000000", "7210448301122", "55", "55"];
    let rows = ids.iter().enumerate().map(|(n, id)| format!("\n{id},{n}@example.org,yes"));
    let text = format!("Customer ID,Email,Accepts Email Marketing{}", String::from_iter(rows));
    let file = open(&["shopify"], &text);
    assert_eq!(proposed_ids(&file), ["", "", "", "shopify_id=7210448301122", "", ""]);

    let notes = proposed_notes(&file);
    assert!(
        notes.contains("3 rows are not linked to shopify") && notes.contains("rounded"),
        "{notes}"
    );
    assert!(notes.contains("2 rows are not linked to shopify"), "{notes}");

    let mut columns = file.propose(&ColumnHints::default());
    columns[0].set_role(ColumnRole::Identifier);
    columns[0].name = "shopify_id".to_owned();
    let mapped = linked_ids(&file, &columns);
    assert!(mapped[..3].iter().all(|row| row.contains("rounded")), "{mapped:?}");
}

#[test]
fn long_ids_that_all_end_in_zeros_have_been_through_a_spreadsheet() {
    let cut = "Record Id,Email\n4876876000000620000,a@example.org";
    assert_eq!(proposed_ids(&open_for_review(&["zoho_crm"], cut)), [""]);

    let intact = format!("{cut}\n4876876000000624001,b@example.org");
    assert_eq!(
        proposed_ids(&open_for_review(&["zoho_crm"], &intact)),
        ["zoho_crm_id=4876876000000620000", "zoho_crm_id=4876876000000624001"]
    );
}

#[test]
fn every_stripe_customer_of_one_address_is_linked_and_later_rows_fill_gaps() {
    let text = "id,Email,Created (UTC),Status,Total Spend\n\
                cus_New,ann@example.org,2026-12-02 10:00,,0.00\n\
                cus_Old,ANN@example.org,2026-11-02 10:00,active,49.00";
    let file = open(&["stripe"], text);
    let mut rows = Vec::new();
    file.each_row(&file.propose(&ColumnHints::default()), "", |row| rows.push(row)).unwrap();

    let [first, later] = [0, 1].map(|index| rows[index].customer.clone().unwrap());
    let attributes = String::from_utf8_lossy(&first.attributes).into_owned();
    assert!(attributes.contains(r#""status":"active","total_spend":0"#), "{attributes}");
    let values = Vec::from_iter(later.identifiers.iter().map(|one| one.value.as_str()));
    assert_eq!(values, ["ann@example.org", "cus_Old"]);
    assert!(rows[1].combined && later.attributes.is_empty() && !later.only_opt_outs);
}

#[test]
fn a_customer_without_an_address_is_imported_by_their_id() {
    let text = "Customer ID,Email,Accepts Email Marketing\n\
                7001,a@example.org,yes\n7002,,no\n,,no\n7004,a@example.org,yes";
    assert_eq!(
        proposed_ids(&open(&["shopify"], text)),
        ["shopify_id=7001", "shopify_id=7002", "Email is empty", "duplicate of line 2"]
    );
}
