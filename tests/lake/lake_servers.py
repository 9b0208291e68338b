"""Catalogs for the sink to commit to: a stand-in, and Iceberg's reference catalog."""
import json
import os
import urllib.request
from pathlib import Path

from pyiceberg.catalog.rest import CreateTableRequest
from pyiceberg.exceptions import CommitFailedException
from pyiceberg.partitioning import UNPARTITIONED_PARTITION_SPEC
from pyiceberg.table import CommitTableRequest
from pyiceberg.table.metadata import new_table_metadata
from pyiceberg.table.sorting import UNSORTED_SORT_ORDER
from pyiceberg.table.update import update_table_metadata

from connect_servers import DIRECT, Server
from lake_readers import s3_properties
from local_server import StandIn


class CatalogStandIn(StandIn):
    """It keeps its tables in memory, and pyiceberg applies the commits. It numbers fields anew, as real catalogs do."""

    def __init__(self, on_exit, warehouse):
        self.warehouse, self.namespaces, self.tables = warehouse, set(), {}
        super().__init__(on_exit)

    def follow_rules(self, request):
        path = request.path.partition("?")[0].split("/")[2:]
        if path == ["config"]:
            return 200, json.dumps({"defaults": {}, "overrides": {"prefix": "main"}})
        if path[:2] != ["main", "namespaces"]:
            return 400, "{}"
        path = path[2:]
        if not path:
            self.namespaces.add("%1F".join(json.loads(request.body)["namespace"]))
            return 200, "{}"
        if path[0] not in self.namespaces or (len(path) == 3 and path[2] not in self.tables):
            return 404, "{}"
        if len(path) == 1:
            return 200, "{}"
        return self.create(request.body) if len(path) == 2 else self.commit(path[2], request.body) if request.body else self.load(path[2])

    def create(self, body):
        asked = CreateTableRequest.model_validate({"location": None, "partition-spec": None, "write-order": None, **json.loads(body)})
        if asked.name in self.tables:
            return 409, "{}"
        self.tables[asked.name] = new_table_metadata(asked.table_schema, UNPARTITIONED_PARTITION_SPEC, UNSORTED_SORT_ORDER,
                                                     asked.location or f"file:{self.warehouse}/{asked.name}", asked.properties)
        return self.load(asked.name)

    def commit(self, name, body):
        if any(len(each.get("snapshot-ids", [])) > 1 for each in json.loads(body)["updates"]):  # as Iceberg 1.8 does
            return 400, "{}"
        asked = CommitTableRequest.model_validate_json(body)
        try:
            for requirement in asked.requirements:
                requirement.validate(self.tables[name])
        except CommitFailedException:
            return 409, "{}"
        self.tables[name] = update_table_metadata(self.tables[name], asked.updates)
        return self.load(name)

    def load(self, name):
        text = self.tables[name].model_dump_json()
        location = f"file:{self.warehouse}/{hash(text)}.json"
        return 200, json.dumps({"metadata-location": location, "metadata": json.loads(text), "config": {}})


class ReferenceCatalog(Server):
    """scripts/interop names its jars in PESSOA_CATALOG_JARS. It keeps the tables in its own folder, or in the bucket."""

    def __init__(self, on_exit, bucket=None):
        super().__init__(on_exit)
        self.url = f"http://127.0.0.1:{self.port}"
        properties = {"type": "jdbc", "uri": f"jdbc:sqlite:{self.root}/catalog.db", "warehouse": f"file://{self.root}/tables",
                      "clients": "1"}
        if bucket:
            properties.update({"warehouse": "s3://bucket/tables", "io-impl": "org.apache.iceberg.aws.s3.S3FileIO",
                               "client.region": "us-east-1",
                               "s3.path-style-access": "true", **s3_properties(bucket)})
        jars = Path(os.environ["PESSOA_CATALOG_JARS"])
        self.launch(["java", "-XX:TieredStopAtLevel=1", "-cp", f"{jars}/*:{jars}", "ReferenceCatalog", self.port,
                     *(f"{name}={value}" for name, value in properties.items())], {"AWS_EC2_METADATA_DISABLED": "true"}, prefix=())
        self.await_ready(self.answers, 120)

    def answers(self):
        try:
            return DIRECT.open(urllib.request.Request(self.url + "/v1/config"), timeout=10).status == 200
        except OSError:
            return False
