# Accepts feedback notifications and the events of a configuration set, as Amazon SNS delivers them.
verify:
  by: sns
  topic: "${topic}"
  service: "${url}"
each:
  # SES tests a new destination with a sentence of plain text.
  message: 'body.Message.startsWith("{") ? json(body.Message) : {}'
  kind: [message.eventType, message.notificationType]
  recipient:
    - message.bounce.bouncedRecipients
    - message.complaint.complainedRecipients
    - message.deliveryDelay.delayedRecipients
    - message.delivery.recipients
    # These events don't say which of several recipients acted.
    - 'kind in ["Open", "Click", "Subscription"] && size(message.mail.destination) > 1 ? null : message.mail.destination'
  # An address can have a display name.
  item: >-
    [(has(recipient.emailAddress) ? recipient.emailAddress : recipient).split("<")]
      .map(parts, parts[size(parts) - 1].replace(">", "").trim())
where: kind != "Received"
type:
  - 'kind == "Bounce" && message.bounce.bounceSubType == "UnsubscribedRecipient" ? "amazon_ses.dropped" : null'
  - 'kind == "Bounce" ? (message.bounce.bounceType == "Permanent" ? "amazon_ses.hard_bounce" : "amazon_ses.soft_bounce") : null'
  - 'message.complaint.complaintFeedbackType in ["not-spam", "auth-failure"] ? "amazon_ses.feedback" : null'
  - 'kind == "DeliveryDelay" ? "amazon_ses.delivery_delay" : "amazon_ses." + kind.lowerAscii()'
id: [body.MessageId, item]
customer:
  email: item
time:
  - message.bounce.timestamp
  - message.complaint.timestamp
  - message.delivery.timestamp
  - message.deliveryDelay.timestamp
  - message.open.timestamp
  - message.click.timestamp
  - message.subscription.timestamp
  - body.Timestamp
data:
  messageId: message.mail.messageId
  subject: message.mail.commonHeaders.subject
  tags: message.mail.tags
  bounceType: message.bounce.bounceType
  bounceSubType: message.bounce.bounceSubType
  status: recipient.status
  diagnosticCode: recipient.diagnosticCode
  complaintFeedbackType: message.complaint.complaintFeedbackType
  delayType: message.deliveryDelay.delayType
  link: message.click.link
  newTopicPreferences: message.subscription.newTopicPreferences
  oldTopicPreferences: message.subscription.oldTopicPreferences
suppress:
  - address: item
    reason:
      - 'message.bounce.bounceSubType == "UnsubscribedRecipient" ? "unsubscribed" : null'
      - 'message.bounce.bounceType == "Permanent" ? "hard_bounce" : null'
      - 'kind == "Complaint" && !has(message.complaint.complaintFeedbackType) ? "complaint" : null'
      - 'message.complaint.complaintFeedbackType in ["not-spam", "auth-failure"] ? null : "complaint"'
      - 'message.subscription.newTopicPreferences.unsubscribeAll == true ? "unsubscribed" : null'
      # The event lists every topic, including those that the contact never joined.
      - >-
        message.subscription.newTopicPreferences.topicSubscriptionStatus
          .filter(topic, topic.subscriptionStatus == "OptOut")
          .exists(topic, !has(message.subscription.oldTopicPreferences.topicSubscriptionStatus)
            || !(topic in message.subscription.oldTopicPreferences.topicSubscriptionStatus))
          ? "unsubscribed" : null
    note: [recipient.diagnosticCode, message.bounce.bounceSubType]
delivery:
  failure:
    - 'kind in ["Reject", "Rendering Failure"] || message.bounce.bounceSubType == "UnsubscribedRecipient" ? "dropped" : null'
    - 'message.bounce.bounceSubType in ["MessageTooLarge", "ContentRejected", "AttachmentRejected"] ? "blocked" : null'
    - 'kind == "Bounce" && recipient.status != null && recipient.status.matches("^[45][.][67][.]") ? "blocked" : null'
    # An out-of-office reply is a `General` bounce without a delivery status.
    - >-
      kind == "Bounce"
        && (has(recipient.status) || has(recipient.diagnosticCode) || has(recipient.action) || message.bounce.bounceSubType != "General")
        ? "soft_bounce" : null
  note: [recipient.diagnosticCode, message.bounce.bounceSubType, message.reject.reason, message.failure.errorMessage]
  provider_id: message.mail.messageId
  sent_at: message.mail.timestamp
# If common_signals is set: common_signals: ${common_signals}
# If suppress_after is set: suppress_after: ${suppress_after}
