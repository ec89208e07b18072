//! The ready journeys: their files, and what each needs from a workspace.

mod orders;
mod services;
mod shop;
mod software;
mod subscribers;

use super::{Error, Plan};

/// One ready journey.
pub(super) struct Recipe {
    pub name: &'static str,
    pub title: &'static str,
    pub description: &'static str,
    /// Who usually needs it: `shop`, `software` or `services`.
    pub business: &'static str,
    /// The applications that can report its events, as in "Connect Shopify".
    pub applications: &'static str,
    /// Chooses the events, asks the questions and writes the outline.
    pub prepare: fn(&mut Plan<'_>) -> Result<(), Error>,
    pub journey: &'static str,
    /// The entries of a test file's `tests`.
    pub tests: &'static str,
    /// Each email's name and text, in the order in which they are sent.
    pub emails: &'static [(&'static str, &'static str)],
    /// The blocks that several of its emails share, by the name of their placeholder.
    pub shared_blocks: &'static [(&'static str, &'static str)],
    /// The usual name of its audience, and that audience's text.
    pub audience: Option<(&'static str, &'static str)>,
}

/// Embeds one of a ready journey's files.
macro_rules! embed {
    ($($part:expr),+) => {
        include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/ready/", $($part),+))
    };
}

/// A recipe with the files of a folder. The caller supplies the other fields.
macro_rules! folder {
    ($name:literal, [$($email:literal),+], [$($block:literal),*]) => {
        Recipe {
            name: $name,
            title: "",
            description: "",
            business: "",
            applications: "",
            prepare: |_| Ok(()),
            journey: embed!($name, "/journey.yaml"),
            tests: embed!($name, "/tests.yaml"),
            emails: &[$(($email, embed!($name, "/", $email, ".mjml"))),+],
            shared_blocks: &[$(($block, embed!($name, "/", $block, ".mjml"))),*],
            audience: None,
        }
    };
}

pub(super) static ALL: [Recipe; 13] = [
    Recipe {
        title: "Welcome series",
        description: "Greets new subscribers, however they signed up.",
        business: "shop",
        prepare: subscribers::welcome_series,
        ..folder!("welcome_series", ["hello", "explore", "ask"], [])
    },
    Recipe {
        title: "Abandoned checkout",
        description: "Reminds shoppers of what they left behind, until they order.",
        business: "shop",
        applications: "Shopify or Segment",
        prepare: shop::abandoned_checkout,
        ..folder!("abandoned_checkout", ["first", "second"], ["items"])
    },
    Recipe {
        title: "First-order thank-you",
        description: "Thanks new customers for their first order, and nobody else.",
        business: "shop",
        applications: "Shopify, WooCommerce, Stripe or Segment",
        prepare: orders::first_order,
        ..folder!("first_order", ["thanks"], [])
    },
    Recipe {
        title: "Review request",
        description: "Asks for a review of each order, unless it was refunded.",
        business: "shop",
        applications: "Shopify or WooCommerce",
        prepare: shop::review_request,
        ..folder!("review_request", ["email"], [])
    },
    Recipe {
        title: "Reorder reminder",
        description: "Reminds customers to order again, counting from their latest order.",
        business: "shop",
        applications: "Shopify, WooCommerce, Stripe or Segment",
        prepare: orders::reorder_reminder,
        ..folder!("reorder_reminder", ["email"], [])
    },
    Recipe {
        title: "Win-back",
        description: "Invites back customers who have not ordered for a while.",
        business: "shop",
        applications: "Shopify, WooCommerce or Segment",
        prepare: shop::win_back,
        audience: Some(("lapsed_customers", embed!("win_back/audience.yaml"))),
        ..folder!("win_back", ["first", "second"], [])
    },
    Recipe {
        title: "Inactive readers",
        description: "Asks readers who no longer click whether to stay, and unsubscribes those who don’t answer.",
        business: "shop",
        prepare: subscribers::inactive_readers,
        audience: Some(("inactive_readers", embed!("inactive_readers/audience.yaml"))),
        ..folder!("inactive_readers", ["question"], [])
    },
    Recipe {
        title: "Birthday",
        description: "Sends subscribers your best wishes on their birthday.",
        business: "shop",
        prepare: subscribers::birthday,
        ..folder!("birthday", ["email"], [])
    },
    Recipe {
        title: "Trial ending",
        description: "Tells users when their trial ends, and what happens next.",
        business: "software",
        applications: "Stripe",
        prepare: software::trial_ending,
        ..folder!("trial_ending", ["email"], [])
    },
    Recipe {
        title: "Failed payment",
        description: "Follows up on a failed payment until the invoice is settled.",
        business: "software",
        applications: "Stripe",
        prepare: software::failed_payment,
        ..folder!("failed_payment", ["first", "second", "last"], [])
    },
    Recipe {
        title: "Receipt",
        description: "Thanks customers for each payment, with the invoice attached.",
        business: "software",
        applications: "Stripe",
        prepare: software::receipt,
        ..folder!("receipt", ["email"], [])
    },
    Recipe {
        title: "Appointment reminder",
        description: "Reminds people of their booking, in their own time zone.",
        business: "services",
        applications: "Calendly",
        prepare: services::appointment_reminder,
        ..folder!(
            "appointment_reminder",
            ["booked", "moved", "day", "hour", "cancelled"],
            ["details"]
        )
    },
    Recipe {
        title: "Onboarding after a won deal",
        description: "Welcomes a new client, and tells the deal’s owner if things stall.",
        business: "services",
        applications: "a CRM and a billing or support tool, such as those of Zoho",
        prepare: services::onboarding,
        ..folder!("onboarding", ["welcome", "check_in", "stalled"], [])
    },
];
