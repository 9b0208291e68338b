"""Administration, and the agreement of the package's parts."""
import ast
import re
import shutil
import subprocess
from pathlib import Path

import pytest

import pessoa
from world import BINARY

ROOT = Path(__file__).resolve().parents[2]


def test_a_topic_is_created_changed_and_deleted(cluster, name):
    admin = cluster.admin()
    made = admin.create_topic(name, 2, replicas=2, config={"retention.ms": 60_000})
    assert (made.name, made.wanted_replicas, made.config["retention.ms"]) == (name, 2, "60000")
    assert [(partition.index, len(partition.replicas)) for partition in made.partitions] == [(0, 2), (1, 2)]
    with pytest.raises(pessoa.Error, match="topic_exists"):
        admin.create_topic(name)
    assert admin.create_topic(name, 5, exist_ok=True).id == made.id
    changed = admin.alter_topic(name, partitions=3, config={"retention.ms": ""})
    assert len(changed.partitions) == 3 and changed.config["retention.ms"] != "60000"
    assert admin.describe_topic(name).chosen_config == {} and (changed.restoring, changed.origins, changed.mirror) == (False, [], False)
    assert made.id in [topic.id for topic in admin.list_topics()]
    admin.delete_topic(name)
    with pytest.raises(pessoa.Error, match="unknown_topic"):
        admin.describe_topic(name)


def test_a_topic_is_handed_over_and_keeps_its_isolation(cluster, name):
    admin = cluster.admin()
    assert not admin.create_topic(name, 1).committed_only
    admin.set_owner(name, "source shop")
    topic = admin.describe_topic(name).topic
    assert (topic.owner, topic.committed_only) == ("source shop", True)
    admin.set_owner(name, "")
    admin.set_committed_only(name, False)
    topic = admin.describe_topic(name).topic
    assert (topic.owner, topic.committed_only) == ("", False)


def test_columns_are_published_replaced_and_removed(cluster, name):
    admin, first, second = cluster.admin(), '{"columns":[]}', '{"columns":[],"open":true}'
    assert (admin.create_topic(name, 1).columns_digest, admin.columns(name)) == (0, None)
    admin.publish_columns(name, "one", first)
    digest = admin.describe_topic(name).topic.columns_digest
    with pytest.raises(pessoa.Error) as refused:
        admin.publish_columns(name, "two", second)
    assert (refused.value.reason, admin.columns(name)) == ("described_by_another", pessoa.types.PublishedColumns("one", first))
    admin.publish_columns(name, "two", second, replace=True, owner="ana")
    assert admin.columns(name) == pessoa.types.PublishedColumns("two", second, "ana")
    assert len({0, digest, admin.describe_topic(name).topic.columns_digest}) == 3
    admin.publish_columns(name, "two", "")
    assert admin.columns(name) is None


def test_topic_settings_take_units(cluster, name):
    admin = cluster.admin()
    assert admin.create_topic(name, 1, config={"retention.ms": "7d", "segment.ms": "2d"}).config["segment.ms"] == "172800000"
    changed = admin.alter_topic(name, config={"retention.bytes": "1.5GiB"})
    assert (changed.config["retention.ms"], changed.config["retention.bytes"]) == ("604800000", "1610612736")
    with pytest.raises(pessoa.Error, match="retention.ms='1mo' is not a duration such as"):
        admin.alter_topic(name, config={"retention.ms": "1mo"})


def test_deleted_records_move_the_start(cluster, ten):
    assert cluster.admin().delete_records((ten, 0), before=4) == 4
    partition, = cluster.admin().describe_topic(ten).partitions
    assert (partition.log_start, partition.high_watermark, partition.log_end, partition.error) == (4, 10, 10, None)
    assert partition.bytes > 0 and partition.partition.leader in partition.partition.isr


