audience: ${audience}
title: Inactive readers (${days} days)
description: Subscribers who have had tracked emails for over ${days} days, and have not clicked, replied or ordered in that time.
when: >-
  subscriber()
  && ignored("email.clicked", "${days}d")
  && !happened("email.replied", "${days}d")
  && !(has(purchases.last_at) && purchases.last_at + duration("${days}d") > now)
  && count(email.sent, signal.data.tracked == true) > count(email.sent, ${days}d, signal.data.tracked == true)
