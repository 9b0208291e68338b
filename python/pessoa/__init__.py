"""The client of Pessoa. docs/python.md is the manual; pessoa.aio has the same classes for asyncio.

    with pessoa.connect() as cluster:
        cluster.producer().send("orders", b"paid", key=b"42").result()
        for record in cluster.consumer("orders", group="billing"):
            print(record.value)
"""
# A Python from conda has its own OpenSSL, under the name of the system's. If the extension loaded the system's older one first,
# Python's ssl module could no longer be imported.
import ssl as _ssl  # noqa: F401

from . import aio, types
from ._blocking import Admin, Cluster, Consumer, KeyedTopic, Producer, QueueWorker, connect
from ._job import Job
from ._native import Future
from ._task import Task
from .types import Delivery, Error, Record, Rule, TopicPartition

__all__ = ["Admin", "Cluster", "Consumer", "Delivery", "Error", "Future", "Job", "KeyedTopic", "Producer", "QueueWorker", "Record",
           "Rule", "Task", "TopicPartition", "aio", "connect", "types"]
