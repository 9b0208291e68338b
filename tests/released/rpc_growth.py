"""What a newer RPC schema has lost or changed of an older one. Both are compared as the compiler lays them out."""
import subprocess

import capnp

COMPILED = capnp.load("/usr/include/capnp/schema.capnp", imports=["/usr/include"])
NOT_IN_A_UNION = 0xffff


def run_capnp(*arguments, **options):
    return subprocess.run(["capnp", *arguments], stdout=subprocess.PIPE, check=True, timeout=60, **options).stdout


def value_of(value, explicit=True):
    """A list or struct is given in canonical form, which stays the same when the struct gains fields."""
    kind = str(value.which())
    if kind not in ("list", "struct", "anyPointer"):
        return repr(getattr(value, kind))
    return run_capnp("convert", "binary:canonical", input=value.as_builder().to_bytes()).hex() if explicit else None


def struct_facts(name, struct):
    if struct.discriminantCount:
        yield f"{name}: offset of the union's tag", struct.discriminantOffset
    for field in struct.fields:
        at = f"{name}.{field.name}"
        yield f"{at}: ordinal", field.ordinal.to_dict()
        yield f"{at}: place in a union", None if field.discriminantValue == NOT_IN_A_UNION else field.discriminantValue
        if field.which() == "group":
            yield f"{at}: group", field.group.typeId
        else:
            yield f"{at}: type", field.slot.type.to_dict()
            yield f"{at}: offset", field.slot.offset
            yield f"{at}: default", value_of(field.slot.defaultValue, field.slot.hadExplicitDefault)


def interface_facts(name, interface):
    for superclass in interface.superclasses:
        yield f"{name}: superclass {superclass.id:#x}", superclass.to_dict()
    for ordinal, method in enumerate(interface.methods):
        at = f"{name}.{method.name}"
        yield f"{at}: ordinal", ordinal
        # These are structs, with facts of their own.
        yield f"{at}: params", (method.paramStructType, method.paramBrand.to_dict())
        yield f"{at}: results", (method.resultStructType, method.resultBrand.to_dict())


def node_facts(node):
    name, kind = node.displayName.partition(":")[2] or "the file", str(node.which())
    yield f"{name}: id", f"{node.id:#x}"
    yield f"{name}: kind", kind
    if kind == "struct":
        yield from struct_facts(name, node.struct)
    elif kind == "interface":
        yield from interface_facts(name, node.interface)
    elif kind == "enum":
        for ordinal, enumerant in enumerate(node.enum.enumerants):
            yield f"{name}.{enumerant.name}: ordinal", ordinal
    elif kind == "const":
        yield f"{name}: type", node.const.type.to_dict()
        yield f"{name}: value", value_of(node.const.value)


def facts_of(path):
    """All that a program compiled from this file relies on."""
    compiled = run_capnp("compile", "-o-", f"--src-prefix={path.parent}", path)
    with COMPILED.CodeGeneratorRequest.from_bytes(compiled) as request:
        return dict(fact for node in request.nodes if node.displayName.partition(":")[0] == path.name for fact in node_facts(node))


def breaks(old_path, new_path):
    """One line for each breaking change."""
    old, new = facts_of(old_path), facts_of(new_path)
    return [f"{what} was {value}, is {new.get(what, 'gone')}" for what, value in old.items() if what not in new or new[what] != value]
