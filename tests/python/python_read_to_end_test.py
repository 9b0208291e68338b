"""Each reader that reads to an end, against each event that can cut it short. Its result is whole, or it says what it lacks."""
import contextlib
import json
import re
import socket
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request
from http.client import IncompleteRead
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import NamedTuple

import pytest

import pessoa
from tier import is_short_tier
from world import BINARY, PATIENCE

COUNT = 400  # records, so large that every reader needs several fetches
HELD, LAST = b'"n":150,', b'"n":399,'
KEPT_FROM = 350
OWN_CLIENT = "the-test-itself"


class Gate:
    """A proxy before the node. While it is closed, it holds back each reader's answer that has the record `held`.

    While `awaits_last` is set, it lets a first reader pass, up to the record LAST.
    """

    def __init__(self):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.is_open, self.holds = threading.Event(), threading.Event()
        self.is_open.set()
        self.held, self.awaits_last = HELD, False

    def serve(self, node):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                server = socket.create_connection(("127.0.0.1", int(node.rpc.rpartition(":")[2])))
                is_own = threading.Event()
                for ends in (client, server), (server, client):
                    ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self.copy, args=(*ends, is_own), daemon=True).start()

    def copy(self, source, target, is_own):
        seen = b""
        with source, contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                seen = seen[-32:] + data
                if OWN_CLIENT.encode() in seen:
                    is_own.set()
                if self.awaits_last:
                    self.awaits_last = is_own.is_set() or LAST not in seen
                elif self.held in seen and not is_own.is_set() and not self.is_open.is_set():
                    self.holds.set()
                    self.is_open.wait(PATIENCE)
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)


class Outcome(NamedTuple):
    succeeded: bool
    numbers: list | int  # of the records, or only how many
    said: str

    @property
    def count(self):
        return self.numbers if isinstance(self.numbers, int) else len(self.numbers)


def numbers_in(text):
    return [int(number) for number in re.findall(r'"n": ?(\d+)', text.replace('\\"', '"'))]


def plain_record(number):
    """Its key, and the members of its value besides the number and the padding."""
    return str(number % 1000), {}


