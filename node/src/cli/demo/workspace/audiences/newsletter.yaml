audience: newsletter
title: Newsletter subscribers
description: Subscribed to the shop's newsletter at least a day ago.
when: happened(email.subscribed) && !happened(email.subscribed, 1d)
