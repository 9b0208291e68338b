"""Both sides of REST, tables in S3, and what the status says while the store is down."""
import json
import os
import re
import unittest
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path
from unittest import mock

import pandas
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.exceptions import UnauthorizedError

from connect_servers import DIRECT, Bucket, Minio, Seaweed
from lake_readers import by_duckdb, by_pyiceberg, connect_duckdb, open_table, query_duckdb
from lake_servers import CatalogStandIn
from lake_world import LakeWorld, without_own
from s3_stand_in import S3StandIn, refusal
from secured_world import SecuredWorld

os.environ.update(no_proxy="*", AWS_EC2_METADATA_DISABLED="true")


def get(url, **headers):
    try:
        with DIRECT.open(urllib.request.Request(url, headers=headers), timeout=60) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as refused:
        return refused.code, refused.read().decode()


class ServedCatalog(LakeWorld):
    def serve(self, *flags):
        self.produce("shop.orders", [{"n": 1}, {"n": 2}])
        worker = self.lake_worker("shop.*", "--http-listen", "127.0.0.1:0", *flags)
        self.until(lambda: "has caught up" in worker.log(), "the table is there")
        return re.search(r"http://[\d.:]+", worker.log())[0], worker

    def test_readers_list_and_load_the_tables(self):
        url, worker = self.serve()
        catalog = RestCatalog("served", uri=url)
        self.assertEqual((catalog.list_namespaces(), catalog.list_tables("lake")), ([("lake",)], [("lake", "shop_orders")]))
        self.assertEqual(list(eval(re.search(r"pandas\.read_iceberg.*", worker.log())[0], {"pandas": pandas})["n"]), [1, 2])
        with connect_duckdb() as database:
            database.execute(f"ATTACH 'w' AS c (TYPE iceberg, ENDPOINT '{url}', AUTHORIZATION_TYPE 'none')")
            self.assertEqual(without_own(query_duckdb(database, "c.lake.shop_orders")), [{"n": 1}, {"n": 2}])
        self.assertEqual(json.loads(get(url + "/v1/namespaces?parent=lake&pageToken=")[1]), {"namespaces": []})
        self.assertEqual(get(url + "/v1/namespaces?parent=missing")[0], 404)
        for path in ("other", "lake/tables/other", "lake/tables/..", "lake/tables/..%2Flake%2Fshop_orders", "lake/views"):
            self.assertEqual(get(f"{url}/v1/namespaces/{path}")[0], 404, path)
        self.until(lambda: re.search(r"pessoa_connect_commits_total\S+ 1", get(url + "/metrics")[1]), "the commit is counted")

    def test_a_token_is_required_if_the_sink_has_one(self):
        self.env["TOKEN"] = "open sesame"
        url, _ = self.serve("-c", "serve_token=env:TOKEN")
        self.assertEqual([get(url + "/v1/config", **headers)[0] for headers in ({}, {"Authorization": "Bearer open"})], [401, 401])
        self.assertEqual(len(by_pyiceberg(RestCatalog("served", uri=url, token="open sesame").load_table("lake.shop_orders"))), 2)


class CatalogBeyondLoopback(LakeWorld, SecuredWorld):
    FLAGS = "t", "--http-listen", "0.0.0.0:0", "-c", "serve_token=env:TOKEN"

    def setUp(self):
        super().setUp()
        self.env["TOKEN"] = "open sesame"
        self.produce("t", [{"n": 1}])

    def serve(self, *flags):
        worker = self.lake_worker(*self.FLAGS, *flags)
        self.until(lambda: "has caught up" in worker.log(), "the table is there")
        return re.search(r'"uri": "([^"]+)', worker.log())[1].replace("0.0.0.0", "127.0.0.1"), worker

    def test_a_token_without_tls_is_refused_unless_the_risk_is_accepted(self):
        self.fails(2, r"serve_token would cross the network without TLS\s+try: give --tls-cert.* --insecure",
                   *self.arguments("run", *self.FLAGS), "-e")
        self.env["PESSOA_INSECURE"] = "true"
        url, worker = self.serve()
        self.assertIn("without TLS", worker.log())
        self.assertEqual(RestCatalog("served", uri=url, token="open sesame").list_tables("lake"), [("lake", "t")])

    def test_with_a_certificate_only_probes_and_metrics_answer_in_plain_text(self):
        authority, _ = self.certificate("ca", "/CN=authority")
        certificate, key = self.certificate("catalog", "/CN=catalog", "subjectAltName=IP:127.0.0.1", issuer="ca")
        self.fails(2, "--http-listen", *self.arguments("run", "t", "--tls-cert", certificate, "--tls-key", key), "-e")
        url, _ = self.serve("--tls-cert", certificate, "--tls-key", key)
        with mock.patch.dict(os.environ, REQUESTS_CA_BUNDLE=authority):
            self.assertEqual(len(by_pyiceberg(RestCatalog("served", uri=url, token="open sesame").load_table("lake.t"))), 1)
            self.assertRaises(UnauthorizedError, RestCatalog, "served", uri=url)
        plain = url.replace("https://", "http://")
        self.assertEqual([get(plain + path, Authorization="Bearer open sesame")[0] for path in ("/v1/config", "/livez", "/metrics")],
                         [403, 200, 200])


