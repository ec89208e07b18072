journey: win_back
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
