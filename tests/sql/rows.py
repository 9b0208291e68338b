"""Random rows for the tables of statements.SCHEMA, their records, and results in a form that can be compared."""
import json
import re
from datetime import datetime, timedelta, timezone
from decimal import Context, Decimal

from statements import WORDS

START = datetime(2026, 1, 5, 10, tzinfo=timezone.utc)


def make_rows(rng):
    def maybe(value):
        return None if rng.random() < 0.1 else value

    def money(limit):
        return maybe(Decimal(rng.randint(-limit // 10, limit)).scaleb(-2))

    def time(seconds):
        return START + timedelta(seconds=seconds, microseconds=rng.choice([0, 250_000, rng.randrange(10**6)]))

    orders = [{"id": i, "customer": maybe(rng.randint(1, 14)), "qty": maybe(rng.randint(0, 4)), "price": money(30_000),
               "big": maybe(Decimal(f"{rng.randint(-10**24, 10**24)}e-{rng.choice([0, 7, 30])}")), "shop": maybe(rng.choice(WORDS[:4])),
               "note": maybe(rng.choice(WORDS)), "paid": maybe(rng.random() < 0.6), "at": time(rng.randrange(900))} for i in range(1, 41)]
    customers = [{"id": i, "credit": money(10**6), "name": maybe(rng.choice(WORDS)), "land": maybe(rng.choice(["PT", "SE", "pt"])),
                  "since": maybe(time(-rng.randrange(70 * 365 * 86400)))} for i in range(1, 13)]
    payments = [{"id": i, "order_id": maybe(order["id"]), "amount": money(30_000),
                 "at": order["at"] + timedelta(seconds=rng.choice([-10, -1, 0, 5, 30, 60, 61]))}
                for i, order in enumerate(rng.choices(orders, k=40))]
    return {"orders": orders, "customers": customers, "payments": payments}


def as_record(row, rng):
    """Spelt in one of the ways in which producers write each value."""
    def spell(value):
        if isinstance(value, bool):
            return rng.choice([json.dumps(value), f'"{json.dumps(value)}"', '"t"' if value else '"f"'])
        if isinstance(value, (int, Decimal)):
            return rng.choice(["{:f}", '"{:f}"']).format(Decimal(value))
        if isinstance(value, datetime):
            micros = (value - START) // timedelta(microseconds=1) + int(START.timestamp()) * 10**6
            east = value.astimezone(timezone(timedelta(hours=1)))
            return json.dumps(rng.choice([value.isoformat(), east.strftime("%Y-%m-%dT%H:%M:%S.%f%z"), east.isoformat(" ")[:-3],
                                          value.isoformat()[:-6], *[micros, str(micros * 1000)] * (value.year > 1980)]))
        return json.dumps(value, ensure_ascii=rng.random() < 0.5)

    return "{" + ",".join(f'"{name}":{spell(value)}' for name, value in row.items() if value is not None or rng.random() < 0.5) + "}"


def comparable(value, kind, has_exact_scale):
    if value is None:
        return ""
    if kind in ("numeric", "bigint"):
        number = Decimal(value).copy_abs() if Decimal(value) == 0 else Decimal(value)
        return f"{number if has_exact_scale else number.normalize(Context(prec=2000)):f}"
    if kind == "boolean":
        return str(value in (True, "true", "t"))
    if kind == "interval":
        days, sign, *clock = re.fullmatch(r"(?:(-?\d+) days? ?)?(?:([-+]?)(\d+):(\d+):([\d.]+))?", value).groups(0)
        seconds = sum(Decimal(part) * unit for part, unit in zip(clock, (3600, 60, 1)))
        return f"{int(days) * 86400 + (-seconds if sign == '-' else seconds):.6f}"
    if kind == "timestamptz":
        if re.fullmatch(r"\d+", str(value)):
            time = datetime.fromtimestamp(0, timezone.utc) + timedelta(microseconds=int(value) // (1000 if int(value) > 10**17 else 1))
        else:
            time = datetime.fromisoformat(value)
        return (time.astimezone(timezone.utc) if time.tzinfo else time).strftime("%F %T.%f")
    return "=" + value


def rows_of(result, statement):
    rows = [[comparable(row[f"c{i}"], kind, statement.has_exact_scales) for i, kind in enumerate(statement.types)] for row in result]
    return rows if statement.is_ordered else sorted(rows)
