title: Calendly
description: React to bookings and cancellations, and create single-use booking links.
url: https://api.calendly.com
settings:
  - { name: profiles, default: "true", description: "With true, events fill in the customer's name and time zone" }
credentials:
  token: A personal access token
  webhook_secret: The signing key that you give the webhook subscription
setup: >-
  Create a webhook subscription through Calendly’s API, with your signing key.
