title: Zoho Books
description: React to invoices and payments, and create contacts and invoices.
url: https://www.zohoapis.${region}
concurrency: 5
# Zoho blocks an organisation that makes more than 100 requests a minute. The limit applies to each node, and this allows for three.
rate: 0.5
settings:
  - { name: region, default: com, description: "The suffix of your Zoho data centre, such as com, eu, in, com.au, jp or ca" }
  - { name: domain, default: "zoho.${region}", description: "Your Zoho domain. In Canada, set it to zohocloud.ca." }
  - { name: token_url, default: "https://accounts.${domain}/oauth/v2/token", description: The URL that issues access tokens }
  - { name: client_id, description: The ID of a Self Client from the Zoho API Console }
  - { name: org_id, description: Your Zoho Books organisation ID }
  - { name: protect_addresses, default: "", description: "With true, your own users keep their addresses when this application has others. With false, it can replace them" }
  - { name: profiles, default: "true", description: "With true, events fill in the customer's name" }
credentials:
  client_secret: The Self Client's secret
  refresh_token: A refresh token with the scope ZohoBooks.contacts.ALL,ZohoBooks.invoices.ALL
  webhook_secret: The secret token of the webhook
setup: >-
  Add a webhook with the default payload to a workflow rule, and secure it with the secret token. Link `zoho_books_id`
  and `email`, because a payment has only the customer’s ID.
