# Accepts two kinds of request:
# - An app's webhooks, which have only IDs. A contact becomes the customer `hubspot_id`, and any other record
#   `hubspot_record`. Subscribe to changes of the contact property `email` to link contacts to their addresses.
# - A workflow's webhook, which the path below the hook's URL names.
verify:
  by: hmac-sha256
  given: headers["x-hubspot-signature-v3"]
  time: headers["x-hubspot-request-timestamp"]
  over: method + url + raw + time
each: body
type:
  # Generic subscriptions say `object` and give the kind of record as a number.
  - >-
    "hubspot." + item.subscriptionType.replace(
      "object.", {"0-1": "contact.", "0-2": "company.", "0-3": "deal.", "0-5": "ticket."}[
        has(item.fromObjectTypeId) ? item.fromObjectTypeId : item.objectTypeId])
  - '"hubspot." + item.subscriptionType'
  - '"hubspot.workflow." + (path == "" ? "triggered" : path)'
# eventId alone is not unique.
id:
  - item.subscriptionId
  - item.eventId
  - item.occurredAt
  - >-
    has(item.objectId) ? item.objectId
      : has(item.toObjectId) ? string(item.fromObjectId) + ":" + string(item.toObjectId) : 0
customer:
  hubspot_id:
    - 'item.subscriptionType.startsWith("contact.") || item.objectTypeId == "0-1" ? item.objectId : null'
    - 'item.subscriptionType.startsWith("contact.") || item.fromObjectTypeId == "0-1" ? item.fromObjectId : null'
    - 'item.associationType.endsWith("_TO_CONTACT") || item.toObjectTypeId == "0-1" ? item.toObjectId : null'
    - 'item.subscriptionType == "contact.merge" ? item.primaryObjectId : null'
    - item.vid
    - item.contact_id
  hubspot_record:
    - 'item.objectTypeId == "0-1" || !has(item.subscriptionType) ? null : item.objectTypeId + ":" + string(item.objectId)'
    - >-
      has(item.objectTypeId) || item.subscriptionType.startsWith("contact.") ? null
        : {"company": "0-2", "deal": "0-3", "ticket": "0-5"}[item.subscriptionType.split(".")[0]] + ":" + string(item.objectId)
    # An association between two records of which neither is a contact.
    - 'item.fromObjectTypeId == "0-1" || item.toObjectTypeId == "0-1" ? null : item.fromObjectTypeId + ":" + string(item.fromObjectId)'
    - >-
      item.associationType.contains("CONTACT") ? null
        : {"company": "0-2", "deal": "0-3", "ticket": "0-5"}[item.subscriptionType.split(".")[0]] + ":" + string(item.fromObjectId)
  email:
    - >-
      item.propertyName == "email" && (item.subscriptionType.startsWith("contact.") || item.objectTypeId == "0-1")
        ? item.propertyValue : null
    - 'has(item.vid) || item.objectTypeId == "0-1" ? item.properties.email.value : null'
    - item.email
time: item.occurredAt
omit: [attemptNumber]
# The attribute stores the address even if no journey uses the signal, so that a later opt-out can find it.
attributes:
  email:
    - >-
      item.propertyName == "email" && (item.subscriptionType.startsWith("contact.") || item.objectTypeId == "0-1")
        ? item.propertyValue : null
    - 'has(item.vid) || item.objectTypeId == "0-1" ? item.properties.email.value : null'
    - item.email
