"""confluent-kafka as a worker of a queue. queues_test.py describes its output, and how it treats each value.

It leaves when stdin has input.

usage: share_worker.py BROKER GROUP TOPIC
"""
import select
import signal
import sys

from confluent_kafka import AcknowledgeType, ShareConsumer


def work(message):
    count, value = message.delivery_count(), message.value().decode()
    print(message.partition(), message.offset(), count, value, flush=True)
    action, number, *_ = value.split("-")
    if action == "hang" and count == 1:
        signal.pause()
    if action == "throw":
        raise ValueError(value)
    if action == "reject":
        return AcknowledgeType.REJECT
    return AcknowledgeType.RELEASE if action == "fail" and count <= int(number) else AcknowledgeType.ACCEPT


def main(broker, group, topic):
    with ShareConsumer({"bootstrap.servers": broker, "group.id": group, "client.id": "confluent", "max.poll.records": 20,
                        "share.acknowledgement.mode": "explicit"}) as consumer:
        consumer.subscribe([topic])
        while not select.select([sys.stdin], [], [], 0)[0]:
            for message in consumer.poll(0.1):
                if message.error():
                    print(message.error(), file=sys.stderr)
                else:
                    consumer.acknowledge(message, work(message))
            for error in filter(None, consumer.commit_sync().values()):
                print("not acknowledged:", error, file=sys.stderr)


if __name__ == "__main__":
    main(*sys.argv[1:])
