# Sojourn subscribes to these events through Calendly's API, by their types without `calendly.`.
steps:
  - Calendly has no page for webhooks, so Sojourn creates them with your token. This needs a paid Calendly plan.
needs_https: true
secret:
  label: Signing key
  help: Sojourn generates it, and gives it to Calendly.
  chosen: true
events:
  - { name: Meeting booked, type: calendly.invitee.created, purpose: Starts appointment reminders }
  - { name: Meeting cancelled, type: calendly.invitee.canceled, purpose: Stops reminders for a cancelled or moved meeting }
  - { name: Invitee did not attend, type: calendly.invitee_no_show.created, purpose: Reports a missed meeting, rare: true }
own_reminders:
  appointment.booked: >-
    Calendly sends its own calendar invitations, and can send reminders. Turn its reminders off in each event type’s notifications
    and workflows, or invitees will get both.
sends_invitations: true
