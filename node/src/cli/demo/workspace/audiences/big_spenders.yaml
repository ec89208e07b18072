audience: big_spenders
title: Big spenders
description: Spent at least 1,000 in the shop in the last 90 days.
when: sum(shop.order.placed, 90d, signal.data.total) >= 1000
