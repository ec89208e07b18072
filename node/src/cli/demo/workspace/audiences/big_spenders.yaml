audience: big_spenders
title: Big spenders
description: Spent at least 1,000 in the shop in the last 90 days.
when: purchases.spent(90d) >= 1000
