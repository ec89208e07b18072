journey: ${journey}
title: ${title}
description: ${description}
zone: ${zone?}
require_consent: ${subscribers_only?}
# There is no reorder_within, because an order must stop the reminders even if a checkout update followed it.
#if order_resembles_checkout
reentry: { mode: after_exit, wait: 3d }
#end
#if goal
goal:
  on: ${goal.on}
  where: ${goal.where?}
  within: 7d
  amount: ${goal.amount?}
  currency: ${goal.currency?}
  once_per: ${goal.once_per?}
#end
#if checkout.has_variables
variables:
  items: ${checkout.items?}
  item_count: ${checkout.item_count?}
  total: ${checkout.total?}
  currency: ${checkout.currency?}
  link: ${checkout.link?}
#end
entry:
  - on: ${checkout.on}
    where: ${checkout.where?}
    when: ${may_start}
exit:
  - on: ${order.on}
    where: ${order.where?}
    outcome: converted
#if checkout.items
  - { when: vars.item_count == 0, outcome: emptied }
#end
stages:
  - stage: checking_out
    title: Checking out
    transitions:
      - to: reminded
        idle: ${checkout.on}
        where: ${checkout.where?}
        for: 1h
  - stage: reminded
    title: First reminder
    enter:
      - email: { to: "{{ customer.email }}", template: ${email.first} }
      # The entry rule reads this attribute to allow one series of reminders a week.
      - signal: { type: console.attribute.edited, attributes: { last_checkout_reminder: "{{ now }}" } }
    transitions:
      - { to: reminded_again, after: 1d }
  - stage: reminded_again
    title: Second reminder
    enter:
      - email: { to: "{{ customer.email }}", template: ${email.second} }
    transitions:
      - { to: finished, after: 1d }
  - { stage: finished, title: Finished, end: neutral }
