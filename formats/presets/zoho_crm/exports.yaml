customers:
  identifier: zoho_crm_id
  headings: [Record Id, Contact Id, Lead Id, Id]
  export_prefix: zcrm_
  digits: [16, 19]
  recognised_by: [Contact Owner Id, Lead Owner Id, Unsubscribed Mode]
