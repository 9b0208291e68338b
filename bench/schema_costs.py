"""The rate of `consume --decode` beside that of fastavro to JSON, and of a guarded topic beside an unguarded one."""
import argparse
import base64
import datetime
import decimal
import io
import json
import os
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable

import fastavro
from registry_world import RegistryWorld, avro_record, framed
from world import BINARY

DECODE_TARGET, GUARD_TARGET = 2.0, 0.95
ITEM = avro_record("Item", sku="string", count="int", price={"type": "bytes", "logicalType": "decimal", "precision": 10, "scale": 2})
ORDER = avro_record("Order", id="long", shop="string", at={"type": "long", "logicalType": "timestamp-millis"}, paid="boolean",
                    state={"type": "enum", "name": "State", "symbols": ["OPEN", "SENT"]}, weight="double", note=["null", "string"],
                    items={"type": "array", "items": ITEM})


def in_turn(rounds: int, unit: str, base: tuple[str, Callable[[], float]], subject: tuple[str, Callable[[], float]]) -> float:
    """Prints the rates of both, and returns the ratio of their medians."""
    rates: dict[str, list[float]] = {base[0]: [], subject[0]: []}
    for turn in range(rounds):
        for name, measure in (subject, base) if turn % 2 else (base, subject):
            rates[name].append(measure())
    for name, each in rates.items():
        print(f"{name:17} {statistics.median(each):11,.0f} {unit} ({min(each):,.0f} to {max(each):,.0f})")
    return statistics.median(rates[subject[0]]) / statistics.median(rates[base[0]])


def draw_orders(count: int) -> list[bytes]:
    chance, schema, orders = random.Random(1), fastavro.parse_schema(ORDER), []
    for i in range(count):
        items = [{"sku": f"sku-{chance.randrange(10_000)}", "count": chance.randrange(9),
                  "price": decimal.Decimal(chance.randrange(100_000)).scaleb(-2)} for _ in range(chance.randrange(1, 4))]
        order = {"id": i, "shop": f"shop-{chance.randrange(100)}", "at": 1_767_607_200_000 + i, "paid": i % 3 > 0, "state": "OPEN",
                 "weight": chance.randrange(10_000) / 100, "note": "x" * 40 if i % 2 else None, "items": items}
        fastavro.schemaless_writer(data := io.BytesIO(), schema, order)
        orders.append(data.getvalue())
    return orders


def check_equal(ours: str, theirs: str) -> None:
    first, second = ({**order, "at": datetime.datetime.fromisoformat(order["at"])} for order in map(json.loads, (ours, theirs)))
    assert first == second, (ours, theirs)


def compare_decoding(world: RegistryWorld, options: argparse.Namespace) -> float:
    """fastavro has its records in memory, while our command also starts and fetches them."""
    orders, schema_id = draw_orders(options.records), world.add_schema("orders-value", ORDER)
    with open(world.path("orders"), "w") as file:
        for order in orders:
            print(json.dumps({"value": {"base64": base64.b64encode(framed(schema_id, order)).decode()}}), file=file)
    world.ok("topic", "create", "orders", "-p", "1")
    world.ok("produce", "orders", "-f", "json", world.path("orders"))

    def theirs() -> float:
        schema, to_json = fastavro.parse_schema(ORDER), json.JSONEncoder(separators=(",", ":"), default=str).encode
        begun = time.monotonic()
        with open(world.path("theirs"), "w") as out:
            out.writelines(to_json(fastavro.schemaless_reader(io.BytesIO(order), schema)) + "\n" for order in orders)
        return len(orders) / (time.monotonic() - begun)

    def ours() -> float:
        begun = time.monotonic()
        with open(world.path("ours"), "w") as out:
            subprocess.run([BINARY, "consume", "orders", "-e", "--decode", "-f", "%v\n"], stdout=out, env=world.env, check=True)
        return len(orders) / (time.monotonic() - begun)

    ratio = in_turn(options.rounds, "records/s", ("fastavro", theirs), ("consume --decode", ours))
    with open(world.path("ours")) as first, open(world.path("theirs")) as second:
        for lines in zip(first, second, strict=True):
            check_equal(*lines)
    return ratio


def compare_guard(world: RegistryWorld, options: argparse.Namespace) -> float:
    """`flood` costs so little that the node is the limit."""
    def rate(guarded: bool) -> float:
        topic = f"flood{time.monotonic_ns()}"
        world.ok("topic", "create", topic, "-p", "1")
        schema_id = world.add_schema(f"{topic}-value", '"bytes"')
        flood = [os.environ["PESSOA_FLOOD"], "write", world.nodes[0].kafka, topic, "--batch-kib", "1000", "--megabytes"]
        if guarded:
            world.ok("schema", "require", topic)
            assert b"error 87" in subprocess.run([*flood, "1"], capture_output=True).stderr, "the topic is not guarded"
        report = json.loads(subprocess.check_output([*flood, str(options.megabytes), "--schema-id", str(schema_id)]))
        world.ok("topic", "delete", topic, "--yes")
        return float(report["mb_s"])

    return in_turn(options.rounds, "MB/s", ("unguarded", lambda: rate(False)), ("guarded", lambda: rate(True)))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--records", type=int, default=200_000, help="to decode")
    parser.add_argument("--megabytes", type=int, default=1000, help="to produce in each round")
    options = parser.parse_args()
    world = RegistryWorld()
    world.setUp()
    try:
        world.start()
        decoding, guard = compare_decoding(world, options), compare_guard(world, options)
    finally:
        world.clean()
    print(f"decoding {decoding:.2f} times fastavro (target {DECODE_TARGET}); guarded {guard:.2f} of unguarded (target {GUARD_TARGET})")
    return 0 if decoding >= DECODE_TARGET and guard >= GUARD_TARGET else 1


if __name__ == "__main__":
    sys.exit(main())
