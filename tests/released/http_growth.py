"""What a newer OpenAPI document has lost or changed of an older one.

A request may allow more than before. A response may gain members and enum values, and otherwise keeps its shape.
A keyword of JSON Schema that has no rule here must stay as it is.
"""
import json

METHODS = ("get", "put", "post", "delete", "options", "head", "patch", "trace")
LOWER_LIMITS = ("minimum", "exclusiveMinimum", "minLength", "minItems", "minProperties")
UPPER_LIMITS = ("maximum", "exclusiveMaximum", "maxLength", "maxItems", "maxProperties")
PROSE = ("description", "summary", "title", "example", "examples", "deprecated", "$comment")
STRUCTURE = ("type", "enum", "properties", "required", "items", "additionalProperties")


def resolved(document, thing):
    """Follows $ref, of which a chain is short."""
    for _ in range(20):
        if "$ref" not in thing:
            return thing
        thing = target_of(document, thing["$ref"])
    raise ValueError(f"{thing} refers to itself")


def target_of(document, reference):
    for name in reference.removeprefix("#/").split("/"):
        document = document[name.replace("~1", "/").replace("~0", "~")]
    return document


def merged(first, second):
    """The shape that satisfies both, or None."""
    both = {**first, **second}
    for word in first.keys() & second.keys():
        one, other = first[word], second[word]
        if one == other:
            continue
        if word == "type":
            if {one, other} != {"integer", "number"}:
                return None
            both[word] = "integer"
        elif word == "properties":
            both[word] = {**one, **other, **{name: {"allOf": [one[name], other[name]]} for name in one.keys() & other.keys()}}
        elif word in ("items", "additionalProperties"):
            both[word] = {"allOf": [one, other]}
        elif word == "required":
            both[word] = one + other
        elif word == "enum":
            both[word] = [value for value in one if value in other]
        elif word in LOWER_LIMITS + UPPER_LIMITS:
            both[word] = (max if word in LOWER_LIMITS else min)(one, other)
        else:
            both[word] = [one, other]
    return both


def shapes_of(document, schema):
    """The alternatives that a schema allows: each has one type at most, and no $ref, allOf, oneOf or anyOf at its top."""
    if isinstance(schema, bool):
        return [{}] if schema else []
    own = {word: value for word, value in schema.items() if word not in PROSE}
    parts = [shapes_of(document, part) for part in own.pop("allOf", [])]
    if "$ref" in own:
        parts.append(shapes_of(document, target_of(document, own.pop("$ref"))))
    for word in ("oneOf", "anyOf"):
        if word in own:
            parts.append([shape for part in own.pop(word) for shape in shapes_of(document, part)])
    if isinstance(own.get("type"), list):
        parts.append([{"type": name} for name in own.pop("type")])
    shapes = [own]
    for part in parts:
        shapes = [both for shape in shapes for other in part if (both := merged(shape, other)) is not None]
    return shapes


def type_of(shape):
    return shape.get("type", "any")


def accepts_type(wide, narrow):
    return type_of(wide) in (type_of(narrow), "any") or (type_of(wide), type_of(narrow)) == ("number", "integer")


def keyword_breaks(at, old, new, is_request):
    for word in sorted((old.keys() | new.keys()) - set(STRUCTURE)):
        before, now = old.get(word), new.get(word)
        if before == now or (word == "default" and word not in old):
            continue
        if is_request and word != "default":
            if word not in new:
                continue
            if word in old and (word in LOWER_LIMITS and now < before or word in UPPER_LIMITS and now > before):
                continue
        yield f"{at}: {word} was {before}, is {now}"
    if "enum" in new:
        yield from (f"{at}: the value {value} is gone" for value in old.get("enum", []) if value not in new["enum"])
        if is_request and "enum" not in old:
            yield f"{at}: only some values are allowed now"
    elif "enum" in old and not is_request:
        yield f"{at}: its values are no longer listed"


