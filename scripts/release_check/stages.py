"""The stages, in the order in which they run."""
from __future__ import annotations

from .commands import Commands
from .ctest import Ctest
from .seeds import Seeds
from .stage import Stage

PAGES = ("*.md", "docs/*")
# Many tests read the users' manual and the top README. Only the rules of tests/tidy and the packages read the other pages.
CONTRIBUTORS_PAGES = ("docs/internals/*", "*/README.md")
# The stages fuzz, seeds, mixed and shop use none of these.
OUTER_FILES = ("bench/*", "packaging/*", "scripts/package", "scripts/wheel",
               *(f"tests/{folder}/*" for folder in ("interop", "packages", "released", "simulations")))
NODES_AND_CLIENTS = ("schema", "persistence", "actors", "api", "kafka", "node", "client", "system", "security", "interop", "chaos")

STAGES = [
    Stage("tests", "scripts/test --all, except the packages",
          Ctest("scripts/test --all", choice="-LE '^packages$'")),
    Stage("asan", "the short tier under AddressSanitizer",
          Ctest("scripts/check --short asan", reports="build/asan/reports"), ignores=CONTRIBUTORS_PAGES),
    Stage("tsan", "the short tier's tests of nodes and clients under ThreadSanitizer",
          Ctest("scripts/check --short tsan", folders=NODES_AND_CLIENTS, reports="build/tsan/reports"), ignores=CONTRIBUTORS_PAGES),
    Stage("fuzz", "two minutes of each fuzz target",
          Commands("PESSOA_FUZZ_SECONDS=120 PESSOA_FUZZ_RUNS=-1 tests/fuzz/run_short.sh {}", listing="ls tests/fuzz/corpus"),
          prepare=("scripts/setup", "scripts/build --preset fuzz"), ignores=(*PAGES, *OUTER_FILES, "scripts/interop", "tests/*.py")),
    Stage("seeds", "two CPU hours of fresh default seeds",
          Seeds("build/release/pessoa-sim", cpu_seconds=7200),
          prepare=("scripts/setup", "scripts/build pessoa-sim"), ignores=(*PAGES, *OUTER_FILES, "scripts/interop", "tests/*")),
    Stage("mixed", "chaos: mixed, with twenty minutes of faults",
          Ctest("PESSOA_CHAOS_SECONDS=1200 scripts/test --all", choice="-R '^chaos: mixed$'"),
          ignores=(*PAGES, *OUTER_FILES, "scripts/interop", "simulations/*")),
    Stage("shop", "the shop, with an upgrade and an hour of faults",
          Commands("PESSOA_CHAOS_SECONDS=3600 scripts/interop shop"), prepare=("scripts/setup",),
          ignores=(*PAGES, *OUTER_FILES, "simulations/*", "tests/*.cpp")),
    Stage("interop", "every suite of scripts/interop",
          Commands("scripts/interop {}", listing="scripts/interop --list"), prepare=("scripts/setup",), ignores=CONTRIBUTORS_PAGES),
    Stage("packages", "the archive, the packages, the wheel and pip from a git URL, in fresh systems",
          Ctest("scripts/test --all", choice="-L '^packages$'")),
]
