"""Real servers on loopback, in directories of their own: PostgreSQL, MinIO, SeaweedFS and OpenSearch. Each dies with the test."""
import base64
import contextlib
import hashlib
import hmac
import http.client
import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
import urllib.error
import urllib.parse
import urllib.request
import xml.etree.ElementTree as ElementTree
from pathlib import Path

from cluster import DIES_WITH_US, Trouble, reserve_ports, until

# PostgreSQL and OpenSearch refuse to run as root.
UNPRIVILEGED = ("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups") if os.geteuid() == 0 else ()
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Server:
    def __init__(self, on_exit):
        self.port = reserve_ports(2)
        self.root = Path(tempfile.mkdtemp(prefix="pessoa-server-"))
        self.process = None
        on_exit(self.remove)

    def hand_over(self):
        if UNPRIVILEGED:
            subprocess.run(["chown", "-R", "nobody:nogroup", self.root], check=True)

    def launch(self, command, env=None, prefix=UNPRIVILEGED):
        with (self.root / "server.log").open("ab") as log:
            self.process = subprocess.Popen([*prefix, *DIES_WITH_US, *map(str, command)], stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, cwd=self.root,
                                            env={"PATH": os.environ["PATH"], "HOME": str(self.root), **(env or {})})

    def await_ready(self, is_ready, patience=60):
        def ready():
            if self.process.poll() is not None:
                raise Trouble(f"{type(self).__name__} has ended: {(self.root / 'server.log').read_text(errors='replace')[-2000:]}")
            return is_ready()

        until(ready, f"{type(self).__name__} is ready", patience)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process = None

    def remove(self):
        self.kill()
        shutil.rmtree(self.root, ignore_errors=True)


class Postgres(Server):
    """The user postgres needs no password, all others do. PESSOA_POSTGRES_BIN names another version's programs."""

    def __init__(self, on_exit, *settings):
        super().__init__(on_exit)
        self.bin = Path(os.environ.get("PESSOA_POSTGRES_BIN")
                        or max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), key=lambda path: int(path.parts[-3])).parent)
        self.settings = ["wal_level=logical", "max_replication_slots=40", "max_wal_senders=40", *settings]
        self.hand_over()
        subprocess.run([*UNPRIVILEGED, self.bin / "initdb", "-D", "data", "-U", "postgres", "-A", "trust", "-E", "UTF8", "--no-locale",
                        "-N"],
                       check=True, capture_output=True, cwd=self.root, timeout=120)
        (self.root / "data/pg_hba.conf").write_text("host all postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n")
        self.version = int((self.root / "data/PG_VERSION").read_text())
        self.start()

    def start(self):
        self.launch([self.bin / "postgres", "-D", "data", "-h", "127.0.0.1", "-p", self.port, "-k", "",
                     *(word for setting in self.settings for word in ("-c", setting))])
        self.await_ready(lambda: subprocess.run(self.command("pg_isready"), capture_output=True, check=False).returncode == 0, 300)

    def kill(self):
        """An immediate shutdown: all processes end at once, and the next start recovers from the log."""
        if self.process:
            self.process.send_signal(signal.SIGQUIT)
            self.process.wait(60)
        self.process = None

    def command(self, program, *arguments):
        return [str(self.bin / program), "-h", "127.0.0.1", "-p", str(self.port), "-U", "postgres", *arguments]

    def url(self, database, user="postgres"):
        return f"postgresql://{user}@127.0.0.1:{self.port}/{database}"

    def sql(self, database, text):
        """The lines that it prints, with | between columns."""
        done = subprocess.run(self.command("psql", "-XqAt", "-v", "ON_ERROR_STOP=1", database), input=text, capture_output=True,
                              encoding="utf-8", check=False, timeout=900, env={"PGCLIENTENCODING": "UTF8"})
        if done.returncode != 0:
            raise Trouble(f"{text[:200]}: {done.stderr}")
        return done.stdout.splitlines()