suppress:
  - channel: email
    reason:
      - 'item.subscriptionType == "contact.privacyDeletion" ? "deleted" : null'
      # The suffix is the ID of one subscription type. `unsubscribed` is a custom property that a workflow can set.
      - >-
        (item.subscriptionType.startsWith("contact.") || item.objectTypeId == "0-1")
          && item.propertyValue in [true, "true", "True", "TRUE"]
          && item.propertyName.matches("^(hs_email_optout(_[0-9]+)?|unsubscribed)$")
          ? "unsubscribed" : null
      - 'item.propertyName == "hs_email_bad_address" && item.propertyValue in [true, "true"] ? "hard_bounce" : null'
      # A full mailbox or a refused message does not mean that the address is invalid.
      - >-
        item.propertyName in ["hs_email_hard_bounce_reason_enum", "hs_email_hard_bounce_reason"]
          && item.propertyValue != null
          && !(item.propertyValue.upperAscii().replace(" ", "_") in ["", "MAILBOX_FULL", "CONTENT", "SPAM", "POLICY"])
          ? "hard_bounce" : null
      # A workflow's webhook can carry the contact's properties.
      - 'item.hs_email_optout in [true, "true"] || item.properties.hs_email_optout.value in [true, "true"] ? "unsubscribed" : null'
# HubSpot reports an association in both directions. A label has its own events, which neither add nor remove the contact.
link:
  - record: deal
    shared: true
    id:
      - >-
        has(item.associationCategory) && item.associationCategory != "HUBSPOT_DEFINED" ? null
          : item.associationType == "DEAL_TO_CONTACT" || (item.fromObjectTypeId == "0-3" && item.toObjectTypeId == "0-1") ? item.fromObjectId : null
      - >-
        has(item.associationCategory) && item.associationCategory != "HUBSPOT_DEFINED" ? null
          : item.associationType == "CONTACT_TO_DEAL" || (item.fromObjectTypeId == "0-1" && item.toObjectTypeId == "0-3") ? item.toObjectId : null
    removed: item.associationRemoved
  - record: ticket
    shared: true
    id:
      - >-
        has(item.associationCategory) && item.associationCategory != "HUBSPOT_DEFINED" ? null
          : item.associationType == "TICKET_TO_CONTACT" || (item.fromObjectTypeId == "0-5" && item.toObjectTypeId == "0-1") ? item.fromObjectId : null
      - >-
        has(item.associationCategory) && item.associationCategory != "HUBSPOT_DEFINED" ? null
          : item.associationType == "CONTACT_TO_TICKET" || (item.fromObjectTypeId == "0-1" && item.toObjectTypeId == "0-5") ? item.toObjectId : null
    removed: item.associationRemoved
# A deal or ticket stays a customer of its own, and its contacts get a copy of its events.
about:
  - record: deal
    id: 'item.subscriptionType.startsWith("deal.") || item.objectTypeId == "0-3" ? item.objectId : null'
    copy_as: '"hubspot.contact.deal." + item.subscriptionType.split(".")[1]'
  - record: ticket
    id: 'item.subscriptionType.startsWith("ticket.") || item.objectTypeId == "0-5" ? item.objectId : null'
    copy_as: '"hubspot.contact.ticket." + item.subscriptionType.split(".")[1]'
  - { record: deal, id: [item.deal_id, 'item.objectTypeId == "0-3" && !has(item.subscriptionType) ? item.objectId : null'] }
  - { record: ticket, id: [item.ticket_id, 'item.objectTypeId == "0-5" && !has(item.subscriptionType) ? item.objectId : null'] }
# A merge gives the primary contact a new ID.
person:
  identifier: hubspot_id
  protect_addresses:
    # If protect_addresses is set: - ${protect_addresses}
    - true # The default for new integrations.
  same: [item.primaryObjectId, item.newObjectId]
  duplicates: item.mergedObjectIds
profile:
  enabled:
    # If profiles is set: - ${profiles}
    - false
  set:
    first_name:
      - >-
        item.propertyName == "firstname" && (item.subscriptionType.startsWith("contact.") || item.objectTypeId == "0-1")
          ? item.propertyValue : null
      - 'has(item.vid) || item.objectTypeId == "0-1" ? item.properties.firstname.value : null'
      - item.firstname
    last_name:
      - >-
        item.propertyName == "lastname" && (item.subscriptionType.startsWith("contact.") || item.objectTypeId == "0-1")
          ? item.propertyValue : null
      - 'has(item.vid) || item.objectTypeId == "0-1" ? item.properties.lastname.value : null'
      - item.lastname
