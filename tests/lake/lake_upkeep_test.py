"""The sink erases what it must, and leaves alone what the table's owner has protected."""
import json
import shutil
import time
import unittest

import pyarrow.parquet
from pyiceberg.catalog.rest import RestCatalog

from connect_servers import Bucket
from lake_servers import CatalogStandIn
from lake_world import LakeWorld
from s3_stand_in import S3StandIn, refusal

PURGE = "-c", "deletes=rewrite", "--keep-snapshots", "0s"


class Upkeep(LakeWorld):
    def setUp(self):
        super().setUp()
        self.env.update(AWS_ACCESS_KEY_ID=Bucket.USER, AWS_SECRET_ACCESS_KEY=Bucket.PASSWORD)
        self.create_table_topic("t")
        self.put("t", {key: {"n": key} for key in range(10)})

    def edit(self, change):
        metadata, path = self.metadata("t")
        change(metadata)
        path.write_text(json.dumps(metadata))

    def stored_keys(self):
        """In any data file."""
        return {key for path in (self.lake / "t/data").glob("*.parquet") if ".deletes." not in path.name
                for key in pyarrow.parquet.read_table(path)["_key"].to_pylist()}

    def test_a_table_without_garbage_collection_keeps_the_files_that_it_does_not_show(self):
        def show_only_the_newest(metadata):  # as Nessie does
            metadata["properties"]["gc.enabled"] = "false"
            metadata["snapshots"], metadata["snapshot-log"] = metadata["snapshots"][-1:], metadata["snapshot-log"][-1:]

        self.fill("t")
        tagged = [*self.lake.glob("t/data/*"), *self.lake.glob("t/metadata/*.avro")]
        for version in (1, 2):
            self.edit(show_only_the_newest)
            self.put("t", {key: {"n": version} for key in range(10)})
            self.assertEqual(self.fill("t", "--keep-snapshots", "0s").count("has the property gc.enabled=false"), 1)
        self.assertEqual([path for path in tagged if not path.exists()], [])
        self.assertEqual(len(self.table("t").snapshots()), 3)

    def test_the_retention_of_the_table_wins_over_the_default(self):
        def age(properties):
            def change(metadata):
                kept = {name: value for name, value in metadata["properties"].items() if name.startswith("pessoa.")}
                metadata["properties"] = {**kept, **properties}
                for each in (*metadata["snapshots"], *metadata["snapshot-log"]):
                    each["timestamp-ms"] -= 2 * 3600_000
            self.edit(change)
            self.fill("t")
            return len(self.metadata("t")[0]["snapshots"])

        for version in (1, 2):
            self.put("t", {"new": {"n": version}})
            self.fill("t")
        count = len(self.table("t").snapshots())
        self.assertEqual(age({"history.expire.max-snapshot-age-ms": str(30 * 86400_000)}), count)
        self.assertEqual(age({"history.expire.min-snapshots-to-keep": "many"}), count)
        self.assertEqual(age({"history.expire.min-snapshots-to-keep": "3"}), 3)
        self.assertEqual(age({}), 1)

    def test_expiry_deletes_the_files_of_other_writers_too(self):
        catalog = CatalogStandIn(self.addCleanup, self.lake)
        run = "lake", "run", "t", "--catalog", catalog.url, "-e"
        self.ok(*run)
        table = RestCatalog("other", uri=catalog.url).load_table("lake.t")
        self.assertEqual(table.properties["write.metadata.delete-after-commit.enabled"], "true")
        table.overwrite(table.scan().to_arrow())
        self.put("t", {3: None})
        self.ok(*run, *PURGE)
        self.assertEqual(self.stored_keys(), set("012456789"))

    def test_a_deleted_row_leaves_the_files_within_the_bound_of_its_topic(self):
        self.fill("t")
        self.put("t", {3: None})
        self.fill("t")
        self.assertIn("3", self.stored_keys())
        self.ok("topic", "alter", "t", "-c", "max.compaction.lag.ms=2000")
        time.sleep(1)
        worker = self.lake_worker("t", "--interval", "100ms")
        self.until(lambda: self.metadata("t")[0]["properties"]["pessoa.dead-since"] == "none"
                   and len(list(self.lake.glob("t/data/*"))) == 1, "the file is rewritten, and the former one is gone")
        self.assertEqual((worker.stop(), self.stored_keys()), (0, set("012456789")))

    def test_a_new_column_leaves_the_comments_of_the_others(self):
        self.fill("t")
        self.edit(lambda metadata: metadata["schemas"][-1]["fields"][0].update(doc="in pieces"))
        self.put("t", {1: {"n": 1.5, "new": 1}})
        self.fill("t")
        self.assertEqual(self.table("t").schema().find_field("n").doc, "in pieces")

    def test_a_missing_file_blocks(self):
        self.fill("t")
        self.put("t", {3: None})
        self.fill("t")
        (deletes,) = self.lake.glob("t/data/*.deletes.parquet")
        deletes.unlink()
        self.cannot_fill("does not exist, although the table uses it", "t")
        shutil.rmtree(self.lake / "t")
        self.fill("t")
        self.assertEqual(len(self.by_key("t")), 9)

    def test_a_table_that_is_deleted_under_staged_files_is_filled_again(self):
        worker = self.lake_worker("t", "--interval", "3s")
        self.until(lambda: self.total("t") == 10, "the table is filled")
        self.put("t", {key: {"n": key} for key in range(10, 20)})
        time.sleep(0.5)
        shutil.rmtree(self.lake / "t")
        self.until(lambda: self.total("t") == 20, "the table is filled again")
        self.assertEqual(worker.stop(), 0)

    def test_a_store_of_a_catalog_needs_no_listings_deletions_or_conditions(self):
        def refuse(request):
            if request.method == "DELETE" or "list-type" in request.path:
                return refusal(405, "MethodNotAllowed")
            return "If-None-Match" in request.headers and refusal(501, "NotImplemented")

        bucket, catalog = S3StandIn(self.addCleanup), CatalogStandIn(self.addCleanup, self.lake)
        self.env["AWS_ENDPOINT_URL"], bucket.fault = bucket.url, refuse
        conflicts = [(409, "{}")]
        catalog.fault = lambda request: b"requirements" in request.body and conflicts and conflicts.pop()
        flags = "t", "--catalog", catalog.url, "--to", "s3://bucket/lake"
        self.assertIn("unused files stay", self.fill(*flags))
        self.assertEqual(self.verify(*flags)["equal"], 10)

    def test_metadata_beyond_32_mib_is_loaded_with_a_warning(self):
        catalog = CatalogStandIn(self.addCleanup, self.lake)
        run = "lake", "run", "t", "--catalog", catalog.url, "-e"
        self.ok(*run)
        catalog.tables["t"].properties["filler"] = "x" * (33 << 20)
        self.assertIn(b"has 33 MiB, and the sink can load at most 256 MiB", self.ok(*run).err)

    def test_the_errors_name_what_vendors_need(self):
        catalog = CatalogStandIn(self.addCleanup, self.lake)
        run = "lake", "run", "t", "--catalog", catalog.url, "-e"
        catalog.fault = lambda request: request.method == "POST" and request.path.endswith("/tables") and (400, "{}")
        self.fails(1, "such as Glue, need the table's place", *run)
        catalog.fault = lambda request: "oauth" in request.path and (400, '{"error": "invalid_scope"}')
        self.fails(1, "PRINCIPAL_ROLE:ALL", *run, "-c", "login.client_id=me", "-c", "login.client_secret=env:AWS_SECRET_ACCESS_KEY")
        bucket = S3StandIn(self.addCleanup)
        self.env["AWS_ENDPOINT_URL"], bucket.fault = bucket.url, lambda request: (400, "no such gateway")
        self.cannot_fill("no such gateway", "t", "--to", "s3://bucket")


if __name__ == "__main__":
    unittest.main()