class Bucket:
    """Requests to the bucket `bucket` at `url`."""
    USER, PASSWORD = "tester", "tester-secret"
    url = ""

    def signature(self, method, path, query, signed_headers, body, scope, secret=None):
        """SigV4. The path and the query are not encoded. Some versions of curl sign wrongly, so it is not used."""
        quote, names = urllib.parse.quote, sorted(signed_headers)
        canonical = "\n".join([method, quote(path), "&".join(f"{name}={quote(query[name], safe='')}" for name in sorted(query)),
                               *(f"{name}:{signed_headers[name]}" for name in names), "", ";".join(names),
                               hashlib.sha256(body).hexdigest()])
        text = "\n".join(["AWS4-HMAC-SHA256", signed_headers["x-amz-date"], scope, hashlib.sha256(canonical.encode()).hexdigest()])
        key = f"AWS4{secret or self.PASSWORD}".encode()
        for part in (*scope.split("/"), text):
            key = hmac.digest(key, part.encode(), "sha256")
        return key.hex()

    def request(self, method, key, body=b"", query="", headers=None, bucket="bucket"):
        """Status and body; 0 if the server does not answer."""
        host, path, now = urllib.parse.urlsplit(self.url).netloc, f"/{bucket}/{key}", time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        headers = {"host": host, "x-amz-date": now, "x-amz-content-sha256": hashlib.sha256(body).hexdigest(),
                   **{name.lower(): value for name, value in (headers or {}).items()}}
        if method == "PUT":
            headers["content-md5"] = base64.b64encode(hashlib.md5(body).digest()).decode()
        scope = f"{now[:8]}/us-east-1/s3/aws4_request"
        signature = self.signature(method, path, dict(urllib.parse.parse_qsl(query[1:], keep_blank_values=True)), headers, body, scope)
        headers["authorization"] = (f"AWS4-HMAC-SHA256 Credential={self.USER}/{scope}, SignedHeaders={';'.join(sorted(headers))}, "
                                    f"Signature={signature}")
        try:
            with contextlib.closing(http.client.HTTPConnection(host, timeout=60)) as connection:
                connection.request(method, urllib.parse.quote(path) + query, body, headers)
                answer = connection.getresponse()
                return answer.status, answer.read()
        except (OSError, http.client.HTTPException):
            return 0, b""

    def put(self, key, body, **more):
        status, answer = self.request("PUT", key, body, **more)
        if status != 200:
            raise Trouble(f"PUT {key}: {answer}")

    def keys(self, prefix, bucket="bucket"):
        """The first thousand."""
        listing = self.request("GET", "", query=f"?list-type=2&prefix={urllib.parse.quote(prefix, safe='')}", bucket=bucket)[1]
        return [key.text for key in ElementTree.fromstring(listing).iterfind("{*}Contents/{*}Key")]

    def settings(self, secret_file):
        Path(secret_file).write_text(self.PASSWORD + "\n")
        return {"type": "s3", "url": self.url, "bucket": "bucket", "access_key": self.USER, "secret_key": {"file": str(secret_file)}}


class Minio(Server, Bucket):
    def __init__(self, on_exit):
        super().__init__(on_exit)
        self.url = f"http://127.0.0.1:{self.port}"
        self.start()

    def start(self):
        self.launch([os.environ["PESSOA_MINIO"], "server", "--address", f"127.0.0.1:{self.port}", "--certs-dir", "certs", "data"],
                    {"MINIO_ROOT_USER": self.USER, "MINIO_ROOT_PASSWORD": self.PASSWORD, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off",
                     "MINIO_CALLHOME_ENABLE": "off", "MINIO_DOMAIN": "localhost"}, prefix=())
        self.await_ready(lambda: self.request("PUT", "")[0] in (200, 409))


