"""Other people's readers of Iceberg tables. Each returns rows as dictionaries of plain Python values."""
import datetime
import glob
import os
import uuid
import warnings
from pathlib import Path

import duckdb
from pyiceberg.table import StaticTable

OWN_COLUMNS = ("_topic_partition", "_offset", "_timestamp", "_key", "_headers", "_rest")


def plain(value):
    """Without the differences in how readers present a value."""
    if isinstance(value, dict):
        return {name: plain(each) for name, each in value.items()}
    if isinstance(value, list):
        return [plain(each) for each in value]
    if isinstance(value, datetime.datetime) and value.tzinfo:
        return value.astimezone(datetime.timezone.utc)
    if isinstance(value, float) and value != value:
        return "NaN"
    return str(value) if isinstance(value, uuid.UUID) else bytes(value) if isinstance(value, bytearray) else value


def in_order(rows):
    """After a replaced topic, two rows can have the same offset."""
    return sorted(map(plain, rows), key=lambda row: (row["_topic_partition"], row["_offset"], str(row.get("_key"))))


def s3_properties(bucket):
    return {"s3.endpoint": bucket.url, "s3.access-key-id": bucket.USER, "s3.secret-access-key": bucket.PASSWORD,
            "s3.region": "us-east-1"} if bucket else {}


def open_table(location, bucket=None):
    return StaticTable.from_metadata(str(location), s3_properties(bucket))


def by_pyiceberg(table, where="true"):
    return in_order(table.scan(where).to_arrow().to_pylist(maps_as_pydicts="strict"))


def connect_duckdb(bucket=None):
    """It downloads nothing."""
    database = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False, "threads": 1})
    for name in ("avro", "httpfs", "iceberg"):
        found = glob.glob(f"{Path(duckdb.__file__).parents[1]}/duckdb_extension_{name}/**/*.duckdb_extension", recursive=True)
        database.load_extension(found[0])
    database.execute("SET TimeZone = 'UTC'")
    if bucket:
        database.execute(f"""CREATE SECRET (TYPE s3, KEY_ID '{bucket.USER}', SECRET '{bucket.PASSWORD}', URL_STYLE 'path', USE_SSL false,
                             REGION 'us-east-1', ENDPOINT '{bucket.url.removeprefix("http://")}')""")
    return database


def query_duckdb(database, source, where="true"):
    answer = database.execute(f"SELECT * FROM {source} WHERE {where}")
    names = [each[0] for each in answer.description]
    rows = in_order(dict(zip(names, row)) for row in answer.fetchall())
    (count,) = database.execute(f"SELECT count(*) FROM {source} WHERE {where}").fetchone()
    assert count == len(rows), f"DuckDB counts {count} of {len(rows)} rows"
    return rows


def by_duckdb(location, where="true", bucket=None):
    with connect_duckdb(bucket) as database:
        return query_duckdb(database, f"iceberg_scan('{location}')", where)


class Spark:
    """One session for all tests of a process. scripts/interop names its jars in PESSOA_SPARK_JARS."""
    session = None

    def __init__(self):
        from pyspark.sql import SparkSession
        warnings.simplefilter("ignore", ResourceWarning)  # its sockets
        if not Spark.session:
            os.environ.update(SPARK_LOCAL_IP="127.0.0.1", SPARK_LOCAL_HOSTNAME="localhost", AWS_EC2_METADATA_DISABLED="true", TZ="UTC",
                              AWS_REGION="us-east-1")
            builder = SparkSession.builder.master("local[1]")
            for_arrow = "-Dio.netty.noUnsafe=false --sun-misc-unsafe-memory-access=allow"  # on Java 25
            for name, value in {"driver.extraClassPath": os.environ["PESSOA_SPARK_JARS"] + "/*", "ui.enabled": "false",
                                "driver.extraJavaOptions": f"-XX:TieredStopAtLevel=1 -XX:+UseSerialGC {for_arrow}",
                                "sql.shuffle.partitions": "1",
                                "sql.session.timeZone": "UTC", "sql.codegen.wholeStage": "false",
                                "sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions"}.items():
                builder = builder.config("spark." + name, value)
            Spark.session = builder.getOrCreate()
            Spark.session.sparkContext.setLogLevel("OFF")

    def add_catalog(self, **properties):
        """Returns its name."""
        name = "c" + uuid.uuid4().hex
        self.session.conf.set(f"spark.sql.catalog.{name}", "org.apache.iceberg.spark.SparkCatalog")
        for key, value in {"cache-enabled": "false", **properties}.items():
            self.session.conf.set(f"spark.sql.catalog.{name}.{key}", value)
        return name

    def add_rest_catalog(self, url, bucket=None):
        files = {"io-impl": "org.apache.iceberg.aws.s3.S3FileIO", "s3.path-style-access": "true", **s3_properties(bucket)} if bucket else {}
        return self.add_catalog(type="rest", uri=url, **files)

    def table_in(self, folder):
        """The name of a table without a catalog."""
        return f"{self.add_catalog(type='hadoop', warehouse=f'file://{folder.parents[1]}')}.{folder.parent.name}.{folder.name}"

    def sql(self, text):
        return self.session.sql(text).collect()

    def rows(self, table, where="true"):
        return in_order(self.session.sql(f"SELECT * FROM {table} WHERE {where}").toArrow().to_pylist(maps_as_pydicts="strict"))
