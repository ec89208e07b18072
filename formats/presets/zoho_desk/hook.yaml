# The token proves that Zoho Desk sent the request for your organisation. It does not cover the body.
verify:
  by: jwt
  given: headers["x-zdesk-jwt"]
  jwks: https://desk.${domain}/.well-known/jwks.json
  claims:
    iss: "orgId:${org_id}"
    # If webhook_id is set: aud: "webhookId:${webhook_id}"
each: body
where: item.eventType.startsWith("Ticket_") || item.eventType.startsWith("Contact_")
type: '"zoho_desk." + item.eventType.lowerAscii().replace("_", ".")'
id: [item.payload.id, item.eventTime]
customer:
  # A ticket has its own reply address, which need not be its contact's.
  email:
    - item.payload.contact.email
    - 'has(item.payload.contactId) && item.payload.contactId != null ? null : item.payload.email'
  zoho_desk_id: [item.payload.contactId, 'item.eventType.startsWith("Contact_") ? item.payload.id : null']
time: item.eventTime
data: item.payload
# A long message would make the whole signal too large.
omit: [content]
add:
  content: 'item.payload.content != null && size(item.payload.content) <= 16000 ? item.payload.content : null'
  prevState: item.prevState
# Replies, comments and attachments name only their ticket.
link:
  - { record: ticket, id: 'item.eventType in ["Ticket_Add", "Ticket_Update"] ? item.payload.id : null' }
about:
  - { record: ticket, id: [item.payload.ticketId, 'item.eventType == "Ticket_Delete" ? item.payload.id : null'] }
person:
  identifier: zoho_desk_id
  protect_addresses:
    # If protect_addresses is set: - ${protect_addresses}
    - true # The default for new integrations.
  copied: item.eventType.startsWith("Ticket_")
profile:
  enabled:
    # If profiles is set: - ${profiles}
    - false
  set:
    first_name: 'item.eventType == "Contact_Update" ? item.payload.firstName : null'
    last_name: 'item.eventType == "Contact_Update" ? item.payload.lastName : null'
  # Zoho Desk makes up a new contact's name from their first email.
  fill:
    first_name: [item.payload.contact.firstName, 'item.eventType == "Contact_Add" ? item.payload.firstName : null']
    last_name: [item.payload.contact.lastName, 'item.eventType == "Contact_Add" ? item.payload.lastName : null']
