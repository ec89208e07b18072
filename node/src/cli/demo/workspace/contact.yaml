caps:
  - { of: email, at_most: 5, within: 1d }
topics:
  - topic: offers
    title: Offers
    description: Cart reminders and price drops
    translations:
      de: { title: Angebote, description: Warenkorb-Erinnerungen und Preissenkungen }
  - topic: webinars
    title: Webinars
    description: Invitations, reminders and recordings
    translations:
      de: { title: Webinare, description: 'Einladungen, Erinnerungen und Aufzeichnungen' }
