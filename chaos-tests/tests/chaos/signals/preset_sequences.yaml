# For each preset, a customer's events in the vendor's format, shortened. The result must not depend on their order.
#
# `signals` has each signal's type and first identifier, and optionally a JSON pointer into its data with the value there.
# `suppressed` has the addresses that end up on the suppression list.
stripe:
  requests:
    - body: { id: evt_1, type: customer.created, created: 1772445600, data: { object: { object: customer, id: cus_1, email: ann@example.org } } }
    - body:
        id: evt_2
        type: customer.subscription.updated
        created: 1772445601
        data: { object: { object: subscription, id: sub_1, customer: cus_1, status: active }, previous_attributes: { status: trialing } }
    - body:
        id: evt_3
        type: charge.succeeded
        created: 1772445602
        data: { object: { object: charge, id: ch_1, customer: cus_1, payment_intent: pi_1, billing_details: { email: payer@example.net } } }
    - body: { id: evt_4, type: refund.created, created: 1772445603, data: { object: { object: refund, id: re_1, charge: ch_1, payment_intent: pi_1 } } }
    - body:
        id: evt_5
        type: charge.dispute.created
        created: 1772445604
        data: { object: { object: dispute, id: du_1, charge: ch_1, payment_intent: null, evidence: { customer_email_address: payer@example.net } } }
    - body: { id: evt_8, type: payout.paid, created: 1772445604, data: { object: { object: payout, id: po_1 } } }
    # A guest pays in Checkout, and gets a refund.
    - body:
        id: evt_6
        type: checkout.session.completed
        created: 1772445605
        data: { object: { object: checkout.session, id: cs_1, customer: null, payment_intent: pi_2, customer_details: { email: guest@example.org } } }
    - body: { id: evt_7, type: refund.created, created: 1772445606, data: { object: { object: refund, id: re_2, charge: ch_2, payment_intent: pi_2 } } }
    - body: { id: evt_9, type: invoice.finalized, created: 1772445607, data: { object: { object: invoice, id: in_1, customer: cus_1 } } }
    - body: { id: evt_10, type: invoice_payment.paid, created: 1772445608, data: { object: { object: invoice_payment, id: inpay_1, invoice: in_1 } } }
  signals:
    - stripe.customer.created email=ann@example.org
    - stripe.customer.subscription.updated stripe_id=cus_1 /previous_attributes/status=trialing
    - stripe.charge.succeeded stripe_id=cus_1
    - stripe.refund.created stripe_id=cus_1 /id=re_1
    - stripe.charge.dispute.created stripe_id=cus_1
    - stripe.checkout.session.completed email=guest@example.org
    - stripe.refund.created email=guest@example.org /id=re_2
    - stripe.invoice.finalized stripe_id=cus_1
    - stripe.invoice_payment.paid stripe_id=cus_1
