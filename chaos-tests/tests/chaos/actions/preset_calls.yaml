# The request that each operation of each preset must make, and a response in the vendor's format.
zoho_crm:
  flags: --set client_id=app --set token_url=MOCK/oauth/v2/token
  headers: { authorization: Zoho-oauthtoken secret-access }
  refusal: { status: 207, response: { data: [{ code: INVALID_DATA, status: error }] }, says: INVALID_DATA }
  operations:
    update:
      inputs: { record: Deals, id: 7, fields: { Stage: Won } }
      request: PUT /crm/v7/Deals/7
      body: { data: [{ Stage: Won }] }
      response: { data: [{ code: SUCCESS, details: { id: "7" } }] }
      result: id == "7"
    create:
      inputs: { record: Leads, fields: { Last_Name: Lee } }
      request: POST /crm/v7/Leads
      body: { data: [{ Last_Name: Lee }] }
      response: { data: [{ code: SUCCESS, details: { id: "7" } }] }
      result: id == "7"
    upsert:
      inputs: { record: Leads, fields: { Email: a@example.org } }
      request: POST /crm/v7/Leads/upsert
      body: { data: [{ Email: a@example.org }], duplicate_check_fields: [Email] }
      response: { data: [{ code: SUCCESS, details: { id: "7" } }] }
      result: id == "7"
    tag:
      inputs: { record: Leads, id: 7, add: [hot, new] }
      request: POST /crm/v7/Leads/7/actions/add_tags
      body: { tags: [{ name: hot }, { name: new }] }
      response: { data: [{ code: SUCCESS, details: { id: "7" } }] }
    convert:
      inputs: { id: 7 }
      request: POST /crm/v7/Leads/7/actions/convert
      body: { data: [{ overwrite: false }] }
      response: { data: [{ code: SUCCESS, details: { Contacts: { id: "8" } } }] }
      result: Contacts.id == "8"
    get:
      inputs: { record: Deals, id: 7, fields: [Stage, Amount] }
      request: GET /crm/v7/Deals/7?fields=Stage%2CAmount
      body: ""
      response: { data: [{ id: "7", Stage: Won, Amount: 5 }] }
      result: Stage == "Won"
zoho_desk:
  flags: --set client_id=app --set org_id=60001 --set token_url=MOCK/oauth/v2/token --only outgoing
  headers: { authorization: Zoho-oauthtoken secret-access, orgid: "60001" }
  refusal: { status: 422, response: { errorCode: INVALID_DATA }, says: INVALID_DATA }
  operations:
    create_ticket:
      inputs: { subject: Help, department_id: 1, contact_id: 2 }
      request: POST /api/v1/tickets
      body: { subject: Help, departmentId: "1", contactId: "2" }
      response: { id: "7", ticketNumber: "101" }
      result: number == "101"
    update:
      inputs: { id: 7, fields: { status: Closed } }
      request: PATCH /api/v1/tickets/7
      body: { status: Closed }
      response: { id: "7" }
      result: id == "7"
    add_comment:
      inputs: { id: 7, text: Paid }
      request: POST /api/v1/tickets/7/comments
      body: { content: Paid, contentType: plainText, isPublic: false }
      response: { id: "9" }
      result: id == "9"
zoho_books:
  flags: --set client_id=app --set org_id=60001 --set token_url=MOCK/oauth/v2/token
  headers: { authorization: Zoho-oauthtoken secret-access }
  refusal: { status: 200, response: { code: 3062, message: The contact already exists }, says: already exists }
  operations:
    create_contact:
      inputs: { fields: { contact_name: Acme } }
      request: POST /books/v3/contacts?organization_id=60001
      body: { contact_name: Acme }
      response: { code: 0, contact: { contact_id: "7" } }
      result: id == "7"
    update:
      inputs: { record: contacts, id: 7, fields: { notes: Live } }
      request: PUT /books/v3/contacts/7?organization_id=60001
      body: { notes: Live }
      response: { code: 0 }
      result: id == "7"
    create_invoice:
      inputs: { customer_id: 7, line_items: [{ item_id: "1", quantity: 2 }] }
      request: POST /books/v3/invoices?organization_id=60001
      body: { customer_id: "7", line_items: [{ item_id: "1", quantity: 2 }] }
      response: { code: 0, invoice: { invoice_id: "8", invoice_number: INV-1 } }
      result: number == "INV-1"
    get_invoice:
      inputs: { id: 8 }
      request: GET /books/v3/invoices/8?organization_id=60001
      body: ""
      response: { code: 0, invoice: { status: paid, total: 5, balance: 0 } }
      result: status == "paid"
