"""A login leaves the machine only over verified TLS, unless its address says otherwise.

All of it runs in a network of its own, in which ELSEWHERE stands for another machine.
"""
import base64
import contextlib
import shutil
import socket
import ssl
import subprocess
import threading
import unittest
from pathlib import Path

from connect_servers import Postgres
from connect_world import toml_text
from local_server import LocalServer
from own_network import enter
from secured_world import SecuredWorld
from tier import long_test
from world import BINARY, PATIENCE

ELSEWHERE = "192.0.2.7"
SSL_REQUEST = bytes.fromhex("0000000804d2162f")
NO_TLS = "does not support SSL(.|\n)*ca_file.*sslmode=disable"
UNVERIFIED = "(.|\n)*ca_file.*sslmode=require"
HAS_OTHER_USERS = Path("/proc/self/uid_map").read_text().split()[2] != "1"


class PasswordTaker:
    """Answers as a PostgreSQL that asks for the password itself, on every address and on a Unix socket. It then refuses the login."""

    def __init__(self, test, tls=None):
        self.tls, self.passwords = tls, []
        listener = test.enterContext(socket.create_server(("", 0)))
        self.port = listener.getsockname()[1]
        for each in listener, test.enterContext(socket.create_server(test.path(f".s.PGSQL.{self.port}"), family=socket.AF_UNIX)):
            threading.Thread(target=self.serve, args=(each,), daemon=True).start()

    def serve(self, listener):
        while listener.fileno() >= 0:
            with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
                client = stack.enter_context(listener.accept()[0])
                client.settimeout(PATIENCE)
                if client.recv(1 << 16) == SSL_REQUEST:
                    client.sendall(b"S" if self.tls else b"N")
                    client = stack.enter_context(self.tls.wrap_socket(client, server_side=True)) if self.tls else client
                    client.recv(1 << 16)
                client.sendall(b"R\0\0\0\x08\0\0\0\x03")
                if (answer := client.recv(1 << 16)).startswith(b"p"):
                    self.passwords.append(answer[5:-1])
                refusal = b"SFATAL\0C28P01\0Mthe password has arrived\0\0"
                client.sendall(b"E" + (len(refusal) + 4).to_bytes(4, "big") + refusal)


class LoginWorld(SecuredWorld):
    def setUp(self):
        super().setUp()
        self.env = {name: value for name, value in self.env.items()
                    if not name.startswith(("PG", "SSL_CERT")) and not name.lower().endswith("_proxy")}
        self.env["PASSWORD"] = "hunter2"
        self.start()
        self.ok("produce", "events", "--create", stdin=b'{"id":1}\n')

    def config(self, name, **settings):
        return self.save("connector.toml", toml_text({name: {"password": {"env": "PASSWORD"}, **settings}}))