class OtherCatalog(LakeWorld):
    def setUp(self):
        super().setUp()
        self.catalog = CatalogStandIn(self.addCleanup, self.lake)
        self.env.update(SECRET="s&cret", AWS_ACCESS_KEY_ID=Bucket.USER, AWS_SECRET_ACCESS_KEY=Bucket.PASSWORD)
        self.create_table_topic("t")
        self.put("t", {key: {"item": {"n": key}} for key in range(8)})

    def commit_all(self, *flags):
        return self.run_command("lake", "run", "t", "--catalog", self.catalog.url, "-e", *flags)

    def stored(self):
        return {row["_key"]: row["item"]["n"] for row in by_pyiceberg(RestCatalog("other", uri=self.catalog.url).load_table("lake.t"))}

    def test_commits_whose_answers_are_lost_count_once(self):
        def lose_answer(request):
            answer = self.catalog.follow_rules(request)
            return (502, "") if b"requirements" in request.body else answer

        self.catalog.fault = lose_answer
        for changes in ({}, {1: None, 2: {"item": {"n": 20}}}):
            self.put("t", changes)
            ended = self.commit_all("--keep-snapshots", "0s", "--partition-by", "day(_timestamp)")
            self.assertEqual((ended.status, b"retrying" in ended.err), (0, False), ended)
        self.assertEqual(self.stored(), {"0": 0, "2": 20, **{str(key): key for key in range(3, 8)}})
        self.assertEqual(len(self.catalog.tables["t"].snapshots), 1)
        self.assertEqual(len(list(self.lake.rglob("*.list.avro"))), 1, "the sink deletes what it has expired")
        self.cannot_fill("has files of another table", "t")

    def test_a_table_without_a_catalog_is_not_committed_to_through_one(self):
        self.fill("t")
        self.catalog.namespaces.add("lake")
        self.catalog.tables["t"] = self.table("t").metadata
        self.assertRegex(self.commit_all().err.decode(), "was made without a catalog")

    def test_a_bearer_token(self):
        self.catalog.fault = lambda request: request.headers["Authorization"] != "Bearer s&cret" and (401, "{}")
        self.assertRegex(self.commit_all().err.decode(), "HTTP 401(.|\n)*check the credentials")
        self.assertEqual(self.commit_all("-c", "login.token=env:SECRET").status, 0)

    def test_client_credentials_with_tokens_that_expire(self):
        tokens = []

        def check(request):
            if request.path == "/v1/oauth/tokens":
                self.assertEqual(dict(urllib.parse.parse_qsl(request.body.decode())),
                                 {"grant_type": "client_credentials", "client_id": "me", "client_secret": "s&cret", "scope": "catalog"})
                tokens.append(len(self.catalog.requests))
                return 200, json.dumps({"access_token": f"token-{tokens[-1]}"})
            is_valid = request.headers["Authorization"] == f"Bearer token-{tokens[-1]}" and len(self.catalog.requests) < tokens[-1] + 4
            return not is_valid and (401, "{}")

        self.catalog.fault = check
        self.assertEqual(self.commit_all("-c", "login.client_id=me", "-c", "login.client_secret=env:SECRET").status, 0)
        self.assertGreater(len(tokens), 1)

    def test_sigv4(self):
        def check(request):
            path, _, query = request.path.partition("?")
            is_signed = S3StandIn.is_signed(Bucket(), request, path, dict(urllib.parse.parse_qsl(query)))
            return not (is_signed and "/glue/" in request.headers["Authorization"]) and (403, "{}")

        self.catalog.fault = check
        self.assertEqual(self.commit_all("-c", "login.sigv4=glue", "-c", "warehouse=1:a/b", "-c", "namespace=a.b").status, 0)
        self.env["AWS_SESSION_TOKEN"] = "made-up-token"
        self.catalog.fault = lambda request: (403, f"signed: {request.headers['x-amz-security-token']}")
        self.assertIn(b"signed: ***", self.commit_all("-c", "login.sigv4=glue").err)


