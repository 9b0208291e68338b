"""The RPC schema and the HTTP API have only grown since the release whose programs are in PESSOA_EXAMPLE_SOURCES."""
import json
import os
import unittest
from pathlib import Path

import http_growth
import rpc_growth

TREE = Path(__file__).resolve().parents[2]
RELEASE = Path(os.environ["PESSOA_EXAMPLE_SOURCES"])


class Interfaces(unittest.TestCase):
    def test_the_rpc_schema_has_only_grown(self):
        self.assertIn("Bootstrap.login: ordinal", rpc_growth.facts_of(RELEASE / "client.capnp"))
        found = rpc_growth.breaks(RELEASE / "client.capnp", TREE / "schema/wire/client.capnp")
        if found:
            self.fail("\n".join(found))

    def test_the_http_api_has_only_grown(self):
        old, new = (json.loads(path.read_bytes()) for path in (RELEASE / "openapi.json", TREE / "tools/console/openapi.json"))
        self.assertIn("GET /topics", http_growth.operations_of(old))
        found = http_growth.breaks(old, new)
        if found:
            self.fail("\n".join(found))


if __name__ == "__main__":
    unittest.main()
