"""Python has every public call of the C++ admins, producer, consumer and worker, and every field of what they return."""
import dataclasses
import re
from pathlib import Path

import pytest

import pessoa

HEADERS = Path(__file__).resolve().parents[2] / "client/include/pessoa"
CLASSES = {"admin": "Admin", "access_admin": "Admin", "producer": "Producer", "consumer": "Consumer", "queue_admin": "Admin",
           "queue_worker": "QueueWorker", "job": "Job", "bucket_admin": "Admin", "keyed_topic": "KeyedTopic"}
# Calls whose counterpart has another name.
RENAMED = {"producer::create": "Cluster.producer", "consumer::create": "Cluster.consumer", "consumer::follow": "Consumer.__iter__",
           "consumer::drain": "Consumer.close", "queue_worker::create": "Cluster.queue", "queue_worker::process": "QueueWorker.__iter__",
           "job::is_lost": "Job.lost", "queue_admin::create": "Admin.create_queue", "queue_admin::list": "Admin.list_queues",
           "queue_admin::describe": "Admin.describe_queue", "queue_admin::alter": "Admin.alter_queue",
           "queue_admin::seek": "Admin.seek_queue", "queue_admin::remove": "Admin.delete_queue", "queue_admin::retry": "Admin.retry_queue",
           "bucket_admin::status": "Admin.bucket_status", "bucket_admin::claim": "Admin.claim_bucket",
           "bucket_admin::purge": "Admin.purge_bucket", "queue_admin::discard": "Admin.discard_queue",
           "keyed_topic::open": "Cluster.keyed_topic", "queue_admin::seek_keeping_jobs": "Admin.seek_queue"}
NOT_NEEDED = {"consumer::error": "a loop raises its error", "consumer::internals": "the library's own state",
              "bucket_admin::status_after_survey": "for the restore, which Python does not offer",
              "keyed_topic::id": "Admin.describe_topic has it", "keyed_topic::partitions": "likewise"}
RESULTS = {"topic_info": "Topic", "topic_origin": "TopicOrigin", "partition_info": "Partition", "topic_description": "TopicDescription",
           "partition_description": "PartitionDescription", "transaction_info": "Transaction", "group_info": "Group",
           "group_member": "GroupMember", "group_description": "GroupDescription", "partition_verification": "Verification",
           "remaining_copy": "RemainingCopy", "topic_compaction": "Compaction",
           "node_event": "Event", "event_page": "EventPage", "actor_info": "Actor", "decision": "Decision", "move_info": "Move",
           "removal_info": "Removal", "move_report": "MoveReport", "node_info": "Node", "cluster_info": "ClusterInfo",
           "cluster_health": "Health", "statistics": "ProducerStats", "user_info": "User", "acl_rule": "Rule", "access_verdict": "Verdict",
           "quota_info": "Quota", "job_counts": "JobCounts", "queue_counts": "QueueCounts", "queue_description": "QueueDescription",
           "queue_partition_description": "QueuePartition", "expired_letter": "ExpiredLetter", "retry_report": "RetryReport",
           "published_columns": "PublishedColumns", "dead_job": "DeadJob", "dead_job_page": "DeadJobPage",
           "bucket_status": "BucketStatus", "bucket_node": "BucketNode", "bucket_partition": "BucketPartition", "bucket_lack": "BucketLack"}
RENAMED_FIELDS = {"move_info::at": "partition", "cluster_info::cluster_id": "id", "quota_info::entity": "user",
                  "queue_partition_description::at": "partition", "expired_letter::at": "partition", "bucket_partition::at": "partition",
                  "dead_job::at": "partition"}


def public_members(source, name):
    """The public declarations of a class or struct, without comments, template arguments and all that is in braces."""
    text = re.sub(r'"[^"\n]*"|//.*|\[\[\w+\]\]', "", source)
    opening = re.search(rf"\b(class|struct) {name} {{", text)
    depth, own = 1, "public:" if opening[1] == "struct" else "private:"
    for character in text[opening.end():]:
        depth += {"{": 1, "}": -1}.get(character, 0)
        if depth == 0:
            break
        if depth == 1:
            own += ";" if character == "}" else character
    while (shorter := re.sub(r"<[^<>;]*>|\([^()]*\)", lambda found: " " if found[0][0] == "<" else "@", own)) != own:
        own = shorter
    return ";".join(re.findall(r"public:(.*?)(?=private:|protected:|$)", own, re.DOTALL)).split(";")


def calls_of(source, name):
    return {found[1] for member in public_members(source, name) if (found := re.match(r"[^@]*?\b(\w+)@", member))} - {name}


def fields_of(source, name):
    plain = [member.partition("=")[0] for member in public_members(source, name) if "@" not in member and member.strip()]
    return {part.split()[-1] for member in plain for part in member.split(",") if part.strip()}


@pytest.fixture(scope="module")
def headers():
    return "".join(path.read_text() for path in sorted(HEADERS.glob("*.hpp")))


def missing_calls(source):
    missing = []
    for name, python_name in CLASSES.items():
        for call in sorted(calls_of(source, name)):
            kind, method = RENAMED.get(f"{name}::{call}", f"{python_name}.{call}").split(".")
            if f"{name}::{call}" not in NOT_NEEDED and not hasattr(getattr(pessoa, kind), method):
                missing.append(f"{name}::{call}")
    return missing


def test_every_call_has_a_counterpart(headers):
    assert missing_calls(headers) == []


@pytest.mark.parametrize("declaration", [
    "result<void> planted();", "[[nodiscard]] result<std::vector<int>>\n  planted(const options& o = {}) const;",
    "void planted(std::function<result<int>(int)> f) { other(); }", "template <class T>\n  static T planted(T&& t);"])
def test_a_new_call_is_noticed(headers, declaration):
    for name, beside in (("admin", "  result<move_report> moves()"), ("consumer", "  void stop();")):
        assert missing_calls(headers.replace(beside, f"  {declaration}\n{beside}", 1)) == [f"{name}::planted"]


def test_each_exception_names_a_call_that_exists(headers):
    assert {*RENAMED, *NOT_NEEDED} <= {f"{name}::{call}" for name in CLASSES for call in calls_of(headers, name)}


@pytest.mark.parametrize("name", RESULTS)
def test_every_field_of_a_result_has_a_counterpart(headers, name):
    wanted = {RENAMED_FIELDS.get(f"{name}::{field}", field) for field in fields_of(headers, name)}
    assert wanted and wanted <= {field.name for field in dataclasses.fields(getattr(pessoa.types, RESULTS[name]))}
