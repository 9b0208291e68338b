"""Creates a topic, produces the lines of standard input to it, and prints them as a member of a consumer group.

    pip install pycapnp
    seq 100 | python3 echo.py 127.0.0.1:18880 numbers readers

It connects to one node, which may be any. PESSOA_SCHEMA names client.capnp if the package is not installed.
docs/rpc.md describes the calls.
"""
import asyncio
import os
import sys
from typing import Any, Awaitable, Callable

import capnp

schema: Any = capnp.load(os.environ.get("PESSOA_SCHEMA", "/usr/share/pessoa/client.capnp"))


def succeeded(reply: Any) -> bool:
    """False after an error that a retry can cure. Any other error ends the program."""
    if reply.error.category not in ("none", "retriable", "refresh", "unknown"):
        sys.exit(f"{reply.error.name}: {reply.error.message}\n  try: {reply.error.hint}")
    return bool(reply.error.category == "none")


async def retry(call: Callable[[], Awaitable[Any]], accept: str = "") -> Any:
    for _ in range(600):
        reply = await call()
        if (accept and reply.error.name == accept) or succeeded(reply):
            return reply
        await asyncio.sleep(0.1)
    sys.exit(f"{reply.error.name}: {reply.error.message}")


async def produce(session: Any, topic: Any) -> dict[int, int]:
    """Returns the offset after the last record of each partition that it wrote to."""
    producer = (await retry(lambda: session.producer(idempotent=True))).producer
    ends, count = {}, 0
    while line := await asyncio.to_thread(sys.stdin.buffer.readline):
        # Each partition numbers its records from 0. With that number, a retry is stored once.
        sequence, partition = divmod(count, len(topic.partitions))
        request = {"topic": topic.id, "partition": partition, "sequence": sequence,
                   "records": [{"value": {"some": line.rstrip(b"\n")}}]}
        ends[partition] = (await retry(lambda: producer.produceRecords(request))).result.baseOffset + 1
        count += 1
    return ends


class Member(schema.GroupListener.Server):
    """The node calls assign, revoke and end."""

    def __init__(self, session: Any, topic: Any, group: str) -> None:
        self.session, self.topic, self.group = session, topic, group
        self.id, self.epoch, self.assigned, self.ended = "", -1, False, True
        self.positions: dict[int, dict[str, int]] = {}  # by partition: offset and epoch
        self.committed: dict[int, dict[str, int]] = {}
        self.reading = asyncio.Lock()
        self.consumer = session.consumer().consumer

    async def assign(self, memberId: str, epoch: int, partitions: Any, **_: Any) -> None:
        self.id, self.epoch, self.assigned = memberId, epoch, True
        for each in partitions:
            self.positions[each.at.partition] = {"offset": each.offset, "epoch": each.epoch}

    async def revoke(self, partitions: Any, lost: bool, **_: Any) -> None:
        async with self.reading:  # what was printed is committed by now
            for each in partitions:
                self.positions.pop(each.partition, None)

    async def end(self, error: Any, _context: Any) -> None:
        self.ended = not succeeded(_context.params)

    async def join(self) -> None:
        """After a change of the coordinator, the member id and `held` let it keep its partitions."""
        self.ended = False
        request = {"group": self.group, "topics": [self.topic.name], "memberId": self.id, "epoch": self.epoch,
                   "held": [{"topic": self.topic.name, "partition": partition} for partition in self.positions]}
        self.membership = (await retry(lambda: self.session.joinGroup(request, self))).membership

    async def read(self, partition: int) -> None:
        at = {"topic": self.topic.id, "partition": partition}
        if self.positions[partition]["offset"] < 0:  # the group has no offset here yet
            reply = await self.consumer.offset({**at, "at": {"start": None}})
            if succeeded(reply):
                self.positions[partition]["offset"] = reply.result.offset
            return
        reply = await self.consumer.fetchRecords({"position": {**at, **self.positions[partition]}, "waitMs": 100})
        if not succeeded(reply):
            await asyncio.sleep(0.1)
            return
        for record in reply.result.records:
            value = record.value.some if record.value.which() == "some" else b""
            sys.stdout.buffer.write(b"%d %d %s\n" % (partition, record.offset, value))
        sys.stdout.flush()
        position = self.positions[partition] = {"offset": reply.result.next.offset, "epoch": reply.result.next.epoch}
        if position != self.committed.get(partition):
            offset = {"at": {"topic": self.topic.name, "partition": partition}, **position}
            if succeeded(await self.membership.commit([offset])):
                self.committed[partition] = position

    def has_committed(self, ends: dict[int, int]) -> bool:
        return self.assigned and all(self.committed.get(partition, {}).get("offset", -1) >= ends.get(partition, 0)
                                     for partition in self.positions)

    async def run(self, producing: "asyncio.Task[dict[int, int]]") -> None:
        while not (producing.done() and self.has_committed(producing.result())):
            if self.ended:
                await self.join()
            succeeded(await self.membership.heartbeat())
            async with self.reading:
                await asyncio.gather(asyncio.sleep(0.02), *map(self.read, list(self.positions)))
        await self.membership.leave()


async def main(address: str, name: str, group: str) -> None:
    host, port = address.rsplit(":", 1)
    client = capnp.TwoPartyClient(await capnp.AsyncIoStream.create_connection(host=host, port=int(port)))
    bootstrap = client.bootstrap().cast_as(schema.Bootstrap)
    session = (await retry(lambda: bootstrap.login({"clientId": "echo"}))).session
    admin = session.admin().admin
    await retry(lambda: admin.createTopic({"name": name, "partitions": 3}), accept="topic_exists")
    topic = (await retry(lambda: admin.describeTopic(name))).description.topic
    await Member(session, topic, group).run(asyncio.create_task(produce(session, topic)))


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit("usage: echo.py HOST:PORT TOPIC GROUP")
    asyncio.run(capnp.run(main(*sys.argv[1:])))
