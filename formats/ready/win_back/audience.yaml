audience: ${audience}
title: Lapsed customers (${days} days)
description: Customers who have ordered before, but not in the last ${days} days.
when: ${has_lapsed}
