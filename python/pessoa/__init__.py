"""The client of Pessoa. docs/python.md is the manual; pessoa.aio has the same classes for asyncio.

    with pessoa.connect() as cluster:
        cluster.producer().send("orders", b"paid", key=b"42").result()
        for record in cluster.consumer("orders", group="billing"):
            print(record.value)
"""
from . import aio, types
from ._blocking import Admin, Cluster, Consumer, KeyedTopic, Producer, QueueWorker, connect
from ._job import Job
from ._native import Future
from ._task import Task
from .types import Delivery, Error, Record, Rule, TopicPartition

__all__ = ["Admin", "Cluster", "Consumer", "Delivery", "Error", "Future", "Job", "KeyedTopic", "Producer", "QueueWorker", "Record",
           "Rule", "Task", "TopicPartition", "aio", "connect", "types"]
