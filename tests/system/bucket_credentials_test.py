"""Where a node gets the credentials for its bucket, and how it renews them. Every issuer is a stand-in on loopback, or MinIO."""
import os
import time
import unittest
from pathlib import Path
from urllib.parse import parse_qs

from bucket_stores_world import SERVER, Stores, on_the_stand_in
from cluster import until
from connect_servers import Minio
from credential_issuer import ROLE, Issuer, signer_of
from local_server import LocalServer
from s3_stand_in import refusal
from tier import long_test


@on_the_stand_in
class Credentials(Stores):
    def setUp(self):
        super().setUp()
        self.issuer = Issuer(self.addCleanup, Path(self.root))
        self.store = self.issuer.store
        self.address = f"s3://bucket/prod?endpoint={self.store.url}"
        self.bare_env = {**self.env, "AWS_ENDPOINT_URL_STS": self.issuer.url}

    def start_with(self, variables, *flags):
        for node in self.nodes:
            node.end()
        self.env = {**self.bare_env, **variables}
        self.store.requests.clear()
        return self.start_on(self.address, *flags)

    def await_catalog(self):
        """The store accepts a write."""
        name = f"topic-{time.monotonic_ns()}"
        self.ok("topic", "create", name, "-p", "1")
        until(lambda: any(name.encode() in each.body for each in self.store.buckets["bucket"].copy().values()), "a catalog has the topic")

    def stops_the_start(self, problem, variables, *flags):
        ended = self.fails(2, problem, "start", "--data", self.path("refused"), "--new", "--listen", "127.0.0.1:0", "--peer-listen",
                           "127.0.0.1:0", "--kafka-listen", "off", "--http-listen", "off", "--bucket", self.address, *flags, env=variables)
        self.assertNotIn(b"made-up", ended.out + ended.err)


class Providers(Credentials):
    def renews(self, way, variables, *flags):
        """The store accepts expired keys, so only the time makes the node ask again."""
        self.issuer.lifetime = 2
        node = self.start_with(variables, *flags)
        until(lambda: len(self.store.signers()) >= 2, "it has signed with a second key")
        self.await_catalog()
        self.assertEqual({self.issuer.way_of(request) for request in list(self.store.requests)}, {way})
        self.assertNotIn("made-up", node.errors())
        self.assertNotIn("is ignored", node.errors())

    def test_web_identity(self):
        self.renews("web-identity", self.issuer.web_identity())
        self.issuer.rotate_token()
        until(lambda: parse_qs(self.issuer.requests[-1].body.decode())["WebIdentityToken"] == self.issuer.tokens[-1:], "it reads the token")

    def test_the_container_endpoint_and_a_store_on_loopback_are_not_reached_through_the_proxy(self):
        proxy = LocalServer(self.addCleanup, lambda _: (502, ""))
        self.renews("container", {**self.issuer.container(), "http_proxy": proxy.url})
        self.assertEqual(proxy.requests, [])
        self.issuer.rotate_token()
        until(lambda: self.issuer.requests[-1].headers["Authorization"] == self.issuer.tokens[-1], "it reads the token again")

    def test_a_credential_process(self):
        self.renews("process", {**self.issuer.profiles(), "AWS_PROFILE": "process"})

    @long_test
    def test_a_role_that_is_assumed_with_the_keys_of_another_profile(self):
        self.renews("role", self.issuer.profiles(), "--bucket-profile", "role")

    @long_test
    def test_a_role_that_is_assumed_with_a_web_identity_in_the_file_of_the_node(self):
        self.renews("role", {}, "--bucket-credentials", self.issuer.profiles()["AWS_CONFIG_FILE"], "--bucket-profile", "chain")

    @long_test
    def test_a_named_profile_in_the_home_directory_and_a_file_of_exports(self):
        os.makedirs(self.path("home", ".aws"))
        os.rename(self.issuer.profiles()["AWS_SHARED_CREDENTIALS_FILE"], self.path("home", ".aws", "credentials"))
        self.start_with({"AWS_PROFILE": "keys"})
        self.await_catalog()
        Path(self.path("exports")).write_text(f"export AWS_ACCESS_KEY_ID={self.store.USER}\n"
                                              f"export AWS_SECRET_ACCESS_KEY='{self.store.PASSWORD}'\n")
        self.start_with({}, "--bucket-credentials", self.path("exports"))
        self.await_catalog()

    @long_test
    def test_a_quoted_profile_with_services_and_one_without_keys(self):
        profiles = self.issuer.profiles(f'[profile "my dev"]\naws_access_key_id={self.store.USER}\nservices=local\n'
                                        f"aws_secret_access_key={self.store.PASSWORD}\n[profile bare]\nregion=us-east-1\n")
        self.stops_the_start("the profile 'bare' has none", {**profiles, "AWS_PROFILE": "bare"})
        node = self.start_with(profiles, "--bucket-profile", "my dev")
        self.await_catalog()
        self.assertRegex(node.errors(), "services in the profile .* is ignored.*endpoint=")

    def test_credentials_that_last_are_asked_for_once_and_again_when_they_are_refused(self):
        node = self.start_with(self.issuer.container())
        self.await_catalog()
        began = time.monotonic()
        until(lambda: self.store.requests[-1].time > began + 1.5, "the pause after the first question is over")
        self.assertEqual(len(self.issuer.requests), 1)
        self.store.revoked.update(self.store.issued)
        self.await_catalog()
        self.assertEqual((len(self.issuer.requests), node.metric("pessoa_bucket_errors_total")), (2, 0))


