"""Schemathesis draws requests from openapi.json. scripts/interop installs it into the folder PESSOA_SCHEMATHESIS."""
import os
import subprocess
import sys
import unittest

from console_login_test import basic
from console_world import ConsoleWorld
from secured_world import SecuredWorld


class OpenApi(ConsoleWorld, SecuredWorld):
    def test_no_request_gets_a_server_error_and_every_answer_has_its_schema(self):
        self.node()  # secured, so that the routes of users and rules do their work
        self.user("ana", "--admin")
        api = self.start_console()
        self.ok("produce", "orders", "--create", stdin=b"a\nb\n")
        self.ok("group", "seek", "billing", "--topic", "orders", "--to", "start")
        self.ok("queue", "create", "mail", "--from", "orders")
        # A follower never ends, and thousands of partitions only measure the disk. Most requests for records get a real topic.
        self.save("hooks.py", """import schemathesis

@schemathesis.hook
def before_call(context, case, kwargs):
    if isinstance(case.body, dict) and type(case.body.get("partitions")) is int and 8 < case.body["partitions"] <= 10000:
        case.body["partitions"] = 8
    if "/records" in case.path and len(str(case.query)) % 4 > 0:
        case.path_parameters["topic"] = "orders"
    if isinstance(case.query, dict) and case.query.get("follow") in (True, "true"):
        case.query["follow"] = "false"
""")
        env = {**self.env, "PYTHONPATH": os.environ["PESSOA_SCHEMATHESIS"] + ":" + self.root,
               "SCHEMATHESIS_HOOKS": "hooks", "NO_PROXY": "*"}
        # Deletions come last, so that the other routes find the topic and the group.
        for selection in ["--exclude-method", "DELETE"], ["--include-method", "DELETE"]:
            run = subprocess.run([sys.executable, "-m", "schemathesis.cli", "run", api.url + "/api/v1/openapi.json",
                                  "--url", api.url + "/api/v1",
                                  "--header", "Authorization: " + basic("ana")["Authorization"], "--phases", "examples,coverage,fuzzing",
                                  "--checks", "not_a_server_error,content_type_conformance,response_schema_conformance",
                                  "--max-examples", os.environ.get("PESSOA_CONSOLE_EXAMPLES", "100"), *selection],
                                 cwd=self.root, env=env, timeout=1800, check=False)
            self.assertEqual(run.returncode, 0)


if __name__ == "__main__":
    unittest.main()
