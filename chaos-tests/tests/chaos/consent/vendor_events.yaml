# Vendors' requests by the messages that they must stop. Each name starts with its preset. vendor_opt_outs.rs adds IDs, times
# and signatures.
email:
  shopify-consent:
    - topic: customers_email_marketing_consent/update
      body: { customer_id: $ID, email_address: $EMAIL, email_marketing_consent: { state: unsubscribed, consent_updated_at: $NOW } }
    - topic: customers/update
      body: { id: $ID, email: $EMAIL, email_marketing_consent: { state: subscribed, consent_updated_at: $NOW } }
  shopify-customer:
    - topic: customers/update
      body: { id: $ID, email: $EMAIL, email_marketing_consent: { state: unsubscribed, consent_updated_at: null } }
  shopify-order:
    - topic: orders/create
      body: { id: 1, email: gift@example.net, customer: { id: $ID, email: $EMAIL, email_marketing_consent: { state: unsubscribed } } }
  shopify-old-api:
    - topic: customers/update
      body: { id: $ID, email: $EMAIL, accepts_marketing: false, accepts_marketing_updated_at: $NOW, created_at: "2021-03-02T10:00:00-05:00" }
  shopify-redact:
    - { topic: customers/redact, body: { shop_id: 1, customer: { id: $ID, email: $EMAIL, phone: null } } }
  hubspot-opt-out:
    - [{ propertyName: email, propertyValue: $EMAIL }]
    - [{ propertyName: hs_email_optout, propertyValue: "true" }]
    - [{ propertyName: hs_email_optout, propertyValue: "false" }]
  hubspot-address-later:
    - [{ subscriptionType: object.propertyChange, objectTypeId: "0-1", propertyName: hs_email_optout, propertyValue: "true" }]
    - [{ propertyName: email, propertyValue: $EMAIL }]
  hubspot-one-subscription:
    - [{ propertyName: hs_email_optout_636817, propertyValue: "true" }, { propertyName: email, propertyValue: $EMAIL }]
  hubspot-privacy:
    - [{ propertyName: email, propertyValue: $EMAIL }]
    - [{ subscriptionType: contact.privacyDeletion }]
  zoho_crm-workflow: [{ event: contact.updated, id: $ID, email: $EMAIL, Email_Opt_Out: "true" }]
  zoho_crm-link: [{ event: lead.updated, id: $ID, Email: $EMAIL, Unsubscribed_Mode: Unsubscribe link }]
  zoho_crm-notification:
    - { module: Contacts, operation: update, ids: [$ID], affected_values: [{ record_id: $ID, values: { Email_Opt_Out: true } }] }
    - { event: deal.won, id: 1, contact_id: $ID, email: $EMAIL, Email_Opt_Out: false }
  sendgrid-unsubscribe: [{ event: unsubscribe, email: $EMAIL }]
  sendgrid-group: [{ event: group_unsubscribe, email: $EMAIL, asm_group_id: 7 }]
  sendgrid-dropped-unsubscribed: [{ event: dropped, email: $EMAIL, reason: Unsubscribed Address }]
  stripe-checkout:
    - type: checkout.session.completed
      data: { object: { object: checkout.session, customer: null, customer_details: { email: $EMAIL }, consent: { promotions: opt_out } } }
all_email:
  hubspot-bounce:
    - [{ propertyName: email, propertyValue: $EMAIL }]
    - [{ propertyName: hs_email_hard_bounce_reason_enum, propertyValue: UNKNOWN_USER }]
  hubspot-bounce-overtakes-address:
    - [{ propertyName: hs_email_bad_address, propertyValue: "true" }]
    - [{ propertyName: email, propertyValue: $EMAIL, occurredAt: 1700000000000 }]
  sendgrid-bounce: [{ event: bounce, type: bounce, email: $EMAIL, reason: 550 5.1.1 No such user }]
  sendgrid-spam: [{ event: spamreport, email: $EMAIL }]
  sendgrid-dropped-bounced: [{ event: dropped, email: $EMAIL, reason: Bounced Address }]
  sendgrid-dropped-spam: [{ event: dropped, email: $EMAIL, reason: Spam Reporting Address }]
phone:
  shopify-sms:
    - topic: customers_marketing_consent/update
      body: { id: $ID, phone: $PHONE, sms_marketing_consent: { state: unsubscribed, consent_updated_at: $NOW } }
  shopify-customer-sms:
    - topic: customers/update
      body: { id: $ID, email: $EMAIL, phone: $PHONE, email_marketing_consent: null, sms_marketing_consent: { state: unsubscribed } }
  twilio-stop: [{ SmsStatus: received, From: $PHONE, To: "+15005559999", Body: " Stop. " }]
  twilio-own-keyword: [{ SmsStatus: received, From: $PHONE, To: "+15005559999", Body: Alto, OptOutType: STOP }]
  twilio-whatsapp: [{ SmsStatus: received, From: "whatsapp:$PHONE", To: "whatsapp:+15005559999", Body: STOP }]
  twilio-callback: [{ MessageStatus: failed, SmsStatus: failed, ErrorCode: "21610", To: $PHONE, From: "+15005559999" }]