class ChosenSources(Credentials):
    def test_keys_region_and_server_stay_and_each_ignored_variable_is_named(self):
        other = LocalServer(self.addCleanup, lambda _: refusal(403, "AccessDenied"))
        ignored = {**self.issuer.profiles(), **self.issuer.web_identity(), **self.issuer.container(), "AWS_PROFILE": "process",
                   "AWS_DEFAULT_REGION": "eu-west-1", "AWS_ENDPOINT_URL": other.url, "AWS_ENDPOINT_URL_S3": other.url}
        keys = {"AWS_ACCESS_KEY_ID": self.store.USER, "AWS_SECRET_ACCESS_KEY": self.store.PASSWORD}
        Path(self.path("file")).write_text(f"[default]\naws_access_key_id={self.store.USER}\naws_secret_access_key={self.store.PASSWORD}\n"
                                           "region=eu-west-1\n[process]\naws_access_key_id=a\naws_secret_access_key=b\n")
        for variables, flags in ((keys, ("--bucket-credentials-from", "variables")),
                                 ({}, ("--bucket-credentials", self.path("file")))):
            node = self.start_with({**ignored, **variables}, *flags)
            self.await_catalog()
            self.assertEqual(self.store.signers(), {(self.store.USER, "us-east-1")})
            self.assertEqual(self.issuer.requests + other.requests, [])
            for variable, setting in (("AWS_PROFILE", "bucket-profile"), ("AWS_DEFAULT_REGION", "region="),
                                      ("AWS_ENDPOINT_URL", "endpoint="), ("AWS_ENDPOINT_URL_S3", "endpoint="),
                                      ("AWS_WEB_IDENTITY_TOKEN_FILE", "bucket-credentials-from to web-identity"),
                                      ("AWS_CONTAINER_CREDENTIALS_FULL_URI", "bucket-credentials-from to container")):
                self.assertRegex(node.errors(), f"{variable} is ignored.*set {setting}")
        for way, flags in (("web-identity", ("--bucket-credentials-from", "web-identity")), ("process", ("--bucket-profile", "process")),
                           ("container", ("--bucket-credentials-from", "container"))):
            node = self.start_with({**ignored, **keys}, *flags)
            self.await_catalog()
            self.assertEqual(self.issuer.way_of(self.store.requests[-1]), way)
            self.assertIn("AWS_ACCESS_KEY_ID is ignored", node.errors())


