//! The corrections of the journeys that 0.6.0 created.

use super::*;
use crate::ready::corrections::released;
use sojourn_journey::executions::migration::{Migration, MigrationVersions};
use sojourn_journey::language::document;

/// 0.6.0's receipt for Stripe, written out so that this does not rely on [`released`].
const RELEASED_RECEIPT: &str = r#"
journey: receipt
title: Receipt
description: Thanks customers for each payment, with the invoice attached.
instance_key: 'signal.type == "stripe.invoice.paid" ? string(signal.data.id) : null'
reentry: { mode: never }
variables:
  total:
    on: stripe.invoice.paid
    from: >-
      signal.data.amount_paid != null && signal.data.amount_paid > 0
      ? (signal.data.amount_paid == null ? null : double(signal.data.amount_paid)
      / (signal.data.currency in ["bhd", "jod", "kwd", "omr", "tnd"] ? 1000.0
      : signal.data.currency in ["bif", "clp", "djf", "gnf", "jpy", "kmf", "krw", "mga", "pyg", "rwf", "vnd", "vuv", "xaf", "xof", "xpf"]
      ? 1.0 : 100.0)) : {}.unchanged
  currency:
    on: stripe.invoice.paid
    from: 'signal.data.amount_paid != null && signal.data.amount_paid > 0 ? string(signal.data.currency).upperAscii() : {}.unchanged'
  link:
    on: stripe.invoice.paid
    from: 'signal.data.amount_paid != null && signal.data.amount_paid > 0 ? signal.data.hosted_invoice_url : {}.unchanged'
  pdf:
    on: stripe.invoice.paid
    from: 'signal.data.amount_paid != null && signal.data.amount_paid > 0 ? signal.data.invoice_pdf : {}.unchanged'
  has_pdf: { from: 'vars.pdf != null && vars.pdf != ""' }
entry:
  - { on: stripe.invoice.paid, where: signal.data.amount_paid != null && signal.data.amount_paid > 0 }
stages:
  - stage: paid
    title: Paid
    transitions:
      - { to: free, when: vars.total == 0 }
      - { to: receipt_with_invoice, when: vars.has_pdf }
      - { to: receipt, otherwise: true }
  - stage: receipt_with_invoice
    title: Receipt with the invoice
    enter:
      - email:
          to: "{{ customer.email }}"
          template: receipt_email_2
          required: true
          track: false
          attach: [{ name: invoice.pdf, url: "{{ vars.pdf }}" }]
    end: neutral
  - stage: receipt
    title: Receipt
    enter:
      - email: { to: "{{ customer.email }}", template: receipt_email_2, required: true, track: false }
    end: neutral
  - { stage: free, title: Nothing to pay, end: neutral }
"#;

fn correct(
    workspace: &Workspace,
    name: &str,
    first: &str,
    live: &str,
) -> Option<v1::ReadyCorrection> {
    ReadyCopy::recognise(name, first, live)?.correction(workspace, true).unwrap()
}

fn released_text(workspace: &Workspace, name: &str, given: &[(&str, &str)]) -> String {
    let (workspace, given) = (released::workspace(workspace), answers(given));
    let mut plan = plan(&workspace, name, name, &given).unwrap();
    for (role, _) in plan.recipe.emails {
        plan.set(&format!("email.{role}"), format!("{name}_{role}"));
    }
    released::write(&plan).unwrap()
}

type AnswerPairs<'a> = &'a [(&'a str, &'a str)];

#[test]
fn an_unedited_copy_gets_todays_journey_with_the_same_answers() {
    let applications = ["shopify", "woocommerce", "segment", "stripe", "calendly"];
    let workspace = workspace(&applications, "");
    let cases: [(&str, AnswerPairs<'_>, usize); 7] = [
        ("abandoned_checkout", &[("checkout_source", "shopify"), ("recipients", "everyone")], 3),
        ("review_request", &[("order_source", "woocommerce"), ("days", "12")], 1),
        ("trial_ending", &[("send_to", "administrators"), ("role", "owner")], 1),
        ("failed_payment", &[], 3),
        ("failed_payment", &[("send_to", "administrators")], 3),
        ("receipt", &[], 1),
        ("appointment_reminder", &[], 1),
    ];

    for (name, given, fault_count) in cases {
        let copy = released_text(&workspace, name, given);
        let correction = correct(&workspace, name, &copy, &copy).expect(name);
        assert_eq!((correction.edited, correction.faults.len()), (false, fault_count), "{name}");
        for fault in &correction.faults {
            assert!(document::to_json(&fault.example).is_some(), "{}", fault.example);
        }

        let today = draft(&workspace, name, given);
        assert_eq!((&correction.text, &correction.tests), (&today.text, &today.tests), "{name}");
        assert_eq!(correct(&workspace, name, &copy, &today.text), None, "{name}");

        let old = Journey::compile(&copy, &CompileContext::default()).unwrap().compiled;
        let migration = Migration { from: 1, to: 2, ..Migration::default() };
        let new = compile(&today).0;
        let checked = MigrationVersions { migration: &migration, old: &old, new: &new }.check();
        assert_eq!(checked.err().map(|refusal| refusal.text), None, "{name}");
    }
}

#[test]
fn a_corrected_copy_keeps_its_own_emails_and_time_zone() {
    let stripe = workspace(&["stripe"], "");
    let correction = correct(&stripe, "receipt", RELEASED_RECEIPT, RELEASED_RECEIPT).unwrap();
    assert!(!correction.edited);
    assert!(
        correction.text.contains("template: receipt_email_2") && !correction.text.contains("zone:")
    );
}

#[test]
fn an_edited_copy_is_told_what_to_change_and_is_never_replaced() {
    let stripe = workspace(&["stripe"], "");
    let copy = released_text(&stripe, "failed_payment", &[]);
    for (before, after) in [("after: 3d", "after: 2d"), ("subscription_create", "manual")] {
        let edited = copy.replacen(before, after, 1);
        for first in [&copy, &edited] {
            let correction = correct(&stripe, "failed_payment", first, &edited).unwrap();
            assert!(correction.edited && correction.text.is_empty(), "{after}");
            assert!(correction.faults[0].example.contains("stripe.customer.subscription.deleted"));
        }
    }
}

#[test]
fn other_journeys_and_later_choices_need_no_correction() {
    let stripe = workspace(&["stripe"], "");
    let own = "journey: receipt\ntitle: Receipt\nentry: [{ on: shop.paid }]\nstages: [{ stage: thanked, end: neutral }]\n";
    assert_eq!(correct(&stripe, "receipt", own, own), None);

    let today = draft(&stripe, "receipt", &[]).text;
    assert_eq!(correct(&stripe, "receipt", &today, RELEASED_RECEIPT), None);
}
