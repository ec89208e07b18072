# Each story is sent in every order. `%` stands for a number that is different each time.
# Afterwards, the identifiers in `one` are one customer, those in `apart` are not, and email goes to new%@example.org.
- preset: hubspot
  one: [hubspot_id=%1, hubspot_id=%2, hubspot_id=%3]
  events:
    - { subscriptionType: contact.propertyChange, occurredAt: 1772445601000, objectId: "%1", propertyName: email, propertyValue: new%@example.org }
    - { subscriptionType: contact.propertyChange, occurredAt: 1772445602000, objectId: "%2", propertyName: email, propertyValue: old%@example.org }
    - { subscriptionType: contact.merge, occurredAt: 1772445603000, objectId: "%1", primaryObjectId: "%1", mergedObjectIds: ["%2"], newObjectId: "%3" }
- preset: hubspot
  one: [hubspot_id=%1, hubspot_id=%2, hubspot_id=%3, email=old%@example.org]
  events:
    - { subscriptionType: contact.propertyChange, occurredAt: 1772445601000, objectId: "%1", propertyName: email, propertyValue: old%@example.org }
    - { subscriptionType: object.merge, objectTypeId: 0-1, occurredAt: 1772445602000, objectId: "%3", primaryObjectId: "%1", mergedObjectIds: ["%1", "%2"], newObjectId: "%3" }
    - { subscriptionType: contact.propertyChange, occurredAt: 1772445603000, objectId: "%3", propertyName: email, propertyValue: new%@example.org }
- preset: stripe
  one: [stripe_id=cus_%, email=old%@example.org, email=new%@example.org]
  events:
    - { id: a%, type: customer.created, created: 1772445601, data: { object: { object: customer, id: cus_%, email: old%@example.org } } }
    - { id: b%, type: customer.updated, created: 1772445603,
        data: { object: { object: customer, id: cus_%, email: new%@example.org }, previous_attributes: { email: old%@example.org } } }
    - { id: c%, type: invoice.payment_failed, created: 1772445604,
        data: { object: { object: invoice, id: in_%, customer: cus_%, customer_email: old%@example.org, status_transitions: { finalized_at: 1772445602 } } } }
# The address changes within the second in which the customer was created.
- preset: stripe
  one: [stripe_id=cus_%, email=old%@example.org, email=new%@example.org]
  events:
    - { id: a%, type: customer.created, created: 1772445601, data: { object: { object: customer, id: cus_%, email: old%@example.org } } }
    - { id: b%, type: customer.updated, created: 1772445601,
        data: { object: { object: customer, id: cus_%, email: new%@example.org }, previous_attributes: { email: old%@example.org } } }
# An account that sends only invoices.
- preset: stripe
  one: [stripe_id=cus_%, email=old%@example.org]
  events:
    - { id: a%, type: invoice.paid, created: 1772445609, data: { object: { object: invoice, customer: cus_%, customer_email: old%@example.org, created: 1772445601 } } }
    - { id: b%, type: invoice.paid, created: 1772445605, data: { object: { object: invoice, customer: cus_%, customer_email: new%@example.org, created: 1772445602 } } }
- preset: shopify
  one: [shopify_id=%1, shopify_id=%2, email=old%@example.org]
  events:
    - { topic: customers/create, at: "2026-03-02T10:00:01Z", id: "%1", email: new%@example.org }
    - { topic: customers/create, at: "2026-03-02T10:00:02Z", id: "%2", email: old%@example.org }
    - { topic: customers/merge, at: "2026-03-02T10:00:03Z", status: completed,
        admin_graphql_api_customer_kept_id: "gid://shopify/Customer/%1", admin_graphql_api_customer_deleted_id: "gid://shopify/Customer/%2" }
- preset: shopify
  one: [shopify_id=%1]
  apart: [shopify_id=%2]
  events:
    - { topic: customers/create, id: "%1", email: new%@example.org }
    - { topic: customers/merge, status: failed,
        admin_graphql_api_customer_kept_id: "gid://shopify/Customer/%1", admin_graphql_api_customer_deleted_id: "gid://shopify/Customer/%2" }