hubspot:
  headers: { authorization: Bearer secret-token }
  refusal: { status: 400, response: { status: error, message: Property values were not valid }, says: were not valid }
  operations:
    update:
      inputs: { record: contacts, id: a@example.org, id_property: email, fields: { lifecyclestage: customer } }
      request: PATCH /crm/v3/objects/contacts/a%40example.org?idProperty=email
      body: { properties: { lifecyclestage: customer } }
      response: { id: "7" }
      result: id == "7"
    create:
      inputs: { record: deals, fields: { dealname: Acme } }
      request: POST /crm/v3/objects/deals
      body: { properties: { dealname: Acme } }
      response: { id: "7" }
      result: id == "7"
    get:
      inputs: { record: contacts, id: 7, fields: [email, firstname] }
      request: GET /crm/v3/objects/contacts/7?properties=email%2Cfirstname
      body: ""
      response: { id: "7", properties: { firstname: Ann } }
      result: firstname == "Ann"
stripe:
  headers: { authorization: Bearer secret-token }
  refusal: { status: 404, response: { error: { message: No such customer } }, says: No such customer }
  operations:
    update:
      inputs: { record: customers, id: cus_1, fields: { metadata: { stage: live } } }
      request: POST /v1/customers/cus_1
      body: metadata%5Bstage%5D=live
      response: { id: cus_1 }
      result: id == "cus_1"
    create:
      inputs: { record: checkout/sessions, fields: { customer_email: a+b@example.org, payment_method_types: [card] } }
      request: POST /v1/checkout/sessions
      body: customer_email=a%2Bb%40example.org&payment_method_types%5B0%5D=card
      response: { id: cs_1, url: /pay/cs_1 }
      result: url == "/pay/cs_1"
    get_invoice:
      inputs: { id: in_1 }
      request: GET /v1/invoices/in_1
      body: ""
      response: { status: open, amount_due: 500, hosted_invoice_url: null }
      result: amount_due == 500
shopify:
  flags: --set client_id=app
  headers: { x-shopify-access-token: secret-access, authorization: "" }
  refusal: { status: 200, response: { data: { change: { userErrors: [{ message: Customer does not exist }] } } }, says: does not exist }
  operations:
    tag:
      inputs: { id: 7, add: [vip] }
      request: POST /admin/api/2026-07/graphql.json
      body:
        query: "mutation($id: ID!, $tags: [String!]!) { change: tagsAdd(id: $id, tags: $tags) { node { id } userErrors { message } } }"
        variables: { id: "gid://shopify/Customer/7", tags: [vip] }
      response: { data: { change: { node: { id: gid }, userErrors: [] } } }
      result: id == "gid"
    untag:
      inputs: { record: Order, id: 7, remove: [new] }
      request: POST /admin/api/2026-07/graphql.json
      body:
        query: "mutation($id: ID!, $tags: [String!]!) { change: tagsRemove(id: $id, tags: $tags) { node { id } userErrors { message } } }"
        variables: { id: "gid://shopify/Order/7", tags: [new] }
      response: { data: { change: { node: { id: gid }, userErrors: [] } } }
woocommerce:
  flags: --set consumer_key=ck_1
  headers: { authorization: Basic Y2tfMTpzZWNyZXQtcGFzc3dvcmQ= }
  refusal: { status: 400, response: { code: woocommerce_rest_invalid_id, message: Invalid resource ID. }, says: Invalid resource ID }
  operations:
    update:
      inputs: { record: orders, id: 7, fields: { status: completed } }
      request: PUT /orders/7
      body: { status: completed }
      response: { id: 7 }
      result: id == 7
    add_note:
      inputs: { id: 7, text: Review requested }
      request: POST /orders/7/notes
      body: { note: Review requested }
      response: { id: 8 }
      result: id == 8
    create_coupon:
      inputs: { code: BACK10, amount: 10 }
      request: POST /coupons
      body: { code: BACK10, amount: "10", discount_type: percent, usage_limit: 1 }
      response: { id: 9, code: back10 }
      result: code == "back10"
    get_order:
      inputs: { id: 7 }
      request: GET /orders/7
      body: ""
      response: { id: 7, status: completed, total: "49.00", currency: EUR }
      result: status == "completed"
