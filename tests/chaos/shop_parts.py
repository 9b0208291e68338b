"""The file of examples/shop with a process and a user for each part: a test can kill one, and release 0.6 can run them."""
from __future__ import annotations

import re
import tomllib

from pipeline import HERE, Pipeline
from programs import output_of
from users import create_user

SHOP = tomllib.loads((HERE / "shop.toml").read_text(encoding="utf-8"))
CAPTURED = [topic for topic in SHOP["topics"] if topic.startswith("shop.")]
RESULTS = [topic for topic in SHOP["topics"] if topic not in CAPTURED]
QUERIES = SHOP["query"]
# With the default, the write buffers of the queries' state would take more than an hour to reach their bounds.
SMALL_STATE_BUFFERS = ("--memory", "4MiB")  # also limits a restarted query's table of customers: enough for 90 minutes


def tables_of(file: str, kind: str) -> str:
    return "".join(re.findall(rf"(?ms)^\[{kind}\..*?(?=^\[|\Z)", file))


class SeparateParts(Pipeline):
    def create_topics(self, topics: list[str]) -> None:
        with self.site.admin() as admin:
            for topic in topics:
                admin.create_topic(topic, **SHOP["topics"][topic])

    def set_up_capture(self) -> None:
        self.create_topics(CAPTURED)
        create_user(self.site, "capture")
        self.connect("run", "capture", "-e")

    def set_up_results(self) -> None:
        self.create_topics(RESULTS)
        self.site.run("schema", "add", "sales-value", HERE / "sale.avsc")
        self.site.run("schema", "require", "sales")
        self.site.run("queue", "create", "mailer", "--from", "mails")
        for user in (*QUERIES, "mailer", "reporting"):
            create_user(self.site, user)

    def start_capture(self) -> None:
        self.start("capture", [self.site.program, "connect", "run", self.connectors_of("capture")])

    def start_results(self) -> None:
        for name, settings in QUERIES.items():
            flags = [f"--{key}" if value is True else f"--{key}={value}" for key, value in settings.items() if key != "sql"]
            self.start(name, [self.site.program, "sql", settings["sql"], *flags, *SMALL_STATE_BUFFERS])
        self.start_mailer()
        self.start("reporting", [self.site.program, "connect", "run", self.connectors_of("reporting")])

    def connect(self, verb: str, user: str, *arguments: str) -> str:
        """Runs `pessoa connect` on that user's connectors, to its end."""
        return output_of([self.site.program, "connect", verb, self.connectors_of(user), *arguments], self.logins(user, self.site))

    def connectors_of(self, user: str) -> str:
        file = self.site.directory / f"{user}.toml"
        file.write_text(tables_of(self.file.read_text(encoding="utf-8"), "source" if user == "capture" else "sink"), encoding="utf-8")
        return str(file)
