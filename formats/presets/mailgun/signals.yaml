- type: mailgun.permanent_fail
  title: Email failed permanently
  fields: [reason, tags]
  customer: [email]
- type: mailgun.temporary_fail
  title: Email delayed
  fields: [reason, tags]
  customer: [email]
- type: mailgun.complained
  title: Email reported as spam
  fields: [tags]
  customer: [email]
- type: mailgun.unsubscribed
  title: Unsubscribed at Mailgun
  fields: [tags]
  customer: [email]
- type: mailgun.delivered
  title: Email delivered
  fields: [tags]
  customer: [email]
- type: mailgun.opened
  title: Email opened
  fields: [tags]
  customer: [email]
- type: mailgun.clicked
  title: Link clicked
  fields: [url, tags]
  customer: [email]
- type: mailgun.rejected
  title: Email rejected by Mailgun
  fields: [reject.reason]
  customer: [email]