class OrderOfAws(Credentials):
    def save(self, name, text):
        path = Path(self.env["HOME"], ".aws", name)
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)

    def way(self, variables, *flags):
        node = self.start_with(variables, *flags)
        self.await_catalog()
        last = self.store.requests[-1]
        return "keys" if signer_of(last)[0] == self.store.USER else self.issuer.way_of(last), node.errors()

    def assert_way(self, expected, variables, *flags):
        way, errors = self.way(variables, *flags)
        self.assertEqual(way, expected)
        self.assertNotIn("is ignored", errors)

    def keys(self):
        return f"aws_access_key_id = {self.store.USER}\naws_secret_access_key = {self.store.PASSWORD}\n"

    def process(self):
        return Path(self.issuer.profiles()["AWS_CONFIG_FILE"]).read_text().splitlines()[1] + "\n"

    def role(self):
        return f"role_arn = {ROLE}\nsource_profile = p\nexternal_id = a b\n"

    def test_the_default_profile_counts_before_the_containers_role(self):
        self.save("credentials", "[default]\n" + self.keys())
        self.assert_way("keys", self.issuer.container())
        self.assert_way("keys", self.issuer.container(), "--bucket-credentials-from", "aws")

    @long_test
    def test_the_role_of_the_nodes_file_counts_before_the_keys_beside_it(self):
        self.save("own", "[p]\n" + self.keys() + self.role())
        self.assert_way("role", {}, "--bucket-credentials", self.path("home", ".aws", "own"))

    @long_test
    def test_a_role_with_the_container_as_its_source(self):
        self.save("config", f"[default]\nrole_arn = {ROLE}\ncredential_source = EcsContainer\nexternal_id = a b\n")
        self.assert_way("role", self.issuer.container())

    @long_test
    def test_a_tilde_is_expanded(self):
        self.save("credentials", "[p]\n" + self.keys())
        self.save("config", "[profile p]\n" + self.role())
        self.assert_way("role", {"AWS_PROFILE": "p", "AWS_CONFIG_FILE": "~/.aws/config"})
        self.assertIn("AWS_CONFIG_FILE does not exist", self.way({"AWS_PROFILE": "p", "AWS_CONFIG_FILE": "~/none"})[1])

    @long_test
    def test_a_process_counts_before_the_keys_of_the_config_file(self):
        self.save("config", "[profile p]\n" + self.keys() + self.process())
        self.assert_way("process", {"AWS_PROFILE": "p"})

    @long_test
    def test_a_section_of_the_config_file_needs_the_word_profile(self):
        self.save("credentials", "[p]\n" + self.keys())
        self.save("config", "[p]\n" + self.role())
        self.assert_way("keys", {"AWS_PROFILE": "p"})
        self.assert_way("keys", {}, "--bucket-profile", "p")

    @long_test
    def test_a_process_of_the_credentials_file_counts_before_the_keys_of_the_config_file(self):
        self.save("config", "[profile p]\n" + self.keys())
        self.save("credentials", "[p]\n" + self.process())
        self.assert_way("process", {"AWS_PROFILE": "p"})

    @long_test
    def test_an_identity_that_a_node_cannot_follow_is_not_replaced_by_keys(self):
        self.save("config", "[profile sso]\nsso_session = s\nsso_account_id = 1\nsso_role_name = r\n")
        self.save("credentials", "[sso]\n" + self.keys() + "[a]\n" + self.keys() + "[b]\n" + self.keys())
        for variables, problem in ({"AWS_PROFILE": "sso"}, "needs SSO"), ({"AWS_PROFILE": "a", "AWS_DEFAULT_PROFILE": "b"}, "unset one"):
            with self.subTest(problem):
                self.stops_the_start(problem, variables)

    def test_files_that_botocore_reads_work_without_a_setting(self):
        self.save("credentials", "[unused]\nnote = one\n  two\n[p]\n" + self.keys().replace(" =", ":"))
        way, errors = self.way({"AWS_PROFILE": "p", "AWS_SHARED_CREDENTIALS_FILE": "~/.aws/credentials", "AWS_USE_FIPS_ENDPOINT": "true"})
        self.assertEqual(way, "keys")
        self.assertIn("AWS_USE_FIPS_ENDPOINT is ignored", errors)


