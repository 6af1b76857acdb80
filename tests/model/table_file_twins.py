#!/usr/bin/env python3
"""Writes random table files, and the same tables in C++, for table_file_twins_test.cpp.

Each schema has a first version, and a second one with edits.

usage: table_file_twins.py SEED SCHEMAS
"""
import copy
import json
import random
import sys
from typing import NamedTuple


class Type(NamedTuple):
    file: object  # a text, or a dict for a structure
    cpp: str
    kind: str = "scalar"
    inner: object = None
    is_key: bool = True

    def text(self):
        if isinstance(self.file, str):
            return self.file
        return "struct(%s)" % ", ".join(f"{name}: {type}" for name, type in self.file.items())


def integer(sign, bits):
    return Type(f"{sign}{bits}", f"std::{'u' * (sign == 'u')}int{bits}_t", "amount")


def wrapped(kind, inner):
    template = {"optional": "optional", "list": "vector", "set": "set"}[kind]
    return Type(f"{kind}({inner.text()})", f"std::{template}<{inner.cpp}>", kind, inner,
                kind == "optional" and inner.is_key)


TEXT = Type("text", "std::string", "text")
SCALARS = [integer(sign, bits) for sign in "iu" for bits in (8, 16, 32, 64)] + [TEXT] * 5 + [
    Type("bool", "bool"), Type("f32", "float"), Type("f64", "double"), Type("blob", "model::Blob"),
    Type("uuid", "model::Uuid"), Type("date", "std::chrono::year_month_day"), Type("time", "LogTime"),
    Type("enum(open, paid, sent)", "State"),
    Type("duration", "std::chrono::microseconds", "amount"), Type("decimal(2)", "model::Decimal<2>", "amount")]
# The C++ initializer and the JSON of a default.
DEFAULTS = [(integer("i", 32), "-7", -7), (TEXT, '"none"', "none"), (Type("f64", "double"), "2", 2.0),
            (Type("enum(open, paid, sent)", "State"), "State::paid", "paid"), (wrapped("optional", TEXT), "{}", None),
            (wrapped("set", integer("u", 8)), "{1, 3}", [3, 1])]
WIDER = {"i8": integer("i", 16), "u8": integer("i", 32), "i16": integer("i", 64), "u16": integer("u", 32),
         "i32": integer("i", 64), "u32": integer("i", 64)}
code = []


def structure(fields, defaults={}):
    name = f"Struct{len(code)}"
    members = "".join(f" {type.cpp} {field} = {defaults.get(field, '{}')};" for field, type in fields.items())
    code.append(f"struct {name} {{{members} friend auto operator<=>(const {name}&, const {name}&) = default; }};")
    return Type({field: type.text() for field, type in fields.items()}, name, "struct", fields,
                all(type.is_key for type in fields.values()))


def draw_type(depth=0, is_key=False):
    kind = random.choice(["scalar"] * (4 + 4 * depth) + ["optional"] * 2 + ["tuple", "struct"] +
                         ["list", "set", "map"] * (not is_key))
    if kind == "scalar" or depth == 2:
        return random.choice(SCALARS)
    first, second = draw_type(depth + 1, is_key or kind in ("set", "map")), draw_type(depth + 1, is_key)
    if kind == "struct":
        return structure({"a": first, "b": second})
    if kind in ("tuple", "map"):
        return Type(f"{kind}({first.text()}, {second.text()})", f"std::{kind}<{first.cpp}, {second.cpp}>", kind, None,
                    kind == "tuple" and first.is_key and second.is_key)
    return first if kind == first.kind == "optional" else wrapped(kind, first)


