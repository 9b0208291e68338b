"""An ordinary confluent-kafka program, which knows nothing of faults. It prints what it saw as JSON.

    shop.py write TOPIC [SETTING=VALUE...]   one record to partition 0
    shop.py look TOPIC                       the leader and the in-sync replicas of partition 0
    shop.py read TOPIC                       the count of its records; the group is "shop"
"""
import json
import os
import sys
import time
from typing import Any

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

verb, topic, *words = sys.argv[1:]
settings: dict[str, Any] = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], **dict(word.split("=") for word in words)}
seen: dict[str, Any] = {}
if verb == "write":
    producer = Producer({"message.timeout.ms": 60000, **settings})
    producer.produce(topic, b"order", partition=0,
                     on_delivery=lambda error, _: seen.update(error=error and error.name()))
    began = time.monotonic()
    producer.flush(90)
    seen["seconds"] = time.monotonic() - began
elif verb == "look":
    partition = Producer(settings).list_topics(topic, timeout=60).topics[topic].partitions[0]
    seen.update(leader=partition.leader, isr=sorted(partition.isrs))
else:
    consumer = Consumer({**settings, "group.id": "shop", "enable.partition.eof": True, "fetch.wait.max.ms": 10})
    consumer.assign([TopicPartition(topic, 0, 0)])
    records = 0
    while True:
        message = consumer.poll(60)
        assert message is not None, "the end of the partition never came"
        if (error := message.error()) and error.code() == KafkaError._PARTITION_EOF:
            break
        records += not error
    consumer.close()
    seen["records"] = records
print(json.dumps(seen))
