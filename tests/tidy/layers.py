"""Who may include whom: the table of docs/internals/architecture.md as a check, with the edge counts for people."""
from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from graphlib import CycleError, TopologicalSorter

from tree import PUBLIC_INCLUDES, File, Include, Report, Tree, folder_of

PROGRAM = {"schema", "client", "services/types", "services/program", "services/formats"}
# Each folder may include itself and these. Folders that are not listed may include everything, but no listed one may include them.
SEES: dict[str, set[str]] = {
    "schema": set(),
    "protocol": {"schema"},
    "persistence": {"schema"},
    "actors": {"schema", "protocol", "persistence"},
    "api": {"schema", "protocol", "actors"},
    "kafka": {"schema", "api"},
    "node": {"schema", "protocol", "persistence", "actors", "api", "kafka"},
    "client": {"schema"},
    "services/streams": {"schema", "persistence", "client"},
    "services/types": {"schema"},
    "services/sql": {"schema", "client", "services/types"},
    "services/registry": {"schema", "client", "services/types"},
    "services/program": {"schema", "client", "node", "services/types"},
    "services/formats": {"schema", "services/types", "services/program"},
    "services/reports": PROGRAM | {"services/streams"},
    "services/schemas": PROGRAM | {"services/registry"},
    "services/load": PROGRAM | {"services/registry", "services/schemas"},
    "services/backup": PROGRAM | {"services/registry", "services/reports"},
    "services/mirror": PROGRAM | {"services/registry", "services/reports", "services/backup", "kafka"},
    "services/query": PROGRAM | {"services/streams", "services/sql", "services/registry", "services/reports", "services/schemas"},
    "services/connect": PROGRAM | {"services/sql", "services/registry", "services/reports", "services/schemas", "services/jobs"},
    "services/view": {"schema", "persistence", "client", "services/sql", "services/query", "services/connect", "services/streams"},
    "services/lake": PROGRAM | {"services/registry", "services/connect"},
    "services/jobs": PROGRAM | {"services/registry", "services/schemas"},
    "tools/run": PROGRAM | {"services/connect", "services/jobs", "services/schemas", "tools/cli"},
    "tools/connect": {"services/connect", "services/lake", "tools/run"},
    "tools/console": PROGRAM | {"node", "services/streams", "services/sql", "services/registry", "services/reports", "services/schemas",
                                "services/load", "services/connect", "services/query", "tools/status"},
    "tools/status": PROGRAM | {"services/streams", "services/reports", "services/connect"},
    "tools/dev": PROGRAM | {"kafka", "node"},
    "tools/kubernetes": PROGRAM | {"node"},
    "tools/cli": PROGRAM | {"kafka", "node", "services/streams", "services/sql", "services/registry", "services/reports",
                            "services/schemas", "services/backup", "services/mirror", "services/query",
                            "services/load", "services/connect", "services/view", "services/jobs", "tools/dev", "tools/kubernetes",
                            "tools/status"},
    "testkit": {"schema", "actors", "node", "client", "services/streams", "simulations"},
    "examples": {"client", "services/streams", "services/connect", "testkit", "schema"},
    "python": {"client"},
}
# Parts of a folder that see less than the whole of it.
SEES_LESS = {"kafka/codec/": {"kafka", "schema"}, "node/rpc/": {"schema", "protocol", "api"},
             "services/streams/core/": {"schema", "client"}, "services/connect/runtime/": {"schema", "client"}}
# The front and the protocols above it. They reach actors only through api/front.hpp.
WITHOUT_CAF = ("api/", "kafka/", "node/kafka/", "node/rpc/")
SEES_ALL = {"simulations", "tests", "bench"}

LIBRARIES = {"caf": ("caf/",), "capnp": ("capnp/", ".capnp.h"), "kj": ("kj/",), "leveldb": ("leveldb/",),
             "re2": ("re2/",), "libpq": ("libpq-fe.h",), "curl": ("curl/",), "boost": ("boost/",),
             "pg_query": ("pg_query",), "cctz": ("cctz/",), "arrow": ("arrow/", "parquet/")}

