"""The dashboards that are checked. Each card has the keys of a dashboard file, and is named after what it covers."""

from truth import Json

VARIABLES: Json = {"variables": {name: f"signal.data.{name}" for name in ("amount", "currency", "source", "plan")}}
PATHS: Json = {"paths": "shop"}
STAGES: Json = {"stages_of": "order"}
PAID: Json = {"metric": "sum", "variable": "event.amount", "activities": "shop.paid"}
AMOUNT: Json = {"metric": "sum", "variable": "amount"}
# March includes the start of summer time, and is longer than the month that it is compared with.
MARCH: Json = {"period": "2026-03-01..2026-03-31"}
IN_MARCH: Json = {**MARCH, "period_of": "events"}
COMPARED: Json = {"compare": "previous"}
CHECKOUT: Json = {"type": "funnel", "steps": ["web.visit", "shop.placed", "shop.paid"]}
LARGE: Json = {"event.amount": {"min": 100}}
NET: Json = {
    "formula": "(paid - refunded) / buyers",
    "terms": {
        "paid": PAID,
        "refunded": {**PAID, "activities": "shop.refunded"},
        "buyers": {"metric": "customers", "activities": "shop.paid"},
    },
}
# In these cards, `FIRST` stands for the name that the journey's first stage has at the time.
FIRST = "{first stage}"
DELIVERY: Json = {"type": "funnel", **STAGES, "steps": [FIRST, "paid", "delivered"]}

SIGNALS: dict[str, Json] = {
    "customers": {"type": "number", "metric": "customers"},
    "events by week": {"type": "line", "metric": "events", "by": "week", "split": "activity"},
    "revenue in euros": {"type": "number", **PAID, "where": {"event.currency": "EUR"}, "unit": {"currency": "EUR"}},
    "revenue by currency": {"type": "pivot", **PAID, "by": "month", "split": "event.currency"},
    "revenue by variable": {"type": "pivot", **AMOUNT, **VARIABLES, "activities": "shop.paid", "by": "vars.currency"},
    "revenue by last source": {"type": "bar", **PAID, **VARIABLES, "by": "vars.source", "where": {"vars.currency": "USD"}},
    "amounts by activity": {"type": "bar", **AMOUNT, **VARIABLES, "by": "activity"},
    "carried amounts": {"type": "line", **AMOUNT, **VARIABLES, **IN_MARCH, "activities": "shop.delivered", "by": "week"},
    "newest amounts": {"type": "bar", **AMOUNT, **VARIABLES, "by": "vars.currency"},
    "mean by product": {"type": "pivot", **PAID, "metric": "mean", "by": "event.item.sku", "split": "customer.country"},
    "large orders": {"type": "bar", "metric": "events", "by": "group.welcome.offer", "where": LARGE},
    "without an amount": {"type": "number", "metric": "events", "activities": "shop.paid", "where": {"event.amount": None}},
    "visits by source": {"type": "pivot", "metric": "events", **VARIABLES, "by": "vars.source", "split": "month"},
    "visitors by source": {"type": "bar", "metric": "customers", "activities": "web.visit", "by": "event.source"},
    "conversion by plan": {"type": "bar", "metric": "conversion", **VARIABLES, "goals": "shop.paid", "by": "vars.plan"},
    "drop-offs": {"type": "bar", "metric": "drop_offs", "by": "activity", "where": {"customer.country": ["NL", None]}},
    "daily revenue compared": {"type": "line", **PAID, **IN_MARCH, **COMPARED, "by": "day"},
    "currencies compared": {
        "type": "bar",
        **PAID,
        **IN_MARCH,
        **COMPARED,
        "by": "event.currency",
        "period": "2026-04-10..2026-05-19",
    },
    "net revenue": {"type": "pivot", **NET, **IN_MARCH, **COMPARED, "by": "event.currency"},
    "share of large orders": {
        "type": "line",
        "by": "month",
        "formula": "big / orders",
        "terms": {"big": {**PAID, "where": LARGE}, "orders": PAID},
        "unit": "percent",
    },
    "funnel": CHECKOUT,
    "funnel compared": {**CHECKOUT, **MARCH, **COMPARED, "window": "14d"},
    "funnel by first source": {**CHECKOUT, "split": "event.source"},
    "funnel by variable": {**CHECKOUT, **VARIABLES, "split": "vars.source", "window": "7d"},
    "funnel by last source": {**CHECKOUT, **VARIABLES, "split": "vars.source", "split_at": "last"},
    "funnel by second step": {**CHECKOUT, "split": "event.item.sku", "split_at": 2, "step_windows": ["10d", "24h"]},
    "funnel with step windows": {**CHECKOUT, "split": "event.source", "step_windows": ["10d", "24h"], "window": "8d"},
    "strict funnel": {**CHECKOUT, "steps": ["web.login", "shop.placed", "shop.paid"], "strict": True, "by": "month"},
    "funnel with conditions": {
        "type": "funnel",
        "steps": ["web.visit", {"is": "shop.paid", "where": LARGE}, ["shop.delivered", "shop.refunded"]],
        "where": {"event.source": ["ads", "search"]},
        "split": "group.welcome.offer",
    },
    "time to convert": {"type": "time_to_convert", "steps": ["web.visit", "shop.paid"], "where": {"event.source": "ads"}},
    "cohorts": {"type": "cohort", "by": "month", "periods": 5},
    "repeat purchases": {"type": "cohort", **MARCH, "start": {"is": "shop.paid", "where": LARGE}, "return": "shop.paid"},
    "cohorts that convert": {"type": "cohort", "by": "month", "periods": 3, "metric": "conversion", "goals": "shop.paid"},
    **{
        f"{model} attribution": {
            "type": "attribution",
            "goals": "shop.paid",
            "channel": "event.source",
            "variable": "event.amount",
            "model": model,
            **options,
        }
        for model, options in {
            "linear": {**MARCH, **COMPARED},
            "first_touch": {"where": {"event.currency": "EUR"}},
            "last_touch": {"window": "7d"},
            "position_40_20_40": {},
            "decay_half_per_step": {},
            "shapley": {},
        }.items()
    },
}

