- type: zendesk.ticket.created
  title: Ticket created
  fields: [detail.id, detail.subject, detail.status]
  customer: [zendesk_id]
- type: zendesk.ticket.comment_added
  title: Comment added
  fields: [detail.id, detail.subject, detail.status]
  customer: [zendesk_id]
- type: zendesk.ticket.status_changed
  title: Ticket status changed
  fields: [detail.id, detail.status, event.current, event.previous]
  customer: [zendesk_id]
  means:
    ticket.solved:
      where: signal.data.event.current in ["SOLVED", "solved"]
      ticket: string(signal.data.detail.id)
      subject: signal.data.detail.subject
- type: zendesk.user.created
  title: User created
  fields: [detail.id, detail.email]
  customer: [email, zendesk_id]