class Table:
    def __init__(self, name):
        self.name, self.was, self.edits, self.defaults, self.parts = name, None, [], {}, {}
        plain = [type for type in SCALARS if type.file != "bool"]
        self.key = random.choice([TEXT, integer("i", 32), random.choice(plain), None])
        self.key = self.key or structure({"k0": random.choice(plain),
                                          "k1": random.choice([TEXT, draw_type(1, True)])})
        self.fields = {f"f{at}": draw_type() for at in range(random.randint(3, 5))}
        self.fields["count"] = random.choice([integer("i", 16), integer("u", 32),
                                              wrapped("optional", integer("i", 64))])
        self.fields["spare"] = random.choice([integer("i", 8), integer("u", 16), wrapped("set", integer("i", 32))])
        self.fields["unused"] = draw_type()

    def types(self):
        return self.fields | (self.key.inner if self.key.kind == "struct" else {})

    def draw_keys(self):
        usable = {name: type for name, type in self.types().items() if name not in ("spare", "unused")}
        many = [name for name, type in usable.items() if type.kind in ("list", "set") and type.inner.is_key]
        if many and random.random() < 0.4:
            return [random.choice(many)]
        plain = [name for name, type in usable.items() if type.is_key]
        return random.sample(plain, min(len(plain), random.choice([1, 1, 2, 3])))

    def has_text(self, name):
        type = self.types()[name]
        return TEXT in (type, type.inner)

    def add_index(self):
        names = self.draw_keys()
        part = {"unique" if random.random() < 0.3 else "index": names}
        if len(names) > 1 and random.random() < 0.5:
            part["sparse"] = True
        if any(map(self.has_text, names)) and random.random() < 0.6:
            part["ignore_case"] = True
        self.parts[f"p{len(self.parts)}"] = part

    def add_total(self):
        amounts = [name for name, type in self.fields.items()
                   if "amount" in (type.kind, type.kind == "optional" and type.inner.kind)
                   and name not in ("spare", "unused")]
        self.parts[f"p{len(self.parts)}"] = {"total": self.draw_keys() if random.random() < 0.8 else [],
                                             "sum": random.sample(amounts, random.randint(0, min(2, len(amounts))))}

    def add_reference(self, target):
        field, outer = f"to{len(self.parts)}", random.choice(["", "optional", "optional", "list"])
        if target.key.kind == "struct" and not outer:
            added = {field + name: type for name, type in target.key.inner.items()}
        else:
            added = {field: wrapped(outer, target.key) if outer else target.key}
        self.fields |= added
        self.parts[f"p{len(self.parts)}"] = {"reference": list(added), "target": target,
                                             "cascade": outer != "list" and random.random() < 0.7}

    def insert(self, name, type):
        fields = list(self.fields.items())
        fields.insert(random.randint(0, len(fields)), (name, type))
        self.fields = dict(fields)

    def edit(self, verb):
        if verb == "added":
            type, self.defaults["fresh"], default = random.choice(DEFAULTS)
            self.insert("fresh", type)
            self.edits.append(({verb: "fresh", "default": default}, 'model::added<"fresh">'))
        elif verb == "widened":
            old = self.fields["spare"]
            self.fields["spare"] = wrapped("set", WIDER[old.inner.file]) if old.inner else WIDER[old.file]
            self.edits.append(({verb: "spare", "type": old.file}, f'model::widened<"spare", {old.cpp}>'))
        else:
            name = "unused" if verb == "removed" else random.choice(list(self.fields))
            position = list(self.fields).index(name) + 1
            old = self.fields.pop(name)
            if verb == "moved":
                self.insert(name, old)
                self.edits.append(({verb: name, "position": position}, f'model::moved<"{name}", {position}>'))
            else:
                self.edits.append(({verb: name, "type": old.file, "position": position},
                                   f'model::removed<"{name}", {old.cpp}, {position}>'))

    def rename(self, is_target):
        self.was = (self.name, self.key)
        self.name += "_2"
        if not is_target and self.key.kind == "amount":
            self.key = WIDER.get(self.key.file, self.key)

    def in_file(self):
        parts = {name: part | ({"target": part["target"].name} if "target" in part else {})
                 for name, part in self.parts.items()}
        table = {"key": self.key.file, "row": {name: type.file for name, type in self.fields.items()}, "parts": parts,
                 "edits": [edit for edit, _ in self.edits]}
        return table | ({"was": self.was[0], "old_key": self.was[1].file} if self.was else {})

    def part_in_cpp(self, row, name, part):
        def members(names):
            plain = [f"&{row if one in self.fields else self.key.cpp}::{one}" for one in names]
            return [f"model::folded({text})" if part.get("ignore_case") and self.has_text(one) else text
                    for one, text in zip(names, plain)]
        word = next(iter(part))
        target = [f'model::TableName<{part["target"].key.cpp}>{{"{part["target"].name}"}}'] if "target" in part else []
        text = f"model::{word}({', '.join([json.dumps(name), *target, *members(part[word])])})"
        text += "".join(f".{flag}()" for flag in ("sparse", "cascade") if part.get(flag))
        text += f".sum({', '.join(members(part['sum']))})" if part.get("sum") else ""
        return f"model::dropped({text})" if part.get("dropped") else text

    def in_cpp(self):
        row = structure(self.fields, self.defaults).cpp
        parts = [self.part_in_cpp(row, *part) for part in self.parts.items()] + [cpp for _, cpp in self.edits]
        if self.was:
            parts.append(f'model::was<{"void" if self.was[1] == self.key else self.was[1].cpp}>("{self.was[0]}")')
        return f'twin(model::table<{self.key.cpp}, {row}>("{self.name}", {", ".join(parts)}))'


def version_of(tables):
    text = json.dumps({table.name: table.in_file() for table in tables}, indent=1)
    return f'{{R"json({text})json",\nCommands()' + "".join(f"\n.add({table.in_cpp()})" for table in tables) + "}"


def draw_schema():
    tables = [Table("parents"), Table("children")]
    tables[1].add_reference(tables[0])
    if random.random() < 0.5:
        tables[0].add_reference(tables[0])
    tables[0].fields["last"] = wrapped("optional", TEXT)  # a row leaves it out while it is empty
    for table in tables:
        table.add_index(), table.add_index(), table.add_total()
    first = version_of(tables)
    tables = copy.deepcopy(tables)
    for table in tables:
        for verb in random.sample(["added", "widened", "moved", "removed"], random.randint(1, 3)):
            table.edit(verb)
        dropped = random.choice([part for part in table.parts.values() if "reference" not in part])
        dropped["dropped"] = True
        table.add_index()
        if random.random() < 0.5:
            table.rename(table is tables[0])
    return f"{{{first},\n{version_of(tables)}}}"


def main(seed, count):
    random.seed(int(seed))
    schemas = [draw_schema() for _ in range(int(count))]
    print('#include "model/table_file_twins.hpp"\nnamespace flotilla::model_test::twins {', *code, sep="\n")
    print("std::vector<Schema> schemas() {\nreturn {" + ",\n".join(schemas) + "};\n}\n}")


if __name__ == "__main__":
    main(*sys.argv[1:])
