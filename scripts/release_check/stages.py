"""The stages, in the order in which they run. The sanitizers come first, because the mend of a finding outdates all other results."""
from __future__ import annotations

import os
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from .commands import Commands
from .ctest import Ctest
from .seeds import Seeds
from .stage import Stage

ROOT = Path(__file__).resolve().parents[2]
FINGERPRINTS = "tests/changed/fingerprints.py"
FILES = f"{FINGERPRINTS} release files"
CORES = len(os.sched_getaffinity(0))
CTEST = f"ctest --test-dir build/release --no-tests=error -j {3 * CORES}"  # as in scripts/test
SETUP = ("scripts/setup",)


def built(*names: str) -> list[str]:
    return [f"build/release/{name}" for name in names]


NODE = built("pessoa")
WORKERS = built("pessoa-streams", "pessoa-connect")
# Users' programs are built with these, beside the libraries.
INSTALLED = ["cmake", "client/include", "services/streams/include", "services/connect/include", "testkit/include",
             "testkit/catch2_listener.cpp", "schema"]
# pip and FetchContent compile the client from these, and the packages and their tests read the rest.
PACKAGED = ["CMakeLists.txt", "client", "python", "packaging", "deploy", "examples", "docs", "README.md", "Containerfile",
            "compose.yaml", "scripts/package", "scripts/wheel", "scripts/versions.sh", "tests/packages", *INSTALLED]
KAFKA_MESSAGES = ["kafka/definitions", "kafka/generator"]  # tests make requests from them
FOREIGN_SOURCES = ["scripts/interop", *KAFKA_MESSAGES, *(f"tests/interop/{folder}" for folder in ("go", "java", "npm", "serializers"))]

# One suite for each foreign client and server, with what it uses beside the node. The longest starts first.
REQUIRED_SUITES = {
    "kubernetes": ["tests/kubernetes", "tests/chaos/judge.py", "deploy", "Containerfile", "examples/shop", *WORKERS,
                   *built("pessoa-console", "python/package"), "scripts/build-release", "docs/releases.md"],
    "kcat": ["tests/interop/kcat_test.py"],
    "confluent": ["tests/interop/confluent_test.py"],
    "kafka_python_3": ["tests/interop/kafka_python_3_test.py"],
    "npm": ["tests/interop/npm_test.py"],
    "groups": ["tests/interop/foreign_groups_test.py"],
    "kafka_go": ["tests/interop/kafka_go_test.py"],
    "java": ["tests/interop/java_test.py"],
    "exactly_once": ["tests/interop/exactly_once_test.py"],
    "serializers": ["tests/interop/serializers_test.py", *built("pessoa-console")],
    "duckdb": ["tests/interop/duckdb_test.py", *built("pessoa-streams")],
    "alerts": ["tests/interop/alerts_test.yml", "packaging/prometheus"],
    "mirror": ["tests/interop/mirror_from_kafka_test.py"],
    "bucket_story": ["tests/system/bucket_story_test.py"],
    "connect_postgres": ["tests/connect", *WORKERS],
    "connect_search": ["tests/connect/connect_search_test.py", *WORKERS],
}
# These measure time, or compile on all cores.
SUITES_ALONE = ("partial", "console_scale", "librdkafka", "python")
SHOP = [*NODE, *WORKERS, *built("python/package"), "scripts/interop", "scripts/build-release", "docs/releases.md", "examples/shop",
        "tests/chaos/shop_test.py"]


def release_tests(choice: str, also: Iterable[str] = ()) -> Ctest:
    return Ctest(f"{FINGERPRINTS} release tests '{','.join(also)}' {choice}", CTEST)


def sanitized(preset: str, mode: str, choice: str, also: Iterable[str]) -> Ctest:
    also = ["scripts/check", "cmake/sanitizers", *also]
    return Ctest(f"{FINGERPRINTS} {preset} tests {','.join(also)} {choice}", f"scripts/check {mode} {preset}", f"build/{preset}/reports")


def sanitized_nodes(preset: str) -> Ctest:
    return sanitized(preset, "--nodes", "-R '^chaos: mixed journal '", ["python"])


def sanitized_tier(preset: str) -> Ctest:
    return sanitized(preset, "--short", "-LE 'tidy|fuzz|scripts|^long$'", [])


def seeds(count: int) -> Seeds:
    return Seeds(FILES, "build/release/pessoa-sim", [*NODE, *WORKERS], count)


