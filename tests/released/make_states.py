"""make_states.py RELEASE: makes states/RELEASE.tar.zst with that release's programs, whose command is PESSOA_BIN."""
import os
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

import released_connector_states_test
import released_query_states_test
from state_world import ARCHIVES, StateWorld

# Results get the timestamps of their inputs, which a node refuses if they lie ahead. So queries run on 10 January 2026.
IN_THE_PAST = {"LD_PRELOAD": "/usr/$LIB/faketime/libfaketimeMT.so.1", "FAKETIME": f"{1768003200 - int(time.time()):+}",
               "FAKETIME_DONT_FAKE_MONOTONIC": "1"}


def makers(release, target):
    for module in released_query_states_test, released_connector_states_test:
        for world in (each for each in vars(module).values() if isinstance(each, type) and issubclass(each, StateWorld)):
            for method in dir(world):
                if release in getattr(getattr(world, method), "releases", ()):
                    yield maker(world(method), method, target)


def maker(case, method, target):
    make = getattr(case, method)

    def make_and_keep():
        make()
        case.keep(target / case.folder_of(method.removeprefix("make_")))

    setattr(case, method, make_and_keep)
    if isinstance(case, released_query_states_test.QueryWorld):
        case.setUp = mock.patch.dict(os.environ, IN_THE_PAST)(case.setUp)
    return case


def main(release):
    with tempfile.TemporaryDirectory() as target:
        if not unittest.TextTestRunner(verbosity=2, failfast=True).run(unittest.TestSuite(makers(release, Path(target)))).wasSuccessful():
            return 1
        subprocess.run(["tar", "-I", "zstd -19", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "-cf",
                        ARCHIVES / f"{release}.tar.zst", "-C", target, *sorted(os.listdir(target))], check=True)
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
