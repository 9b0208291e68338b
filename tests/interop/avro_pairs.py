"""Draws an Avro schema, and a second one by the edits that users make, some of which break it or its compatibility."""
import copy
import json
import random

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
LOGICAL = [{"type": "int", "logicalType": "date"}, {"type": "long", "logicalType": "timestamp-millis"},
           {"type": "long", "logicalType": "timestamp-micros"}, {"type": "string", "logicalType": "uuid"},
           {"type": "string", "logicalType": "date"}, {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
           {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 3}]
DEFAULTS: dict[str, object] = {"null": None, "boolean": True, "int": 7, "long": 2 ** 40, "float": 1.5, "double": 2, "bytes": "\xff",
                               "string": "text", "enum": "A", "fixed": "ab", "array": [], "map": {}, "record": {}}


def kind(schema):
    return "union" if isinstance(schema, list) else schema if isinstance(schema, str) else schema["type"]


def places(parent, key):
    """The container and the key of this type, and of every type in it."""
    yield parent, key
    schema = parent[key]
    if isinstance(schema, list):
        inner = [(schema, index) for index in range(len(schema))]
    elif isinstance(schema, dict):
        inner = [(field, "type") for field in schema.get("fields", [])] + [(schema, name) for name in ("items", "values") if name in schema]
    else:
        inner = []
    for place in inner:
        yield from places(*place)


class Drawing:
    def __init__(self, seed):
        self.chance, self.count = random.Random(seed), 0

    def fresh(self, prefix):
        self.count += 1
        return f"{prefix}{self.count}"

    def named(self, what, known, space):
        """Returns the type without its parts, and its namespace."""
        name, own = self.fresh("T"), self.chance.choice([space, space, "a", "a.b"])
        known.append(f"{own}.{name}" if own else name)
        spelled = {"name": name} if own == space else self.chance.choice([{"name": known[-1]}, {"name": name, "namespace": own}])
        return {"type": what, **spelled}, own

    def default(self, schema):
        if self.chance.random() < 0.03:
            return self.chance.choice([*DEFAULTS.values(), [1], {"k": "v"}, "NaN", "1.5"])
        return self.default(self.chance.choice(schema)) if isinstance(schema, list) and schema else DEFAULTS.get(kind(schema))

    def field(self, depth, known, space):
        field = {"name": self.fresh("f"), "type": self.type(depth, known, space)}
        if self.chance.random() < (0.5 if kind(field["type"]) in {*DEFAULTS, "union"} - {"record"} else 0.02):
            field["default"] = self.default(field["type"])
        return field

    def type(self, depth, known, space, what=None):
        chance = self.chance
        what = what or chance.choice(["primitive"] * 4 + ["logical", "enum", "fixed", "name"]
                                     + ["record", "record", "union", "union", "array", "map"] * (depth > 0))
        # Inside a namespace, Java 1.12.1 finds only some of the names that have none.
        if what == "name" and (usable := [name for name in known if "." in name or not space]):
            name = chance.choice(usable)
            return name.removeprefix(space + ".") if name.rpartition(".")[0] == space and chance.random() < 0.5 else name
        if what == "logical":
            return dict(chance.choice(LOGICAL))
        if what == "enum":
            return {**self.named(what, known, space)[0], "symbols": ["A", *chance.sample("BCD", chance.randrange(4))]}
        if what == "fixed":
            return {**self.named(what, known, space)[0], "size": 2}
        if what in ("array", "map"):
            return {"type": what, "items" if what == "array" else "values": self.type(depth - 1, known, space)}
        if what == "record":
            record, space = self.named(what, known, space)
            return {**record, "fields": [self.field(depth - 1, known, space) for _ in range(chance.randrange(1, 5))]}
        if what == "union":
            others = chance.sample(["record", "record", "enum", "fixed", "array", "map", "name"], chance.randrange(3))
            return chance.sample(PRIMITIVES, chance.randrange(3)) + [self.type(depth - 1, known, space, other) for other in others]
        return chance.choice(PRIMITIVES)

    def edit_record(self, record):
        chance, fields = self.chance, record["fields"]
        what = chance.choice(["add", "add", "remove", "shuffle", "rename", "alias", "default"]) if fields else "add"
        field = chance.choice(fields) if fields else None
        if what == "add":
            fields.append(self.field(1, [], "new"))
        elif what == "remove":
            fields.remove(field)
        elif what == "shuffle":
            fields.sort(key=lambda each: each["type"] not in PRIMITIVES)
        elif what == "rename":
            field.update({"aliases": [field["name"]]} if chance.random() < 0.6 else {}, name=self.fresh("f"))
        elif what == "alias":
            field["aliases"] = [other["name"] for other in chance.sample(fields, 1) if other is not field]
        else:
            field["default"] = self.default(field["type"])

    def edit_name(self, named):
        old = named["name"]
        what = self.chance.choice(["name", "alias", "full alias", "namespace"])
        if what == "namespace":
            named["namespace"] = self.chance.choice(["", "a", "c"])
        else:
            named["name"] = self.fresh("T")
            named["aliases"] = {"name": [], "alias": [old], "full alias": ["a." + old.rpartition(".")[2]]}[what]

    def edit(self, parent, key):
        chance, schema = self.chance, parent[key]
        luck = chance.random()
        if luck < 0.15 and not isinstance(parent, list):
            parent[key] = [chance.choice(PRIMITIVES), schema]
        elif luck < 0.2:
            parent[key] = self.type(1, [], "new")
        elif luck < 0.35 and isinstance(schema, dict) and "name" in schema:
            self.edit_name(schema)
        elif kind(schema) == "record":
            self.edit_record(schema)
        elif kind(schema) == "enum":
            schema["symbols"] = ["A", *chance.sample("BCD", chance.randrange(4))]
            schema.update(chance.choice([{}, {}, {"default": "A"}, {"default": "B"}]))
        elif kind(schema) == "fixed":
            schema["size"] = chance.choice([2, 3])
        elif kind(schema) == "union":
            twins = [{**branch, "name": "twin." + branch["name"].rpartition(".")[2], "fields": [self.field(0, [], "twin")]}
                     for branch in schema if kind(branch) == "record"]
            parent[key] = chance.choice([schema[1:], schema + [chance.choice(PRIMITIVES)], twins + schema, *schema[:1]])
        elif kind(schema) in PRIMITIVES:
            parent[key] = copy.deepcopy(chance.choice(PRIMITIVES + LOGICAL + [{"type": kind(schema)}]))


def pair(seed):
    """The texts of a reader's and a writer's schema."""
    drawing = Drawing(seed)
    chance = drawing.chance
    first = drawing.type(3, [], "", chance.choice(["record"] * 4 + ["union", None]))
    holder = {"schema": copy.deepcopy(first)}
    for _ in range(chance.randrange(1, 4)):
        drawing.edit(*chance.choice(list(places(holder, "schema"))))
    texts = [json.dumps(first), json.dumps(holder["schema"])]
    chance.shuffle(texts)
    return texts