class Scene:
    """A node behind a gate, with a console."""

    def __init__(self, world, stack):
        self.world, self.gate = world, Gate()
        stack.callback(self.gate.listener.close)
        node = world.start(None, "--advertise", self.gate.address, "--upkeep-interval", "50ms")
        threading.Thread(target=self.gate.serve, args=(node,), daemon=True).start()
        Path(world.path("settings")).write_text("max.partition.fetch.bytes=32768\n")
        world.env.update(PESSOA_BOOTSTRAP=self.gate.address, PESSOA_CLIENT_SETTINGS=world.path("settings"))
        self.cluster = stack.enter_context(pessoa.connect(self.gate.address, settings={"client.id": OWN_CLIENT}))
        self.producer = self.cluster.producer(settings={"compression.type": "none"})
        self.record_bytes, self.shape = 1000, plain_record
        self.log = Path(world.path("stderr"))
        console = stack.enter_context(subprocess.Popen([BINARY, "console", "--listen", "127.0.0.1:0"], env=world.env,
                                                       stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        stack.callback(console.kill)
        self.console = console.stdout.readline().strip().removeprefix("ready url=").rstrip("/")

    def write(self, topic, numbers, producer=None):
        """The key is the number modulo 1000. Without a producer, the records also look like dead letters of a deleted topic."""
        headers = [] if producer else [("__dlq.errors.group", topic.removesuffix(".dead")), ("__dlq.errors.topic", "gone")]
        for number in numbers:
            key, members = self.shape(number)
            value = json.dumps({"n": number, **members, "pad": "x" * self.record_bytes}, separators=(",", ":"))
            (producer or self.producer).send(topic, value, key=key, headers=headers, partition=0)
            if number % 25 == 24:  # a fetch returns whole batches
                (producer or self.producer).flush()
        (producer or self.producer).flush()

    def run(self, command, parse=numbers_in):
        with self.log.open("w") as log:
            ended = subprocess.run(command, env=self.world.env, stdout=subprocess.PIPE, stderr=log, text=True, timeout=PATIENCE)
        return Outcome(ended.returncode == 0, parse(ended.stdout), self.log.read_text())

    def get(self, route):
        return urllib.request.urlopen(f"{self.console}/api/v1/{route}", timeout=PATIENCE)


def command(*words, parse=numbers_in):
    return lambda scene, topic: scene.run([BINARY, *(word.format(topic=topic, queue=topic.removesuffix(".dead")) for word in words)], parse)


def field(name):
    return lambda out: json.loads(out.splitlines()[-1])[name]


def select(source):
    return command("sql", "--memory", "64MiB", f"SELECT n FROM {source}", parse=lambda out: [int(n) for n in re.findall(r"\d+", out)])


def python(text):
    report = """
for (_, _), start, end, cause in left_out:
    print(f"omitted {end - start} offsets: {cause}", file=sys.stderr)
"""
    prelude = "import asyncio, logging, sys, pessoa\nlogging.disable()\n"
    return lambda scene, topic: scene.run([sys.executable, "-c", prelude + text + report, topic])


BLOCKING = """
with pessoa.connect() as cluster:
    consumer = cluster.consumer(sys.argv[1])
    for record in consumer.until_end():
        print(record.value.decode())
    left_out = consumer.omissions()
"""
ASYNCHRONOUS = """
async def main():
    async with pessoa.aio.connect() as cluster:
        consumer = cluster.consumer(sys.argv[1])
        async for record in consumer.until_end():
            print(record.value.decode())
        return await consumer.omissions()
left_out = asyncio.run(main())
"""


def console_page(scene, topic):
    with scene.get(f"topics/{topic}/records?offset=start&limit=1000&preview=64&onDeleted=skip") as response:
        page = json.load(response)
    remarks = [each["message"] for each in page.get("deleted", [])] + ["open transaction" for _ in page["blocked"]]
    numbers = numbers_in(json.dumps(page["records"]))
    if page["done"]:
        return Outcome(True, numbers, "".join(remarks))
    # The gate has outlasted the page's time.
    for _ in range(100):
        with scene.get(f"topics/{topic}/records?limit=1000&preview=64&onDeleted=skip&cursor={page['cursor']}") as response:
            page = json.load(response)
        remarks += [each["message"] for each in page.get("deleted", [])]
        numbers += numbers_in(json.dumps(page["records"]))
        if page["done"]:
            break
    return Outcome(page["done"], numbers, "".join(remarks))


def console_export(scene, topic):
    with scene.get(f"topics/{topic}/records?offset=start&format=jsonl") as response:
        try:
            return Outcome(True, numbers_in(response.read().decode()), "")
        except IncompleteRead as cut:
            return Outcome(False, numbers_in(cut.partial.decode()), cut.partial.decode().splitlines()[-1])


def foreign_schema(number):
    names = {"subject": f"s{number % 1000}", "version": 1}
    schema = json.dumps({"type": "fixed", "name": "f", "size": number + 1})
    return json.dumps({"keytype": "SCHEMA", **names, "magic": 1}), {**names, "id": 10_000 + number, "schema": schema, "deleted": False}


class Reader(NamedTuple):
    read: object
    open_transaction: str  # "stops", "waits", "waits silently", "fails", or "passes" if it reads uncommitted records
    deleted: str  # "fails" or "skips"
    is_table: bool = False
    shape: object = plain_record


READERS = {
    "consume": Reader(command("consume", "{topic}", "-e"), "waits", "fails"),
    "consume_group": Reader(command("consume", "{topic}", "-e", "-g", "g-{topic}"), "waits", "fails"),
    "consume_latest": Reader(command("consume", "{topic}", "--latest"), "waits", "fails", is_table=True),
    "select": Reader(select('changes("{topic}")'), "waits", "fails"),
    "select_table": Reader(select('latest("{topic}")'), "waits", "fails", is_table=True),
    "bench": Reader(command("bench", "consume", "--topic", "{topic}", "--output", "json", parse=field("records")), "waits", "skips"),
    "queue_retry": Reader(command("queue", "retry", "{queue}", "--output", "json", parse=field("foreign")), "passes", "skips"),
    "schema_import": Reader(command("schema", "import", "--topic", "{topic}", "--dry-run", "--output", "json",
                                    parse=lambda out: field("versions")(out) if out else 0),
                            "fails", "fails", is_table=True, shape=foreign_schema),
    "console_page": Reader(console_page, "stops", "skips"),
    "console_export": Reader(console_export, "waits silently", "fails"),
    "until_end": Reader(python(BLOCKING), "waits silently", "fails"),
    "until_end_aio": Reader(python(ASYNCHRONOUS), "waits silently", "fails"),
    "until_end_earliest": Reader(python(BLOCKING.replace("argv[1]", 'argv[1], settings={"auto.offset.reset": "earliest"}')),
                                 "waits silently", "skips"),
}
if is_short_tier:
    del READERS["until_end_aio"]  # it shares nearly all its code with the blocking call
each_reader = pytest.mark.parametrize("reader", READERS.values(), ids=READERS)
SOME_READERS = ["consume", "select_table", "console_page", "until_end"] if is_short_tier else list(READERS)
some_readers = pytest.mark.parametrize("reader", [READERS[name] for name in SOME_READERS], ids=SOME_READERS)


@pytest.fixture(scope="module")
def scene(shared_world):
    with contextlib.ExitStack() as stack:
        yield Scene(shared_world, stack)


@pytest.fixture
def topic(scene, name, request):
    """With the records 0 to COUNT - 1."""
    admin = scene.cluster.admin()
    if "queue_retry" in request.node.name:
        admin.create_queue(name, admin.create_topic(name, 1).name)
        name += ".dead"
    else:
        admin.create_topic(name, 1)
    scene.record_bytes = 5000 if "console" in request.node.name else 1000  # the console fetches 1 MiB at a time
    scene.shape = request.getfixturevalue("reader").shape if "reader" in request.fixturenames else plain_record
    scene.write(name, range(COUNT))
    scene.log.write_text("")
    return name


def read_beside(scene, reader, topic, action):
    """Runs the action while the reader runs."""
    outcomes = []
    thread = threading.Thread(target=lambda: outcomes.append(reader.read(scene, topic)))
    thread.start()
    try:
        action()
    finally:
        scene.gate.is_open.set()
        thread.join(PATIENCE)
    return outcomes[0]


def read_around(scene, reader, topic, event, held=HELD, awaits_last=False):
    """The event happens when the reader has begun. By default it has yet to fetch the last 100 records."""
    def action():
        assert scene.gate.holds.wait(PATIENCE)
        event()
    scene.gate.held, scene.gate.awaits_last = held, awaits_last
    scene.gate.holds.clear()
    scene.gate.is_open.clear()
    return read_beside(scene, reader, topic, action)


def check_has(outcome, numbers):
    assert outcome.succeeded, outcome.said
    assert outcome.count == len(numbers), outcome.said
    assert isinstance(outcome.numbers, int) or sorted(outcome.numbers) == sorted(numbers)


def check_whole(outcome, numbers):
    check_has(outcome, numbers)
    assert not re.search(r"transaction|omitted|offset", outcome.said)


@some_readers
def test_markers_and_aborted_records_at_the_end(scene, reader, topic, until):
    with scene.cluster.producer(transactional_id=topic) as producer:
        with pytest.raises(KeyError), producer.transaction():
            scene.write(topic, range(500, 505), producer)
            raise KeyError
    until(lambda: scene.cluster.consumer().offsets((topic, 0)).end == COUNT + 6)
    check_whole(reader.read(scene, topic), range(COUNT))


@each_reader
def test_an_open_transaction(scene, reader, topic, until):
    with scene.cluster.producer(transactional_id=topic) as producer:
        producer.begin_transaction()
        scene.write(topic, range(COUNT, COUNT + 5), producer)

        def commit_when_named():
            until(lambda: "waiting for open transactions" in scene.log.read_text())
            producer.commit_transaction()

        def commit_later():
            time.sleep(1.5)  # nothing shows the wait; a reader that begins later passes too
            producer.commit_transaction()
        if commit := {"waits": commit_when_named, "waits silently": commit_later}.get(reader.open_transaction):
            return check_has(read_beside(scene, reader, topic, commit), range(COUNT + 5))
        outcome = reader.read(scene, topic)
        producer.abort_transaction()
    if reader.open_transaction == "fails":
        assert not outcome.succeeded and "open transaction" in outcome.said, outcome.said
        return
    check_has(outcome, range(COUNT))
    assert ("transaction" in outcome.said) == (reader.open_transaction == "stops")


@each_reader
def test_retention_that_overtakes_the_reader(scene, reader, topic):
    outcome = read_around(scene, reader, topic, lambda: scene.cluster.admin().delete_records((topic, 0), KEPT_FROM))
    if reader.deleted == "fails":
        assert not outcome.succeeded and re.search(rf"{topic}.*(offset|lost records)", outcome.said), outcome.said
        return
    lost = sum(map(int, re.findall(r"(?:skipped|omitted) (\d+) offsets", outcome.said)))
    assert lost > 0 and outcome.count + lost == COUNT, (outcome.succeeded, outcome.count, outcome.said)
    assert isinstance(outcome.numbers, int) or outcome.numbers == [*range(KEPT_FROM - lost), *range(KEPT_FROM, COUNT)]
    assert outcome.succeeded, outcome.said


def compact(scene, topic, until, offset):
    """Until the record at this offset is gone."""
    scene.cluster.admin().alter_topic(topic, config={"cleanup.policy": "compact", "max.compaction.lag.ms": 50})
    with scene.cluster.consumer(topic) as consumer:
        def is_gone():
            consumer.seek((topic, 0), offset)
            return consumer.poll(PATIENCE)[0].offset > offset
        until(is_gone)


@each_reader
def test_compaction_that_replaces_unread_records(scene, reader, topic, until):
    def replace():
        scene.write(topic, range(1300, 1350))
        compact(scene, topic, until, 349)
    outcome = read_around(scene, reader, topic, replace)
    has_successors = reader not in (READERS["bench"], READERS["queue_retry"])  # they read no tables
    check_whole(outcome, [*range(300), *range(350, COUNT), *(range(1300, 1350) if has_successors else [])])


@pytest.mark.parametrize("name_of_reader", ["consume", "consume_group", "select", "until_end"])
def test_a_reader_ends_although_its_table_is_written_all_the_time(scene, name_of_reader, topic):
    scene.cluster.admin().alter_topic(topic, config={"cleanup.policy": "compact", "max.compaction.lag.ms": 50})
    has_ended = threading.Event()

    def rewrite():
        for number in range(1000, 100_000):
            if has_ended.wait(0.005):
                return
            scene.write(topic, [1000 + number % COUNT])
    writer = threading.Thread(target=rewrite)
    writer.start()
    try:
        outcome = READERS[name_of_reader].read(scene, topic)
    finally:
        has_ended.set()
        writer.join(PATIENCE)
    assert outcome.succeeded and {number % 1000 for number in outcome.numbers} == set(range(COUNT)), outcome.said


def replace_far_behind_the_end(scene, topic, until):
    scene.record_bytes = 20_000
    scene.write(topic, range(COUNT, 1000))  # more than a sink reads while it ends
    scene.write(topic, range(1300, 1350))
    compact(scene, topic, until, 349)


def test_a_sink_that_commits_seldom_ends_with_the_whole_table(scene, topic, until):
    scene.cluster.admin().alter_topic(topic, config={"cleanup.policy": "compact"})
    lake = scene.world.path("lake")
    file = connector_file(scene, f'[sink.{topic}]\ntype = "iceberg"\ntopics = ["{topic}"]\nto = "{lake}"\ninterval = "1h"\n')
    sink = Reader(command("connect", "run", file, "-e"), "", "")
    outcome = read_around(scene, sink, topic, lambda: replace_far_behind_the_end(scene, topic, until))
    assert outcome.succeeded, outcome.said
    assert "1,000 rows" in scene.run([BINARY, "lake", "verify", "--file", file], str).numbers


def test_a_sink_that_ends_reads_on_past_replaced_records(scene, topic, until):
    bodies = []

    class Receiver(BaseHTTPRequestHandler):
        def do_POST(self):
            bodies.append(self.rfile.read(int(self.headers["Content-Length"])).decode())
            self.send_response(204)
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Receiver) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}/"
        file = connector_file(scene, f'[sink.{topic}]\ntype = "http"\ntopics = ["{topic}"]\nurl = "{url}"\n')
        sink = Reader(command("connect", "run", file, "-e"), "", "")
        outcome = read_around(scene, sink, topic, lambda: replace_far_behind_the_end(scene, topic, until))
        server.shutdown()
    assert outcome.succeeded and {number % 1000 for number in numbers_in("".join(bodies))} == set(range(1000)), outcome.said


