integration: zoho_books
only: incoming
credentials:
  webhook_secret: { file: books-webhook }