def test_a_group_is_moved_and_deleted(cluster, ten):
    admin = cluster.admin()
    admin.seek_group(ten, {(ten, 0): 7})
    assert admin.describe_group(ten).offsets == {pessoa.TopicPartition(ten, 0): 7}
    assert (ten, "Empty") in [(group.id, group.state) for group in admin.list_groups()]
    admin.delete_group(ten)
    with pytest.raises(pessoa.Error, match="not_found"):
        admin.delete_group_offsets(ten, ten)


def test_the_nodes_are_listed(cluster, bootstrap, until):
    info = cluster.admin().info()
    assert info.id == cluster.id and info.controller in [node.id for node in info.nodes]
    assert {(node.rpc, node.state) for node in info.nodes} == {(address, "up") for address in bootstrap.split(",")}
    until(lambda: cluster.admin().health().healthy)


def test_the_bucket_is_inspected_claimed_and_purged(world, cluster, until):
    assert (cluster.admin().bucket_status().bucket, cluster.admin().bucket_status().partitions) == ("", [])
    with pytest.raises(pessoa.Error, match="not_found"):
        cluster.admin().claim_bucket()
    node = world.start(None, "--bucket", world.path("bucket"), "--bucket-interval", "200ms", "--upkeep-interval", "100ms")
    with pessoa.connect(node.rpc) as own:
        admin = own.admin()
        admin.create_topic("orders", config={"local.retention.ms": 1})
        own.producer().send("orders", "a").result()
        until(lambda: admin.describe_topic("orders").partitions[0].local_start == 1 and admin.bucket_status().nodes[0].has_permit)
        stray = Path(world.path("bucket", admin.bucket_status().archive, "topics", "S" * 21 + "A", "0", "1"))
        stray.parent.mkdir(parents=True)
        stray.write_text("x")
        status = admin.bucket_status(survey=True)
        assert (status.bucket, status.complete, status.folders) == (world.path("bucket"), True, [stray.parents[1].name])
        assert [(each.partition, each.uploaded_end, each.objects, each.waiting_for) for each in status.partitions] == [
            (("orders", 0), 1, 1, None)]
        assert (status.rehearsal, status.nodes[0].may_evict, status.partitions[0].saved_start) == (False, True, 0)
        admin.create_topic("table", config={"cleanup.policy": "compact"})
        assert [(lack.kind, lack.name, lack.node) for lack in admin.bucket_status().left_out] == [("topic", "table", -1)]
        admin.purge_bucket(status.folders[0])
        assert not stray.exists() and admin.claim_bucket().obstacles == []


def test_replicas_events_and_actors_are_inspected(cluster, ten, until):
    admin = cluster.admin()
    verified = admin.verify((ten, 0))
    assert (verified.replicas, verified.problems) == (3, []) and verified.bytes > 0
    leader = admin.describe_topic(ten).topic.partitions[0].leader
    actors = admin.actors(leader)
    assert (actors[0].role, actors[0].depth) == ("supervisor", 0) and ("leader", (ten, 0)) in [(a.role, a.partition) for a in actors]
    page = admin.events(leader)
    assert page.error is None and {event.recorded_by for event in page.events} == {leader} and all(event.text for event in page.events)
    assert page.events[0] not in admin.events(leader, page.next, wait=0.01).events
    for call in (admin.acknowledge_recovery, lambda: admin.events(99)):
        with pytest.raises(pessoa.Error, match="not_found"):
            call()


