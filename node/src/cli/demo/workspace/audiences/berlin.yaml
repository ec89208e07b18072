audience: berlin
title: Customers in Berlin
when: customer.city == "Berlin"
