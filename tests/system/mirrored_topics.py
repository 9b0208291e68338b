"""Mirrored topics and their reports, made call by call, so that a test chooses every state and time."""
import asyncio
import os
import time
from urllib.parse import quote_plus

import capnp

from world import PATIENCE

schema = capnp.load(os.environ["PESSOA_SCHEMA"])
SOURCE = 7  # the fingerprint of every topic


def call_admin(node, method, *arguments):
    """The answer, once it has no error."""
    async def call():
        host, port = node.rpc.rsplit(":", 1)
        client = capnp.TwoPartyClient(await capnp.AsyncIoStream.create_connection(host=host, port=int(port)))
        session = (await client.bootstrap().cast_as(schema.Bootstrap).login({})).session
        return (await getattr((await session.admin()).admin, method)(*arguments)).to_dict()

    deadline = time.monotonic() + PATIENCE
    while (answer := asyncio.run(capnp.run(asyncio.wait_for(call(), PATIENCE)))).get("error", {}).get("name"):
        assert time.monotonic() < deadline, answer
        time.sleep(0.05)
    return answer


class MirroredTopic:
    def __init__(self, world, node, name, partitions=1):
        self.node, self.name = node, name
        self.uuid = call_admin(node, "beginRestore", {"name": name, "partitions": partitions}, SOURCE, [], True)["topic"]["id"]
        self.id = world.ok("topic", "describe", name, "--output", "json").json()["id"]

    def report(self, partition=0, position=0, end=0, behind=0, age=0, state="copying", source="old:9092", **texts):
        """`age` and `behind` are in seconds before now, and before the report."""
        at = int((time.time() - age) * 1000)
        fields = {"copy": self.id, "state": state, "end": end, "caught_up": at - behind * 1000, "at": at, "source": source, **texts}
        self.commit(partition, position, " ".join(f"{key}={quote_plus(str(value))}" for key, value in fields.items()))

    def commit(self, partition, position, metadata):
        call_admin(self.node, "seekGroup", "__mirror", [
            {"at": {"topic": self.name, "partition": partition}, "topicId": self.uuid, "offset": position, "metadata": metadata}])

    def promote(self):
        call_admin(self.node, "finishRestore", self.name, SOURCE)
