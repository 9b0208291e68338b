"""A member of a group, for groups_test.py: prints what it has read, then commits. It ends when it is killed, or leaves on SIGTERM.

usage: group_member.py kafka-python|sticky|confluent|confluent-consumer BROKER GROUP TOPIC [INSTANCE]
The variable CLIENT_RACK is librdkafka's client.rack.
"""
import os
import signal
import sys

SESSION_MS = 6000


def say(partition, offset, value):
    sys.stdout.write(f"{partition} {offset} {value.decode()}\n")
    sys.stdout.flush()


# A flag, because an exception from a handler may be caught, or leave a lock of the client behind.
stopped: list[bool] = []


def stop(*_):
    stopped.append(True)


def kafka_python(broker, group, topic, _, **settings):
    from kafka import KafkaConsumer
    consumer = KafkaConsumer(topic, bootstrap_servers=broker, group_id=group, enable_auto_commit=False, auto_offset_reset="earliest",
                             session_timeout_ms=SESSION_MS, heartbeat_interval_ms=500, client_id="python", **settings)
    while not stopped:
        read = consumer.poll(timeout_ms=200, max_records=50)
        for records in read.values():
            for record in records:
                say(record.partition, record.offset, record.value)
        if read:
            try:
                consumer.commit()
            except Exception as refused:  # the group has changed meanwhile: somebody reads it again
                print(refused, file=sys.stderr)
    consumer.close(autocommit=False)


def sticky(*where):
    """The same, which knows only this way to share partitions."""
    from kafka.coordinator.assignors.sticky.sticky_assignor import StickyPartitionAssignor
    kafka_python(*where, partition_assignment_strategy=[StickyPartitionAssignor])


def confluent(broker, group, topic, instance, **protocol):
    from confluent_kafka import Consumer, KafkaException
    protocol = protocol or {"session.timeout.ms": SESSION_MS, "heartbeat.interval.ms": 500}
    settings = {"bootstrap.servers": broker, "group.id": group, "enable.auto.commit": False, "auto.offset.reset": "earliest",
                "client.id": "confluent", "client.rack": os.environ.get("CLIENT_RACK", ""), **protocol}
    if instance:
        settings["group.instance.id"] = instance
    consumer = Consumer(settings)
    consumer.subscribe([topic])
    while not stopped:
        records = consumer.consume(50, 0.2)
        for record in records:
            if record.error():
                print(record.error(), file=sys.stderr)
            else:
                say(record.partition(), record.offset(), record.value())
        if records:
            try:
                consumer.commit(asynchronous=False)
            except KafkaException as refused:
                print(refused, file=sys.stderr)
    consumer.close()


def confluent_consumer(*where):
    """The same, with Kafka's newer protocol: a newer version than Debian's knows it."""
    confluent(*where, **{"group.protocol": "consumer"})


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, stop)
    kind, broker_at, group_id, topic_name = sys.argv[1:5]
    clients = {"kafka-python": kafka_python, "sticky": sticky, "confluent": confluent, "confluent-consumer": confluent_consumer}
    instance_id = sys.argv[5] if len(sys.argv) > 5 else None
    clients[kind](broker_at, group_id, topic_name, instance_id)  # type: ignore[operator]
