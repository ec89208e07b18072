# The signature covers a time and a token, but not the event. Mailgun retries for eight hours.
verify:
  by: hmac-sha256
  given: 'has(body.signature["parent-signature"]) ? [body.signature.signature, body.signature["parent-signature"]] : body.signature.signature'
  time: body.signature.timestamp
  over: time + body.signature.token
  tolerance: 12h
each: body["event-data"]
type: ['item.event == "failed" ? "mailgun." + item.severity + "_fail" : null', '"mailgun." + item.event']
# An event's ID is unique only within a day.
id: [item.id, item.timestamp]
customer:
  email:
    - item.recipient
    # A rejected message has only its header, which can have a display name or several recipients.
    - >-
      item.event == "rejected" && size(item.message.headers.to.split("@")) == 2
        ? item.message.headers.to.split("<").filter(part, part.contains("@"))[0].replace(">", "") : null
time: item.timestamp
# This names the stored copy of the message.
omit: [storage]
suppress:
  address: item.recipient
  reason:
    - '{"complained": "complaint", "unsubscribed": "unsubscribed"}[item.event]'
    # Mailgun drops a message to an address on one of its own lists.
    - '{"suppress-bounce": "hard_bounce", "suppress-complaint": "complaint", "suppress-unsubscribe": "unsubscribed"}[item.reason]'
    # A failure is also called permanent if the retries ran out, the mailbox was full or the message was refused as spam.
    - >-
      item.event == "failed" && item.severity == "permanent"
        && (item["delivery-status"]["enhanced-code"] in ["5.1.1", "5.1.2", "5.1.3", "5.1.6", "5.1.10"]
          || (item.reason in ["bounce", "hardfail"]
            && !(has(item["delivery-status"]["bounce-type"]) && item["delivery-status"]["bounce-type"] == "soft")
            && !(has(item["delivery-status"]["enhanced-code"])
              && string(item["delivery-status"]["enhanced-code"]).matches("^(4[.]|5[.]2[.][23]$|5[.][367][.])"))))
        ? "hard_bounce" : null
  note: ['item["delivery-status"].message', 'item["delivery-status"].description']
delivery:
  # Mailgun retries after a temporary failure.
  failure:
    - 'item.event == "rejected" || item.reason in ["suppress-complaint", "suppress-unsubscribe"] ? "dropped" : null'
    - >-
      item.event == "failed" && item.severity == "permanent"
        && (item.reason in ["espblock", "blacklisted"]
          || (item["delivery-status"]["enhanced-code"] != null
            && string(item["delivery-status"]["enhanced-code"]).matches("^[45][.](2[.]3$|[367][.])")))
        ? "blocked" : null
    - 'item.event == "failed" && item.severity == "permanent" ? "soft_bounce" : null'
  note: ['item["delivery-status"].message', 'item["delivery-status"].description', item.reject.reason, item.reason]
# If common_signals is set: common_signals: ${common_signals}
# If suppress_after is set: suppress_after: ${suppress_after}
