- type: zoho_desk.ticket.add
  title: Ticket created
  fields: [id, ticketNumber, subject, status, statusType, priority]
  customer: [email, zoho_desk_id]
- type: zoho_desk.ticket.update
  title: Ticket updated
  fields: [id, ticketNumber, subject, status, prevState.status, statusType, priority]
  customer: [email, zoho_desk_id]
  means:
    ticket.solved:
      # Only the previous state, if the webhook includes it, tells closing a ticket from editing a closed one.
      where: >-
        (has(signal.data.statusType) ? signal.data.statusType : signal.data.status) == "Closed"
        && (!has(signal.data.prevState.status) || signal.data.prevState.status != signal.data.status)
      ticket: string(signal.data.id)
      subject: signal.data.subject
- type: zoho_desk.contact.add
  title: Contact created
  fields: [id, firstName, lastName]
  customer: [email, zoho_desk_id]
- type: zoho_desk.contact.update
  title: Contact updated
  fields: [id, firstName, lastName]
  customer: [email, zoho_desk_id]
- type: zoho_desk.ticket.thread.add
  title: Reply sent or received
  fields: [ticketId, direction, channel, summary]
  customer: [email, zoho_desk_id]
- type: zoho_desk.ticket.comment.add
  title: Comment added
  fields: [ticketId, isPublic, commenter.type, content]
  customer: [email, zoho_desk_id]
