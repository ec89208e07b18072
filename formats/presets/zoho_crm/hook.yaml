# Accepts two kinds of request:
# - A workflow's webhook, with the secret in the header X-Webhook-Token. Its JSON or form has `event` (such as deal.won),
#   `id`, `email` or `contact_id`, optionally `modified_time` and `occurred_at`, and any other fields.
# - A notification of the Notification API, with the secret as its `token`. It has the IDs of records and, on request,
#   the values that changed.
verify:
  by: equals
  given: ['headers["x-webhook-token"]', body.token]
# A change of a deal's contact is an event of its own. If the contact was removed, it belongs to the deal.
each: >-
  has(body.ids)
    ? body.ids.map(id, {"id": id, "module": body.module, "operation": body.operation, "server_time": body.server_time})
      + (body.module == "Deals" && has(body.affected_values) && body.affected_values != null ? body.affected_values : [])
        .map(v, has(v.values.Contact_Name), has(v.values.Contact_Name.id)
          ? {"id": v.record_id, "event": "deal.contact_changed", "contact_id": v.values.Contact_Name.id, "server_time": body.server_time}
          : {"id": v.record_id, "event": "deal.contact_removed", "module": "Deals", "server_time": body.server_time})
    : body
type:
  - '"zoho_crm." + item.event'
  - '"zoho_crm." + item.module.lowerAscii() + "." + item.operation'
id: [item.id, "has(item.server_time) ? item.server_time : item.modified_time"]
customer:
  email:
    - item.email
    # In other modules, such as Cases, this field belongs to the record and not to its contact.
    - 'has(item.contact_id) && has(item.module) && !(item.module in ["Contacts", "Leads"]) ? null : item.Email'
  zoho_crm_id: [item.contact_id, 'item.module in ["Contacts", "Leads"] ? item.id : null']
  zoho_crm_record: 'has(item.server_time) && !(item.module in ["Contacts", "Leads"]) ? item.id : null'
# `modified_time` does not date the event, because a scheduled rule can run months after the record's last change.
time:
  - item.server_time
  - >-
    item.occurred_at != null && string(item.occurred_at).matches("^[0-9]{4}-[0-9-]{5}[T ][0-9:.]+(Z|[+-][0-9:]+)$")
      ? item.occurred_at : null
omit: [token]
suppress:
  - channel: email
    address: [item.email, item.Email, 'body.affected_values.filter(v, v.record_id == item.id)[0].values.Email']
    reason:
      - >-
        ["Email_Opt_Out", "email_opt_out", "Email Opt Out"].exists(name,
          item[name] != null && string(item[name]).trim().lowerAscii() in ["true", "yes", "1"])
          ? "unsubscribed" : null
      - 'item.Unsubscribed_Mode in [null, "", "null", "-None-"] ? null : "unsubscribed"'
      - >-
        body.affected_values != null
          && body.affected_values.exists(v, v.record_id == item.id && v.values.Email_Opt_Out in [true, "true"])
          ? "unsubscribed" : null
add:
  values: 'body.affected_values == null ? null : body.affected_values.filter(v, v.record_id == item.id)[0].values'
# A deal's events also reach the contact that an earlier or later event names.
link:
  - { record: deal, id: 'item.event.startsWith("deal.") ? item.id : null' }
about:
  - { record: deal, id: 'item.event.startsWith("deal.") ? item.id : null' }
  - record: deal
    id: 'item.module == "Deals" && has(item.operation) ? item.id : null'
    copy_as: '"zoho_crm.contact.deal." + item.operation'
# A converted lead gets a new ID. Only an event with both IDs connects them, because colleagues can share an address.
person:
  identifier: zoho_crm_id
  protect_addresses:
    # If protect_addresses is set: - ${protect_addresses}
    - true # The default for new integrations.
  lead: >-
    (item.module == "Leads" || item.event.startsWith("lead."))
      && (!has(item.contact_id) || item.contact_id in [null, ""] || item.contact_id == item.id)
  same:
    - 'item.event.matches("^(lead|contact)[.]") && item.lead_id != null && string(item.lead_id).matches("^[A-Za-z0-9_]+$") ? item.lead_id : null'
    - 'item.module == "Leads" || item.event == "lead.converted" ? item.id : null'
    - item.Converted_Contact.id
    - 'body.affected_values == null ? null : body.affected_values.filter(v, v.record_id == item.id)[0].values.Converted_Contact.id'
  email: 'item.module in ["Contacts", "Leads"] && body.affected_values != null ? body.affected_values.filter(v, v.record_id == item.id)[0].values.Email : null'
  copied: item.event.startsWith("deal.")
  as_of: ['item.event.startsWith("deal.") ? 0 : null', item.modified_time, item.Modified_Time]
profile:
  enabled:
    # If profiles is set: - ${profiles}
    - false
  set:
    first_name:
      - >-
        item.module in ["Contacts", "Leads"] || item.event.matches("^(contact|lead)[.]")
          ? (has(item.first_name) ? item.first_name : item.First_Name) : null
      - >-
        item.module in ["Contacts", "Leads"] && body.affected_values != null
          ? body.affected_values.filter(v, v.record_id == item.id)[0].values.First_Name : null
    last_name:
      - >-
        item.module in ["Contacts", "Leads"] || item.event.matches("^(contact|lead)[.]")
          ? (has(item.last_name) ? item.last_name : item.Last_Name) : null
      - >-
        item.module in ["Contacts", "Leads"] && body.affected_values != null
          ? body.affected_values.filter(v, v.record_id == item.id)[0].values.Last_Name : null
  # A deal has only a copy of its contact's name.
  fill:
    first_name: item.first_name
    last_name: item.last_name
