- type: hubspot.contact.creation
  title: Contact created
  fields: [objectId]
  customer: [hubspot_id]
- type: hubspot.contact.deletion
  title: Contact deleted
  fields: [objectId]
  customer: [hubspot_id]
- type: hubspot.contact.propertyChange
  title: Contact property changed
  fields: [objectId, propertyName, propertyValue]
  customer: [hubspot_id, email]
- type: hubspot.deal.creation
  title: Deal created
  fields: [objectId]
  customer: [hubspot_record]
- type: hubspot.deal.propertyChange
  title: Deal property changed
  fields: [objectId, propertyName, propertyValue]
  customer: [hubspot_record]
- type: hubspot.ticket.propertyChange
  title: Ticket property changed
  fields: [objectId, propertyName, propertyValue]
  customer: [hubspot_record]
- type: hubspot.contact.privacyDeletion
  title: Contact permanently deleted
  fields: [objectId]
  customer: [hubspot_id]
- type: hubspot.contact.deal.propertyChange
  title: Contact's deal changed
  fields: [objectId, propertyName, propertyValue]
  customer: [hubspot_id]
  means:
    deal.won:
      # The stages of a custom pipeline have numeric IDs, so only `hs_is_closed_won` shows that one of its deals was won.
      where: >-
        (signal.data.propertyName == "dealstage" && signal.data.propertyValue == "closedwon")
        || (signal.data.propertyName == "hs_is_closed_won" && signal.data.propertyValue in [true, "true"])
      deal: string(signal.data.objectId)
- type: hubspot.contact.deal.creation
  title: Contact's deal created
  fields: [objectId]
  customer: [hubspot_id]
- type: hubspot.contact.ticket.propertyChange
  title: Contact's ticket changed
  fields: [objectId, propertyName, propertyValue]
  customer: [hubspot_id]
  means:
    ticket.solved:
      # Stage 4 is Closed in the default pipeline. A ticket in any pipeline gets `closed_date` when it is closed.
      where: >-
        (signal.data.propertyName == "hs_pipeline_stage" && string(signal.data.propertyValue) == "4")
        || (signal.data.propertyName == "closed_date" && has(signal.data.propertyValue) && string(signal.data.propertyValue) != "")
      ticket: string(signal.data.objectId)
- type: hubspot.deal.associationChange
  title: Deal's contact added or removed
  fields: [fromObjectId, toObjectId, associationRemoved]
  customer: [hubspot_id]
- type: hubspot.workflow.triggered
  title: Workflow triggered
  fields: []
  customer: [hubspot_id, email]
- type: hubspot.contact.merge
  title: Contacts merged
  fields: [primaryObjectId, newObjectId]
  customer: [hubspot_id]