class Comparison:
    def __init__(self, old, new):
        self.old, self.new = old, new
        self.entered = []  # pairs of schemas under comparison: a schema may contain itself

    def schema(self, at, old, new, is_request):
        pair = json.dumps([old, new], sort_keys=True)
        if pair in self.entered:
            return []
        self.entered.append(pair)
        before, now = shapes_of(self.old, old), shapes_of(self.new, new)
        found, successors = [], []
        for shape in before:
            candidates = [(other, list(self.shape(at, shape, other, is_request))) for other in now
                          if (accepts_type(other, shape) if is_request else type_of(shape) in (type_of(other), "any"))]
            found += min((lines for _, lines in candidates), key=len, default=[f"{at}: the type {type_of(shape)} is gone"])
            successors += [other for other, lines in candidates if not lines]
        if not is_request and not found:
            found += [f"{at}: it may have a new shape, of type {type_of(shape)}" for shape in now if shape not in successors]
        self.entered.pop()
        return found

    def shape(self, at, old, new, is_request):
        yield from keyword_breaks(at, old, new, is_request)
        before, now = set(old.get("required", [])), set(new.get("required", []))
        for name in sorted(now - before if is_request else before - now):
            yield f"{at}.{name}: is {'now' if is_request else 'no longer'} required"
        for name, member in old.get("properties", {}).items():
            if name in new.get("properties", {}):
                yield from self.schema(f"{at}.{name}", member, new["properties"][name], is_request)
            else:
                yield f"{at}.{name}: is gone"
        for word, mark in (("items", "[]"), ("additionalProperties", ".*")):
            if is_request or isinstance(old.get(word), dict):
                yield from self.schema(at + mark, old.get(word, True), new.get(word, True), is_request)

    def content(self, at, old, new, is_request):
        for kind, media in old.get("content", {}).items():
            if kind in new.get("content", {}):
                yield from self.schema(f"{at} {kind}", media.get("schema", True), new["content"][kind].get("schema", True), is_request)
            else:
                yield f"{at} {kind}: is gone"

    def named_values(self, at, old, new, is_request):
        """Parameters, or the headers of a response."""
        for name in sorted(old.keys() | new.keys()):
            before, now = resolved(self.old, old.get(name, {})), resolved(self.new, new.get(name, {}))
            if name not in new:
                yield f"{at} {name}: is gone"
                continue
            if is_request and now.get("required") and not before.get("required"):
                yield f"{at} {name}: is now required"
            if not is_request and before.get("required") and not now.get("required"):
                yield f"{at} {name}: is no longer required"
            if name in old:
                yield from (f"{at} {name}: {word} has changed" for word in ("style", "explode") if before.get(word) != now.get(word))
                yield from self.schema(f"{at} {name}", before.get("schema", True), now.get("schema", True), is_request)
                yield from self.content(f"{at} {name}", before, now, is_request)

    def operation(self, at, old, new):
        if "operationId" in old and old["operationId"] != new.get("operationId"):
            yield f"{at}: operationId was {old['operationId']}, is {new.get('operationId')}"
        yield from (f"{at}: the login {way} is gone" for way in old["security"] if way not in new["security"])
        yield from self.named_values(at, old["parameters"], new["parameters"], True)
        before, now = resolved(self.old, old.get("requestBody", {})), resolved(self.new, new.get("requestBody", {}))
        if now.get("required") and not before.get("required"):
            yield f"{at} request: is now required"
        yield from self.content(f"{at} request", before, now, True)
        for status, response in old.get("responses", {}).items():
            if status not in new.get("responses", {}):
                yield f"{at} {status}: is gone"
                continue
            before, now = resolved(self.old, response), resolved(self.new, new["responses"][status])
            yield from self.named_values(f"{at} {status} header", before.get("headers", {}), now.get("headers", {}), False)
            yield from self.content(f"{at} {status}", before, now, False)


def operations_of(document):
    """By "GET /path", each with the parameters and logins that it inherits."""
    found = {}
    for path, item in document["paths"].items():
        item = resolved(document, item)
        for method in (method for method in METHODS if method in item):
            operation = item[method]
            parameters = [resolved(document, each) for each in item.get("parameters", []) + operation.get("parameters", [])]
            found[f"{method.upper()} {path}"] = {**operation, "parameters": {f"{each['in']} {each['name']}": each for each in parameters},
                                                 "security": operation.get("security", document.get("security")) or [{}]}
    return found


def entrances_of(document):
    schemes = document.get("components", {}).get("securitySchemes", {})
    return ([f"server {server['url']}" for server in document.get("servers", [])]
            + [f"login {name} {sorted(each for each in scheme.items() if each[0] not in PROSE)}" for name, scheme in schemes.items()])


def breaks(old, new):
    """One line for each breaking change."""
    found = [f"{each}: is gone" for each in entrances_of(old) if each not in entrances_of(new)]
    comparison, operations = Comparison(old, new), operations_of(new)
    for at, operation in operations_of(old).items():
        found += comparison.operation(at, operation, operations[at]) if at in operations else [f"{at}: is gone"]
    return found