class Databases(LoginWorld):
    def setUp(self):
        super().setUp()
        self.authority_file, _ = self.certificate("authority", "/CN=authority")

    def serve_tls(self, address):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*self.certificate("server", "/CN=server", f"subjectAltName=IP:{address}", issuer="authority"))
        return PasswordTaker(self, context)

    def sink(self, url, **more):
        return self.config("sink.copy", type="postgres", url=url, topics=["events"], table="events", **more)

    def source(self, url, **more):
        return self.config("source.shop", type="postgres", url=url, tables=["events"], topic="captured", **more)

    def check(self, server, url, refusal=None, env=None, **more):
        """The password arrives unless a refusal is expected."""
        with self.subTest(url=url, env=env, **more):
            server.passwords.clear()
            checked = self.run_command("connect", "check", self.sink(url, **more), env={"PGPORT": str(server.port), **(env or {})})
            self.assertEqual((checked.status, set(server.passwords)), (1, set() if refusal else {b"hunter2"}), checked)
            self.assertRegex(checked.out.decode(), refusal or "has arrived")

    def test_a_server_without_tls_gets_no_password_however_it_is_named(self):
        server = PasswordTaker(self)
        services = {"PGSERVICEFILE": self.save("services", f"[shop]\nhost={ELSEWHERE}\nsslmode=prefer\n")}
        for url, env in ((f"postgresql://ana@{ELSEWHERE}/shop", {}),
                         (f"postgresql://ana@{ELSEWHERE}/shop", {"PGSSLMODE": "disable"}),
                         (f"postgresql://ana@127.0.0.1:1,{ELSEWHERE}:{server.port}/shop", {}),
                         (f"postgresql://ana@localhost/shop?hostaddr={ELSEWHERE}", {}),
                         ("postgresql://ana@localhost/shop", {"PGHOSTADDR": ELSEWHERE}),
                         ("postgresql:///shop", {"PGHOST": ELSEWHERE}),
                         ("postgresql:///shop", {"PGSERVICE": "shop", **services}),
                         ("service=shop", services)):
            self.check(server, url, NO_TLS, env)
        self.check(server, "service=none", 'service "none" not found', services)

    def test_both_connectors_block_at_once(self):
        server = PasswordTaker(self)
        for connector in self.source, self.sink:
            self.fails(1, NO_TLS, "connect", "run", connector(f"postgresql://ana@{ELSEWHERE}:{server.port}/shop"), "-e")
        self.assertEqual(server.passwords, [])

    def test_this_machine_needs_no_word_and_another_one_an_sslmode(self):
        server = PasswordTaker(self)
        for url in ("postgresql://ana@localhost/shop", f"host={self.root},127.0.0.2", "host=database.invalid hostaddr=127.0.0.1",
                    f"postgresql://ana@{ELSEWHERE}/shop?sslmode=disable", f"host={ELSEWHERE} sslmode=prefer"):
            self.check(server, url)
        self.check(server, "postgresql://ana@localhost/shop", NO_TLS, {"PGSSLMODE": "require"})

    def test_the_certificate_needs_a_known_authority(self):
        server, url = self.serve_tls(ELSEWHERE), f"postgresql://ana@{ELSEWHERE}/shop"
        for untrusting in url, url + "?ssl=true":
            self.check(server, untrusting, "certificate" + UNVERIFIED)
        self.check(server, url + "?sslmode=require")
        self.check(server, url, ca_file=self.authority_file)
        self.check(server, url, env={"PGSSLROOTCERT": self.authority_file})
        for of_the_system in url, url + "?sslmode=verify-full", url + "?sslrootcert=system", f"hostaddr={ELSEWHERE}":
            self.check(server, of_the_system, env={"SSL_CERT_FILE": self.authority_file})
        Path(self.env["HOME"], ".postgresql").mkdir()
        shutil.copy(self.authority_file, Path(self.env["HOME"], ".postgresql/root.crt"))
        self.check(server, url)

    def test_the_certificate_needs_the_name(self):
        self.check(self.serve_tls("192.0.2.8"), f"postgresql://ana@{ELSEWHERE}/shop", "does not match" + UNVERIFIED,
                   {"PGSSLROOTCERT": self.authority_file})

    @long_test
    @unittest.skipUnless(HAS_OTHER_USERS, "PostgreSQL does not run as the only user of a namespace, which is root")
    def test_rows_travel_to_and_from_a_real_server_after_either_step(self):
        server = Postgres(self.addCleanup, "fsync=off", "listen_addresses=*")
        server.sql("postgres", "CREATE ROLE ana SUPERUSER LOGIN PASSWORD 'hunter2'; CREATE TABLE events (id int PRIMARY KEY)")
        server.kill()
        for file in self.certificate("server", "/CN=server", f"subjectAltName=IP:{ELSEWHERE}", issuer="authority"):
            Path(shutil.copy(file, server.root / "data")).chmod(0o600)
        with (server.root / "data/pg_hba.conf").open("a") as rules:
            rules.write(f"host all ana {ELSEWHERE}/32 scram-sha-256\n")
        server.settings += ["ssl=on", "ssl_cert_file=server.pem"]
        server.hand_over()
        server.start()
        url = f"postgresql://ana@{ELSEWHERE}:{server.port}/postgres"
        self.fails(1, UNVERIFIED, "connect", "run", self.sink(url), "-e")
        self.ok("connect", "run", self.sink(url + "?sslmode=disable"), "-e")
        self.ok("connect", "run", self.source(url, ca_file=self.authority_file), "-e")
        self.assertEqual(self.ok("consume", "captured", "-e").out, b'{"id":1}\n')


class Proxies(LoginWorld):
    def setUp(self):
        super().setUp()
        self.proxy = LocalServer(self.addCleanup, lambda _: (204, ""))

    def hook(self, url):
        return "connect", "run", self.config("sink.hook", type="http", url=url, topics=["events"], user="ana"), "-e"

    def test_a_login_for_this_machine_does_not_pass_a_proxy(self):
        server = LocalServer(self.addCleanup, lambda _: (204, ""))
        self.ok(*self.hook(server.url), env={"http_proxy": self.proxy.url})
        self.assertEqual((len(server.requests), self.proxy.requests), (1, []))

    def test_a_proxy_with_a_login_needs_a_scheme(self):
        hook, proxy = self.hook(f"http://{ELSEWHERE}/"), self.proxy.url.replace("http://", "rui:hunter3@")
        refused = self.fails(1, "http_proxy has a login(.|\n)*https://.*http://", *hook, env={"http_proxy": proxy})
        self.assertNotIn(b"hunter", refused.err)
        self.assertEqual(self.proxy.requests, [])
        self.ok(*hook, env={"http_proxy": "http://" + proxy})
        self.assertEqual([request.headers["Proxy-Authorization"] for request in self.proxy.requests],
                         ["Basic " + base64.b64encode(b"rui:hunter3").decode()])

    def test_the_login_of_a_proxy_that_is_not_used_does_not_matter(self):
        server = self.enterContext(socket.create_server((ELSEWHERE, 0)))
        server.settimeout(PATIENCE)
        proxies = {"http_proxy": self.proxy.url.replace("http://", "rui:hunter3@"), "no_proxy": f"other.invalid,{ELSEWHERE}"}
        hook = self.hook(f"http://{ELSEWHERE}:{server.getsockname()[1]}/")
        self.addCleanup(self.enterContext(subprocess.Popen([BINARY, *hook], env=self.env | proxies)).kill)
        server.accept()[0].close()
        self.assertEqual(self.proxy.requests, [])


if __name__ == "__main__":
    enter()
    subprocess.run(["ip", "address", "add", f"{ELSEWHERE}/32", "dev", "lo"], check=True)
    unittest.main()