shopify:
  requests:
    - headers: { x-shopify-topic: checkouts/create, x-shopify-event-id: e1, x-shopify-triggered-at: "2026-03-02T10:00:00.123456789Z" }
      body: { id: 9, email: ann@example.org, total_price: "120.00", customer: null }
    - headers: { x-shopify-topic: orders/create, x-shopify-event-id: e2, x-shopify-triggered-at: "2026-03-02T10:01:00Z" }
      body: { id: 820982911946154508, email: gift@example.net, customer: { id: 7, email: ann@example.org } }
    - headers: { x-shopify-topic: fulfillments/create, x-shopify-event-id: e9, x-shopify-triggered-at: "2026-03-03T10:00:00Z" }
      body: { id: 30, order_id: 820982911946154508, status: success, email: gift@example.net }
    - headers: { x-shopify-topic: fulfillment_events/create, x-shopify-event-id: e3, x-shopify-triggered-at: "2026-03-04T10:00:00Z" }
      body: { id: 31, fulfillment_id: 30, order_id: 820982911946154508, status: delivered }
    - headers: { x-shopify-topic: refunds/create, x-shopify-event-id: e4, x-shopify-triggered-at: "2026-03-05T10:00:00Z" }
      body: { id: 40, order_id: 820982911946154508, note: Damaged, user_id: 99 }
    - headers: { x-shopify-topic: disputes/create, x-shopify-event-id: e5, x-shopify-triggered-at: "2026-03-06T10:00:00Z" }
      body: { id: 50, order_id: 820982911946154508, type: chargeback, status: needs_response }
    - headers: { x-shopify-topic: subscription_contracts/create, x-shopify-event-id: e6, x-shopify-triggered-at: "2026-03-07T10:00:00Z" }
      body: { id: 60, customer_id: 7, origin_order_id: 820982911946154508, status: active }
    - headers: { x-shopify-topic: subscription_billing_attempts/failure, x-shopify-event-id: e7, x-shopify-triggered-at: "2026-04-07T10:00:00Z" }
      body: { id: 70, order_id: null, subscription_contract_id: 60, error_code: expired_payment_method }
    - headers: { x-shopify-topic: shop/update, x-shopify-event-id: e8, x-shopify-triggered-at: "2026-04-08T10:00:00Z" }
      body: { id: 1, email: owner@example.com }
    - headers: { x-shopify-topic: returns/request, x-shopify-event-id: e10, x-shopify-triggered-at: "2026-04-09T10:00:00Z" }
      body: { id: 80, admin_graphql_api_id: "gid://shopify/Return/80", order: { id: 820982911946154508 } }
    - headers: { x-shopify-topic: returns/update, x-shopify-event-id: e11, x-shopify-triggered-at: "2026-04-10T10:00:00Z" }
      body: { admin_graphql_api_id: "gid://shopify/Return/80", return_line_items: { removals: [] } }
  signals:
    - shopify.checkouts.create email=ann@example.org
    - shopify.orders.create email=ann@example.org
    - shopify.fulfillments.create email=ann@example.org
    - shopify.fulfillment_events.create email=ann@example.org /status=delivered
    - shopify.refunds.create email=ann@example.org
    - shopify.disputes.create email=ann@example.org
    - shopify.subscription_contracts.create shopify_id=7
    - shopify.subscription_billing_attempts.failure shopify_id=7
    - shopify.returns.request email=ann@example.org
    - shopify.returns.update email=ann@example.org
hubspot:
  requests:
    - body:
        - { eventId: 1, subscriptionId: 1, occurredAt: 1772445600000, subscriptionType: contact.creation, objectId: 11 }
        - { eventId: 2, subscriptionId: 2, occurredAt: 1772445600000, subscriptionType: contact.propertyChange, objectId: 11,
            propertyName: email, propertyValue: ann@example.org }
    # The deal gets three contacts at once, by both kinds of subscription.
    - body:
        - { eventId: 3, subscriptionId: 3, occurredAt: 1772445601000, subscriptionType: deal.associationChange,
            associationType: DEAL_TO_CONTACT, fromObjectId: 70, toObjectId: 11, associationRemoved: false, isPrimaryAssociation: false }
        - { eventId: 3, subscriptionId: 3, occurredAt: 1772445601000, subscriptionType: deal.associationChange,
            associationType: DEAL_TO_CONTACT, fromObjectId: 70, toObjectId: 12, associationRemoved: false, isPrimaryAssociation: false }
        - { eventId: 4, subscriptionId: 4, occurredAt: 1772445601000, subscriptionType: object.associationChange,
            fromObjectTypeId: 0-3, fromObjectId: 70, toObjectTypeId: 0-1, toObjectId: 13, associationTypeId: 3,
            associationCategory: HUBSPOT_DEFINED, associationRemoved: false }
        - { eventId: 5, subscriptionId: 3, occurredAt: 1772445601000, subscriptionType: deal.associationChange,
            associationType: DEAL_TO_COMPANY, fromObjectId: 70, toObjectId: 500, associationRemoved: false, isPrimaryAssociation: true }
        # One contact is removed, and another only loses a label.
        - { eventId: 6, subscriptionId: 3, occurredAt: 1772445602000, subscriptionType: deal.associationChange,
            associationType: DEAL_TO_CONTACT, fromObjectId: 70, toObjectId: 12, associationRemoved: true, isPrimaryAssociation: false }
        - { eventId: 7, subscriptionId: 4, occurredAt: 1772445602000, subscriptionType: object.associationChange,
            fromObjectTypeId: 0-3, fromObjectId: 70, toObjectTypeId: 0-1, toObjectId: 13, associationTypeId: 36,
            associationCategory: USER_DEFINED, associationRemoved: true }
    - body:
        - { eventId: 8, subscriptionId: 5, occurredAt: 1772445603000, subscriptionType: deal.propertyChange, objectId: 70,
            propertyName: dealstage, propertyValue: closedwon }
    - body: { deal_id: 70, dealname: Annual plan }
    - path: /lead.qualified
      body: { vid: 14, canonical-vid: 14, properties: { email: { value: bo@example.org }, hs_email_optout: { value: "true" } } }
  signals:
    - hubspot.contact.creation hubspot_id=11
    - hubspot.contact.propertyChange hubspot_id=11
    - hubspot.deal.associationChange hubspot_id=11
    - hubspot.deal.associationChange hubspot_id=12
    - hubspot.deal.associationChange hubspot_id=12
    - hubspot.deal.associationChange hubspot_id=13
    - hubspot.deal.associationChange hubspot_id=13
    - hubspot.deal.associationChange hubspot_record=0-3:70
    - hubspot.deal.propertyChange hubspot_record=0-3:70
    - hubspot.contact.deal.propertyChange hubspot_id=11 /propertyValue=closedwon
    - hubspot.contact.deal.propertyChange hubspot_id=13
    - hubspot.workflow.triggered hubspot_id=11
    - hubspot.workflow.triggered hubspot_id=13
    - hubspot.workflow.lead.qualified hubspot_id=14
  suppressed: [bo@example.org Unsubscribed]
