journey: ${journey}
title: ${title}
description: ${description}
zone: ${zone?}
reorder_within: 7d
instance_key: ${instance_key}
reentry: { mode: never }
#if goal
goal:
  on: ${goal.on}
  where: ${goal.where?}
  within: 30d
  amount: ${goal.amount?}
  currency: ${goal.currency?}
  once_per: ${goal.once_per?}
  same_instance: true
#end
#if failure.has_variables
variables:
  total: ${failure.total?}
  currency: ${failure.currency?}
  link: ${failure.link?}
#end
entry:
  - on: ${failure.on}
    where: ${failure.where?}
    when: ${not_stopped?}
  # An invoice that closes first uses up its only run.
#if closure
  - on: ${closure.on}
    where: ${closure.where?}
    stage: closed
#end
#if early_payment
  - on: ${payment.on}
    where: ${payment.where?}
    stage: closed
#end
exit:
#if payment
  - on: ${payment.on}
    where: ${payment.where?}
    outcome: converted
#end
#if closure
  - on: ${closure.on}
    where: ${closure.where?}
    outcome: closed
#end
stages:
  - stage: failed
    title: Payment failed
    transitions:
      - { to: told, after: 1h }
  - stage: told
    title: First notice
    enter:
      - email: { to: ${to}, template: ${email.first}, required: true, only_in_stage: true, track: false }
    transitions:
      - { to: reminded, after: 3d }
  - stage: reminded
    title: Reminder
    enter:
      - email: { to: ${to}, template: ${email.second}, required: true, only_in_stage: true, track: false }
    transitions:
      - { to: offered_help, after: 4d }
  - stage: offered_help
    title: Offer of help
    enter:
      - email: { to: ${to}, template: ${email.last}, required: true, only_in_stage: true, track: false }
    transitions:
      - { to: unpaid, after: 7d }
  - { stage: unpaid, title: Still unpaid, end: lost }
  - { stage: closed, title: Already closed, end: neutral }