zendesk:
  flags: --set client_id=app
  headers: { authorization: Bearer secret-access, accept: application/json }
  refusal: { status: 422, response: { error: RecordInvalid }, says: RecordInvalid }
  operations:
    create_ticket:
      inputs: { subject: Help, text: Stuck, email: a@example.org }
      request: POST /api/v2/tickets.json
      body: { ticket: { subject: Help, comment: { body: Stuck, public: false }, requester: { email: a@example.org } } }
      response: { ticket: { id: 7 } }
      result: id == 7
    update:
      inputs: { id: 7, fields: { status: solved } }
      request: PUT /api/v2/tickets/7.json
      body: { ticket: { status: solved } }
      response: { ticket: { id: 7 } }
    add_comment:
      inputs: { id: 7, text: Paid }
      request: PUT /api/v2/tickets/7.json
      body: { ticket: { comment: { body: Paid, public: false } } }
      response: { ticket: { id: 7 } }
calendly:
  headers: { authorization: Bearer secret-token }
  refusal: { status: 403, response: { title: Permission Denied }, says: Permission Denied }
  operations:
    create_link:
      inputs: { event_type: "https://api.calendly.com/event_types/A1" }
      request: POST /scheduling_links
      body: { max_event_count: 1, owner: "https://api.calendly.com/event_types/A1", owner_type: EventType }
      response: { resource: { booking_url: "https://calendly.com/d/a" } }
      result: url.endsWith("/d/a")
    cancel_event:
      inputs: { event: "https://api.calendly.com/scheduled_events/E1" }
      request: POST /scheduled_events/E1/cancellation
      body: {}
      response: { resource: {} }
twilio:
  flags: --set account_sid=AC1 --set from=+15550100000
  headers: { authorization: Basic QUMxOnNlY3JldC1wYXNzd29yZA==, content-type: application/x-www-form-urlencoded }
  refusal: { status: 400, response: { code: 21211, message: Invalid phone number }, says: Invalid phone number }
  operations:
    send_sms:
      inputs: { to: "+15550100001", text: Fish & chips }
      request: POST /2010-04-01/Accounts/AC1/Messages.json
      body: Body=Fish+%26+chips&From=%2B15550100000&To=%2B15550100001
      response: { sid: SM1, status: queued }
      result: sid == "SM1"
slack:
  headers: { authorization: Bearer secret-token }
  refusal: { status: 200, response: { ok: false, error: channel_not_found }, says: channel_not_found }
  operations:
    post_message:
      inputs: { channel: C1, text: "<!channel> & co" }
      request: POST /api/chat.postMessage
      body: { channel: C1, text: "&lt;!channel&gt; &amp; co" }
      response: { ok: true, channel: C1, ts: "1.2" }
      result: ts == "1.2"
    find_user:
      inputs: { email: a+b@example.org }
      request: GET /api/users.lookupByEmail?email=a%2Bb%40example.org
      body: ""
      response: { ok: true, user: { id: U1 } }
      result: id == "U1"
slack_webhook:
  refusal: { status: 410, response: channel_is_archived, says: channel_is_archived }
  operations:
    post_message:
      inputs: { text: Hello }
      request: POST /services/T0/B0/secret
      body: { text: Hello }
      response: ok
sendgrid:
  flags: --set from=shop@example.org
  headers: { authorization: Bearer secret-token }
  refusal: { status: 400, response: { errors: [{ message: The template does not exist }] }, says: does not exist }
  operations:
    send_template:
      inputs: { to: a@example.org, template_id: d-1, data: { name: Ann } }
      request: POST /v3/mail/send
      body:
        from: { email: shop@example.org }
        personalizations: [{ to: [{ email: a@example.org }], dynamic_template_data: { name: Ann } }]
        template_id: d-1
      result: message_id == "m1"