class Seaweed(Server, Bucket):
    def __init__(self, on_exit):
        super().__init__(on_exit)
        ports = range(first := reserve_ports(8), first + 8)
        self.url = f"http://127.0.0.1:{ports[0]}"
        (self.root / "users.json").write_text(json.dumps({"identities": [
            {"name": self.USER, "credentials": [{"accessKey": self.USER, "secretKey": self.PASSWORD}], "actions": ["Admin"]}]}))
        names = [f"{part}.port{kind}" for part in ("s3", "master", "volume", "filer") for kind in ("", ".grpc")]
        self.launch([os.environ["PESSOA_SEAWEED"], "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
                     "-master.volumeSizeLimitMB=64", "-volume.minFreeSpace=0", "-s3", "-s3.config=users.json", "-s3.domainName=localhost",
                     "-s3.port.iceberg=0", "-s3.localSocket=s3.socket", "-filer.localSocket=filer.socket",
                     *(f"-{name}={port}" for name, port in zip(names, ports))], prefix=())
        self.await_ready(lambda: self.request("PUT", "")[0] in (200, 409) and self.request("PUT", "ready")[0] == 200, 120)
        self.request("DELETE", "ready")


class Indexes:
    """Requests to the search server at `url`."""
    url = ""

    def request(self, method, path, body=None):
        """Status and JSON; status 0 if it does not answer. A list is sent as lines."""
        text = "".join(json.dumps(line) + "\n" for line in (body if isinstance(body, list) else [body]))
        request = urllib.request.Request(f"{self.url}/{path}", None if body is None else text.encode(),
                                         {"Content-Type": "application/json"}, method=method)
        try:
            with DIRECT.open(request, timeout=60) as answer:
                return answer.status, json.load(answer)
        except urllib.error.HTTPError as refusal:
            return refusal.code, {}
        except OSError:
            return 0, {}

    def documents(self, index):
        """By id."""
        self.request("POST", f"{index}/_refresh")
        found = {}
        page = self.request("POST", f"{index}/_search?scroll=1m", {"size": 5000, "sort": ["_doc"]})[1]
        while page.get("hits", {}).get("hits"):
            found.update((hit["_id"], hit["_source"]) for hit in page["hits"]["hits"])
            page = self.request("POST", "_search/scroll", {"scroll": "1m", "scroll_id": page["_scroll_id"]})[1]
        return found


class Search(Server, Indexes):
    """OpenSearch or Elasticsearch, from the archive of its integration tests."""

    def __init__(self, on_exit):
        super().__init__(on_exit)
        self.url = f"http://127.0.0.1:{self.port}"
        subprocess.run(["unzip", "-q", os.environ["PESSOA_SEARCH_ZIP"], "-d", self.root], check=True)
        self.home = next(self.root.iterdir())
        (self.root / "tmp").mkdir()  # Elasticsearch refuses one that contains its own modules
        self.hand_over()
        self.start()

    def start(self):
        name = self.home.name.split("-")[0]
        variable = "OPENSEARCH" if name == "opensearch" else "ES"
        settings = ["discovery.type=single-node", "network.host=127.0.0.1", f"http.port={self.port}", f"transport.port={self.port + 1}",
                    "cluster.routing.allocation.disk.threshold_enabled=false", "http.max_content_length=3mb"]
        if name == "elasticsearch":
            settings += ["xpack.security.enabled=false", "telemetry.metrics.enabled=false", "telemetry.tracing.enabled=false"]
        java = os.environ.get("JAVA_HOME") or str(Path(shutil.which("java")).resolve().parents[1])
        self.launch([self.home / "bin" / name, *("-E" + setting for setting in settings)],
                    {f"{variable}_JAVA_HOME": java, f"{variable}_JAVA_OPTS": "-Xms384m -Xmx384m -XX:TieredStopAtLevel=1",
                     f"{variable}_TMPDIR": str(self.root / "tmp")})
        self.await_ready(lambda: self.request("GET", "_cluster/health?wait_for_status=yellow&timeout=1s")[0] == 200, 300)