# Libraries that a single source wraps for each purpose; no other file includes them.
WRAPPED_BY = {"re2": ("protocol/group/topic_pattern.cpp", "services/sql/evaluator/patterns.cpp",
                      "services/registry/json_schema/value_rules.cpp"),
              "libpq": ("services/connect/connectors/postgres/pg_connection.cpp",),
              "curl": ("schema/http/http_transport_posix.cpp",),
              "pg_query": ("services/sql/parser/parser.cpp", "services/sql/parser/parse_tree.hpp"),
              "boost": ("tools/console/http/request_parser.cpp", "services/sql/values/decimal.cpp",
                        "services/sql/operators/key_index.cpp", "services/sql/operators/state_table.cpp",
                        "services/sql/operators/row_index.hpp"),
              "cctz": ("services/types/time_zone.cpp",), "arrow": ("services/lake/parquet_module.cpp",)}

# Libraries a folder's files do not include themselves.
NOT_DIRECTLY = {
    "schema": {"caf", "leveldb"},
    "protocol": {"caf", "capnp", "kj", "leveldb"},
    "persistence": {"caf", "capnp", "kj"},
    "actors": {"capnp", "kj", "leveldb"},
    "api": {"capnp", "leveldb"},
    "kafka": {"capnp", "leveldb"},
    "client": {"caf", "leveldb"},
    "services/streams": {"caf", "leveldb"},
    **{f"tools/{tool}": {"caf", "leveldb"} for tool in ("connect", "console", "run", "dev", "cli", "kubernetes", "status")},
    **{f"services/{service}": {"caf", "leveldb"} for service in (
        "program", "formats", "reports", "schemas", "expressions", "connect", "lake", "backup", "mirror", "query", "jobs")},
    "services/view": {"caf"},
    "services/types": {"caf", "capnp", "kj", "leveldb"},
    "services/sql": {"caf", "capnp", "kj", "leveldb"},
    "services/registry": {"caf", "capnp", "kj", "leveldb"},
}


def library_of(name: str) -> str | None:
    for library, marks in LIBRARIES.items():
        if any(name.startswith(m) or (m.startswith(".") and name.endswith(m)) for m in marks):
            return library
    return None


def includes_kj(file: File) -> bool:
    return any(library_of(i.name) == "kj" for i in file.includes)


def is_words_header(file: File) -> bool:
    """schema's words: every header outside wire/, tls/ and the byte-stream seams, which carry Cap'n Proto and KJ.

    A seam's *_posix.hpp that names KJ itself belongs to the byte streams too; no words header can reach it unseen,
    because what it reaches is checked.
    """
    if file.folder != "schema" or not file.is_header or file.path.startswith(("schema/wire/", "schema/tls/")):
        return False
    if file.path.startswith("schema/seams/"):
        name = file.path.rsplit("/", 1)[1]
        return not (any(word in name for word in ("network", "io_loop", "transport")) or name.endswith("_posix.hpp") and includes_kj(file))
    return True


def never_reached_from(file: File) -> set[str]:
    """Libraries a file may not see even through our own headers."""
    if is_words_header(file):
        return {"caf", "capnp", "kj", "leveldb"}
    if file.folder == "protocol" or file.path.startswith(("kafka/codec/", "services/streams/core/")):
        return {"caf", "capnp", "kj", "leveldb"}
    if file.path.startswith(PUBLIC_INCLUDES):
        return {"caf", "capnp", "kj", "leveldb"} if file.is_header else set()
    if file.folder == "client":
        return {"caf", "leveldb"}
    if file.path.startswith(WITHOUT_CAF):
        return {"caf"}
    return set()