zoho_crm:
  requests:
    - body: { event: deal.created, id: "70", contact_id: "11", email: ann@example.org, modified_time: "2026-03-02 10:00:00" }
    - body: { event: deal.won, id: "70", contact_id: "", deal_name: Annual plan, modified_time: "2026-03-03 10:00:00" }
    - body:
        { module: Deals, operation: update, ids: ["71"], server_time: 1772445600000, affected_fields: [{ "71": [Contact_Name] }],
          affected_values: [{ record_id: "71", values: { Contact_Name: { id: "12", name: Bo } } }] }
    - body:
        { module: Deals, operation: update, ids: ["71"], server_time: 1772445660000, affected_fields: [{ "71": [Stage] }],
          affected_values: [{ record_id: "71", values: { Stage: Closed Won } }] }
    - body: { module: Leads, operation: insert, ids: ["13"], server_time: 1772445670000, affected_fields: [] }
  signals:
    - zoho_crm.deal.created email=ann@example.org
    - zoho_crm.deal.won email=ann@example.org
    - zoho_crm.deals.update zoho_crm_record=71
    - zoho_crm.deals.update zoho_crm_record=71 /values/Stage=Closed Won
    - zoho_crm.deal.contact_changed zoho_crm_id=12
    - zoho_crm.contact.deal.update zoho_crm_id=12
    - zoho_crm.contact.deal.update zoho_crm_id=12 /values/Stage=Closed Won
    - zoho_crm.leads.insert zoho_crm_id=13
zoho_desk:
  requests:
    - body: [{ eventType: Ticket_Add, eventTime: "1772445600000", payload: { id: "31", status: Open, contactId: "11", email: copy@example.net } }]
    - body:
        - eventType: Ticket_Thread_Add
          eventTime: "1772445660000"
          payload: { id: "41", ticketId: "31", direction: in, channel: EMAIL, content: Thanks, author: { type: END_USER, email: copy@example.net } }
        - eventType: Ticket_Comment_Add
          eventTime: "1772445670000"
          payload: { id: "51", ticketId: "31", isPublic: false, content: Called, commenter: { type: AGENT, email: sam@example.com } }
    - body:
        - eventType: Ticket_Update
          eventTime: "1772445680000"
          payload: { id: "31", status: Closed, contactId: "11" }
          prevState: { id: "31", status: Open, contactId: "11" }
        - { eventType: Agent_Update, eventTime: "1772445690000", payload: { id: "61", emailId: sam@example.com } }
  signals:
    - zoho_desk.ticket.add zoho_desk_id=11
    - zoho_desk.ticket.thread.add zoho_desk_id=11 /content=Thanks
    - zoho_desk.ticket.comment.add zoho_desk_id=11 /commenter/type=AGENT
    - zoho_desk.ticket.update zoho_desk_id=11 /prevState/status=Open
