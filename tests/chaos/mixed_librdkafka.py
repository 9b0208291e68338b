"""librdkafka in the roles of mixed_test.py. See mixed_load.py."""
from __future__ import annotations

import json
import sys
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

import mixed_load as load
from bank_librdkafka import commit, rewind, send_offsets
from mixed_judge import LEDGER, PLAIN, key_of
from mixed_load import note, paced

Settings = dict[str, Any]
MEMBER: Settings = {"auto.offset.reset": "earliest", "session.timeout.ms": 6000, "heartbeat.interval.ms": 1000}


def idempotent(common: Settings, session: str) -> None:
    def report(error: Any, message: Any) -> None:
        if error:
            raise KafkaException(error)
        note("commit", message.value().decode())

    def report_fatal(error: Any) -> None:
        if error.fatal():
            raise KafkaException(error)

    epochs: set[int] = set()

    def report_epoch(statistics: str) -> None:
        """librdkafka can double a record when it begins a new epoch. The log of a failed run tells whether it did."""
        if (epoch := json.loads(statistics)["eos"]["producer_epoch"]) not in epochs:
            epochs.add(epoch)
            print(f"{session} has producer epoch {epoch} at record {number}", file=sys.stderr, flush=True)

    number = 0
    producer = Producer({**common, "error_cb": report_fatal, "enable.idempotence": True, "message.timeout.ms": 0,
                         "stats_cb": report_epoch, "statistics.interval.ms": 1000})
    for number in paced(load.RECORD_PAUSE):
        value, [(topic, partition)] = load.begin_record(session, number)
        producer.produce(topic, value, partition=partition, on_delivery=report)
        producer.poll(0)
    producer.flush()


def transactional_producer(common: Settings, name: str) -> Any:
    producer = Producer({**common, "transactional.id": name, "transaction.timeout.ms": load.TRANSACTION_TIMEOUT_MS})
    producer.init_transactions()
    return producer


def note_abortable(failure: Any) -> None:
    if not failure.args[0].txn_requires_abort():
        raise failure
    note("error", failure.args[0].name())


def is_record(message: Any) -> bool:
    if message.error() is not None:
        note("error", message.error().name())
    return message.error() is None


def abort(producer: Any) -> None:
    try:
        producer.abort_transaction()
    except KafkaException as failure:
        # librdkafka may abort before the coordinator has any partition of the transaction, and takes the refusal for fatal.
        if failure.args[0].code() != KafkaError.INVALID_TXN_STATE:
            raise
        sys.exit(load.NEEDS_NEW_PRODUCER)


def transactional(common: Settings, session: str) -> None:
    producer = transactional_producer(common, "librdkafka-writer")
    for number in paced(load.TRANSACTION_PAUSE):
        value, places = load.begin_transaction(session, number)
        producer.begin_transaction()
        try:
            for topic, partition in places:
                producer.produce(topic, value, key_of(value), partition=partition)
            if not load.aborts(number):
                commit(producer)
                note("commit", value)
                continue
            producer.flush(0.2)  # during a fault, the abort comes before the answers
        except KafkaException as failure:
            note_abortable(failure)
        abort(producer)
        note("abort", value)


def reader(common: Settings, session: str) -> None:
    consumer = Consumer({**common, **MEMBER, "group.id": load.group_of(session)})
    consumer.subscribe([LEDGER])
    for _ in paced(load.POLL_PAUSE):
        while (record := consumer.poll(0)) is not None:
            if is_record(record):
                note("read", record.topic(), record.partition(), record.offset(), (record.value() or b"").decode())


def copy(consumer: Any, producer: Any, records: list[Any], aborts: bool) -> bool:
    """Whether it was committed."""
    producer.begin_transaction()
    try:
        for record in records:
            producer.produce("librdkafka-copy", record.value(), partition=record.partition())
        send_offsets(consumer, producer, records)
        if not aborts:
            commit(producer)
            return True
        producer.flush(0.2)
    except KafkaException as failure:
        note_abortable(failure)
    abort(producer)
    return False


def copier(common: Settings, _session: str) -> None:
    producer = transactional_producer(common, "librdkafka-copier")
    consumer = Consumer({**common, **MEMBER, "group.id": "librdkafka-copier", "enable.auto.commit": False})
    records: list[Any] = []
    consumer.subscribe([PLAIN], on_revoke=lambda *_: records.clear())
    for number in paced(load.POLL_PAUSE):
        while len(records) < 500 and (record := consumer.poll(0)) is not None:
            if is_record(record):
                records.append(record)
        if records and copy(consumer, producer, records, load.aborts(number)):
            note("copied", len(records))
        elif records:
            rewind(consumer)
        records.clear()


def main() -> None:
    role, session, bootstrap, directory, rack = sys.argv[1:]
    common = {"bootstrap.servers": bootstrap, "log_level": 2, "reconnect.backoff.max.ms": 1000, "security.protocol": "SASL_SSL",
              "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": load.USER, "sasl.password": load.PASSWORD,
              "ssl.ca.location": f"{directory}/authority.pem", "client.rack": rack}
    try:
        {act.__name__: act for act in (idempotent, transactional, reader, copier)}[role](common, session)
    except KafkaException as failure:
        if failure.args[0].code() != KafkaError._FENCED:
            raise
        sys.exit(load.NEEDS_NEW_PRODUCER)


if __name__ == "__main__":
    main()
