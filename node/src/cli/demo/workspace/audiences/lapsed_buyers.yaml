audience: lapsed_buyers
title: Lapsed buyers
description: Ordered in the last year, but not in the last 30 days.
when: happened(shop.order.placed, 365d) && !happened(shop.order.placed, 30d)