zoho_books:
  requests:
    - body: { estimate: { estimate_id: "1", status: accepted, customer_id: "11", last_modified_time: "2026-03-02T11:00:00+0100" } }
    - body: { invoice: { invoice_id: "2", status: sent, customer_id: "11", email: ann@example.org, last_modified_time: "2026-03-02T12:00:00+0100" } }
    - body:
        payment: { payment_id: "3", customer_id: "11", amount: 4800, invoices: [{ invoice_id: "2" }], updated_time: "2026-03-03T12:00:00+0100" }
    - body: { invoice: { invoice_id: "2", status: paid, customer_id: "11", email: ann@example.org, last_modified_time: "2026-03-03T12:00:01+0100" } }
    - body: { creditnote: { creditnote_id: "4", status: open, customer_id: "11", last_modified_time: "2026-03-04T12:00:00+0100" } }
  signals:
    - zoho_books.estimate.accepted zoho_books_id=11
    - zoho_books.invoice.sent email=ann@example.org
    - zoho_books.payment.paid zoho_books_id=11 /payment_id=3
    - zoho_books.invoice.paid email=ann@example.org
    - zoho_books.creditnote.open zoho_books_id=11
  released_backwards:
    - zoho_books.invoice.released email=ann@example.org
woocommerce:
  requests:
    - headers: { x-wc-webhook-topic: customer.created }
      body: { id: 7, email: ann@example.org, date_created_gmt: "2026-03-02T10:00:00", date_modified_gmt: null }
    # The order is paid in the second in which it is created.
    - headers: { x-wc-webhook-topic: order.created }
      body: { id: 20, status: pending, customer_id: 7, billing: { email: ann@example.org }, date_modified_gmt: "2026-03-02T10:01:00" }
    - headers: { x-wc-webhook-topic: order.updated }
      body: { id: 20, status: processing, customer_id: 7, billing: { email: ann@example.org }, date_modified_gmt: "2026-03-02T10:01:00" }
    - headers: { x-wc-webhook-topic: order.updated }
      body:
        id: 21
        status: completed
        customer_id: 0
        billing: { email: guest@example.org }
        line_items: [{ name: "Salt &amp; Pepper" }]
        date_modified_gmt: "2026-03-02T10:01:00"
    - headers: { x-wc-webhook-topic: order.deleted }
      body: { id: 21 }
    - headers: { x-wc-webhook-topic: product.updated }
      body: { id: 30, status: publish }
    - headers: { content-type: application/x-www-form-urlencoded }
      body: webhook_id=3
  signals:
    - woocommerce.customer.created email=ann@example.org
    - woocommerce.order.created email=ann@example.org /status=pending
    - woocommerce.order.updated email=ann@example.org /status=processing
    - woocommerce.order.updated email=guest@example.org /line_items/0/name=Salt & Pepper
    - woocommerce.order.deleted email=guest@example.org
