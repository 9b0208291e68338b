"""The faults and operations of mixed_test.py. A fault lasts for a `with` block, in which an operation runs."""
from __future__ import annotations

import random
import shutil
import signal
from collections.abc import Iterator
from contextlib import contextmanager

import network
import small_disks
from cluster import Node
from mixed_world import TOPICS, World
from sites import SITES


def some_nodes(world: World, choice: random.Random) -> list[Node]:
    """Mostly one, and sometimes all."""
    return list(world.nodes) if choice.random() < 0.25 else [choice.choice(world.nodes)]


@contextmanager
def kill(world: World, choice: random.Random) -> Iterator[list[Node]]:
    nodes = some_nodes(world, choice)
    for node in nodes:
        node.end(signal.SIGKILL)
    yield nodes
    world.cluster.start(nodes)


@contextmanager
def pause(world: World, choice: random.Random) -> Iterator[list[Node]]:
    node = choice.choice(world.nodes)
    node.pause()
    yield [node]
    node.resume()


@contextmanager
def cut(world: World, choice: random.Random) -> Iterator[list[Node]]:
    """A node hears nothing from some other nodes or from the clients. What it sends still arrives."""
    node = choice.choice(world.nodes)
    sources = [f"{network.PREFIX}1", *(other.place.host for other in world.cluster.others(node))]
    for source in choice.sample(sources, choice.randint(1, len(sources))):
        network.drop(node.place, source)
    yield [node]
    network.heal(node.place)


@contextmanager
def cut_site(world: World, choice: random.Random) -> Iterator[list[Node]]:
    """Its nodes still reach each other, and in half of the cases the clients."""
    inside = world.at(choice.choice(SITES))
    with_clients = choice.random() < 0.5
    for node in inside:
        if with_clients:
            network.drop(node.place, f"{network.PREFIX}1")
        for other in world.cluster.others(*inside):
            network.drop(node.place, other.place.host)
            network.drop(other.place, node.place.host)
    yield inside
    for node in world.nodes:
        network.heal(node.place)


@contextmanager
def bucket_outage(world: World, choice: random.Random) -> Iterator[list[Node]]:
    """In half of the cases nodes are killed, and start again without their bucket."""
    away = world.store.rename(world.root / "away")
    nodes: list[Node] = []
    if choice.random() < 0.5:
        with kill(world, choice) as nodes:
            world.idle(1)
    yield nodes
    away.rename(world.store)


@contextmanager
def full_disks(nodes: list[Node], free: int) -> Iterator[list[Node]]:
    for node in nodes:
        small_disks.fill(node, free)
    yield nodes
    for node in nodes:
        small_disks.make_room(node)


@contextmanager
def fill_to_reserve(world: World, choice: random.Random) -> Iterator[list[Node]]:
    with full_disks(some_nodes(world, choice), small_disks.RESERVE // 2) as nodes:
        yield nodes


@contextmanager
def fill_to_last_byte(world: World, choice: random.Random) -> Iterator[list[Node]]:
    with full_disks(some_nodes(world, choice), 0) as nodes:
        yield nodes


@contextmanager
def drain(world: World, choice: random.Random) -> Iterator[list[Node]]:
    node = choice.choice(world.nodes)
    world.insist("node", "drain", str(node.id))
    yield [node]
    world.insist("node", "undrain", str(node.id))


@contextmanager
def roll(world: World, choice: random.Random) -> Iterator[list[Node]]:
    yield world.nodes
    for node in choice.sample(world.nodes, len(world.nodes)):
        world.insist("node", "can-stop", str(node.id))
        world.cluster.stop([node])
        node.start()


@contextmanager
def replace_node(world: World, choice: random.Random) -> Iterator[list[Node]]:
    """The node returns with an empty directory, at the same address."""
    node = choice.choice(world.nodes)
    world.settle()
    node.end(signal.SIGKILL)
    yield [node]
    shutil.rmtree(node.data)
    old, node.id, node.join = node.id, 0, world.cluster.others(node)[0].address(1)
    node.start()
    world.insist("node", "remove", str(old), "--yes")
    world.settle()


def move_one_of(topics: tuple[str, ...], world: World, choice: random.Random) -> bool:
    target = ",".join(str(node.id) for node in choice.sample(world.nodes, 3))
    topic = choice.choice(topics)
    return world.attempt("topic", "move", topic, "-p", str(choice.randrange(world.partitions(topic))), "--to", target)


def move(world: World, choice: random.Random) -> bool:
    return move_one_of(TOPICS, world, choice)


def move_internal(world: World, choice: random.Random) -> bool:
    return move_one_of(("__consumer_offsets", "__transaction_state"), world, choice)


def delete_records(world: World, _choice: random.Random) -> bool:
    return world.trim()


def kill_client(world: World, choice: random.Random) -> bool:
    choice.choice([client for client in world.clients if client.is_transactional]).kill()
    return True


FAULTS = (kill, pause, cut, fill_to_reserve, fill_to_last_byte, drain, roll, replace_node)
OPERATIONS = (move, move_internal, delete_records, kill_client)  # each returns whether the cluster accepted it
