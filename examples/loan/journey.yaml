# The loan applications of a Dutch bank (BPI Challenge 2012): the customer is the application, and every event of the
# bank's log is a signal, type `bank.<activity>`.
journey: loan
title: Loan application
reentry: { mode: never }
entry:
  - on: bank.A_SUBMITTED
stages:
  - stage: submitted
    transitions:
      - { to: partly_submitted, on: bank.A_PARTLYSUBMITTED }
      - { to: declined, on: bank.A_DECLINED }
  - stage: partly_submitted
    transitions:
      - { to: preaccepted, on: bank.A_PREACCEPTED }
      - { to: declined, on: bank.A_DECLINED }
      - { to: cancelled, on: bank.A_CANCELLED }
  - stage: preaccepted
    transitions:
      - { to: accepted, on: bank.A_ACCEPTED }
      - { to: declined, on: bank.A_DECLINED }
      - { to: cancelled, on: bank.A_CANCELLED }
  - stage: accepted
    transitions:
      - { to: offer_sent, on: bank.O_SENT }
      - { to: declined, on: bank.A_DECLINED }
      - { to: cancelled, on: bank.A_CANCELLED }
  - stage: offer_sent
    transitions:
      - { to: offer_returned, on: bank.O_SENT_BACK }
      - { to: accepted, on: bank.O_CANCELLED }
      - { to: declined, on: bank.A_DECLINED }
      - { to: cancelled, on: bank.A_CANCELLED }
  - stage: offer_returned
    transitions:
      - { to: approved, on: bank.A_APPROVED }
      - { to: accepted, on: bank.O_CANCELLED }
      - { to: declined, on: bank.A_DECLINED }
      - { to: cancelled, on: bank.A_CANCELLED }
  - { stage: approved, end: converted }
  - { stage: declined, end: lost }
  - { stage: cancelled, end: lost }