@some_readers
def test_records_that_arrive_meanwhile(scene, reader, topic):
    outcome = read_around(scene, reader, topic, lambda: scene.write(topic, range(COUNT, COUNT + 50)))
    check_whole(outcome, range(COUNT + 50 if reader.read is console_page and outcome.count > COUNT else COUNT))


def test_a_table_up_to_an_offset_is_not_shown_if_compaction_has_replaced_one_of_its_records(scene, topic, until):
    reader = command("consume", "{topic}", "--latest", "-o", f":{COUNT}")
    scene.cluster.admin().alter_topic(topic, config={"cleanup.policy": "compact"})
    scene.write(topic, [COUNT])
    check_whole(reader(scene, topic), range(COUNT))
    scene.write(topic, [1349])
    compact(scene, topic, until, 349)
    outcome = reader(scene, topic)
    assert not outcome.succeeded and not outcome.numbers and "keys would be missing" in outcome.said, outcome.said
    assert READERS["consume_latest"].read(scene, topic).count == COUNT + 1


def test_a_range_shows_the_records_that_compaction_has_left(scene, topic, until):
    scene.write(topic, [1349])
    compact(scene, topic, until, 349)
    left = [*range(300, 349), *range(350, COUNT)]
    check_whole(command("consume", "{topic}", "-o", f"300:{COUNT}")(scene, topic), left)
    for form in "format=jsonl", "preview=64":
        with scene.get(f"topics/{topic}/records?offset=300:{COUNT}&{form}") as response:
            assert numbers_in(response.read().decode()) == left


