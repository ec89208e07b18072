customers:
  identifier: zendesk_id
  headings: [id, User ID]
  recognised_by: [ticket_restriction, only_private_comments, restricted_agent, shared_agent]
