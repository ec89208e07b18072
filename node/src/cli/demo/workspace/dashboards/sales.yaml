dashboard: sales
title: Sales overview
period: 90d
filters: [{ title: City, by: customer.city }]
cards:
  - { title: New prospects, type: number, paths: home_buyers }
  - { title: Homes sold, type: number, paths: home_buyers, activities: Bought, period_of: events }
  - title: Loans paid out
    type: number
    stages_of: home_loan
    variables: { amount: signal.data.amount }
    metric: sum
    variable: amount
    activities: paid_out
    unit: { currency: GBP }
    period_of: events
  - { title: Cart conversion, type: number, stages_of: abandoned_cart, metric: conversion }
  - title: Buyer activity
    type: line
    wide: true
    paths: home_buyers
    metric: events
    activities: [Brochure, Enquiry, Viewing, Offer]
    by: week
    split: activity
    period_of: events
  - title: Shop orders in 30 days
    type: number
    stages_of: abandoned_cart
    metric: events
    activities: [purchased, recovered]
    period: 30d
    period_of: events
    compare: previous
  - title: Revenue per cart in 30 days
    type: number
    stages_of: abandoned_cart
    variables: { total: signal.data.total }
    formula: revenue / carts
    terms:
      revenue: { metric: sum, variable: total, activities: [purchased, recovered] }
      carts: { metric: paths, activities: shopping }
    unit: { currency: GBP }
    period: 30d
    period_of: events
    compare: previous
  - title: Enquiries in 30 days
    type: line
    paths: home_buyers
    metric: events
    activities: Enquiry
    by: day
    period: 30d
    period_of: events
    compare: previous
  - title: From enquiry to purchase
    type: funnel
    paths: home_buyers
    steps: [Enquiry, Viewing, Offer, Bought]
    window: 60d
  - title: Shop revenue
    type: bar
    stages_of: abandoned_cart
    variables: { total: signal.data.total }
    metric: sum
    variable: total
    activities: [purchased, recovered]
    unit: { currency: GBP }
    by: week
    period_of: events
  - title: Buyers by channel
    type: funnel
    paths: home_buyers
    steps: [Enquiry, Viewing, Bought]
    split: vars.channel
  - title: What leads to a sale
    type: attribution
    paths: home_buyers
    model: linear
    channels: [Brochure, Webinar attended, Consultation, Enquiry]
  - { title: Prospects who stay active, type: cohort, wide: true, paths: home_buyers, by: week }
  - { title: Time per loan stage, type: pivot, wide: true, stages_of: home_loan, metric: wait, by: activity, split: begun_month }
  - { title: Time from enquiry to viewing, type: time_to_convert, paths: home_buyers, steps: [Enquiry, Viewing] }
  - { title: Viewings after an enquiry, type: cohort, paths: home_buyers, by: week, periods: 4, start: Enquiry, return: Viewing }
  - { title: Emails, type: emails, wide: true }