@pytest.mark.parametrize("words", [["-o", "start:end"], ["-o", ":end", "--latest"], ["-e", "-g", "g-{topic}"]], ids=" ".join)
def test_a_read_to_the_end_goes_on_when_compaction_has_passed_that_end(scene, topic, until, words):
    def replace():
        scene.write(topic, [1349])
        compact(scene, topic, until, 349)
    outcome = read_around(scene, Reader(command("consume", "{topic}", *words), "", ""), topic, replace)
    check_whole(outcome, [*range(349), *range(350, COUNT), 1349])
    assert ("written meanwhile follow" in outcome.said) == ("--latest" not in words)


@pytest.mark.parametrize("name_of_reader", ["consume", "consume_group", "select", "until_end"])
def test_old_holes_and_markers_do_not_take_a_reader_beyond_its_end(scene, name_of_reader, topic, until):
    """Otherwise a program that writes to the table that it reads would read its own output."""
    with scene.cluster.producer(transactional_id=topic) as producer, producer.transaction():
        scene.write(topic, [1349], producer)
    compact(scene, topic, until, 349)
    scene.cluster.admin().alter_topic(topic, config={"max.compaction.lag.ms": 86_400_000})
    outcome = read_around(scene, READERS[name_of_reader], topic, lambda: scene.write(topic, range(1000, 1050)))
    check_whole(outcome, [*range(349), *range(350, COUNT), 1349])
    assert "meanwhile" not in outcome.said


