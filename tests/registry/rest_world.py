"""A running `pessoa registry`, and requests to it."""
import base64
import json
import subprocess
from pathlib import Path

from console_world import Console, ConsoleWorld
from world import PATIENCE

MEDIA_TYPE = "application/vnd.schemaregistry.v1+json"


def schema_body(schema, **fields):
    """A schema is its text, or the JSON of anything else."""
    return {"schema": schema if isinstance(schema, str) else json.dumps(schema), **fields}


class Registry(Console):
    login: dict[str, str] = {}

    def as_user(self, name, password=None):
        other = Registry(self.url, self.process, self.tls)
        other.login = {"Authorization": "Basic " + base64.b64encode(f"{name}:{password or 'password-of-' + name}".encode()).decode()}
        return other

    def open(self, method, route, body=None, headers=None):
        return super().open(method, "/" + route, body, {"Content-Type": MEDIA_TYPE, **self.login, **(headers or {})})

    def register(self, subject, schema, **fields):
        return self.call("POST", f"subjects/{subject}/versions", schema_body(schema, **fields))["id"]


class RestWorld(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.env["PESSOA_FIRST_SCHEMA_ID"] = "1"

    def start_registry(self, *flags, tls=None):
        log = self.enterContext(open(self.path("registry.log"), "ab"))
        process = self.spawn("registry", "--listen", "127.0.0.1:0", *flags, stdout=subprocess.PIPE, stderr=log)
        ready = process.stdout.readline().decode()
        self.assertRegex(ready, r"^ready url=\S+$", Path(log.name).read_text())
        self.addCleanup(self.stop_registry, process)
        return Registry(ready.strip().removeprefix("ready url="), process, tls)

    def stop_registry(self, process):
        if process.returncode is None:  # otherwise the test has killed it
            process.terminate()
            self.assertEqual(process.wait(PATIENCE), 0, Path(self.path("registry.log")).read_text())

    def assert_error(self, code, answer, pattern="."):
        self.assertEqual((answer.status, answer.json().get("error_code")), (int(str(code)[:3]), code), answer)
        self.assertEqual(answer.headers["Content-Type"], MEDIA_TYPE)
        self.assertRegex(answer.json()["message"], pattern)
