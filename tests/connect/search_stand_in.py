"""The part of OpenSearch and Elasticsearch that the sink and its tests use: bulk requests, versions, mappings, blocks and aliases."""
import fnmatch
import json
import uuid
from urllib.parse import parse_qs, unquote

from connect_servers import Indexes
from local_server import StandIn

REQUEST_BYTES_MAX, KEYWORD_BYTES_MAX, FIELDS_MAX = 3 << 20, 32766, 1000
METADATA_FIELDS = {"_id", "_index", "_routing", "_seq_no", "_source", "_version"}
BLOCKS = {"write": (403, "FORBIDDEN/8/index write (api)"), "read_only": (403, "FORBIDDEN/5/index read-only (api)"),
          "read_only_allow_delete": (429, "TOO_MANY_REQUESTS/12/disk usage exceeded flood-stage watermark")}


class Refusal(Exception):
    def __init__(self, status, kind, reason):
        super().__init__(reason)
        self.answer = {"status": status, "error": {"type": kind + "_exception", "reason": reason}}


def without_duplicates(pairs):
    if len(dict(pairs)) < len(pairs):
        raise Refusal(400, "mapper_parsing", "failed to parse")
    return dict(pairs)


def filtered(value, paths):
    """As filter_path does it; None if nothing matches."""
    if [] in paths:
        return value
    if isinstance(value, list):
        return [found for each in value if (found := filtered(each, paths)) is not None] or None
    members = value.items() if isinstance(value, dict) else ()
    found = {name: filtered(each, [rest for first, *rest in paths if fnmatch.fnmatch(name, first)]) for name, each in members}
    return {name: each for name, each in found.items() if each is not None} or None


class Index:
    def __init__(self, definition):
        self.mappings, self.aliases = definition.get("mappings", {}), definition.get("aliases", {})
        self.settings = {"uuid": uuid.uuid4().hex, "blocks": {}}
        self.versions, self.documents, self.visible, self.data_stream = {}, {}, {}, None
        self.configure(definition.get("settings", {}))

    def configure(self, settings):
        for name, value in settings.items():
            *tables, last = name.split(".")[1:]
            place = self.settings["blocks"] if tables else self.settings
            place.pop(last, None)
            if value is not None:
                place[last] = str(value).lower()

    def describe(self):
        stream = {"data_stream": self.data_stream} if self.data_stream else {}
        return {"aliases": self.aliases, "mappings": self.mappings, "settings": {"index": self.settings}, **stream}

    def check_open(self):
        if "verified_before_close" in self.settings:
            raise Refusal(400, "index_closed", "closed")

    def check_blocks(self, *names):
        for status, words in (BLOCKS[name] for name in names if self.settings["blocks"].get(name) == "true"):
            raise Refusal(status, "cluster_block", f"index blocked by: [{words}];")

    def map_fields(self, document):
        """Only those at the top."""
        fields = dict(self.mappings.get("properties", {}))
        for name, value in document.items():
            values = value if isinstance(value, list) else [value]
            kinds = ["long" if isinstance(each, int) else "object" if isinstance(each, dict) else "text" for each in values]
            if name in METADATA_FIELDS or not name:
                raise Refusal(400, "mapper_parsing", f"failed to parse field [{name}]")
            if name not in fields and self.mappings.get("dynamic") == "strict":
                raise Refusal(400, "strict_dynamic_mapping", f"mapping set to strict, dynamic introduction of [{name}] is not allowed")
            if name not in fields and len(set(kinds)) > 1:
                raise Refusal(400, "illegal_argument", f"mapper [{name}] cannot be changed from type [{kinds[0]}] to [{kinds[1]}]")
            kind = fields.setdefault(name, {"type": kinds[0]})["type"]
            if kind in ("long", "object") and set(kinds) != {kind}:
                raise Refusal(400, "mapper_parsing", f"failed to parse field [{name}] of type [{kind}]")
            if kind == "keyword" and len(str(value).encode()) > KEYWORD_BYTES_MAX:
                raise Refusal(400, "illegal_argument", f'Document contains at least one immense term in field="{name}"')
        if len(fields) > FIELDS_MAX:
            raise Refusal(400, "illegal_argument", f"Limit of total fields [{FIELDS_MAX}] has been exceeded")
        self.mappings["properties"] = fields

    def write(self, action, document):
        """None deletes."""
        self.check_open()
        self.check_blocks(*BLOCKS)
        if self.data_stream:
            raise Refusal(400, "illegal_argument", "only write ops with an op_type of create are allowed in data streams")
        if self.mappings.get("_routing", {}).get("required"):
            raise Refusal(400, "routing_missing", "routing is required")
        if document is not None:
            self.map_fields(document)
        name = action["_id"]
        version = action.get("version", self.versions.get(name, 0) + 1)
        if self.versions.get(name, -1) >= version:
            raise Refusal(409, "version_conflict_engine", f"[{name}]: version conflict, current version [{self.versions[name]}]")
        self.versions[name] = version
        existed = self.documents.pop(name, None) is not None
        if document is None:
            return {"result": "deleted", "status": 200} if existed else {"result": "not_found", "status": 404}
        self.documents[name] = document
        return {"result": "updated", "status": 200} if existed else {"result": "created", "status": 201}