zendesk:
  requests:
    - body: { id: z1, zendesk_event_version: "2022-11-06", time: "2026-03-02T10:00:00Z", type: "zen:event-type:user.created",
              detail: { id: "11", email: ann@example.org }, event: {} }
    - body: { id: z2, zendesk_event_version: "2022-11-06", time: "2026-03-02T10:01:00Z", type: "zen:event-type:ticket.created",
              detail: { id: "31", requester_id: "11", status: NEW }, event: {} }
    - body: { id: z3, zendesk_event_version: "2022-11-06", time: "2026-03-02T10:02:00Z", type: "zen:event-type:ticket.comment_added",
              detail: { id: "31", requester_id: "11", actor_id: "99" }, event: { comment: { is_public: true, author: { id: "99" } } } }
    - body: { id: z4, zendesk_event_version: "2022-11-06", time: "2026-03-02T10:03:00Z", type: "zen:event-type:ticket.status_changed",
              detail: { id: "31", requester_id: "11" }, event: { current: SOLVED, previous: OPEN } }
  signals:
    - zendesk.user.created email=ann@example.org
    - zendesk.ticket.created zendesk_id=11
    - zendesk.ticket.comment_added zendesk_id=11
    - zendesk.ticket.status_changed zendesk_id=11 /event/previous=OPEN
calendly:
  # A meeting is moved, and then missed.
  requests:
    - body: { event: invitee.created, created_at: "2026-03-02T10:00:00.000000Z", payload: { uri: invitees/A, email: ann@example.org, rescheduled: false } }
    - body: { event: invitee.canceled, created_at: "2026-03-03T10:00:00.000000Z", payload: { uri: invitees/A, email: ann@example.org, rescheduled: true } }
    - body: { event: invitee.created, created_at: "2026-03-03T10:00:00.000000Z", payload: { uri: invitees/B, email: ann@example.org, old_invitee: invitees/A } }
    - body: { event: invitee_no_show.created, created_at: "2026-03-09T10:00:00.000000Z", payload: { uri: invitees/B, email: ann@example.org } }
  signals:
    - calendly.invitee.created email=ann@example.org
    - calendly.invitee.canceled email=ann@example.org /rescheduled=true
    - calendly.invitee.created email=ann@example.org /old_invitee=invitees/A
    - calendly.invitee_no_show.created email=ann@example.org
  released_backwards:
    - calendly.invitee.released email=ann@example.org
twilio:
  requests:
    - body: MessageSid=SM1&MessageStatus=sent&SmsStatus=sent&To=%2B15005550006&From=%2B15005550001
    - body: MessageSid=SM1&MessageStatus=delivered&SmsStatus=delivered&To=%2B15005550006&From=%2B15005550001
    - body: MessageSid=SM2&SmsStatus=received&From=%2B15005550006&To=%2B15005550001&Body=STOP
    - body: MessageSid=SM3&MessageStatus=undelivered&SmsStatus=undelivered&ErrorCode=30003&To=%2B15005550007&From=%2B15005550001
    - body: MessageSid=SM4&SmsStatus=received&From=whatsapp%3A%2B15005550008&To=whatsapp%3A%2B15005550001&Body=Yes
  signals:
    - twilio.message.sent phone=+15005550006
    - twilio.message.delivered phone=+15005550006
    - twilio.message.received phone=+15005550006 /Body=STOP
    - twilio.message.undelivered phone=+15005550007
    - twilio.message.received phone=+15005550008
  suppressed: [+15005550006 Unsubscribed]
sendgrid:
  requests:
    - body:
        - { email: slow@example.org, event: deferred, response: 451 Try later, sg_event_id: s1, timestamp: 1772445600 }
        - { email: slow@example.org, event: delivered, sg_event_id: s2, timestamp: 1772445700 }
    - body:
        - { email: late@example.org, event: delivered, sg_event_id: s3, timestamp: 1772445600 }
        - { email: late@example.org, event: bounce, type: bounce, status: 5.1.1, sg_event_id: s4, timestamp: 1772445800 }
  signals:
    - sendgrid.deferred email=slow@example.org
    - sendgrid.delivered email=slow@example.org
    - sendgrid.delivered email=late@example.org
    - sendgrid.bounce email=late@example.org
  suppressed: [late@example.org HardBounce]
