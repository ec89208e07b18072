integration: zendesk
only: incoming
credentials:
  webhook_secret: { file: zendesk-webhook }
