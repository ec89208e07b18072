integration: zoho_crm
credentials:
  client_secret: { file: zoho-client }
  refresh_token: { file: zoho-refresh }
  webhook_secret: { file: crm-webhook }
settings:
  client_id: 1000.EXAMPLE