amazon_ses:
  # The signer wraps each body in a message of Amazon SNS.
  requests:
    - body: Successfully validated SNS topic for Amazon SES event publishing.
    - body: { notificationType: AmazonSnsSubscriptionSucceeded, message: You have successfully subscribed }
    - body:
        notificationType: Bounce
        mail: { messageId: m1, destination: [ses-gone@example.org, ses-named@example.org, ses-fine@example.org] }
        bounce:
          bounceType: Permanent
          bounceSubType: General
          timestamp: "2026-03-02T10:00:00.605Z"
          bouncedRecipients:
            - { emailAddress: ses-gone@example.org, status: 5.1.1, diagnosticCode: smtp; 550 5.1.1 user unknown }
            - { emailAddress: '"Lee, Bo" <ses-named@example.org>' }
    - body:
        notificationType: Delivery
        mail: { messageId: m1, destination: [ses-gone@example.org, ses-named@example.org, ses-fine@example.org] }
        delivery: { timestamp: "2026-03-02T10:00:01.000Z", recipients: [ses-fine@example.org] }
    - body:
        eventType: Open
        mail: { messageId: m1, destination: [ses-gone@example.org, ses-named@example.org, ses-fine@example.org] }
        open: { timestamp: "2026-03-02T10:05:00.000Z" }
    - body:
        eventType: DeliveryDelay
        mail: { messageId: m2, destination: [ses-full@example.org] }
        deliveryDelay: { delayType: MailboxFull, timestamp: "2026-03-02T10:00:00.000Z", delayedRecipients: [{ emailAddress: ses-full@example.org }] }
    - body:
        eventType: Bounce
        mail: { messageId: m2, destination: [ses-full@example.org] }
        bounce: { bounceType: Transient, bounceSubType: MailboxFull, bouncedRecipients: [{ emailAddress: ses-full@example.org }] }
    - body:
        eventType: Bounce
        mail: { messageId: m3, destination: [ses-odd@example.org] }
        bounce: { bounceType: Undetermined, bounceSubType: Undetermined, bouncedRecipients: [{ emailAddress: ses-odd@example.org }] }
    - body:
        eventType: Click
        mail: { messageId: m4, destination: [ses-annoyed@example.org] }
        click: { link: "https://shop.example/sale", timestamp: "2026-03-02T10:05:00.000Z" }
    - body:
        eventType: Complaint
        mail: { messageId: m4, destination: [ses-annoyed@example.org] }
        complaint: { complaintFeedbackType: abuse, complainedRecipients: [{ emailAddress: ses-annoyed@example.org }] }
    - body:
        notificationType: Complaint
        mail: { messageId: m5, destination: [ses-silent@example.org] }
        complaint: { complaintSubType: null, complainedRecipients: [{ emailAddress: ses-silent@example.org }] }
    - body:
        notificationType: Complaint
        mail: { messageId: m6, destination: [ses-fine@example.org] }
        complaint: { complaintFeedbackType: not-spam, complainedRecipients: [{ emailAddress: ses-fine@example.org }] }
    - body:
        eventType: Subscription
        mail: { messageId: m7, destination: [ses-left@example.org] }
        subscription:
          newTopicPreferences: { unsubscribeAll: false, topicSubscriptionStatus: [{ topicName: News, subscriptionStatus: OptOut }] }
          oldTopicPreferences: { unsubscribeAll: false, topicSubscriptionStatus: [{ topicName: News, subscriptionStatus: OptIn }] }
    - body:
        eventType: Subscription
        mail: { messageId: m8, destination: [ses-fine@example.org] }
        subscription:
          newTopicPreferences:
            unsubscribeAll: false
            topicSubscriptionStatus: [{ topicName: News, subscriptionStatus: OptIn }, { topicName: Sales, subscriptionStatus: OptOut }]
          oldTopicPreferences:
            unsubscribeAll: false
            topicSubscriptionStatus: [{ topicName: News, subscriptionStatus: OptOut }, { topicName: Sales, subscriptionStatus: OptOut }]
    - body:
        eventType: Subscription
        mail: { messageId: m9, destination: [ses-all@example.org] }
        subscription: { newTopicPreferences: { unsubscribeAll: true, topicSubscriptionStatus: [] } }
    - body:
        eventType: Bounce
        mail: { messageId: m10, destination: [ses-earlier@example.org] }
        bounce: { bounceType: Permanent, bounceSubType: UnsubscribedRecipient, bouncedRecipients: [{ emailAddress: ses-earlier@example.org }] }
  signals:
    - amazon_ses.hard_bounce email=ses-gone@example.org /status=5.1.1
    - amazon_ses.hard_bounce email=ses-named@example.org
    - amazon_ses.delivery email=ses-fine@example.org /messageId=m1
    - amazon_ses.delivery_delay email=ses-full@example.org
    - amazon_ses.soft_bounce email=ses-full@example.org /bounceSubType=MailboxFull
    - amazon_ses.soft_bounce email=ses-odd@example.org
    - amazon_ses.click email=ses-annoyed@example.org /link=https://shop.example/sale
    - amazon_ses.complaint email=ses-annoyed@example.org
    - amazon_ses.complaint email=ses-silent@example.org
    - amazon_ses.feedback email=ses-fine@example.org
    - amazon_ses.subscription email=ses-left@example.org
    - amazon_ses.subscription email=ses-fine@example.org
    - amazon_ses.subscription email=ses-all@example.org
    - amazon_ses.dropped email=ses-earlier@example.org
  suppressed:
    - ses-gone@example.org HardBounce
    - ses-named@example.org HardBounce
    - ses-annoyed@example.org Complaint
    - ses-silent@example.org Complaint
    - ses-left@example.org Unsubscribed
    - ses-all@example.org Unsubscribed
    - ses-earlier@example.org Unsubscribed
