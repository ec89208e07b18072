auth:
  header: { name: Authorization, scheme: Bearer }
# 423 means that the record is locked for two seconds, and 477 that the account is being moved to another data centre.
retry: status in [408, 423, 477] || status >= 500
retry_after: 'status == 423 ? 2 : 0'
busy: status == 477
error: body.message
operations:
  update:
    description: Update a record
    inputs:
      record: The object type, such as contacts or deals
      id: The record's ID, or its value of `id_property`
      id_property: { optional: true, description: "A unique property to find the record by, such as email" }
      fields: { type: map, description: The new values by internal property name }
    method: PATCH
    path: /crm/v3/objects/{{ record }}/{{ id }}
    query: { idProperty: "{{ id_property }}" }
    json: { properties: "{{ fields }}" }
    result: '{"id": body.id}'
    order_by: [record, id]
  create:
    description: Create a record. The result has its `id`.
    inputs:
      record: The object type, such as contacts or deals
      fields: { type: map, description: The values by internal property name }
    path: /crm/v3/objects/{{ record }}
    json: { properties: "{{ fields }}" }
    result: '{"id": body.id}'
  get:
    description: Read properties of a record
    inputs:
      record: The object type, such as contacts or deals
      id: The record's ID, or its value of `id_property`
      id_property: { optional: true, description: "A unique property to find the record by, such as email" }
      fields: { type: list, description: The internal names of the properties }
    method: GET
    path: /crm/v3/objects/{{ record }}/{{ id }}
    query: { idProperty: "{{ id_property }}", properties: '{{ fields.join(",") }}' }
    result: body.properties
    order_by: [record, id]
