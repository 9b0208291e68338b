"""The part of S3 that connectors and nodes use: signatures, listings, ranges, conditions, checksums and Object Lock."""
import base64
import hashlib
import re
from collections import namedtuple
from urllib.parse import parse_qsl, quote_plus, unquote
from xml.sax.saxutils import escape

from connect_servers import Bucket
from local_server import StandIn

Stored = namedtuple("Stored", "body etag metadata")
PAGE_KEYS = 1000
TOKEN_START = "1+/="  # Amazon's continuation tokens are base64


def refusal(status, code, headers=None):
    return status, f"<Error><Code>{code}</Code><Message>refused by the stand-in</Message></Error>", headers or {}


class S3StandIn(StandIn, Bucket):
    def __init__(self, on_exit):
        self.buckets, self.locked = {"bucket": {}}, set()
        super().__init__(on_exit)

    def is_signed(self, request, path, query, secret=None):
        given = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=[^/]+/(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)",
                             request.headers.get("Authorization", ""))
        if not given:
            return False
        scope, names, signature = given.groups()
        if any(name.lower().startswith("x-amz-") and name.lower() not in names.split(";") for name in request.headers):
            return False
        signed_headers = {name: request.headers[name] for name in names.split(";")}
        return self.signature(request.method, path, query, signed_headers, request.body, scope, secret) == signature

    def follow_rules(self, request):
        path, _, query = request.path.partition("?")
        path, query = unquote(path), dict(parse_qsl(query, keep_blank_values=True))
        if not self.is_signed(request, path, query):
            return refusal(403, "SignatureDoesNotMatch")
        by_host = re.match(r"(.+)\.localhost:", request.headers["Host"])
        bucket, _, key = ((by_host[1] + path) if by_host else path[1:]).partition("/")
        if request.method == "PUT" and not key:
            self.buckets.setdefault(bucket, {})
            if "object-lock" in query:
                self.locked.add(bucket)
            return 200, ""
        if bucket not in self.buckets:
            return refusal(404, "NoSuchBucket")
        objects = self.buckets[bucket]
        if not key:
            return self.list_objects(objects, query)
        if request.method == "PUT":
            return self.put_object(request, bucket, key)
        if request.method == "DELETE":
            objects.pop(key, None)
            return 204, ""
        return self.get_object(request, objects[key]) if key in objects else refusal(404, "NoSuchKey")

    @staticmethod
    def place(key):
        """In a listing."""
        return key

    def list_objects(self, objects, query):
        after = bytes.fromhex(query.get("continuation-token", "").removeprefix(TOKEN_START)).decode() \
            or query.get("start-after", "")
        page = min(int(query.get("max-keys", PAGE_KEYS)), PAGE_KEYS)
        keys = sorted((key for key in objects if key.startswith(query.get("prefix", "")) and self.place(key) > self.place(after)),
                      key=self.place)
        encodes = query.get("encoding-type") == "url"
        parts = [f"<Contents><Key>{quote_plus(key, safe='/') if encodes else escape(key)}</Key><ETag>{objects[key].etag}</ETag>"
                 f"<Size>{len(objects[key].body)}</Size></Contents>" for key in keys[:page]]
        if encodes:
            parts.append("<EncodingType>url</EncodingType>")
        parts.append(f"<IsTruncated>{str(len(keys) > page).lower()}</IsTruncated>")
        if len(keys) > page:
            parts.append(f"<NextContinuationToken>{TOKEN_START}{keys[page - 1].encode().hex()}</NextContinuationToken>")
        return 200, f"<ListBucketResult>{''.join(parts)}</ListBucketResult>"

    def put_object(self, request, bucket, key):
        objects, headers = self.buckets[bucket], request.headers
        if len(key.encode()) > 1024:
            return refusal(400, "KeyTooLongError")
        digests = {name: base64.b64encode(hashlib.new(kind, request.body).digest()).decode()
                   for name, kind in {"Content-MD5": "md5", "x-amz-checksum-sha256": "sha256"}.items() if name in headers}
        if any(headers[name] != digest for name, digest in digests.items()):
            return refusal(400, "BadDigest")
        if bucket in self.locked and not digests:
            return refusal(400, "InvalidRequest")
        if headers["If-None-Match"] == "*" and key in objects:
            return refusal(412, "PreconditionFailed")
        if headers["If-Match"] and (key not in objects or objects[key].etag != headers["If-Match"]):
            return refusal(412, "PreconditionFailed")
        metadata = {name: value for name, value in headers.items() if name.lower().startswith("x-amz-meta-")}
        objects[key] = Stored(request.body, f'"{hashlib.md5(request.body).hexdigest()}"', metadata)
        return 200, "", {"ETag": objects[key].etag}

    @staticmethod
    def get_object(request, stored):
        if request.headers.get("If-Match", stored.etag).strip('"') != stored.etag.strip('"'):
            return refusal(412, "PreconditionFailed")
        headers = {"ETag": stored.etag, **stored.metadata}
        if "Range" not in request.headers:
            return 200, stored.body, headers
        first, last = map(int, request.headers["Range"].removeprefix("bytes=").split("-"))
        return (206, stored.body[first:last + 1], headers) if first < len(stored.body) else refusal(416, "InvalidRange")


class FolderWalker(S3StandIn):
    """Lists as SeaweedFS does, 0/KEY before 0.receipt, and in small pages."""

    @staticmethod
    def place(key):
        return key.split("/")

    def list_objects(self, objects, query):
        return super().list_objects(objects, {**query, "max-keys": min(int(query.get("max-keys", PAGE_KEYS)), 7)})