mailgun:
  # The signer puts each body in `event-data`, beside its signature.
  requests:
    - body: { id: g1, timestamp: 1772445600.25, event: failed, severity: temporary, reason: generic, recipient: mg-slow@example.org,
              delivery-status: { code: 452, enhanced-code: 4.2.2 } }
    - body: { id: g2, timestamp: 1772474400.25, event: failed, severity: permanent, reason: old, recipient: mg-slow@example.org,
              delivery-status: { code: 602, message: Too old } }
    - body: { id: g3, timestamp: 1772445600.25, event: failed, severity: permanent, reason: bounce, recipient: mg-gone@example.org,
              delivery-status: { code: 550, message: No such mailbox } }
    - body: { id: g4, timestamp: 1772445600.25, event: failed, severity: permanent, reason: generic, recipient: mg-unknown@example.org,
              delivery-status: { code: 550, enhanced-code: 5.1.1, bounce-type: hard } }
    - body: { id: g5, timestamp: 1772445600.25, event: failed, severity: permanent, reason: bounce, recipient: mg-full@example.org,
              delivery-status: { code: 552, enhanced-code: 5.2.2 } }
    - body: { id: g6, timestamp: 1772445600.25, event: failed, severity: permanent, reason: bounce, recipient: mg-soft@example.org,
              delivery-status: { code: 550, bounce-type: soft } }
    - body: { id: g7, timestamp: 1772445600.25, event: failed, severity: permanent, reason: espblock, recipient: mg-blocked@example.org,
              delivery-status: { code: 554, enhanced-code: 5.7.1 } }
    - body: { id: g8, timestamp: 1772445600.25, event: failed, severity: permanent, reason: suppress-unsubscribe,
              recipient: mg-earlier@example.org, delivery-status: { code: 606 } }
    - body: { id: g9, timestamp: 1772445600.25, event: delivered, recipient: mg-annoyed@example.org, delivery-status: { code: 250 } }
    - body: { id: g10, timestamp: 1772445700.25, event: complained, recipient: mg-annoyed@example.org }
    - body: { id: g11, timestamp: 1772445700.25, event: clicked, recipient: mg-left@example.org, url: "https://shop.example/sale" }
    - body: { id: g12, timestamp: 1772445800.25, event: unsubscribed, recipient: mg-left@example.org, tags: [news] }
    - body: { id: g13, timestamp: 1772445800.25, event: rejected, message: { headers: { to: "Bo <mg-refused@example.org>" } } }
  signals:
    - mailgun.temporary_fail email=mg-slow@example.org
    - mailgun.permanent_fail email=mg-slow@example.org /reason=old
    - mailgun.permanent_fail email=mg-gone@example.org
    - mailgun.permanent_fail email=mg-unknown@example.org
    - mailgun.permanent_fail email=mg-full@example.org
    - mailgun.permanent_fail email=mg-soft@example.org
    - mailgun.permanent_fail email=mg-blocked@example.org
    - mailgun.permanent_fail email=mg-earlier@example.org
    - mailgun.delivered email=mg-annoyed@example.org
    - mailgun.complained email=mg-annoyed@example.org
    - mailgun.clicked email=mg-left@example.org
    - mailgun.unsubscribed email=mg-left@example.org
    - mailgun.rejected email=mg-refused@example.org
  suppressed:
    - mg-gone@example.org HardBounce
    - mg-unknown@example.org HardBounce
    - mg-earlier@example.org Unsubscribed
    - mg-annoyed@example.org Complaint
    - mg-left@example.org Unsubscribed
