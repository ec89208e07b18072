# No heading is particular to this export, so an import always asks.
customers:
  identifier: zoho_desk_id
  headings: [ID, Contact ID]
