customers:
  identifier: stripe_id
  headings: [id, Customer ID, Stripe Customer ID, Stripe Customer]
  id_prefix: cus_
  recognised_by: [Created (UTC)]
