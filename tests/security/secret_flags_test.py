"""No program takes a secret on its command line, and the way that each refusal names works."""
import unittest
from pathlib import Path

from secured_world import SecuredWorld

KEY = "-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----\n"
STREAM = "sql", "INSERT INTO copy SELECT * FROM orders"


class SecretFlags(SecuredWorld):
    def test_each_kind_is_refused_with_another_way_and_is_not_shown(self):
        place = self.start().at["http"]
        self.ok("topic", "create", "orders")
        url, bucket = f"http://ana:hunter2@{place}", f"s3://id:hunter/2@bucket?endpoint=http://{place}"
        lake, start = ("lake", "run", "orders", "-e", "--to", self.path("lake")), ("start", "--print-config")
        for way, *words in (
                ("--client-settings FILE", *STREAM, "--client-config", "sasl.password=hunter2"),
                ("--client-settings FILE", *STREAM, "--client-config=SASL_PASSWORD=env:hunter2"),
                ("--client-settings FILE", "sql", "SELECT 1", "--client-config", "cluster.secret=hunter2"),
                ("--client-settings FILE", "sql", "SELECT 1", "--client-config", 'sasl.jaas.config=Plain required password="hunter2";'),
                ("--client-settings FILE", "sql", "SELECT 1", "--client-config", f"ssl.ca.pem={KEY}"),
                ("--client-settings FILE", "topic", "list", "-b", f"ana:hunter2@{place}"),
                ("--client-settings FILE", "topic", "list", "sasl.password=hunter2"),
                ("--client-settings FILE", "topic", "create", "other", "-c", "sasl.password=hunter2"),
                ("--client-settings FILE", "connect", "list", url),
                ("PESSOA_REGISTRY_LOGIN", "consume", "orders", "-e", "--decode", "--registry", url),
                ("PESSOA_REGISTRY_LOGIN", "consume", "orders", "-e", "--decode", "--registry", f"http://hunter2@{place}"),
                ("PESSOA_REGISTRY_LOGIN", "consume", "orders", "-n", "many", "--registry", url.removeprefix("http://")),
                ("PESSOA_REGISTRY_LOGIN", "sql", "SELECT 1", "--decode", "--registry", url),
                ("PESSOA_REGISTRY_LOGIN", "console", "--registry", url, "--listen", "nowhere"),
                ("--from-config FILE", "mirror", "run", "--from", f"ana:hunter2@{place}"),
                ("KEY=env:NAME", *lake, "-c", "login.token=hunter2"),
                ("KEY=env:NAME", *lake, "-c", "secret_key=hunter2"),
                ("KEY=env:NAME", *lake, "-c", "headers.Authorization=Bearer hunter2"),
                ("KEY=env:NAME", *lake, "-c", f"registry.url={url}"),
                ("KEY=env:NAME", *lake, "-c", f"login.token_url=http://{place}/?client_secret=hunter2"),
                ("login.client_secret=env:NAME", *lake, "--catalog", url),
                ("AWS_SECRET_ACCESS_KEY", "lake", "run", "orders", "-e", "--to", bucket),
                ("--bucket-credentials", *start, "--bucket", bucket),
                ("--bucket-credentials", *start, "--bucket", f"s3://bucket?endpoint={url}"),
                ("--bucket-credentials", "restore", bucket),
                ("--secret-file FILE", *start, "--join", f"ana:hunter2@{place}"),
                ("name of that file", *start, "--tls-key", KEY),
                ("name of that file", *start, "--secret-file", "pessoa-secret-1:hunter2"),
                ("name of that file", "topic", "list", "--secret-file", "pessoa-secret-1:hunter2")):
            with self.subTest(words):
                ended = self.fails(2, f"can read command lines\n  try: .*{way}", *words)
                self.assertNotIn(b"hunter", ended.out + ended.err)

    def test_records_and_names_of_files_may_look_like_secrets(self):
        self.start()
        url = "ftp://ana:word@host"
        self.ok("produce", "links", "--create", "-k", url, "-H", f"password={url}", stdin=url.encode())
        found = self.ok("sql", f"SELECT count(*) AS n FROM links WHERE _key IN ('{url}', 'PRIVATE KEY-----')", "--output", "csv",
                        "--client-config", "cluster.secret.file=", "--client-config", "client.id=ana:1@host")
        self.assertEqual(found.out, b"n\n1\n")
        self.assertIn(url.encode(), self.ok("queue", "work", "visits", "--topic", "links", "-e", "--", "echo", url).out)
        for template in "https://shop.example/unsubscribe?token=%k", "ssh://%k@%v":
            printed = self.ok("consume", "links", "-e", "-f", template, "-Z", "x://a@b").out.decode()
            self.assertEqual(printed, template.replace("%k", url).replace("%v", url))
        self.ok("produce", "links", "-f", "csv", "--columns", "x://a@b", "--key-field", "x://a@b", "--report", "ssh://%k@%o", stdin=b"1\n")
        self.ok("backup", self.path("ana:1@host"))

    def test_a_password_moves_from_the_flag_into_a_file_of_settings(self):
        self.node()
        self.ok("produce", "orders", "--create", stdin=b"{}\n")
        lines = Path(self.user("ana", "--admin")).read_text().splitlines()
        del self.env["PESSOA_SECRET_FILE"]
        count = "sql", "SELECT count(*) AS n FROM orders", "--output", "csv"
        settings = [line for line in lines if not line.startswith("#") and "=" in line]
        self.fails(2, "sasl.password.*\n.*--client-settings FILE", *count, *(f"--client-config={line}" for line in settings))
        self.assertEqual(self.ok(*count, "--client-settings", self.save("login", "\n".join(settings))).out, b"n\n1\n")


if __name__ == "__main__":
    unittest.main()
