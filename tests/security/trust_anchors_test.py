"""Each listed authority is a trust anchor, each file is reloaded on its own, and certificates that cannot work are named."""
import http.server
import json
import socket
import ssl
import threading
import unittest
from pathlib import Path

from secured_world import SecuredWorld
from token_issuer import SigningKey, oauth_flags
from world import PATIENCE

LOOPBACK = "subjectAltName=IP:127.0.0.1"


class Accepting(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class TrustAnchors(SecuredWorld):
    def setUp(self):
        super().setUp()
        self.certificate("root", "/CN=root")
        for name in "issuing", "sibling":
            self.certificate(name, f"/CN={name}", "basicConstraints=CA:TRUE", issuer="root")

    def chain(self, name, issuer, *extensions):
        """The certificate, followed by its issuer's, and its key."""
        certificate, key = self.certificate(name, "/CN=app", *extensions, issuer=issuer)
        return self.save(f"{name}.pem", Path(certificate).read_text() + Path(self.path(f"{issuer}.pem")).read_text()), key

    def status_of_login(self, issuer, trusted):
        certificate, key = self.chain("client", issuer)
        settings = f"security.protocol=ssl\nssl.ca.location={trusted}\nssl.certificate.location={certificate}\nssl.key.location={key}\n"
        return self.run_command("topic", "list", "--client-settings", self.save("settings", settings)).status

    def server_context(self):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*self.chain("server", "issuing", LOOPBACK))
        return context

    def test_nodes_and_clients_trust_an_issuing_authority_without_its_siblings(self):
        certificate, key = self.chain("server", "issuing", LOOPBACK)
        node = self.node("--tls-client-ca", self.path("issuing.pem"), "--tls-cert", certificate, "--tls-key", key)
        for issuer, trusted, status in (("issuing", "root", 0), ("issuing", "issuing", 0), ("sibling", "issuing", 5), ("root", "root", 5),
                                        ("issuing", "sibling", 5)):
            self.assertEqual(self.status_of_login(issuer, self.path(f"{trusted}.pem")), status, (issuer, trusted))
        self.assertNotIn("the certificate in", node.errors())

    def test_the_http_connector_trusts_an_issuing_authority(self):
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Accepting))
        server.socket = self.server_context().wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        self.start()
        self.ok("produce", "events", "--create", stdin=b"a\n")
        sink = f'[sink.hook]\ntype = "http"\ntopics = ["events"]\nurl = "https://127.0.0.1:{server.server_port}/"\nca_file = '
        self.assertRegex(repr(self.run_command("connect", "check", self.save("hook.toml", sink + '"sibling.pem"'))), "certificate")
        self.ok("connect", "run", self.save("hook.toml", sink + '"issuing.pem"'), "-e")

    def test_the_postgresql_connector_trusts_an_issuing_authority(self):
        listener, context = self.enterContext(socket.create_server(("127.0.0.1", 0))), self.server_context()
        refusal = b"SFATAL\0C28000\0Mthe handshake has succeeded\0\0"

        def refuse_logins():
            while listener.fileno() >= 0:
                try:
                    with listener.accept()[0] as plain:
                        plain.settimeout(PATIENCE)
                        plain.recv(8)  # the SSLRequest
                        plain.sendall(b"S")
                        with context.wrap_socket(plain, server_side=True) as secured:
                            secured.recv(1 << 16)
                            secured.sendall(b"E" + (len(refusal) + 4).to_bytes(4, "big") + refusal)
                except OSError:
                    pass

        threading.Thread(target=refuse_logins, daemon=True).start()
        self.start()
        source = f'[source.shop]\ntype = "postgres"\nurl = "postgresql://app@127.0.0.1:{listener.getsockname()[1]}/shop"\n'
        source += 'tables = ["orders"]\ntopic = "orders"\nca_file = '
        for trusted, words in ("root", "has succeeded"), ("issuing", "has succeeded"), ("sibling", "certificate verify failed"):
            self.assertIn(words, repr(self.run_command("connect", "check", self.save("shop.toml", source + f'"{trusted}.pem"'))), trusted)

    def test_a_broken_file_does_not_keep_a_removed_authority_trusted(self):
        issuing, sibling = (Path(self.path(f"{name}.pem")).read_text() for name in ("issuing", "sibling"))
        keys = self.save("jwks.json", json.dumps({"keys": [SigningKey(self.path("ec"), "ES256", "first").public()]}))
        certificate, key = self.chain("server", "root", LOOPBACK)
        node = self.node("--tls-client-ca", self.save("trusted.pem", issuing + sibling + Path(self.path("root.pem")).read_text()),
                         "--tls-cert", certificate, "--tls-key", key, *oauth_flags(keys))
        self.assertEqual(self.status_of_login("sibling", self.path("root.pem")), 0)
        self.save("jwks.json", "")
        Path(key).unlink()
        self.save("trusted.pem", issuing)
        reports = "former token keys stay", "former certificate and key stay", "client authorities were reloaded"
        node.until(lambda: all(words in node.errors() for words in reports))
        self.assertEqual([self.status_of_login(issuer, self.path("root.pem")) for issuer in ("sibling", "issuing")], [5, 0])
        self.assertEqual([node.errors().count(words) for words in reports[:2]], [1, 1])

    def test_certificates_that_cannot_work_are_named_at_the_start(self):
        certificate, key = self.chain("server", "issuing", "extendedKeyUsage=clientAuth")
        listed = [self.certificate("leaf", "/CN=leaf", issuer="root"),
                  self.certificate("old", "/CN=old", "basicConstraints=CA:TRUE", issuer="root", days=-1),
                  self.certificate("web", "/CN=web", "basicConstraints=CA:TRUE", "extendedKeyUsage=serverAuth", issuer="root")]
        node = self.node("--tls-client-ca", self.save("trusted.pem", "".join(Path(each).read_text() for each, _ in listed)),
                         "--tls-cert", certificate, "--tls-key", key, "--kafka-advertise", "localhost")
        for words in ("is not for servers", "lacks the advertised name localhost", "CN=leaf in .* is no authority",
                      "CN=old in .* has expired", "CN=web in .* lacks the extended key usage"):
            self.assertRegex(node.errors(), words)


if __name__ == "__main__":
    unittest.main()