@pytest.mark.parametrize("words", [[], ["-g", "g-{topic}"]], ids=["alone", "in_a_group"])
def test_a_reader_in_a_rack_stops_at_its_end_if_it_has_met_no_hole(scene, topic, words):
    scene.cluster.admin().alter_topic(topic, config={"cleanup.policy": "compact"})
    reader = Reader(command("consume", "{topic}", "-e", "--rack", "a", *words), "", "")
    check_whole(read_around(scene, reader, topic, lambda: scene.write(topic, range(1000, 1050))), range(COUNT))


def test_the_consoles_cursor_fails_at_a_gap(scene, topic):
    with scene.get(f"topics/{topic}/records?limit=1") as response:
        cursor = json.load(response)["cursor"]
    scene.cluster.admin().delete_records((topic, 0), KEPT_FROM)
    with pytest.raises(urllib.error.HTTPError) as refused:
        scene.get(f"topics/{topic}/records?cursor={cursor}")
    assert "onDeleted=skip" in refused.value.read().decode()


def test_an_uncommitted_reader_does_not_wait_for_a_transaction(scene, topic):
    with scene.cluster.producer(transactional_id=topic) as producer:
        producer.begin_transaction()
        scene.write(topic, [COUNT], producer)
        with scene.cluster.consumer(topic, settings={"isolation.level": "read_uncommitted"}) as consumer:
            assert len(list(consumer.until_end())) == COUNT + 1
        producer.abort_transaction()


