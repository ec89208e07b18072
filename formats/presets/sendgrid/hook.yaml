# The secret is the verification key of the signed Event Webhook.
verify:
  by: ecdsa
  given: headers["x-twilio-email-event-webhook-signature"]
  over: headers["x-twilio-email-event-webhook-timestamp"] + raw
each: body
# SendGrid reports a temporary block as a bounce of the type `blocked`.
type: ['item.event == "bounce" && item.type == "blocked" ? "sendgrid.blocked" : null', '"sendgrid." + item.event']
id: item.sg_event_id
customer:
  email: item.email
time: item.timestamp
# Bounces, complaints and opt-outs come last.
rank: ['{"processed": 0, "deferred": 1, "delivered": 2, "open": 3, "click": 4}[item.event]', 5]
suppress:
  address: item.email
  reason:
    - 'item.event == "bounce" && !(has(item.type) && item.type == "blocked") ? "hard_bounce" : null'
    - '{"spamreport": "complaint", "unsubscribe": "unsubscribed", "group_unsubscribe": "unsubscribed"}[item.event]'
    # SendGrid drops a message to an address on one of its own lists. Its other reasons concern the message or the account.
    - >-
      item.event == "dropped" && item.reason != null
        ? {"unsubscribed address": "unsubscribed", "group unsubscribe": "unsubscribed", "spam reporting address": "complaint",
           "bounced address": "hard_bounce", "invalid": "hard_bounce"}[item.reason.lowerAscii()]
        : null
  note: item.reason
delivery:
  failure:
    - 'item.event == "dropped" ? "dropped" : null'
    # SendGrid also calls it a block if the mailbox is full or its server cannot be reached.
    - >-
      item.event == "bounce"
        && (item.bounce_classification in ["Invalid Address", "Mailbox Unavailable"]
          || (item.status != null && string(item.status).matches("^[45][.](1[.][0-3]|2[.][0-2]|4[.][0-9]+)$")))
        ? "soft_bounce" : null
    - 'item.event == "bounce" ? "blocked" : null'
  note: item.reason
# If common_signals is set: common_signals: ${common_signals}
# If suppress_after is set: suppress_after: ${suppress_after}