class Failures(Credentials):
    def test_mistakes_that_stop_the_start(self):
        profiles = self.issuer.profiles(
            f"[profile circle]\nrole_arn={ROLE}\nsource_profile=circle\n[profile lost]\nrole_arn={ROLE}\nsource_profile=none\n"
            f"[profile sourceless]\nrole_arn={ROLE}\n[profile mfa]\nrole_arn={ROLE}\nsource_profile=keys\nmfa_serial=1\n"
            "[profile sso]\nsso_session=company\n[profile empty]\n")
        identity, container = self.issuer.web_identity(), self.issuer.container()
        named_host = self.issuer.url.replace("127.0.0.1", "issuer.localhost")
        for problem, variables, *flags in [
                ("needs credentials.*choose another profile", {}),
                ("'none' is not in", profiles, "--bucket-profile", "none"),
                ("in a circle", profiles, "--bucket-profile", "circle"),
                ("source_profile does not exist", profiles, "--bucket-profile", "lost"),
                ("metadata is never asked", profiles, "--bucket-profile", "sourceless"),
                ("MFA", profiles, "--bucket-profile", "mfa"),
                ("credential_process = aws configure", profiles, "--bucket-profile", "sso"),
                ("lacks a line aws_access_key_id", profiles, "--bucket-profile", "empty"),
                ("needs both", {**identity, "AWS_ROLE_ARN": ""}),
                ("AWS_WEB_IDENTITY_TOKEN_FILE: No such file", {**identity, "AWS_WEB_IDENTITY_TOKEN_FILE": "made-up-token"}),
                ("must begin with https://, or name loopback", {**container, "AWS_CONTAINER_CREDENTIALS_FULL_URI": named_host}),
                ("needs AWS_CONTAINER_CREDENTIALS_FULL_URI", identity, "--bucket-credentials-from", "container"),
                ("leave out", container, "--bucket-credentials-from", "container", "--bucket-profile", "keys"),
                ("web-identity, container or aws", container, "--bucket-credentials-from", "instance")]:
            with self.subTest(problem):
                self.stops_the_start(problem, variables, *flags)
        self.assertEqual(self.issuer.requests + self.store.requests, [])

    def test_an_issuer_that_refuses_is_named_without_the_token(self):
        self.issuer.tokens.clear()
        node = self.start_with(self.issuer.web_identity())
        self.assert_named(node, "web identity", "AccessDenied: not for ***", "whom its policy trusts")
        self.assertNotIn("made-up", node.errors())
        self.assertEqual(self.store.requests, [])

    @long_test
    def test_a_process_that_fails_is_named_without_its_output(self):
        for command, words in (("echo made-up-token; exit 3", "ended with status 3"), ("echo made-up-token", "no JSON object"),
                               ("yes", "prints too much")):
            with self.subTest(words):
                variables = self.issuer.profiles(f"[profile bad]\ncredential_process = {command}\n")
                self.assert_named(self.start_with(variables, "--bucket-profile", "bad"), "the profile 'bad'", words)

    def test_a_node_stops_while_its_process_hangs_and_takes_it_along(self):
        pid_file = Path(self.path("pid"))
        node = self.start_with(self.issuer.profiles(f"[profile slow]\ncredential_process = echo $$ > {pid_file}; exec sleep 60\n"),
                               "--bucket-profile", "slow")
        until(lambda: pid_file.exists() and pid_file.read_text().endswith("\n"), "the process runs")
        process = Path("/proc", pid_file.read_text().strip())
        until(lambda: sorted(os.listdir(process / "fd")) == ["0", "1", "2"], "it has none of the node's descriptors")
        self.assertEqual(node.end(), 0)
        until(lambda: not process.exists(), "it has ended", 20)

    @long_test
    def test_an_outage_of_the_issuer_matters_only_once_the_credentials_have_expired(self):
        self.issuer.lifetime = 20
        node = self.start_with(self.issuer.container())
        self.await_catalog()
        self.issuer.fault = lambda _: (503, "")
        until(lambda: len(self.issuer.requests) > 1, "it tries to renew")
        failed_at = self.issuer.requests[1].time
        until(lambda: self.store.requests[-1].time > failed_at + 3, "it goes on with the last credentials")
        until(lambda: "no credentials from the container endpoint: it answers HTTP 503" in self.health(), "health names the issuer")
        self.issuer.fault = None
        self.await_catalog()
        self.assertEqual(signer_of(self.store.requests[-1])[0], "made-up-id-1")
        self.assertNotIn("made-up", node.errors())


@unittest.skipUnless(SERVER is Minio, "needs a real STS")
class OnMinio(Stores):
    def test_a_role_is_assumed_at_its_sts(self):
        server = SERVER(self.addCleanup)
        Path(self.path("file")).write_text(f"[role]\nrole_arn = {ROLE}\nsource_profile = keys\nduration_seconds = 900\n"
                                           f"[keys]\naws_access_key_id = {server.USER}\naws_secret_access_key = {server.PASSWORD}\n")
        self.env["AWS_ENDPOINT_URL_STS"] = server.url
        self.start_on(f"s3://bucket/prod?endpoint={server.url}", "--bucket-credentials", self.path("file"), "--bucket-profile", "role")
        until(lambda: any("/catalog/" in key for key in server.keys("prod/")), "it has written a catalog")


if __name__ == "__main__":
    unittest.main(verbosity=2)
