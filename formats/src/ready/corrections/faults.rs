//! The faults of the ready journeys that 0.6.0 created, and how to correct each manually.

use crate::ready::fill::fill;
use crate::ready::{Error, Plan};
use serde_json::Value as Json;
use sojourn_proto::v1;

/// How a fault shows in a definition: a top-level key, and a text in its value.
#[derive(Clone, Copy)]
enum Sign {
    /// The corrected version has the text, and the faulty one does not.
    Lacks(&'static str, &'static str),
    Has(&'static str, &'static str),
}

struct Fault {
    recipe: &'static str,
    sign: Sign,
    problem: &'static str,
    remedy: &'static str,
    /// Filled in like the recipe's own files.
    example: &'static str,
}

const FAULTS: [Fault; 11] = [
    Fault {
        recipe: "abandoned_checkout",
        sign: Sign::Lacks("exit", ".released"),
        problem: "It reminds people of a checkout that was paid under another address.",
        remedy: "Add this variable and this exit rule.",
        example: "\
variables:
  checkout: ${checkout.checkout}
exit:
  - on: ${release.on}
    when: ${release.is_same}
    outcome: neutral",
    },
    Fault {
        recipe: "abandoned_checkout",
        sign: Sign::Lacks("entry", "source_name"),
        problem: "It treats checkouts from the till and from draft orders as abandoned.",
        remedy: "Give the entry rule this filter.",
        example: "where: ${checkout.where?}",
    },
    Fault {
        recipe: "abandoned_checkout",
        sign: Sign::Lacks("stages", "email.sent"),
        problem: "A reminder that is skipped still blocks the customer’s reminders for a week.",
        remedy: "Remove the action that sets the last checkout reminder. Then add this transition to each stage that sends a reminder.",
        example: "\
- on: email.sent
  where: ${is_own_email}
  do:
    - signal: { type: console.attribute.edited, attributes: { last_checkout_reminder: \"{{ now }}\" } }",
    },
    Fault {
        recipe: "review_request",
        sign: Sign::Lacks("entry", "products_asked_about"),
        problem: "It asks for a review of every renewal of the same product.",
        remedy: "Add this variable, give the first entry rule this condition, and give the first stage this action.",
        example: "\
variables:
  products: { from: 'vars.items.map(item, item.name)' }
when: ${may_start}
enter:
  - signal: { type: console.attribute.edited, attributes: { products_asked_about: ${latest_products} } }",
    },
    Fault {
        recipe: "trial_ending",
        sign: Sign::Lacks("entry", "cancel_at >"),
        problem: "A trial gets no notice of its first charge if its subscription has a later cancellation date.",
        remedy: "Replace the variables, and the filters of the entry rule and of the exit rule for cancellations.",
        example: "\
variables:
  trial_end: ${trial.trial_end}
  has_payment_method: ${trial.has_payment_method?}
entry:
  - on: ${trial.on}
    where: ${trial.where?}
exit:
  - on: ${cancellation.on}
    where: ${cancellation.where?}
    outcome: cancelled",
    },
    Fault {
        recipe: "failed_payment",
        sign: Sign::Lacks("exit", "vars.subscription"),
        problem: "It keeps demanding payment after the subscription has ended.",
        remedy: "Add this variable and these exit rules.",
        example: "\
variables:
  subscription: ${failure.subscription}
exit:
#if ending
  - on: ${ending.on}
    where: ${ending.where?}
    when: ${ending.is_same}
    outcome: cancelled
#end
#if earlier_ending
  - on: ${earlier_ending.on}
    when: ${earlier_ending.is_same}
    outcome: cancelled
#end",
    },
    Fault {
        recipe: "failed_payment",
        sign: Sign::Lacks("exit", "trial.released"),
        problem: "It demands payment from people whose trial lapsed without a payment method.",
        remedy: "Add this exit rule.",
        example: "exit:\n  - { on: ${lapse.on}, outcome: lapsed }",
    },
    Fault {
        recipe: "failed_payment",
        sign: Sign::Lacks("exit", "invoice.released"),
        problem: "It keeps demanding payment of an invoice that was paid under another address.",
        remedy: "Replace the instance key, and add this exit rule.",
        example: "instance_key: ${instance_key}\nexit:\n  - { on: ${release.on}, outcome: closed }",
    },
    Fault {
        recipe: "failed_payment",
        sign: Sign::Has("entry", "\"stage\":\"closed\""),
        problem: "Its figures count every paid invoice, even if its payment never failed.",
        remedy: "Remove the stage “Already closed”, and the entry rules that lead to it.",
        example: "",
    },
    Fault {
        recipe: "receipt",
        sign: Sign::Lacks("entry", "checkout.session"),
        problem: "A one-time payment in Stripe Checkout gets no receipt. Stripe must also send checkout.session.completed and checkout.session.async_payment_succeeded.",
        remedy: "Replace the instance key, these variables and the entry rule.",
        example: "\
instance_key: ${instance_key}
variables:
  total: ${payment.total?}
  currency: ${payment.currency?}
  link: ${payment.link?}
  pdf: ${payment.pdf?}
entry:
  - on: ${payment.on}
    where: ${payment.where?}",
    },
    Fault {
        recipe: "appointment_reminder",
        sign: Sign::Lacks("exit", ".released"),
        problem: "It reminds people of a booking that was cancelled under another address.",
        remedy: "Replace the instance key, and add this exit rule.",
        example: "instance_key: ${instance_key}\nexit:\n  - { on: ${release.on}, outcome: cancelled }",
    },
];

impl Sign {
    fn shows_in(self, definition: &Json, corrected: &Json) -> bool {
        let has = |json: &Json, key: &str, text: &str| json[key].to_string().contains(text);
        match self {
            Sign::Lacks(key, text) => has(corrected, key, text) && !has(definition, key, text),
            Sign::Has(key, text) => has(definition, key, text),
        }
    }
}

/// The faults that all of these `versions` of a copy have.
pub(super) fn find(
    plan: &Plan<'_>,
    corrected: &Json,
    versions: [&Json; 2],
) -> Result<Vec<v1::ReadyFault>, Error> {
    let own = FAULTS.iter().filter(|fault| fault.recipe == plan.recipe.name);
    let found = own.filter(|fault| versions.iter().all(|one| fault.sign.shows_in(one, corrected)));
    let describe = |fault: &Fault| {
        Ok(v1::ReadyFault {
            problem: fault.problem.to_owned(),
            remedy: fault.remedy.to_owned(),
            example: fill(fault.example, &plan.values).map_err(Error::Bug)?,
        })
    };
    found.map(describe).collect()
}