nothing:
  shopify-undecided:
    - topic: customers/create
      body:
        id: $ID
        email: $EMAIL
        phone: $PHONE
        accepts_marketing: false
        email_marketing_consent: { state: not_subscribed }
        sms_marketing_consent: { state: pending }
    - { topic: customers/update, body: { id: $ID, email: $EMAIL, accepts_marketing: false, accepts_marketing_updated_at: $NOW, created_at: $NOW } }
    - { topic: checkouts/create, body: { id: 1, email: $EMAIL, customer: null, buyer_accepts_marketing: false } }
  hubspot-routine:
    - - { propertyName: email, propertyValue: $EMAIL }
      - { propertyName: hs_email_optout, propertyValue: "false" }
      - { propertyName: hs_email_hard_bounce_reason_enum, propertyValue: MAILBOX_FULL }
      - { propertyName: hs_email_hard_bounce_reason_enum, propertyValue: "" }
      - { propertyName: hs_email_hard_bounce_reason, propertyValue: Mailbox full }
      - { subscriptionType: contact.deletion }
  hubspot-corrected-address:
    - [{ propertyName: hs_email_bad_address, propertyValue: "true", occurredAt: 1700000000000 }]
    - [{ propertyName: email, propertyValue: $EMAIL }]
    - [{ propertyName: hs_email_bad_address, propertyValue: "true", occurredAt: 1700000000000 }]
  zoho_crm-routine:
    - { event: contact.updated, contact_id: $ID, email: $EMAIL, Email_Opt_Out: "false", Unsubscribed_Mode: "" }
    - module: Contacts
      operation: update
      ids: [$ID, 7]
      affected_values: [{ record_id: $ID, values: { Title: CEO } }, { record_id: 7, values: { Email_Opt_Out: true } }]
  sendgrid-temporary:
    - { event: bounce, type: blocked, email: $EMAIL }
    - { event: dropped, email: $EMAIL, reason: Recipient List over Package Quota }
  stripe-not-asked:
    - { type: checkout.session.completed, data: { object: { customer_details: { email: $EMAIL }, consent: null } } }
  twilio-other:
    - { SmsStatus: received, From: $PHONE, To: "+15005559999", Body: I will stop by }
    - { MessageStatus: undelivered, ErrorCode: "30003", To: $PHONE, From: "+15005559999" }
# A body, and the identifiers of its signal.
identities:
  stripe-card:
    - { type: charge.succeeded, data: { object: { customer: c1, receipt_email: x@example.net, billing_details: { email: x@example.net } } } }
    - stripe_id=c1
  stripe-no-customer:
    - { type: charge.succeeded, data: { object: { customer: null, billing_details: { email: ann@example.org } } } }
    - email=ann@example.org
  shopify-gift: [{ email: x@example.net, customer: { id: 1, email: ann@example.org } }, email=ann@example.org shopify_id=1]
  shopify-no-own-address: [{ email: x@example.net, contact_email: x@example.net, customer: { id: 1, email: null } }, shopify_id=1]
  shopify-no-customer: [{ id: 5, email: ann@example.org, customer: null }, email=ann@example.org]
  calendly-guest:
    - { event: invitee.created, payload: { email: ann@example.org, scheduled_event: { event_guests: [{ email: x@example.net }] } } }
    - email=ann@example.org
  zendesk-copy: [{ type: "zen:event-type:ticket.created", detail: { requester_id: "1", email: x@example.net } }, zendesk_id=1]
  zoho_desk-ticket:
    - [{ eventType: Ticket_Add, payload: { email: x@example.net, contactId: "1", contact: { email: ann@example.org } } }]
    - email=ann@example.org zoho_desk_id=1
  zoho_desk-contact: [[{ eventType: Contact_Add, payload: { id: "1", email: ann@example.org } }], email=ann@example.org zoho_desk_id=1]
  zoho_books-copy:
    - { invoice: { status: paid, customer_id: "1", contact_persons_details: [{ email: x@example.net, is_primary_contact: false }] } }
    - zoho_books_id=1
  zoho_books-contact:
    - contact: { status: active, contact_id: "1", contact_persons: [{ email: x@example.net }, { email: ann@example.org, is_primary_contact: true }] }
    - email=ann@example.org zoho_books_id=1
  zoho_crm-case: [{ event: case.created, module: Cases, contact_id: "1", Email: x@example.net }, zoho_crm_id=1]