def test_stop_ends_the_wait_for_a_transaction(scene, topic):
    with scene.cluster.producer(transactional_id=topic) as producer, pessoa.connect(scene.gate.address) as other:
        producer.begin_transaction()
        scene.write(topic, [COUNT], producer)
        consumer = other.consumer(topic)
        threading.Timer(0.2, consumer.stop).start()
        assert list(consumer.until_end()) == []
        producer.abort_transaction()
        assert len(list(consumer.until_end())) == COUNT


each_table_reader = pytest.mark.parametrize("name_of_reader", ["consume_latest", "select_table"])


def purge(scene, topic, until, offset):
    scene.cluster.admin().alter_topic(topic, config={"delete.retention.ms": 1})
    compact(scene, topic, until, offset)


@pytest.mark.parametrize("name_of_reader", ["consume", "consume_group", "consume_latest", "select", "select_table", "until_end"])
def test_a_table_whose_unread_tombstone_is_removed_is_not_shown(scene, name_of_reader, topic, until):
    scene.producer.send(topic, None, key="0").result()
    scene.write(topic, [COUNT])
    outcome = read_around(scene, READERS[name_of_reader], topic, lambda: purge(scene, topic, until, COUNT))
    assert not outcome.succeeded and "removed tombstones" in outcome.said, outcome.said


@each_table_reader
def test_a_routine_compaction_does_not_stop_a_reader_that_loads_a_table(scene, name_of_reader, topic, until):
    """As above, but the deleted value was gone before the reader began."""
    scene.cluster.admin().alter_topic(topic, config={"delete.retention.ms": 2000})  # the first round fixes the tombstone's end
    scene.producer.send(topic, None, key="0").result()
    compact(scene, topic, until, 0)
    scene.write(topic, [1001])
    compact(scene, topic, until, 1)  # the leader has heard of the first round when a second one ends

    def await_removal():
        with scene.cluster.consumer(topic) as consumer:
            consumer.seek((topic, 0), COUNT)
            if consumer.poll(PATIENCE)[0].offset > COUNT:
                pytest.skip("the machine is so slow that the tombstone may have gone before the reader began")
        compact(scene, topic, until, COUNT)
    outcome = read_around(scene, READERS[name_of_reader], topic, await_removal)
    check_whole(outcome, [*range(2, COUNT), 1001])


@each_table_reader
def test_a_removed_tombstone_beyond_the_end_does_not_stop_a_reader(scene, name_of_reader, topic, until):
    def delete():
        scene.producer.send(topic, None, key="0").result()
        scene.write(topic, [1001])
        purge(scene, topic, until, COUNT)
    outcome = read_around(scene, READERS[name_of_reader], topic, delete, held=LAST)
    # The key 0 was there when the reader began. A reader that has got every record need not read on.
    check_whole(outcome, [0, *range(2, COUNT), 1001] if 1001 in outcome.numbers else range(COUNT))


def test_a_query_that_follows_fails_at_a_gap(scene, topic):
    def follow(scene, topic):
        with scene.log.open("w") as log, subprocess.Popen([BINARY, "sql", "--follow", f"SELECT n FROM {topic}"], env=scene.world.env,
                                                          stdout=subprocess.PIPE, stderr=log, text=True) as process:
            bound = threading.Timer(PATIENCE, process.kill)
            bound.start()
            numbers = []
            while COUNT - 1 not in numbers and (line := process.stdout.readline()):
                numbers += numbers_in(line)
            process.terminate()
            bound.cancel()
        return Outcome(process.returncode == 0, numbers, scene.log.read_text())
    outcome = read_around(scene, Reader(follow, "waits", "fails"), topic,
                          lambda: scene.cluster.admin().delete_records((topic, 0), KEPT_FROM), awaits_last=True)  # behind its sample
    assert not outcome.succeeded and re.search(rf"{topic}.*(offset|lost records)", outcome.said), outcome.said
    assert follow(scene, topic).numbers == list(range(KEPT_FROM, COUNT))


