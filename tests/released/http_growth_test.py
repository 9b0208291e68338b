"""The comparison of OpenAPI documents finds planted breaking changes, and allows growth."""
import json
import unittest

from http_growth import breaks

DOCUMENT = """{
  "servers": [{"url": "/api/v1"}],
  "security": [{}, {"basic": []}],
  "paths": {
    "/shops/{shop}": {
      "parameters": [{"name": "shop", "in": "path", "required": true, "schema": {"type": "string", "pattern": "^[a-z]+$"}}],
      "get": {
        "operationId": "getShop",
        "parameters": [{"name": "limit", "in": "query", "schema": {"type": "integer", "minimum": 1, "maximum": 100, "default": 10}}],
        "responses": {
          "200": {"headers": {"ETag": {"required": true}},
                  "content": {"text/csv": {}, "application/json": {"schema": {"$ref": "#/components/schemas/Shop"}}}},
          "default": {"$ref": "#/components/responses/Failure"}
        }
      },
      "post": {
        "requestBody": {"content": {"text/plain": {}, "application/json": {"schema": {"oneOf": [
          {"$ref": "#/components/schemas/Order"}, {"type": "array", "items": {"$ref": "#/components/schemas/Order"}}]}}}},
        "responses": {"201": {}}
      }
    }
  },
  "components": {
    "securitySchemes": {"basic": {"type": "http", "scheme": "basic"}},
    "responses": {"Failure": {"content": {"application/json": {"schema": {"properties": {"error": {"type": "string"}}}}}}},
    "schemas": {
      "Named": {"type": "object", "properties": {"name": {"type": "string"}}, "required": ["name"]},
      "Shop": {"allOf": [{"$ref": "#/components/schemas/Named"}, {"required": ["state"], "properties": {
        "state": {"type": "string", "enum": ["open", "closed"]},
        "owner": {"type": ["string", "null"]},
        "stock": {"type": "object", "additionalProperties": {"type": "integer", "minimum": 0}},
        "branches": {"type": "array", "items": {"$ref": "#/components/schemas/Shop"}}}}]},
      "Order": {"type": "object", "required": ["item"], "additionalProperties": false, "properties": {
        "item": {"type": "string", "maxLength": 20},
        "count": {"type": "integer"},
        "tags": {"type": "object"},
        "pay": {"enum": ["cash", "card"]}}}
    }
  }
}"""