DEFINITION: dict[str, Json] = {
    title: card | PATHS
    for title, card in {
        "paths": {"type": "pivot", "by": "begun_month", "split": "last"},
        "customers with paths": {"type": "bar", "metric": "customers", "by": "activity"},
        "repeated events": {"type": "pivot", "metric": "events", "by": "activity", "split": "vars.currency"},
        "repeated payments": {"type": "line", **AMOUNT, "activities": "paid", "by": "month", "split": "vars.currency"},
        "amounts at visits": {"type": "bar", **AMOUNT, "activities": ["visit", "advert"], "by": "activity"},
        "conversion of paths": {"type": "bar", "metric": "conversion", **MARCH, **COMPARED, "by": "first"},
        "duration of paths": {"type": "bar", "metric": "duration", "by": "customer.country"},
        "waits in paths": {"type": "bar", "metric": "wait", "by": "activity"},
        "strict funnel of paths": {"type": "funnel", "steps": ["advert", "web.login", "paid"], "strict": True},
        "funnel of paths": {"type": "funnel", "steps": [["advert", "visit"], "web.login", "paid"], "split": "first"},
        "second large payment": {"type": "funnel", "steps": ["paid", {"is": "paid", "where": LARGE}], "window": "20d"},
        "time to pay": {"type": "time_to_convert", "steps": ["web.login", "paid"], "window": "14d"},
        "cohorts of customers": {"type": "cohort", "by": "month", "periods": 4},
        "cohorts of paths": {"type": "cohort", "by": "month", "periods": 2, "of": "paths", "start": "paid", "return": "paid"},
        "attribution to stages": {"type": "attribution", "channels": ["advert", "visit"], "variable": "amount"},
        "attribution in paths": {"type": "attribution", **MARCH, "channel": "event.source", "variable": "amount"},
    }.items()
}

ORDERS: dict[str, Json] = {
    title: card | STAGES
    for title, card in {
        "entries": {"type": "pivot", "by": "last", "split": "version"},
        "customers in stages": {"type": "bar", "metric": "customers", "by": "activity"},
        "time in stages": {"type": "pivot", "metric": "wait", "by": "activity", "split": "vars.quantity"},
        "where orders end": {"type": "bar", "metric": "drop_offs", "by": "activity"},
        "paid orders": {"type": "pivot", **PAID, "activities": "paid", "by": "month", "split": "event.currency"},
        "value delivered": {"type": "bar", **AMOUNT, **VARIABLES, "activities": "delivered", "by": "vars.currency"},
        "value by stage": {"type": "bar", **AMOUNT, **VARIABLES, "by": "activity"},
        "items delivered": {
            "type": "line",
            "metric": "sum",
            "variable": "vars.quantity",
            "activities": "delivered",
            "by": "month",
        },
        "delivery rate": {"type": "bar", "metric": "conversion", "by": "group.welcome.offer"},
        "delivery": DELIVERY,
        "delivery in time": {**DELIVERY, "window": "36500d", "split": "event.item.sku"},
        "delivery by currency": {**DELIVERY, **VARIABLES, "split": "vars.currency"},
        "time to deliver": {**DELIVERY, "type": "time_to_convert"},
        "cohorts of orders": {"type": "cohort", **MARCH, "periods": 2},
        "attribution to products": {"type": "attribution", **VARIABLES, "channel": "event.item.sku", "variable": "amount"},
    }.items()
}