postmark:
  requests:
    - body: { RecordType: Bounce, ID: 4323372036854775807, Type: HardBounce, TypeCode: 1, Email: pm-gone@example.org, Inactive: true,
              BouncedAt: "2026-03-02T10:00:00.9070259Z", Details: 550 No such user, Content: The whole message }
    - body: { RecordType: SubscriptionChange, Recipient: pm-gone@example.org, SuppressSending: true, SuppressionReason: HardBounce,
              Origin: Recipient, ChangedAt: "2026-03-02T10:00:01Z" }
    - body: { RecordType: Bounce, ID: 2, Type: SoftBounce, Email: pm-full@example.org, Inactive: false, BouncedAt: "2026-03-02T10:00:00Z" }
    - body: { RecordType: Bounce, ID: 3, Type: Transient, Email: pm-slow@example.org, Inactive: false, BouncedAt: "2026-03-02T10:00:00Z" }
    - body: { RecordType: Bounce, ID: 4, Type: AutoResponder, Email: pm-away@example.org, Inactive: false, BouncedAt: "2026-03-02T10:00:00Z" }
    - body: { RecordType: Delivery, MessageID: p5, Recipient: pm-annoyed@example.org, DeliveredAt: "2026-03-02T05:00:00-05:00" }
    - body: { RecordType: Open, MessageID: p5, Recipient: pm-annoyed@example.org, FirstOpen: true, ReceivedAt: "2026-03-02T10:05:00Z" }
    - body: { RecordType: Open, MessageID: p5, Recipient: pm-annoyed@example.org, FirstOpen: false, ReceivedAt: "2026-03-02T10:06:00Z" }
    - body: { RecordType: SpamComplaint, ID: 5, Type: SpamComplaint, Email: pm-annoyed@example.org, BouncedAt: "2026-03-02T10:07:00Z" }
    - body: { RecordType: SubscriptionChange, Recipient: pm-left@example.org, SuppressSending: true, SuppressionReason: ManualSuppression,
              Origin: Recipient, ChangedAt: "2026-03-02T10:00:00Z" }
    - body: { RecordType: SubscriptionChange, Recipient: pm-back@example.org, SuppressSending: false, SuppressionReason: null,
              Origin: Customer, ChangedAt: "2026-03-02T10:00:00Z" }
    - body: { From: pm-writer@example.org, To: inbox@example.com, TextBody: An inbound message }
  signals:
    - postmark.hard_bounce email=pm-gone@example.org
    - postmark.subscription_change email=pm-gone@example.org
    - postmark.soft_bounce email=pm-full@example.org
    - postmark.soft_bounce email=pm-slow@example.org
    - postmark.other_bounce email=pm-away@example.org /Type=AutoResponder
    - postmark.delivery email=pm-annoyed@example.org
    - postmark.open email=pm-annoyed@example.org /FirstOpen=true
    - postmark.open email=pm-annoyed@example.org /FirstOpen=false
    - postmark.spam_complaint email=pm-annoyed@example.org
    - postmark.subscription_change email=pm-left@example.org
    - postmark.subscription_change email=pm-back@example.org
  suppressed:
    - pm-gone@example.org HardBounce
    - pm-annoyed@example.org Complaint
    - pm-left@example.org Unsubscribed