def test_the_consoles_tail_says_how_many_offsets_it_lost(scene, topic):
    def tail(scene, topic):
        numbers, said = [], ""
        with scene.get(f"topics/{topic}/records?offset=start&follow=true&onDeleted=skip") as response:
            while COUNT - 1 not in numbers and (line := response.readline().decode()):
                numbers += numbers_in(line)
                said += json.loads(line).get("deleted", {}).get("message", "")
        return Outcome(True, numbers, said)
    test_retention_that_overtakes_the_reader(scene, Reader(tail, "waits", "skips"), topic)


# -- Readers that show no records, but a conclusion from them ---

EVENTS = ["markers", "open_transaction", "retention", "compaction", *([] if is_short_tier else ["arrival"])]
each_event = pytest.mark.parametrize("event", EVENTS)
WATCHED = 320  # retention deletes this record before it is read, and compaction replaces it by 1320


def meet(scene, event, read, topic, until, waits=False, is_second_pass=False):
    """Returns the outcome of `read` under the event."""
    reader = Reader(read, "", "")

    def around(action):
        return read_around(scene, reader, topic, action, awaits_last=is_second_pass)
    if event == "retention":
        return around(lambda: scene.cluster.admin().delete_records((topic, 0), KEPT_FROM))
    if event == "compaction":
        return around(lambda: (scene.write(topic, range(1300, 1350)), compact(scene, topic, until, 349)))
    if event == "arrival":
        return around(lambda: scene.write(topic, range(COUNT, COUNT + 50)))
    with scene.cluster.producer(transactional_id=topic) as producer:
        producer.begin_transaction()
        scene.write(topic, range(500, 505), producer)
        if event == "markers":
            producer.abort_transaction()
            until(lambda: scene.cluster.consumer().offsets((topic, 0)).end == COUNT + 6)
            return read(scene, topic)
        if waits:
            return around(producer.commit_transaction)
        outcome = read(scene, topic)
        producer.abort_transaction()
        return outcome


def fill(scene, topic, shape, partitions=1):
    scene.cluster.admin().create_topic(topic, partitions)
    scene.record_bytes, scene.shape = 1000, shape
    # The scene's producer may still know a deleted topic of this name, and would fail the records that it sends there.
    with pessoa.connect(scene.gate.address, settings={"client.id": OWN_CLIENT}) as cluster:
        scene.write(topic, range(COUNT), cluster.producer(settings={"compression.type": "none"}))


@each_event
def test_a_count_is_exact_or_an_upper_bound(scene, event, topic, until):
    scene.cluster.admin().seek_group(topic, {(topic, 0): 0})
    describe = command("group", "describe", "{topic}", "--output", "json", parse=lambda out: json.loads(out)["offsets"])
    outcome = meet(scene, event, describe, topic, until)
    assert outcome.succeeded, outcome.said
    counted, = outcome.numbers
    # Records that were counted before they were deleted still count.
    least, most = {"retention": (COUNT - KEPT_FROM, 299), "compaction": (COUNT - 50, COUNT - 50)}.get(event, (COUNT, COUNT))
    assert least <= counted["lag"] <= (most if counted["lagExact"] else counted["logEnd"])
    assert not (event == "open_transaction" and counted["lagExact"])


def state_record(watched_key):
    def shape(number):
        members = {"version": 1, "type": "source file", "digest": {}, "topics": [], "id": "", "writes": [], "state": "running",
                   "caughtUp": False, "error": "", "remedy": "", "errorTime": 0, "gauges": {"number": number}}
        return {0: "settings", WATCHED: watched_key}.get(number % 1000, f"status/other-{number % 1000}"), members
    return shape


@each_event
def test_the_status_of_a_connector(scene, event, name, until):
    fill(scene, f"connect.{name}", state_record("status/0"))
    status = command("connect", "status", name, "--output", "json",
                     parse=lambda out: out and [task["gauges"] for task in json.loads(out)["connectors"][0]["tasks"]])
    outcome = meet(scene, event, status, f"connect.{name}", until)
    if event == "retention":
        assert not outcome.succeeded and re.search(rf"{name}.*offset", outcome.said), outcome.said
    else:
        assert outcome.succeeded and outcome.numbers == [{"number": WATCHED + 1000 * (event == "compaction")}], outcome.said


