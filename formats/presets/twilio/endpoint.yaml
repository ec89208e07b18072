auth:
  basic: { username: "${account_sid}" }
error: body.message
operations:
  send_sms:
    description: Send a text message to the customer. The result has its `sid`.
    inputs:
      to: The phone number, with + and the country code
      text: The message
      from: { default: "${from}", description: The number to send from instead of the integration's }
      status_callback: { optional: true, description: The URL for delivery reports }
    recipient: to
    path: /2010-04-01/Accounts/${account_sid}/Messages.json
    form:
      To: "{{ to }}"
      Body: "{{ text }}"
      StatusCallback: "{{ status_callback }}"
      From: "{{ from }}"
    result: '{"sid": body.sid, "status": body.status}'
    unsubscribed: body.code == 21610
