# Accepts incoming messages and the status callbacks of outgoing ones, both by POST.
verify:
  by: hmac-sha1
  given: headers["x-twilio-signature"]
  over: url + params
# The signature covers only the fields of a form.
where: params != ""
type: ['"twilio.message." + body.MessageStatus', '"twilio.message." + body.SmsStatus']
id: body.MessageSid
customer:
  phone: >-
    (has(body.SmsStatus) && body.SmsStatus == "received" ? body.From : body.To).replace("whatsapp:", "").replace("rcs:", "")
suppress:
  address: >-
    (has(body.ErrorCode) && body.ErrorCode != "" && !(has(body.SmsStatus) && body.SmsStatus == "received") ? body.To : body.From)
      .replace("whatsapp:", "").replace("rcs:", "")
  reason:
    # The recipient had opted out (21610), blocked the sender (63014) or stopped WhatsApp marketing (63033, 63050).
    - 'body.ErrorCode in ["21610", "63014", "63033", "63050"] ? "unsubscribed" : null'
    - 'body.OptOutType.upperAscii() == "STOP" ? "unsubscribed" : null'
    - >-
      body.SmsStatus == "received"
        && body.Body.trim().upperAscii().matches("^(STOP( ?ALL| PROMOTIONS)?|UNSUBSCRIBE|CANCEL|END|QUIT|OPT[ -]?OUT|REVOKE|ARR[EÊê]T[ET]?)[ .!]*$")
        ? "unsubscribed" : null
# Twilio reports an error if the response is not TwiML.
answer: { type: text/xml, body: "<Response/>" }
delivery:
  failure:
    # The recipient (30004) or their carrier (30007) refused the message.
    - 'body.MessageStatus == "undelivered" && body.ErrorCode in ["30004", "30007"] ? "blocked" : null'
    - '{"undelivered": "soft_bounce", "failed": "dropped"}[body.MessageStatus]'
  note: '"Twilio error " + body.ErrorCode'
  provider_id: body.MessageSid