class InS3(LakeWorld):
    def use(self, bucket):
        self.env.update(AWS_ACCESS_KEY_ID=bucket.USER, AWS_SECRET_ACCESS_KEY=bucket.PASSWORD, AWS_ENDPOINT_URL=bucket.url)
        return bucket

    def test_a_table_on_each_server(self):
        kinds = [S3StandIn, *(kind for kind, name in ((Minio, "PESSOA_MINIO"), (Seaweed, "PESSOA_SEAWEED")) if name in os.environ)]
        for number, kind in enumerate(kinds):
            bucket, topic = self.use(kind(self.addCleanup)), f"t{number}"
            flags = (topic, "--to", "s3://bucket/a b/", "--keep-snapshots", "0s", "--name", topic)
            self.create_table_topic(topic)
            model = {key: {"filler": os.urandom(5000).hex()} for key in range(300)}
            for changes in (model, {1: None, 2: {"filler": "new"}}):
                self.put(topic, changes)
                self.fill(*flags)
            model.update({2: {"filler": "new"}})
            del model[1]
            rows = by_pyiceberg(open_table(f"s3://bucket/a b/{topic}", bucket))
            self.assertEqual({int(row["_key"]): {"filler": row["filler"]} for row in rows}, model)
            self.assertEqual(by_duckdb(f"s3://bucket/a b/{topic}", bucket=bucket), rows)
            self.assertEqual(self.verify(*flags)["equal"], 299)
            self.assertEqual(len(bucket.keys(f"a b/{topic}/data/")), 3)

    def test_a_server_that_ignores_conditions_is_refused(self):
        bucket = self.use(S3StandIn(self.addCleanup))
        bucket.fault = lambda request: request.method == "PUT" and (200, "", {"ETag": '"1"'}) if ".probe" in request.path else None
        self.produce("t", [{"n": 1}])
        self.cannot_fill("ignores If-None-Match", "t", "--to", "s3://bucket")

    def test_the_sink_waits_for_a_store_that_is_full_or_down_and_says_so(self):
        bucket = self.use(S3StandIn(self.addCleanup))
        self.produce("t", [{"n": 0}])
        worker = self.lake_worker("t", "--to", "s3://bucket", "--interval", "100ms", "--name", "lake")
        for number, (answer, state) in enumerate(((refusal(507, "QuotaExceeded"), "blocked"), (refusal(503, "SlowDown"), "retrying")), 1):
            self.until(lambda: [(task["state"], task["lag"]) for task in self.tasks("lake")][:1] == [("running", 0)], "it has caught up")
            bucket.fault = lambda request, answer=answer: request.method == "PUT" and answer
            self.produce("t", [{"n": number}], "-p", "0")
            self.await_state("lake", state)
            self.assertRegex(self.run_command("status").out.decode(), f"connector lake is {state}: cannot write")
            bucket.fault = None
        self.until(lambda: all(task["lag"] == 0 for task in self.tasks("lake")), "it has caught up")
        self.assertEqual(worker.stop(), 0)
        self.assertEqual(sorted(row["n"] for row in by_pyiceberg(open_table("s3://bucket/t", bucket))), [0, 1, 2])

    def test_the_status_shows_a_lake_that_is_behind(self):
        bucket = self.use(S3StandIn(self.addCleanup))
        self.produce("t", [{"n": 0}])
        release = Path(self.path("release"))
        bucket.fault = lambda request: "/data/" in request.path and self.until(release.exists, "the store goes on")
        self.lake_worker("t", "--to", "s3://bucket", "--interval", "100ms", "--name", "lake")
        self.until(lambda: b"connector lake is behind" in self.run_command("status").out, "the status says so")
        release.touch()
        self.until(lambda: b"behind" not in self.run_command("status").out, "the status clears")


if __name__ == "__main__":
    unittest.main()
