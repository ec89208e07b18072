# HubSpot never calls the column `ID`, but other CRMs that have a lifecycle stage do.
customers:
  identifier: hubspot_id
  headings: [Record ID, Record ID - Contact, Contact ID, hs_object_id, vid]
  digits: [1, 15]
  recognised_by: [Lifecycle Stage, Unsubscribed from all email, Marketing contact status, hs_object_id]
