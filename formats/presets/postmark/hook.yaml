verify:
  by: basic
# Inbound email has no record type.
where: has(body.RecordType)
type:
  # Postmark also reports automatic replies and the like as bounces.
  - >-
    body.RecordType != "Bounce" ? null
      : body.Type in ["HardBounce", "BadEmailAddress"] ? "postmark.hard_bounce"
      : body.Type in ["SoftBounce", "Transient", "DnsError"] ? "postmark.soft_bounce"
      : "postmark.other_bounce"
  - '{"SpamComplaint": "postmark.spam_complaint", "SubscriptionChange": "postmark.subscription_change"}[body.RecordType]'
  - '"postmark." + body.RecordType.lowerAscii()'
# Only bounces and complaints have an ID. The others are told apart by their content, which includes a time.
id: body.ID
customer:
  email: [body.Recipient, body.Email]
time: [body.BouncedAt, body.ChangedAt, body.DeliveredAt, body.ReceivedAt]
# Bounces, complaints and opt-outs come last.
rank: ['{"Delivery": 0, "Open": 1, "Click": 2}[body.RecordType]', 3]
# This is the whole bounce message.
omit: [Content]
suppress:
  - address: [body.Recipient, body.Email]
    reason:
      - 'body.RecordType == "SpamComplaint" ? "complaint" : null'
      - >-
        body.RecordType != "Bounce" ? null
          : {"HardBounce": "hard_bounce", "BadEmailAddress": "hard_bounce", "SpamComplaint": "complaint",
             "Unsubscribe": "unsubscribed", "ManuallyDeactivated": "unsubscribed"}[body.Type]
      - >-
        body.RecordType != "SubscriptionChange" || body.SuppressSending != true ? null
          : body.SuppressionReason == "HardBounce" ? "hard_bounce"
          : body.SuppressionReason == "SpamComplaint" ? "complaint"
          : "unsubscribed"
    note: [body.Details, body.SuppressionReason]
delivery:
  failure:
    - >-
      body.RecordType != "Bounce" ? null
        : body.Type in ["SoftBounce", "DnsError"] ? "soft_bounce"
        : body.Type in ["Blocked", "DMARCPolicy", "SpamNotification", "VirusNotification"] ? "blocked"
        : body.Type in ["SMTPApiError", "TemplateRenderingFailed"] ? "dropped"
        : null
    # This type covers both an undeliverable message and a notice of delay.
    - >-
      body.Type == "Transient" && !(has(body.Details) && body.Details != null && body.Details.lowerAscii().contains("delay"))
        ? "soft_bounce" : null
  note: [body.Details, body.Description]
  subject: body.Subject
# If common_signals is set: common_signals: ${common_signals}
# If suppress_after is set: suppress_after: ${suppress_after}
