audience: newsletter
title: Newsletter subscribers
description: Signed up for the shop's newsletter.
when: happened(email.subscribed)
