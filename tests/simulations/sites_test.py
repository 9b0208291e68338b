"""Probes and planted bugs: what the sources have, and what texts plant in copies of them, is what the simulator lists, and only the
simulator gets it."""
import json
import os
import re
import subprocess
import unittest

from tier import long_test

SIM = os.environ["PESSOA_SIM"]
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

# Folders whose library has a planted twin.
PLANTED = ["actors", "client", "kafka", "persistence", "protocol"]
SITE = re.compile(r'PESSOA_(PLANT|PROBE)\("(\w+)"\)')


def sources(folders):
    for folder in folders:
        for place, _, names in os.walk(os.path.join(ROOT, folder)):
            for name in names:
                if name.endswith((".cpp", ".hpp")):
                    path = os.path.join(place, name)
                    with open(path, encoding="utf-8") as file:
                        yield os.path.relpath(path, ROOT), file.read()


def sites(kind, folders):
    return {name for _, text in sources(folders) for which, name in SITE.findall(text) if which == kind}


def planted_texts():
    """By name: of each text of simulations/plants its changes, as (path, what goes out, what comes in)."""
    folder = os.path.join(ROOT, "simulations", "plants")
    out = {}
    for name in sorted(os.listdir(folder)):
        if not name.endswith(".txt"):
            continue
        changes = out[name[:-len(".txt")]] = []
        path = None
        with open(os.path.join(folder, name), encoding="utf-8") as file:
            for line in file.read().splitlines():
                if line.startswith("- "):
                    if not changes or changes[-1][0] != path or changes[-1][2]:
                        changes.append([path, "", ""])
                    changes[-1][1] += line[2:] + "\n"
                elif line.startswith("+ "):
                    changes[-1][2] += line[2:] + "\n"
                elif line and not line.startswith("#"):
                    path = line
    return out


def listed(what):
    run = subprocess.run([SIM, "--list", what], stdin=subprocess.DEVNULL, capture_output=True, timeout=60, text=True)
    return [entry["name"] for entry in json.loads(run.stdout)]


class Sites(unittest.TestCase):
    @long_test
    def test_every_planted_bug_is_listed_and_there(self):
        self.assertEqual(set(planted_texts()), set(listed("bugs")))

    def test_no_source_of_the_product_has_a_planted_bug(self):
        for path, text in sources(PLANTED + ["tools", "backup", "mirror", "query", "node", "schema"]):
            self.assertNotIn("PESSOA_PLANT", text, path)

    def test_every_planted_text_fits_its_source(self):
        planted = {}  # as the build has them, with the plants before this one
        for name, changes in planted_texts().items():
            self.assertTrue(changes, name)
            for path, old, new in changes:
                with self.subTest(plant=name, path=path):
                    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
                        source = planted.get(path) or file.read()
                    self.assertEqual(source.count(old), 1, "what it takes out must stand there once: write it anew")
                    planted[path] = source.replace(old, new)
                    self.assertEqual({found for _, found in SITE.findall(new)}, {name})

    def test_a_planted_text_names_a_scenario_that_is_there(self):
        known = set(listed("scenarios"))
        folder = os.path.join(ROOT, "simulations", "plants")
        for name in planted_texts():
            with open(os.path.join(folder, name + ".txt"), encoding="utf-8") as file:
                named = re.findall("^# scenario: (.*)$", file.read(), re.MULTILINE)
            self.assertLessEqual(set(named), known, name)

    def test_every_probe_is_listed_and_there(self):
        self.assertEqual(sites("PROBE", PLANTED + ["simulations"]), set(listed("probes")))

    def test_no_name_stands_for_two_things(self):
        names = listed("bugs") + listed("probes")
        self.assertEqual(len(names), len(set(names)))

    def test_no_header_has_a_site(self):
        # It would mean one thing to the product's objects and another to the planted ones.
        for path, text in sources(PLANTED + ["kafka", "node", "schema", "simulations"]):
            if path.endswith(".hpp"):
                self.assertNotRegex(text, SITE, path)

    def test_no_other_folder_has_a_site(self):
        # A site in a library without a planted twin would be dead.
        for path, text in sources(["tools", "backup", "mirror", "query", "node", "schema"]):
            self.assertNotRegex(text, SITE, path)


if __name__ == "__main__":
    unittest.main(verbosity=2)
