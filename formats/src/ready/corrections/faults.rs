//! The faults of the ready journeys that 0.6.0 created, and how to correct each manually.

use crate::ready::fill::fill;
use crate::ready::{Error, Plan};
use serde_json::Value as Json;
use sojourn_proto::v1;

struct Fault {
    recipe: &'static str,
    /// A top-level key, and a text that its value has only once the fault is corrected.
    sign: (&'static str, &'static str),
    problem: &'static str,
    remedy: &'static str,
    /// Filled in like the recipe's own files.
    example: &'static str,
}

const FAULTS: [Fault; 10] = [
    Fault {
        recipe: "abandoned_checkout",
        sign: ("exit", ".released"),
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
        sign: ("entry", "source_name"),
        problem: "It treats checkouts from the till and from draft orders as abandoned.",
        remedy: "Give the entry rule this filter.",
        example: "where: ${checkout.where?}",
    },
    Fault {
        recipe: "abandoned_checkout",
        sign: ("stages", "email.sent"),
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
        sign: ("entry", "products_asked_about"),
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
        sign: ("entry", "cancel_at >"),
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
        sign: ("exit", "vars.subscription"),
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
        sign: ("exit", "trial.released"),
        problem: "It demands payment from people whose trial lapsed without a payment method.",
        remedy: "Add this exit rule.",
        example: "exit:\n  - { on: ${lapse.on}, outcome: lapsed }",
    },
    Fault {
        recipe: "failed_payment",
        sign: ("exit", "invoice.released"),
        problem: "It keeps demanding payment of an invoice that was paid under another address.",
        remedy: "Replace the instance key, and add this exit rule.",
        example: "instance_key: ${instance_key}\nexit:\n  - { on: ${release.on}, outcome: closed }",
    },
    Fault {
        recipe: "receipt",
        sign: ("entry", "checkout.session"),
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
        sign: ("exit", ".released"),
        problem: "It reminds people of a booking that was cancelled under another address.",
        remedy: "Replace the instance key, and add this exit rule.",
        example: "instance_key: ${instance_key}\nexit:\n  - { on: ${release.on}, outcome: cancelled }",
    },
];

impl Fault {
    fn is_corrected_in(&self, definition: &Json) -> bool {
        let (key, text) = self.sign;
        definition[key].to_string().contains(text)
    }
}

/// The faults that all of these `versions` of a copy have.
pub(super) fn find(
    plan: &Plan<'_>,
    corrected: &Json,
    versions: [&Json; 2],
) -> Result<Vec<v1::ReadyFault>, Error> {
    let own = FAULTS.iter().filter(|fault| fault.recipe == plan.recipe.name);
    let applicable = own.filter(|fault| fault.is_corrected_in(corrected));
    let found = applicable.filter(|fault| !versions.iter().any(|one| fault.is_corrected_in(one)));
    let describe = |fault: &Fault| {
        Ok(v1::ReadyFault {
            problem: fault.problem.to_owned(),
            remedy: fault.remedy.to_owned(),
            example: fill(fault.example, &plan.values).map_err(Error::Bug)?,
        })
    };
    found.map(describe).collect()
}
