//! The sample company's audiences, and the journey that wins back one of them.

use super::workspace::ACTOR;
use sojourn_sdk::{Client, Code, Error, wire};

const AUDIENCES: [&str; 4] = [
    "\
audience: lapsed_buyers
title: Lapsed buyers
description: Ordered in the last year, but not in the last 30 days.
when: happened(shop.order.placed, 365d) && !happened(shop.order.placed, 30d)
",
    "\
audience: big_spenders
title: Big spenders
description: Spent at least 1,000 in the shop in the last 90 days.
when: sum(shop.order.placed, 90d, signal.data.total) >= 1000
",
    "\
audience: house_hunters
title: House hunters
description: Sent an enquiry in the last 30 days.
when: happened(web.enquiry.submitted, 30d)
",
    "\
audience: berlin
title: Customers in Berlin
when: customer.city == \"Berlin\"
",
];

const TEMPLATE: &str = "\
Layout: brand
Language: en
Subject: New for your home since your last order

Hi {{ customer.name.split(\" \")[0] | default: \"there\" }},

We have added new furniture since you last visited. Take 10% off your next order with the code **WELCOMEBACK**.

[See what's new](https://acme.example/new){.button}
";

const WIN_BACK: &str = r#"journey: win_back
topic: offers
title: Win-back
description: Offer a discount to buyers who have not ordered for 30 days.
reentry: { mode: after_exit }
entry:
  - { joins: lapsed_buyers, per_day: 200 }
stages:
  - stage: offered
    title: Discount offered
    enter:
      - email: { to: "{{ customer.email }}", template: win_back_offer, only_in_stage: true }
    transitions:
      - { to: returned, on: shop.order.placed }
      - { to: lost, after: 14d }
  - { stage: returned, title: Ordered again, end: converted }
  - { stage: lost, title: Lost, end: lost }
"#;

/// Saves the audiences and publishes the journey.
pub(super) async fn install(client: &Client) -> Result<(), Error> {
    for text in AUDIENCES {
        let saved = client.put_audience(text, None, ACTOR).await?;
        if let Some(problem) = saved.problems.into_iter().find(|p| !p.warning) {
            return Err(Error::new(Code::Invalid, problem.message));
        }
    }
    client
        .put_template("win_back_offer", TEMPLATE, None, ACTOR)
        .await?;
    let request = wire::PublishRequest {
        text: WIN_BACK.to_owned(),
        actor: ACTOR.to_owned(),
        expected_live: Some(0),
        note: "Sample journey".to_owned(),
        ..Default::default()
    };
    client.publish_version(request).await.map(drop)
}
