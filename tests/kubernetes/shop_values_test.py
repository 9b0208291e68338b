"""The file of examples/shop, the console and the registry, all from the chart's values."""
import contextlib
import json
import re
import signal

from checker import compare, rows_of
from helm_release import NAME, NEXT_IMAGE, ReleaseTest, must, query, wait_until
from pipeline import HERE
from postgres import Postgres
from programs import Failure
from testbed.layout import GATEWAY, POD_NETWORK
from users import RIGHTS

TABLES = ["customers", "orders", "payments", "sales", "revenue", "takings", "unpaid"]


class Shop(ReleaseTest):
    def test_shop_runs_from_the_values_alone(self):
        self.start_database()
        self.create_secret("databases", **{f"{role.upper()}_PASSWORD": text for role, text in self.database.passwords.items()})
        file = (HERE / "shop.toml").read_text().replace("127.0.0.1:$port", f"{GATEWAY}:{self.database.port}")
        file = re.sub(r'(?m)^(url = ".*)"$', r'\1?sslmode=disable"', file).replace(' "local.retention.ms" = "1s",', "")  # no bucket
        shop = {"file": file, "files": {"sale.avsc": (HERE / "sale.avsc").read_text()}}
        pipelines = {"shop": shop | {"envSecret": "databases"}}
        self.upgrade(apply=shop, pipelines=pipelines)
        self.database.trade(300)
        wait_until(self.first_difference)

        wrong = pipelines | {"wrong": query("INSERT INTO wrong SELEC 1")}
        self.assertRegex(self.failing_upgrade(pipelines=wrong), f"(?s)syntax error at or near.*{NAME}-pipeline-wrong")

        self.create_secret("shop", settings=self.in_node("pessoa", "user", "create", "shop"))
        for operation, resource, name in RIGHTS["pipeline"]:
            self.pessoa("acl", "add", "shop", operation, f"--{resource}", name)
        pipelines["shop"]["loginSecret"] = "shop"
        self.upgrade(image=NEXT_IMAGE, pipelines=pipelines)
        self.assertNotIn(f"chart.{NAME}-pipeline-shop", self.pessoa("user", "list"))
        self.database.trade(100)
        wait_until(self.first_difference)

    def test_console_and_registry_answer_through_their_services(self):
        self.create_secret("passwords", ANA="a password for the test")
        self.upgrade(replicas=1, console={"enabled": True, "insecure": True}, registry={"enabled": True, "insecure": True},
                     apply={"file": '[users.ana]\npassword_env = "ANA"\nadmin = true\n[schemas.word]\ntype = "avro"\ntext = \'"string"\'',
                            "secret": "passwords"})
        curl = [*self.in_cluster, "curl", "--silent", "--show-error", "--fail-with-body", "--retry", "10", "--retry-connrefused"]
        self.assertIn("<html", must(*curl, f"http://{NAME}-console:18883/"))
        subjects = must(*curl, "--user", "ana:a password for the test", f"http://{NAME}-registry:8081/subjects")
        self.assertEqual(json.loads(subjects), ["word"])

    def start_database(self):
        """The shop's own server, which then also listens where pods reach it."""
        self.folder.chmod(0o711)
        self.database = Postgres(self.folder / "postgres", self.enterContext(contextlib.ExitStack()))
        server = self.database.server
        server.stop(signal.SIGINT)
        server.log.unlink()
        with open(self.folder / "postgres/data/pg_hba.conf", "a") as rules:
            rules.write(f"host all all {POD_NETWORK} scram-sha-256\n")
        server.command = [*server.command, "-h", f"127.0.0.1,{GATEWAY}"]
        server.start()
        wait_until(self.database.why_not_ready)

    def first_difference(self):
        """Between the second database and what PostgreSQL computes from the first."""
        try:
            for table in TABLES:
                expected = rows_of(self.database, "shop", table)
                self.assertTrue(expected, table)
                for difference in compare(table, expected, rows_of(self.database, "reporting", table)):
                    return difference
        except Failure as failure:  # such as a table that the sink has yet to create
            return str(failure)
        return ""