def edges(tree: Tree) -> Iterator[tuple[File, Include, str | None]]:
    """(file, include, path or None) for every include of the tree."""
    for file in tree.code:
        for include in file.includes:
            yield file, include, tree.resolve(file, include)


def layers(tree: Tree, report: Report) -> None:
    count: Counter[tuple[str, str]] = Counter()
    for file, include, path in edges(tree):
        if path is None:
            if include.quoted:
                report(file.path, include.line, f'"{include.name}" names no file from the root of the tree')
            continue
        if include.quoted and path not in (root + include.name for root in ("", *PUBLIC_INCLUDES)) \
                and not path.endswith(".capnp.h"):
            report(file.path, include.line, f'write "{path}": includes start at the root of the tree')
        target = folder_of(path)
        count[(file.folder, target)] += 1
        if file.folder == target or file.folder in SEES_ALL:
            continue
        if file.folder not in SEES:
            report(file.path, include.line, f"{file.folder or 'the root'} has no row in the layer table")
        elif target not in SEES[file.folder]:
            below = ", ".join(sorted(SEES[file.folder])) or "nothing of ours"
            report(file.path, include.line, f"back edge {file.folder} -> {target} ({file.folder} sees {below})")
        else:
            for part, seen in SEES_LESS.items():
                if file.path.startswith(part) and target not in seen:
                    report(file.path, include.line, f"back edge {part} -> {target} (it sees {', '.join(sorted(seen))})")
    for (source, target), number in sorted(count.items()):
        if source != target:
            print(f"  {source:>13} -> {target:<13} {number:5}")


def cycles(tree: Tree, report: Report) -> None:
    """No folder includes itself through others, whatever the table allows.

    That holds for the top-level folders, and for the layers.
    """
    report_cycle(tree, report, lambda path: path.split("/")[0])
    report_cycle(tree, report, folder_of)


def report_cycle(tree: Tree, report: Report, part_of: Callable[[str], str]) -> None:
    first_include: dict[tuple[str, str], tuple[str, int]] = {}
    for file, include, path in edges(tree):
        if path is not None and part_of(path) != part_of(file.path):
            first_include.setdefault((part_of(file.path), part_of(path)), (file.path, include.line))
    order: TopologicalSorter[str] = TopologicalSorter()
    for source, target in first_include:
        order.add(target, source)
    try:
        order.prepare()
    except CycleError as error:
        cycle = error.args[1]
        for edge in zip(cycle, cycle[1:]):
            report(*first_include[edge], "these folders include each other: " + " -> ".join(cycle))


def libraries(tree: Tree, report: Report) -> None:
    for file in tree.code:
        banned = NOT_DIRECTLY.get(file.folder, set())
        for include in file.includes:
            library = library_of(include.name)
            if library in banned:
                report(file.path, include.line, f"{file.folder} does not include {library}")
            elif library in WRAPPED_BY and file.path not in WRAPPED_BY[library]:
                report(file.path, include.line, f"only {' or '.join(WRAPPED_BY[library])} includes {library}")
        wanted = never_reached_from(file)
        if wanted:
            for library, route in reached(tree, file).items():
                if library in wanted:
                    report(file.path, route[0], f"sees {library} through {' -> '.join(route[1])}")


def reached(tree: Tree, file: File) -> dict[str, tuple[int, tuple[str, ...]]]:
    """library -> (line of the first step, the way to it), over all headers of ours that `file` pulls in."""
    found: dict[str, tuple[int, tuple[str, ...]]] = {}
    seen = {file.path}
    queue: list[tuple[File, int | None, tuple[str, ...]]] = [(file, None, ())]
    while queue:
        at, first_line, way = queue.pop(0)
        for include in at.includes:
            line = first_line or include.line
            library = library_of(include.name)
            if library:
                found.setdefault(library, (line, way + (include.name,)))
            path = tree.resolve(at, include)
            if path and path in tree.by_path and path not in seen:
                seen.add(path)
                queue.append((tree.by_path[path], line, way + (path,)))
    return found
