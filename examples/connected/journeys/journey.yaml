journey: connected
title: Onboarding across applications
description: A won deal starts onboarding. Once the invoice is paid and the setup ticket is closed, update the CRM and tell the account owner.
identify_by: [email]
goal: { stage: live, within: 30d }
entry:
  - on: zoho_crm.deal.won
stages:
  - stage: onboarding
    title: Onboarding
    transitions:
      - { to: recording, all: [zoho_books.invoice.paid, zendesk.ticket.closed] }
  - stage: recording
    title: Updating the CRM
    enter:
      - update:
          to: zoho_crm
          record: Deals
          id: "{{ zoho_crm.deal.id }}"
          fields: { Onboarding_Status: Complete }
          await: crm
      - webhook:
          to: slack
          operation: find_user
          body: { email: "{{ zoho_crm.deal.owner_email }}" }
          await: owner
    transitions:
      - { to: live, when: action.crm.status == "done" && action.owner.status == "done" }
      - { to: needs_attention, when: action.crm.status == "failed" || action.owner.status == "failed" }
  - stage: needs_attention
    title: Needs attention
    enter:
      - task: { to: operations, title: "Finish the onboarding of {{ zoho_crm.deal.deal_name }} manually" }
    end: converted
  - stage: live
    title: Live
    enter:
      - webhook:
          to: slack
          operation: post_message
          body:
            channel: "{{ action.owner.result.id }}"
            text: "{{ zoho_crm.deal.deal_name }} is live: the invoice is paid and setup is complete."
    end: converted