- preset: zoho_crm
  one: [zoho_crm_id=%1, zoho_crm_id=%2, email=old%@example.org]
  events:
    - { module: Leads, operation: update, ids: ["%1"], server_time: 1772445601000, affected_values: [{ record_id: "%1", values: { Email: old%@example.org } }] }
    - { event: contact.created, id: "%2", contact_id: "%2", lead_id: "%1", email: old%@example.org, modified_time: "2026-03-02T10:00:02Z" }
    - { module: Contacts, operation: update, ids: ["%2"], server_time: 1772445603000, affected_values: [{ record_id: "%2", values: { Email: new%@example.org } }] }
- preset: zoho_crm
  one: [zoho_crm_id=%2, zoho_crm_id=%1]
  events:
    - { event: lead.created, module: Leads, id: "%1", email: new%@example.org }
    - { module: Leads, operation: update, ids: ["%1"], server_time: 1772445601000, affected_values: null }
    - { event: lead.converted, id: "%1", contact_id: "%2" }
- preset: zendesk
  one: [zendesk_id=%1, zendesk_id=%2]
  events:
    - { type: "zen:event-type:user.created", time: "2026-03-02T10:00:01Z", detail: { id: "%1", email: old%@example.org } }
    - { type: "zen:event-type:user.merged", time: "2026-03-02T10:00:02Z", detail: { id: "%1" }, event: { user: { id: "%2" } } }
    - { type: "zen:event-type:user.identity_created", time: "2026-03-02T10:00:03Z", detail: { id: "%2", email: new%@example.org } }
- preset: zoho_books
  one: [zoho_books_id=%, email=old%@example.org]
  events:
    - { invoice: { status: sent, customer_id: "%", email: old%@example.org, created_time: "2026-03-02T10:00:01Z", last_modified_time: "2026-03-02T10:00:03Z" } }
    - { contact: { status: active, contact_id: "%", email: new%@example.org, last_modified_time: "2026-03-02T10:00:02Z" } }
- preset: zoho_desk
  one: [zoho_desk_id=%, email=old%@example.org]
  events:
    - { eventType: Ticket_Add, eventTime: "1772445601000", payload: { id: "%9", contactId: "%", contact: { email: old%@example.org } } }
    - { eventType: Contact_Update, eventTime: "1772445602000", payload: { id: "%", email: new%@example.org } }
# A return to an earlier address, seen only in invoices.
- preset: stripe
  one: [stripe_id=cus_%, email=old%@example.org]
  events:
    - { id: a%, type: invoice.paid, created: 1772445609, data: { object: { object: invoice, customer: cus_%, customer_email: new%@example.org, created: 1772445601 } } }
    - { id: b%, type: invoice.paid, created: 1772445609, data: { object: { object: invoice, customer: cus_%, customer_email: old%@example.org, created: 1772445602 } } }
    - { id: c%, type: invoice.paid, created: 1772445609, data: { object: { object: invoice, customer: cus_%, customer_email: new%@example.org, created: 1772445603 } } }
# A deal changes after its contact, but still has the old address.
- preset: zoho_crm
  one: [zoho_crm_id=%1]
  events:
    - { event: contact.updated, id: "%1", contact_id: "%1", email: new%@example.org, modified_time: "2026-03-02T10:00:01Z" }
    - { event: deal.won, id: "%9", contact_id: "%1", email: old%@example.org, modified_time: "2026-03-02T10:00:02Z" }
# Several stale deals, which may all arrive before their contact.
- preset: zoho_crm
  one: [zoho_crm_id=%1]
  events:
    - { event: deal.won, id: "%8", contact_id: "%1", email: older%@example.org }
    - { event: deal.won, id: "%9", contact_id: "%1", email: old%@example.org }
    - { event: contact.updated, id: "%1", contact_id: "%1", email: new%@example.org, modified_time: "2026-03-02T10:00:01Z" }
# A conversion joins a lead and a contact, even after their shared address has caused a conflict.
- preset: zoho_crm
  one: [zoho_crm_id=%2, zoho_crm_id=%1, email=new%@example.org]
  events:
    - { event: lead.created, module: Leads, id: "%1", email: new%@example.org }
    - { event: deal.won, id: "%9", contact_id: "%2", email: new%@example.org }
    - { event: lead.converted, id: "%1", contact_id: "%2" }