# What is replaced, by what, and the finding.
BREAKING = [
    ("/api/v1", "/api/v2", "server /api/v1: is gone"),
    ('[{}, {"basic": []}]', '[{"basic": []}]', "the login {} is gone"),
    ('"scheme": "basic"', '"scheme": "digest"', "login basic .*: is gone"),
    ("/shops/", "/stores/", "GET /shops/{shop}: is gone"),
    ('"post"', '"put"', "POST /shops/{shop}: is gone"),
    ("getShop", "readShop", "operationId"),
    ('"limit"', '"most"', "query limit: is gone"),
    ('"query"', '"header"', "query limit: is gone"),
    ('"query"', '"query", "required": true', "query limit: is now required"),
    ('"query"', '"query", "explode": false', "query limit: explode"),
    ('{"name": "limit"', '{"name": "new", "in": "query", "required": true}, {"name": "limit"', "query new: is now required"),
    ('"integer", "minimum": 1', '"string", "minimum": 1', "query limit: the type integer is gone"),
    ('"minimum": 1', '"minimum": 2', "minimum was 1, is 2"),
    ('"maximum": 100', '"maximum": 99', "maximum was 100, is 99"),
    ('"default": 10', '"default": 11', "default was 10, is 11"),
    (', "default": 10', "", "default was 10, is None"),
    ("[a-z]+", "[a-c]+", "path shop: pattern"),
    ('"requestBody": {', '"requestBody": {"required": true, ', "request: is now required"),
    ('"operationId"', '"requestBody": {"required": true}, "operationId"', "GET .* request: is now required"),
    ('"text/plain": {}, ', "", "request text/plain: is gone"),
    ('{"$ref": "#/components/schemas/Order"}, ', "", "request application/json: the type object is gone"),
    ('"count"', '"amount"', r"json\[\].count: is gone"),
    ('["item"]', '["item", "count"]', "json.count: is now required"),
    ('"Order": {', '"Order": {"allOf": [{"required": ["new"]}], ', "json.new: is now required"),
    ('"Order": {', '"Order": {"allOf": [{"properties": {"item": {"maxLength": 5}}}], ', "item: maxLength was 20, is 5"),
    ('"count": {', '"count": {"maximum": 5, ', "count: maximum was None, is 5"),
    ('"count": {', '"count": {"multipleOf": 2, ', "count: multipleOf"),
    ('"count": {', '"count": {"enum": [1], ', "count: only some values"),
    ('"tags": {', '"tags": {"additionalProperties": false, ', r"tags.\*: the type any is gone"),
    ('"cash", ', "", "pay: the value cash is gone"),
    ('"201"', '"200"', "201: is gone"),
    ('"text/csv": {}, ', "", "200 text/csv: is gone"),
    ("ETag", "Tag", "header ETag: is gone"),
    ('{"required": true}', "{}", "header ETag: is no longer required"),
    ('"error"', '"fault"', "default application/json.error: is gone"),
    ('"required": ["name"]', '"required": []', "json.name: is no longer required"),
    ('"name": {"type": "string"}', '"name": {"type": "integer"}', "name: the type string is gone"),
    ('"name": {"type": "string"}', '"name": {"type": ["string", "null"]}', "name: it may have a new shape, of type null"),
    ('["string", "null"]', '"null"', "owner: the type string is gone"),
    ('"open", ', "", "state: the value open is gone"),
    (', "enum": ["open", "closed"]', "", "state: its values are no longer listed"),
    ('"integer", "minimum": 0', '"number", "minimum": 0', r"stock.\*: the type integer is gone"),
    ('"minimum": 0', '"minimum": -1', r"stock.\*: minimum was 0, is -1"),
    ('"items": {"$ref": "#/components/schemas/Shop"}', '"items": {"$ref": "#/components/schemas/Named"}', r"branches\[\].state: is gone"),
]

GROWING = [
    ('"paths": {', '"paths": {"/new": {"post": {"requestBody": {"required": true}}}, '),
    ('"post"', '"delete": {}, "post"'),
    ('{"basic": []}', '{"basic": []}, {"bearer": []}'),
    ('{"name": "limit"', '{"name": "new", "in": "query"}, {"name": "limit"'),
    ('"minimum": 1, "maximum": 100', '"minimum": 0, "maximum": 1000, "description": "More"'),
    (', "maxLength": 20', ""),
    ('["item"]', "[]"),
    ('"additionalProperties": false, ', ""),
    ('"count": {"type": "integer"}', '"count": {"type": ["number", "string"]}, "new": {"type": "object", "required": ["part"]}'),
    ('"cash"', '"cash", "cheque"'),
    ('"oneOf": [', '"oneOf": [{"type": "string"}, '),
    ('"text/csv": {}', '"text/csv": {}, "text/html": {}'),
    ('"201": {}', '"201": {}, "409": {}'),
    ('"open"', '"open", "sold"'),
    ('["state"], "properties": {', '["state", "owner", "new"], "properties": {"new": {"type": "string"}, '),
    ('{"type": ["string", "null"]}', '{"oneOf": [{"type": "null"}, {"type": "string"}]}'),
    ('{"$ref": "#/components/schemas/Named"}', '{"type": "object", "properties": {"name": {"type": "string"}}, "required": ["name"]}'),
]


class HttpGrowth(unittest.TestCase):
    def breaks_after(self, before, after):
        self.assertEqual(DOCUMENT.count(before), 1)
        return breaks(json.loads(DOCUMENT), json.loads(DOCUMENT.replace(before, after)))

    def test_breaking_changes_are_found(self):
        for before, after, finding in BREAKING:
            with self.subTest(before=before, after=after):
                self.assertRegex("\n".join(self.breaks_after(before, after)), finding)

    def test_growth_is_allowed(self):
        for before, after in GROWING:
            with self.subTest(after=after):
                self.assertEqual(self.breaks_after(before, after), [])


if __name__ == "__main__":
    unittest.main()
