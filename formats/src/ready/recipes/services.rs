//! The ready journeys about appointments and deals.

use crate::ready::answers::question;
use crate::ready::events::{NO_RECORD, Relation, key_of};
use crate::ready::text::{as_clause, count_of_days, is_plain_address, literal, yaml};
use crate::ready::{Error, Plan};
use sojourn_proto::v1::ReadyQuestion;

pub(super) fn appointment_reminder(plan: &mut Plan<'_>) -> Result<(), Error> {
    let booking = plan.trigger("booking", &["appointment.booked"])?;
    plan.require_field("booking", &booking, "start");
    let same = (&booking, Relation::SameRecord);
    let cancellation = plan.required_stop("cancellation", "appointment.cancelled", same)?;
    plan.run_once_per_record(&[
        (&booking, key_of(&booking)),
        (&cancellation, key_of(&cancellation)),
    ]);

    let has_zone = plan.has("booking.time_zone");
    plan.set("in_zone", if has_zone { ", vars.time_zone" } else { "" });
    if !has_zone {
        plan.omit("The booking has no time zone, so times are in the customer’s, or else the workspace’s.");
    }

    plan.describe(format!(
        "Starts once for each booking, when someone {}.",
        as_clause(&booking.sentence)
    ));
    plan.describe("Sends reminders 24 hours and 1 hour before the start. A late booking gets only those that are still ahead.");
    plan.describe("Stops if the booking is cancelled. After a rescheduling, only the new time gets reminders.");
    plan.describe("Goes to everyone, even if they have unsubscribed from marketing.");
    Ok(())
}

pub(super) fn onboarding(plan: &mut Plan<'_>) -> Result<(), Error> {
    let deal = plan.trigger("deal", &["deal.won"])?;
    let same = (&deal, Relation::SameCustomer);
    let mut payment = plan.follow_up("payment", "payment.received", same)?;
    let ticket = plan.follow_up("ticket", "ticket.solved", same)?;
    if ticket.is_none() {
        payment = Some(plan.require("payment", "payment.received", payment));
        plan.omit("It does not wait for support, because nothing reports solved tickets.");
    } else if payment.is_none() {
        plan.omit("It does not wait for billing, because nothing reports payments.");
    }
    let mut keyed = vec![(&deal, key_of(&deal))];
    keyed.extend(payment.iter().chain(&ticket).map(|event| (event, NO_RECORD)));
    plan.run_once_per_record(&keyed);

    let mut variables = Vec::new();
    let mut clauses = Vec::new();
    for (variable, event) in [("vars.paid", &payment), ("vars.ticket_solved", &ticket)] {
        if let Some(event) = event {
            variables.push(variable);
            clauses.push(as_clause(&event.sentence));
        }
    }
    let has_both = variables.len() > 1;
    plan.set_if("has_both", has_both);
    plan.set("is_complete", yaml(&variables.join(" && ")));

    let asked = question("days", "Days before the owner is told", "");
    let days = plan.ask_days(asked, 14, 1..=90)?;
    ask_owner(plan)?;
    plan.warn_if_consent_is_required();

    let order = if has_both { ", in either order" } else { "" };
    plan.describe(format!(
        "Starts once for each deal, when a customer {}.",
        as_clause(&deal.sentence)
    ));
    plan.describe("Welcomes the deal’s contact.");
    plan.describe(format!("Waits until that person {}{order}.", clauses.join(" and ")));
    plan.describe(format!(
        "If that takes more than {}, tells the owner what is missing and whose activity it watched.",
        count_of_days(days)
    ));
    plan.describe("Asks the contact how it is going, 2 days after they are done.");
    if let Some(payment) = &payment {
        plan.goal(payment, "60 days");
    }
    Ok(())
}

/// Sets `owner` to the deal's owner, with a fixed address for deals that have none.
fn ask_owner(plan: &mut Plan<'_>) -> Result<(), Error> {
    let workspace = plan.workspace;
    let has_owner = plan.has("deal.owner_email");
    let title =
        if has_owner { "Who to tell if a deal has no owner" } else { "Who to tell if it stalls" };
    let known =
        [&workspace.brand.reply_to, &workspace.company.email, &workspace.brand.sender_address];
    let default = known.into_iter().find(|address| is_plain_address(address));
    let asked = ReadyQuestion {
        default: default.cloned().unwrap_or_default(),
        required: !has_owner,
        ..question("owner_email", title, "The email address of a colleague.")
    };

    let owner = match plan.ask_address(asked)? {
        Some(address) if has_owner => format!("vars.owner_email | default: {}", literal(&address)),
        Some(address) => address,
        None => "vars.owner_email".to_owned(),
    };
    plan.set("owner", yaml(&owner));
    Ok(())
}