def connector_file(scene, text):
    path = Path(scene.world.path("connectors.toml"))
    path.write_text(text)
    return str(path)


@each_event
def test_the_committed_state_of_a_connector(scene, event, name, until):
    """`acknowledge` reads the status first, then the committed state, and deletes each receipt that it has found there."""
    topic = f"connect.{name}"
    fill(scene, topic, state_record("output/t"))
    file = connector_file(scene, f'[source.{name}]\ntype = "file"\npaths = ["none"]\ntopic = "t"\n')
    outcome = meet(scene, event, command("connect", "acknowledge", file, name), topic, until, waits=True, is_second_pass=True)
    with scene.cluster.consumer(topic) as consumer:
        deleted = [record.key for record in consumer.until_end() if record.value is None]
    assert (outcome.succeeded, deleted) == ((False, []) if event == "retention" else (True, [b"output/t"])), outcome.said


def schema_change(number):
    steps = [{"step": "schema", "id": number + 1, "type": "AVRO", "text": '"string"', "references": []},
             {"step": "version", "subject": f"own-{number}", "version": 1, "id": number + 1, "deleted": False}]
    return None, {"format": 1, "revision": number + 1, "token": str(number), "steps": steps}


@each_event
def test_the_store_of_the_registry(scene, event, until, request):
    store, admin = "__pessoa_schemas", scene.cluster.admin()
    fill(scene, store, schema_change)
    request.addfinalizer(lambda: admin.delete_topic(store))
    subjects = command("schema", "list", "--output", "json", parse=lambda out: len(json.loads(out)["subjects"]))
    if event == "arrival":
        return check_whole(meet(scene, event, subjects, store, until), range(COUNT))
    with pytest.raises(pessoa.Error, match="schema"):  # the node lets none of the others happen
        if event == "retention":
            admin.delete_records((store, 0), 1)
        elif event == "compaction":
            admin.alter_topic(store, config={"cleanup.policy": "compact"})
        else:
            meet(scene, event, subjects, store, until)
    check_whole(subjects(scene, store), range(COUNT))


def file_sink(scene, topic):
    return connector_file(scene, f'[sink.{topic}]\ntype = "file"\ntopics = ["{topic}"]\ndirectory = "{scene.world.path(topic)}"\n'
                                 'format = "values"\nobject_age = "200ms"\n')


def copied(scene, topic):
    return [number for path in sorted(Path(scene.world.path(topic)).rglob("*.jsonl")) for number in numbers_in(path.read_text())]


@each_event
def test_the_search_for_the_earlier_record_of_a_repeated_row(scene, event, topic, until):
    """A sink that appends skips the row only if it has seen that the partition still has its earlier record."""
    file = file_sink(scene, topic)

    def repeat():
        key = "500" if event == "markers" else str(WATCHED)  # an aborted record is no earlier one
        scene.producer.send(topic, '{"n":9999}', key=key, headers=[("op", "snapshot"), ("again", "true"), ("lsn", "0/1")]).result()

    def copy(scene, topic):
        if event == "markers":
            repeat()
        return scene.run([BINARY, "connect", "run", file, "-e"])
    if event != "markers":
        repeat()
    outcome = meet(scene, event, copy, topic, until, waits=True, is_second_pass=True)
    written = copied(scene, topic)
    assert written[:COUNT] == list(range(COUNT)) and 9999 not in written
    assert outcome.succeeded == (event in ("open_transaction", "arrival")), outcome.said
    assert outcome.succeeded or "has no earlier record" in outcome.said, outcome.said


def test_a_sink_that_is_to_end_names_the_open_transaction_that_it_waits_for(scene, topic, until):
    file = file_sink(scene, topic)
    with scene.cluster.producer(transactional_id=topic) as producer:
        producer.begin_transaction()
        scene.write(topic, range(COUNT, COUNT + 5), producer)

        def commit_when_named():
            try:
                until(lambda: f"waiting: an open transaction holds back {topic}-0 from offset {COUNT} on" in scene.log.read_text())
            finally:
                producer.commit_transaction()
        outcome = read_beside(scene, Reader(command("connect", "run", file, "-e"), "waits", ""), topic, commit_when_named)
    assert outcome.succeeded, outcome.said
    assert copied(scene, topic) == list(range(COUNT + 5))
