customers:
  identifier: zoho_books_id
  headings: [Contact ID, Customer ID]
  recognised_by: [Customer Sub Type, Payment Terms Label]
