"""Four continuous queries, their seeded inputs, and the results that those must give."""
import json
import random
from collections import Counter, deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass

SHOPS, CUSTOMERS, LANDS = 1000, 10_000, 100
START_MS, JOIN_SECONDS = 1_767_607_200_000, 10
Record = tuple[str, str, str | None]  # topic, key, value
Results = Counter[tuple[object, ...]]


@dataclass
class Backlog:
    """Records that become visible at once, and all results after them."""
    records: list[Record]
    results: Results
    measured: bool


@dataclass
class Case:
    name: str
    target: float  # the most CPU time, as a share of Flink's
    select: str  # {time} is the column of a stream's time
    inputs: dict[str, str]  # for each topic, the fields that the query reads, with Flink's types
    output: dict[str, str]  # the columns, with Flink's types
    backlogs: Callable[[int], Iterator[Backlog]]  # so many records to warm up, and as many to measure
    over_tables: bool
    grouped: bool  # by the first column of the output


def record(topic: str, key: str, **fields: object) -> Record:
    return topic, key, json.dumps({"id": key, **fields, "note": "x" * 60}, separators=(",", ":"))


def sums(rows: Iterator[tuple[str, int]]) -> Results:
    counts: Counter[str] = Counter()
    totals: Counter[str] = Counter()
    for group, cents in rows:
        counts[group] += 1
        totals[group] += cents
    return Counter((group, count, totals[group]) for group, count in counts.items())


def table_backlogs(count: int, joined: bool) -> Iterator[Backlog]:
    """Half the records load new orders. The others update those, or one time in five delete them."""
    draw = random.Random(1)
    orders: dict[int, tuple[str, str, int]] = {}
    lands: dict[str, str] = {}

    def put_order(number: int) -> Record:
        shop, customer, cents = orders[number] = f"shop-{draw.randrange(SHOPS)}", f"c{draw.randrange(CUSTOMERS)}", draw.randrange(10_000)
        return record("orders", f"o{number}", shop=shop, customer=customer, cents=cents)

    def put_customer(number: int) -> Record:
        land = lands[f"c{number}"] = f"land-{draw.randrange(LANDS)}"
        return record("customers", f"c{number}", land=land)

    def change(loaded: range) -> Record:
        deletes = draw.random() < 0.2
        if joined and draw.random() < 0.002:
            number = draw.randrange(CUSTOMERS)
            if not deletes or f"c{number}" not in lands:
                return put_customer(number)
            del lands[f"c{number}"]
            return "customers", f"c{number}", None
        number = draw.choice(loaded)
        if not deletes or number not in orders:
            return put_order(number)
        del orders[number]
        return "orders", f"o{number}", None

    def results() -> Results:
        if joined:
            return sums((lands[customer], cents) for _, customer, cents in orders.values() if customer in lands)
        return sums((shop, cents) for shop, _, cents in orders.values())

    half = count // 2
    for measured, numbers in (False, range(half)), (True, range(half, 2 * half)):
        customers = [put_customer(number) for number in range(CUSTOMERS)] if joined and not measured else []
        yield Backlog(customers + [put_order(number) for number in numbers], results(), measured)
        yield Backlog([change(numbers) for _ in numbers], results(), measured)


def sale_backlogs(count: int) -> Iterator[Backlog]:
    draw = random.Random(2)
    sales = [(f"shop-{draw.randrange(SHOPS)}", draw.randrange(10_000)) for _ in range(2 * count)]
    for measured, numbers in (False, range(count)), (True, range(count, 2 * count)):
        records = [record("orders", f"o{i}", shop=sales[i][0], cents=sales[i][1], millis=START_MS + i) for i in numbers]
        yield Backlog(records, sums(iter(sales[:numbers.stop])), measured)


def payment_backlogs(count: int) -> Iterator[Backlog]:
    """Orders and payments take turns, a millisecond apart. A payment is for any recent order, and one in six comes too late."""
    draw = random.Random(3)
    recent: deque[tuple[int, int]] = deque(maxlen=JOIN_SECONDS * 600)
    results: Results = Counter()
    for measured, numbers in (False, range(count)), (True, range(count, 2 * count)):
        records = []
        for i in numbers:
            if i % 2 == 0:
                recent.append((i, cents := draw.randrange(10_000)))
                records.append(record("orders", f"o{i}", cents=cents, millis=START_MS + i))
                continue
            order, cents = draw.choice(recent)
            records.append(record("payments", f"p{i}", order_id=f"o{order}", millis=START_MS + i))
            if i - order <= 1000 * JOIN_SECONDS:
                results[f"o{order}", f"p{i}", cents] += 1
        yield Backlog(records, results.copy(), measured)


_SUM = "SELECT shop, count(*) AS n, sum(cents) AS total FROM orders GROUP BY shop"
_TOTALS = {"n": "BIGINT", "total": "BIGINT"}
CASES = [
    Case("table-sum", 0.5, _SUM, {"orders": "shop STRING, cents BIGINT"}, {"shop": "STRING", **_TOTALS},
         lambda count: table_backlogs(count, joined=False), over_tables=True, grouped=True),
    Case("table-join", 0.5,
         "SELECT c.land, count(*) AS n, sum(o.cents) AS total FROM orders o JOIN customers c ON c.id = o.customer GROUP BY c.land",
         {"orders": "customer STRING, cents BIGINT", "customers": "land STRING"}, {"land": "STRING", **_TOTALS},
         lambda count: table_backlogs(count, joined=True), over_tables=True, grouped=True),
    Case("running-sum", 0.5, _SUM, {"orders": "shop STRING, cents BIGINT"}, {"shop": "STRING", **_TOTALS},
         sale_backlogs, over_tables=False, grouped=True),
    Case("stream-join", 1.0,
         "SELECT o.id AS order_id, p.id AS payment_id, o.cents FROM orders o JOIN payments p "
         f"ON p.order_id = o.id AND p.{{time}} BETWEEN o.{{time}} AND o.{{time}} + INTERVAL '{JOIN_SECONDS}' SECOND",
         {"orders": "id STRING, cents BIGINT, millis BIGINT", "payments": "id STRING, order_id STRING, millis BIGINT"},
         {"order_id": "STRING", "payment_id": "STRING", "cents": "BIGINT"}, payment_backlogs, over_tables=False, grouped=False)]