def test_partitions_move_and_nodes_drain(world, until):
    world.start_three_nodes()
    with pessoa.connect(world.env["PESSOA_BOOTSTRAP"]) as cluster:
        admin = cluster.admin()
        admin.create_topic("wide", replicas=3)
        home = admin.create_topic("orders", replicas=1).partitions[0].leader
        target = next(node.id for node in admin.info().nodes if node.id != home)
        admin.move_partition(("orders", 0), [target])
        until(lambda: admin.moves().settled and admin.describe_topic("orders").topic.partitions[0].replicas == [target])
        assert admin.can_stop([1, 2, 3]).obstacles
        for call, code in ((admin.cancel_move, "no_move_in_progress"), (admin.elect_preferred, "election_not_needed"),
                           (admin.stop_waiting, "election_not_needed")):
            with pytest.raises(pessoa.Error, match=code):
                call(("orders", 0))
        with pytest.raises(pessoa.Error, match="election_not_needed"):
            admin.elect_unclean(("orders", 0), node=target, validate_only=True)
        admin.configure_moves(paused=True, bytes_per_second=5_000_000)
        until(lambda: (admin.moves().paused, admin.moves().bytes_per_second) == (True, 5_000_000))
        admin.unpin(("orders", 0))
        assert not admin.describe_topic("orders").topic.partitions[0].pinned

        def marks():
            return [mark for node in admin.info().nodes for mark in node.marks]

        admin.drain(home, force=True, keep=600)
        until(lambda: marks() == ["drained"])
        admin.undrain(home)
        until(lambda: marks() == [])
        with pytest.raises(pessoa.Error, match="node_needed"):
            admin.remove_nodes([home])
        with pytest.raises(pessoa.Error, match="unknown_node"):
            admin.cancel_removal([99])


def public_names(kind):
    return {name for name in dir(kind) if not name.startswith("_")}


@pytest.mark.parametrize("kind", ["Cluster", "Admin", "Producer", "Consumer"])
def test_blocking_and_asyncio_classes_have_the_same_methods(kind):
    assert public_names(getattr(pessoa, kind)) == public_names(getattr(pessoa.aio, kind)) - {"ready", "enqueue"}


def test_the_stub_names_what_the_extension_has():
    stub = ast.parse((ROOT / "python/pessoa/_native.pyi").read_text()).body
    classes = [node for node in stub if isinstance(node, ast.ClassDef)]
    assert {node.name for node in stub if isinstance(node, (ast.ClassDef, ast.FunctionDef))} == public_names(pessoa._native)
    for node in classes:
        declared = {member.name if isinstance(member, ast.FunctionDef) else member.target.id for member in node.body}
        assert {name for name in declared if not name.startswith("_")} == public_names(getattr(pessoa._native, node.name))


def test_the_package_has_the_version_of_the_project():
    version = re.search(r"project\(pessoa VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
    assert f'\nversion = "{version}"\n' in (ROOT / "python/pyproject.toml").read_text()


def test_a_mirror_is_marked_before_and_after_its_promotion(world, name, until):
    source = world.start(world.path("source"))
    world.ok("topic", "create", name)
    destination = world.start()
    with subprocess.Popen([BINARY, "mirror", "run", "--from", source.kafka], env=world.env) as mirror:
        try:
            until(lambda: world.run_command("mirror", "status").status == 0)
        finally:
            mirror.kill()
    with pessoa.connect(destination.rpc) as cluster:
        copy = cluster.admin().describe_topic(name).topic
        assert (copy.mirror, copy.restoring) == (True, True)
        world.ok("mirror", "promote", "--force")
        copy = cluster.admin().describe_topic(name).topic
        assert (copy.mirror, copy.restoring) == (True, False)


def test_accepting_a_loss_fences_a_transaction_that_its_coordinator_has_forgotten(world, until):
    node = world.start()
    with pessoa.connect(node.rpc) as cluster:
        admin = cluster.admin()
        admin.create_topic("t", 1)
        [folder] = Path(world.path("data")).glob("topics/*")
        producer = cluster.producer(transactional_id="writer")
        with producer.transaction():
            producer.send("t", b"first transaction")
        until(lambda: admin.describe_transaction("writer").state == "CompleteCommit")
        producer.begin_transaction()
        producer.send("t", b"lost half").result()
        node.end()
        shutil.rmtree(folder)
        world.start(None, "--listen", node.rpc, new=False)
        accepted = world.run_command("topic", "accept-loss", "t", "-p", "0")
        if b"is open" in accepted.err:  # the coordinator has stored the transaction's start with another change
            admin.abort_transaction("writer")
            accepted = world.run_command("topic", "accept-loss", "t", "-p", "0")
        assert accepted.status == 0, accepted
        with pytest.raises(pessoa.Error, match="fenced|aborted"):
            producer.commit_transaction()
