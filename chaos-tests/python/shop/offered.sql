-- The questions that the console offers. A model wrote each query from its sentence and the tables' layout, without
-- reading the rules of Sojourn's reports. Never adjust one to follow the product: change the card or the sentence.
--
-- questions.sql describes the tables. A purchase is a payment, and a campaign is the source of a visit. The variables
-- `first_day` and `last_day` are the dashboard's period, and `currency` is the one that the manager chose.

-- 1. How much revenue did we make each month?
select strftime(day, '%Y-%m') as month, sum(amount) as revenue
from payments
where day between getvariable('first_day') and getvariable('last_day') and currency = getvariable('currency')
group by all;

-- 2. Which campaign brought the most revenue? Each purchase counts for the last campaign that reached the customer in the 30 days before it.
select campaign, sum(amount) as revenue
from (
  select p.amount, (
    select arg_max(v.source, v.t) from visits v
    where v.person = p.person and v.source is not null and v.t between p.t - 30 * 86400 and p.t
  ) as campaign
  from payments p
  where p.day between getvariable('first_day') and getvariable('last_day') and p.currency = getvariable('currency')
)
where campaign is not null
group by all;

-- 3. Which campaign converts best? Of the people whom each campaign reached, how many bought within 30 days?
select v.source as campaign, count(distinct v.person) as reached, count(distinct p.person) as bought
from visits v left join payments p on p.person = v.person and p.t between v.t and v.t + 30 * 86400
where v.day between getvariable('first_day') and getvariable('last_day') and v.source is not null
group by all;

-- 4. Which products bring the most revenue?
select sku as product, sum(amount) as revenue
from payments
where day between getvariable('first_day') and getvariable('last_day') and currency = getvariable('currency')
group by all;

-- 5. How many new customers did we win each month? A customer is new when they make their first purchase.
select strftime(won, '%Y-%m') as month, count(*) as customers
from (select person, min(day) as won from payments group by person)
where won between getvariable('first_day') and getvariable('last_day')
group by all;

-- 6. How much revenue comes from new and from returning customers? For each month, it compares customers’ first purchases with their later ones.
select strftime(day, '%Y-%m') as month,
  coalesce(sum(amount) filter (nth = 1), 0) as "new",
  coalesce(sum(amount) filter (nth > 1), 0) as "returning"
from (select *, row_number() over (partition by person order by t, id) as nth from payments)
where day between getvariable('first_day') and getvariable('last_day') and currency = getvariable('currency')
group by all;

-- 7. How many new customers buy again within 30 days? A customer is new when they make their first purchase.
select count(*) as new_customers, count(*) filter (next_t <= t + 30 * 86400) as bought_again
from (
  select day, t, row_number() over purchases as nth, lead(t) over purchases as next_t
  from payments window purchases as (partition by person order by t, id)
)
where nth = 1 and day between getvariable('first_day') and getvariable('last_day');

-- 8. What is a customer worth, by month of first purchase? It shows what the average customer has spent to date. If you choose a currency, it covers those whose first purchase was in it.
select strftime(won, '%Y-%m') as month, count(*) as customers, avg(spent) as average
from (
  select min(day) as won, first(currency order by t, id) as first_currency,
    coalesce(sum(amount) filter (currency = getvariable('currency')), 0) as spent
  from payments group by person
)
where won between getvariable('first_day') and getvariable('last_day') and first_currency = getvariable('currency')
group by all;

-- 9. What is our average order value each month?
select strftime(day, '%Y-%m') as month, avg(amount) as average
from payments
where day between getvariable('first_day') and getvariable('last_day') and currency = getvariable('currency')
group by all;

-- 10. How many customers who start an order complete it? They must pay for that same order within 7 days.
select count(distinct o.person) as started, count(distinct p.person) as completed
from orders o left join payments p on p.person = o.person and p."order" = o."order" and p.t between o.t and o.t + 7 * 86400
where o.day between getvariable('first_day') and getvariable('last_day');
