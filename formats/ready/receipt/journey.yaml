journey: ${journey}
title: ${title}
description: ${description}
zone: ${zone?}
instance_key: ${instance_key}
reentry: { mode: never }
#if payment.has_variables
variables:
  total: ${payment.total?}
  currency: ${payment.currency?}
  link: ${payment.link?}
  pdf: ${payment.pdf?}
#end
entry:
  - on: ${payment.on}
    where: ${payment.where?}
stages:
  - stage: paid
    title: Receipt
    enter:
      - email:
          to: "{{ customer.email }}"
          template: ${email.email}
          required: true
          track: false
#if payment.pdf
          attach:
            - { name: invoice.pdf, url: "{{ vars.pdf }}" }
#end
    end: neutral
