"""A worker of a queue that sends Kafka's ShareFetch and ShareAcknowledge one at a time, for one partition."""
import socket
import time
import uuid
from typing import NamedTuple, Optional

from kafka_batch import records_in
from world import PATIENCE

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
CLOSE = -1  # as a session's epoch
NOT_LEADER = 6


class Job(NamedTuple):
    offset: int
    deliveries: int
    key: Optional[bytes]
    value: Optional[bytes]


def verdicts(verdict, offsets):
    """As acknowledgement batches."""
    return [{"first_offset": offset, "last_offset": offset, "acknowledge_types": verdict} for offset in offsets]


class Worker:
    """It needs no heartbeats, because members are not fenced."""

    def __init__(self, connection, queue, topic_id, partition=0):
        self.connection, self.epoch = connection, 0
        self.names = {"group_id": queue, "member_id": uuid.uuid4().hex, "topic_id": topic_id, "partition_index": partition}
        self.batches = b""  # of the last fetch

    def ask(self, api, acknowledgements=(), version=None, **values):
        """The whole answer. The session's epoch advances unless the request is refused."""
        values = {**self.names, "share_session_epoch": self.epoch, "acknowledgement_batches": list(acknowledgements), "max_records": 500,
                  "forgotten_topics_data": [], **values}
        answer = self.connection.ask(api, version, **values)
        if answer["error_code"][0] == 0:
            self.epoch = values["share_session_epoch"] + 1
        return answer

    def fetch(self, acknowledgements=(), max_wait_ms=100, **values):
        """The jobs of one answer, which must hold exactly the records that it names as acquired."""
        answer = self.ask("share_fetch", acknowledgements, max_wait_ms=max_wait_ms, min_bytes=1, **values)
        assert set(answer["error_code"]) <= {0, NOT_LEADER} and not any(answer.get("acknowledge_error_code", [])), answer
        ranges = zip(*(answer.get(name, []) for name in ("first_offset", "last_offset", "delivery_count")))
        acquired = [(offset, count) for first, last, count in ranges for offset in range(first, last + 1)]
        self.batches = b"".join(answer.get("records", []))
        records = records_in(self.batches)
        assert [record.offset for record in records] == [offset for offset, _ in acquired], (records, acquired)
        return [Job(offset, count, record.key, record.value) for (offset, count), record in zip(acquired, records)]

    def take_some(self, acknowledgements=(), **values):
        """The jobs of the first answer that has any."""
        deadline = time.monotonic() + PATIENCE
        while not (jobs := self.fetch(acknowledgements, **values)):
            assert time.monotonic() < deadline, "no record was delivered"
            acknowledgements = ()
        return jobs

    def take(self, count):
        jobs = []
        while len(jobs) < count:
            jobs += self.take_some(max_records=count - len(jobs))
        return jobs

    def acknowledge(self, verdict, *offsets, **values):
        """Returns the error code."""
        return max(self.ask("share_acknowledge", verdicts(verdict, offsets), is_renew_ack=verdict == RENEW, **values)["error_code"])

    def close(self, accepted=()):
        assert self.acknowledge(ACCEPT, *accepted, share_session_epoch=CLOSE) == 0

    def disconnect(self):
        """Returns when the node has noticed."""
        self.connection.stream.shutdown(socket.SHUT_WR)
        assert self.connection.receive() is None
