"""A worker of bank_test.py, which aborts every tenth transaction. usage: bank_librdkafka.py BOOTSTRAP TRANSFERS LEDGER NAME"""
from __future__ import annotations

import itertools
import signal
import sys
import time
from collections.abc import Callable
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition

# send_offsets_to_transaction can wait for ever for a coordinator that has failed, and only a new producer helps.
SEND_OFFSETS_SECONDS_MAX = 40


def committed(consumer: Any) -> Any:
    """librdkafka may leave it to the caller to ask again when the coordinator moves."""
    moving = (KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_NOT_AVAILABLE, KafkaError.COORDINATOR_LOAD_IN_PROGRESS)
    assigned = consumer.assignment()
    for _ in range(300):
        try:
            return consumer.committed(assigned) if assigned else []
        except KafkaException as failure:
            if failure.args[0].code() not in moving:
                raise
        time.sleep(0.1)
    return consumer.committed(assigned)


def rewind(consumer: Any) -> None:
    for position in committed(consumer):
        if position.error is not None:
            raise KafkaException(position.error)
        consumer.seek(TopicPartition(position.topic, position.partition, position.offset if position.offset >= 0 else OFFSET_BEGINNING))


def with_retries(call: Callable[..., object], *arguments: Any) -> None:
    while True:
        try:
            call(*arguments)
            return
        except KafkaException as failure:
            if not failure.args[0].retriable():
                raise


def commit(producer: Any) -> None:
    with_retries(producer.commit_transaction)


def send_offsets(consumer: Any, producer: Any, records: list[Any]) -> None:
    ends = {(record.topic(), record.partition()): record.offset() + 1 for record in records}
    signal.alarm(SEND_OFFSETS_SECONDS_MAX)
    try:
        with_retries(producer.send_offsets_to_transaction, [TopicPartition(*at, end) for at, end in ends.items()],
                     consumer.consumer_group_metadata())
    finally:
        signal.alarm(0)


def book(consumer: Any, producer: Any, ledger: str, transfers: list[Any], aborts: bool) -> bool:
    """Whether it was committed."""
    producer.begin_transaction()
    try:
        for transfer in transfers:
            payer, payee, amount = transfer.value().decode().split()
            producer.produce(ledger, f"-{amount}", payer)
            producer.produce(ledger, amount, payee)
        send_offsets(consumer, producer, transfers)
        if not aborts:
            commit(producer)
            return True
        producer.flush()
    except KafkaException as failure:
        if not failure.args[0].txn_requires_abort():
            raise
    producer.abort_transaction()
    return False


def main() -> None:
    bootstrap, transfers, ledger, name = sys.argv[1:]
    common = {"bootstrap.servers": bootstrap, "log_level": 0, "reconnect.backoff.max.ms": 500}
    producer = Producer({**common, "transactional.id": name, "transaction.timeout.ms": 10_000, "linger.ms": 0})
    producer.init_transactions()
    consumer = Consumer({**common, "group.id": f"{ledger}-booking", "enable.auto.commit": False, "auto.offset.reset": "earliest",
                         "session.timeout.ms": 6000, "heartbeat.interval.ms": 500, "fetch.wait.max.ms": 100})
    batch: list[Any] = []
    # A revocation takes all partitions, and their next owners read the batch again.
    consumer.subscribe([transfers], on_revoke=lambda *_: batch.clear())
    for number in itertools.count(1):
        while len(batch) < 500 and (transfer := consumer.poll(0 if batch else 1)) is not None:
            if transfer.error() is None:
                batch.append(transfer)
            else:
                print(name, transfer.error(), file=sys.stderr)
        if batch and not book(consumer, producer, ledger, batch, number % 10 == 0):
            rewind(consumer)
        batch.clear()


if __name__ == "__main__":
    main()