def suites(command: str, uses: Mapping[str, Sequence[str]]) -> Commands:
    return Commands(FILES, {f"{command} {suite}": used for suite, used in uses.items()}, at_once=CORES,
                    alone=[f"{command} {suite}" for suite in SUITES_ALONE], prepare_option="--prepare")


def other_suites() -> list[str]:
    """The suites that scripts/interop has beyond the required ones and the shop."""
    listed = (ROOT / "scripts/interop").read_text().split("\nall=(")[1].split(")")[0].split()
    return [suite for suite in listed if suite not in (*REQUIRED_SUITES, "shop")]


def fuzz_targets() -> list[str]:
    return sorted(each.name for each in (ROOT / "tests/fuzz/corpus").iterdir())


STAGES = [
    Stage("tsan", "real nodes under ThreadSanitizer and faults, in each mode of the journal", sanitized_nodes("tsan"),
          ("scripts/setup --tsan",)),
    Stage("asan", "the same under AddressSanitizer", sanitized_nodes("asan"), SETUP),
    Stage("programs", "the release build of all programs and libraries",
          Commands(FILES, {"build/release/pessoa --version": ["build/release"]}), SETUP),
    Stage("system", "the system tests at their full length, and the counts of costs",
          release_tests(r"-R '^system\.|^bench: commit_cost$'", KAFKA_MESSAGES), SETUP),
    Stage("upgrade", "rolling upgrades from the last release, also of a pipeline",
          release_tests("-R '^chaos: upgrade( of a pipeline)?$'", ["examples/shop"]), SETUP),
    Stage("released", "the data of all releases, and the example programs of the last",
          release_tests(r"-R '^released\.'", ["../shared/released", *INSTALLED]), SETUP),
    Stage("packages", "the archive, the packages, the wheel and pip from a git URL, in fresh systems",
          release_tests("-L '^packages$'", PACKAGED), (*SETUP, "scripts/setup --tools=conda,man")),
    Stage("interop", "one suite for each foreign client and server",
          suites("PESSOA_HISTORIES=20 scripts/interop",
                 {suite: [*NODE, *FOREIGN_SOURCES, *used] for suite, used in REQUIRED_SUITES.items()}), SETUP),
    Stage("shop", "the shop, with an upgrade from the last release and two minutes of faults",
          Commands(FILES, {"PESSOA_CHAOS_SECONDS=120 scripts/interop shop": SHOP}), SETUP),
    Stage("seeds", "500 fresh default seeds", seeds(500), SETUP),

    Stage("all-tests", "scripts/test --all, except the packages",
          Ctest(f"{FINGERPRINTS} release tests .,../shared/released -LE '^packages$'", "scripts/test --all"),
          (*SETUP, "scripts/setup --tools=java", "scripts/build"), is_required=False),
    Stage("tsan-tier", "the short tier under ThreadSanitizer", sanitized_tier("tsan"),
          ("scripts/setup --tsan", "scripts/build --preset tsan short_tier"), is_required=False),
    Stage("asan-tier", "the short tier under AddressSanitizer", sanitized_tier("asan"),
          (*SETUP, "scripts/build --preset asan short_tier"), is_required=False),
    Stage("fuzz", "two minutes of each fuzz target",
          Commands(f"{FINGERPRINTS} fuzz files",
                   {f"PESSOA_FUZZ_SECONDS=120 PESSOA_FUZZ_RUNS=-1 tests/fuzz/run_short.sh {name}":
                    [f"build/fuzz/tests/fuzz/{name}_fuzz", f"tests/fuzz/corpus/{name}", "tests/fuzz/run_short.sh"]
                    for name in fuzz_targets()}), SETUP, is_required=False),
    Stage("more-seeds", "3,000 fresh default seeds, which take about two CPU hours", seeds(3000), SETUP, is_required=False),
    Stage("long-mixed", "chaos: mixed, with twenty minutes of faults",
          Ctest(f"{FINGERPRINTS} release tests '' -R '^chaos: mixed$'", f"PESSOA_CHAOS_SECONDS=1200 {CTEST}"), SETUP, is_required=False),
    Stage("long-shop", "the shop, with an upgrade from the last release and an hour of faults",
          Commands(FILES, {"PESSOA_CHAOS_SECONDS=3600 scripts/interop shop": SHOP}), SETUP, is_required=False),
    Stage("more-interop", "the other suites of scripts/interop",
          suites("scripts/interop", {suite: ["build/release", "scripts/interop", "tests", "examples", "python", "client"]
                                     for suite in other_suites()}), SETUP, is_required=False),
]