class SearchStandIn(StandIn, Indexes):
    """A pipeline is a function of the action and the document. It returns the document, or None to drop it."""

    def __init__(self, on_exit):
        self.indexes, self.pipelines, self.stream_patterns = {}, {}, []
        super().__init__(on_exit)

    def follow_rules(self, request):
        if len(request.body) > REQUEST_BYTES_MAX:
            return 413, ""
        path, _, query = request.path.partition("?")
        name, verb, argument = [*map(unquote, path[1:].split("/")), "", ""][:3]
        status = 200
        try:
            if name == "_ingest":
                return 200 if argument in self.pipelines else 404, "{}"
            if name == "_bulk":
                answer = {"items": list(self.bulk(iter(request.body.splitlines())))}
            else:
                body = json.loads(request.body or "{}")
                answer = self.serve_cluster(name, body) if name[0] == "_" else self.serve_index(request.method, name, verb, body)
        except Refusal as refusal:
            status, answer = refusal.answer["status"], refusal.answer
        for paths in parse_qs(query).get("filter_path", []):
            answer = filtered(answer, [each.split(".") for each in paths.split(",")]) or {}
        return status, json.dumps(answer)

    def serve_cluster(self, name, body):
        if name == "_index_template":
            self.stream_patterns += body["index_patterns"]
        return {}

    def resolve(self, name):
        found = {own: index for own, index in self.indexes.items() if name in (own, index.data_stream, *index.aliases)}
        if not found:
            raise Refusal(404, "index_not_found", f"no such index [{name}]")
        return found

    def is_stream(self, name):
        return any(fnmatch.fnmatch(name, pattern) for pattern in self.stream_patterns)

    def create(self, name, definition):
        if name in self.indexes:
            raise Refusal(400, "resource_already_exists", f"index [{name}] already exists")
        if self.is_stream(name):
            raise Refusal(400, "illegal_argument", f"index [{name}] matches with a template that creates data streams only")
        self.indexes[name] = Index(definition)

    def serve_index(self, method, name, verb, body):
        if (method, verb) == ("PUT", ""):
            self.create(name, body)
        found = self.resolve(name)
        if method == "GET" and verb in ("", "_mapping"):
            return {own: index.describe() for own, index in found.items()}
        for own, index in found.items():
            if method == "DELETE":
                del self.indexes[own]
            elif verb == "_mapping":
                index.check_blocks("read_only", "read_only_allow_delete")
                index.mappings.update(body, properties={**index.mappings.get("properties", {}), **body.get("properties", {})})
            elif verb == "_settings":
                index.configure(body)
            elif verb in ("_close", "_open"):
                index.configure({"index.verified_before_close": verb == "_close" or None})
            elif verb in ("_refresh", "_count", "_search"):
                index.check_open()
                index.visible = dict(index.documents) if verb == "_refresh" else index.visible
        hits = [{"_id": key, "_source": source} for index in found.values() for key, source in index.visible.items()]
        return {"_count": {"count": len(hits)}, "_search": {"hits": {"hits": hits}, "_scroll_id": "all"}}.get(verb, {})

    def write_index_of(self, name):
        if not any(name in (own, index.data_stream, *index.aliases) for own, index in self.indexes.items()):
            self.create(name, {})
        found = self.resolve(name)
        for own, index in found.items():
            if index.aliases.get(name, {}).get("is_write_index", len(found) == 1):
                return own
        raise Refusal(400, "illegal_argument", f"no write index is defined for alias [{name}]")

    def bulk(self, lines):
        for line in lines:
            (verb, action), = json.loads(line).items()
            source = None if verb == "delete" else next(lines)
            if verb == "create" and self.is_stream(action["_index"]):
                self.indexes.setdefault(f".ds-{action['_index']}-000001", Index({})).data_stream = action["_index"]
                yield {verb: {"status": 201}}
                continue
            try:
                outcome = self.apply(action, source and json.loads(source, object_pairs_hook=without_duplicates))
            except Refusal as refusal:
                outcome = refusal.answer
            yield {verb: {"_index": action["_index"], "_id": action.get("_id"), **outcome}}

    def apply(self, action, document):
        pipeline = self.indexes[self.write_index_of(action["_index"])].settings.get("default_pipeline")
        if pipeline and document is not None:
            if pipeline not in self.pipelines:
                raise Refusal(400, "illegal_argument", f"pipeline with id [{pipeline}] does not exist")
            document = self.pipelines[pipeline](action, document)
            if document is None:
                return {"result": "noop", "status": 200}
        action["_index"] = self.write_index_of(action["_index"])
        return self.indexes[action["_index"]].write(action, document)
