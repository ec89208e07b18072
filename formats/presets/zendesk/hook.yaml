# Accepts two kinds of request:
# - Zendesk's ticket and user events. Ticket events have no address, so link `email` and `zendesk_id`.
# - A trigger's JSON with `type` (such as ticket.solved), `email` and any other fields.
verify:
  by: hmac-sha256
  given: headers["x-zendesk-webhook-signature"]
  over: headers["x-zendesk-webhook-signature-timestamp"] + raw
type: '"zendesk." + body.type.replace("zen:event-type:", "")'
id: 'has(body.zendesk_event_version) ? body.id : headers["x-zendesk-webhook-invocation-id"]'
customer:
  email: [body.email, 'body.type.startsWith("zen:event-type:user.") ? body.detail.email : null']
  zendesk_id: [body.detail.requester_id, 'body.type.startsWith("zen:event-type:user.") ? body.detail.id : null']
time: body.time
rank: 'body.type.endsWith(".created") ? 0 : body.type.matches("[.](soft_|permanently_)?deleted$") ? 2 : 1'
person:
  identifier: zendesk_id
  protect_addresses:
    # If protect_addresses is set: - ${protect_addresses}
    - true # The default for new integrations.
  same: 'body.type.endsWith("user.merged") ? [body.detail.id, body.event.user.id] : null'
  copied: '!body.type.matches("user[.](created|identity_)")'
profile:
  enabled:
    # If profiles is set: - ${profiles}
    - false
  set:
    name: 'body.type == "zen:event-type:user.name_changed" ? body.event.current : null'
