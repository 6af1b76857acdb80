"""Random types and values. Each value knows its form in JSON, in Python and in JavaScript (docs/values.md)."""
import base64
import datetime
import decimal
import enum
import json
import math
import struct
import uuid
from typing import Any, NamedTuple

State = enum.Enum('State', 'open paid refunded')  # it counts from 1, unlike the members
TEXTS = ['', 'a', '007', '12', 'null', 'NULL', 'NaN', 'true', '=1+1', ' padded ', 'a,"b"\nc', '\\N', '\\x00', 'ü€😀',
         '9007199254740993', 'stored:5', '{"base64":"/w=="}', '2026-02-01', '\t', 'a\0b']
FLOATS = [0.0, -0.0, 1.0, 0.1, -2.5, 2.5e16, 2.0**53 + 2, 2.0**64, 1e-7, math.inf, -math.inf, math.nan]
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)


class Value(NamedTuple):
    json: Any
    read: Any  # as the Python client returns it
    written: Any  # as a Python program would pass it
    script: Any  # for script.mjs: the name of a type in JavaScript, and the content


def text_value(text, written=None):
    return Value(text, text, text if written is None else written, ['string', text])


def scalar(kind, dice):
    if kind == 'bool':
        return Value(flag := dice.random() < 0.5, flag, flag, ['boolean', flag])
    if kind in INTEGERS:
        bits = int(kind[1:])
        low, high = (0, 2**bits - 1) if kind[0] == 'u' else (-2**(bits - 1), 2**(bits - 1) - 1)
        edges = [one for one in (low, high, 0, 1, 2**53 - 1, 2**53, 2**53 + 1, -2**53) if low <= one <= high]
        number = dice.choice([*edges, dice.randint(low, high)])
        return Value(number if abs(number) < 2**53 else str(number), number, number,
                     ['bigint' if bits == 64 else 'number', str(number)])
    if kind in ('f32', 'f64'):
        # A float of 32 bits is shown with the fewest digits that stand for it, so these have few.
        number = dice.choice([*FLOATS, 5e-324, 1.7976931348623157e308, struct.unpack('d', dice.randbytes(8))[0]]
                             if kind == 'f64' else [0.0, -0.0, 0.1, -2.5, 2.5e16, 3.4028235e38, math.inf, math.nan])
        return Value(number if math.isfinite(number) else json.dumps(number), number, number,
                     ['number', json.dumps(number)])
    if kind == 'text':
        return text_value(dice.choice(TEXTS))
    if kind == 'blob':
        data = dice.choice([b'', b'abcd', b'\0', b'\xff', b'\x89PNG\0\1', dice.randbytes(5)])
        return Value({'base64': base64.b64encode(data).decode()}, data, data, ['bytes', data.hex()])
    if kind == 'uuid':
        ref = uuid.UUID(int=dice.choice([0, 2**128 - 1, dice.getrandbits(128)]))
        return text_value(str(ref), ref)
    if kind.startswith('decimal'):
        units = dice.choice([0, 1, -1, 1250, 1000, 10**18 - 1, 1 - 10**18, dice.randrange(10**15)])
        amount = decimal.Decimal(units).scaleb(-int(kind[8:-1]))
        return text_value(f'{amount:f}', amount)
    if kind == 'date':
        day = dice.choice([datetime.date.min, datetime.date.max, datetime.date(2024, 2, 29), datetime.date(1970, 1, 1)])
        return text_value(day.isoformat(), day)
    if kind == 'time':
        ticks = dice.choice([0, -1, 1, 253402300799999999, -62135596800000000, dice.randrange(2**52)])
        time = EPOCH + datetime.timedelta(microseconds=ticks)
        return text_value(f'{time.isoformat()[:19]}{places_of(time.microsecond)}Z', time)
    if kind == 'duration':
        text, ticks = dice.choice([('PT0S', 0), ('PT0.000001S', 1), ('-PT1M30S', -90_000_000),
                                   ('PT48H', 172800 * 10**6),
                                   ('PT2562047788H54.775807S', 2**63 - 1)])
        return text_value(text, datetime.timedelta(microseconds=ticks))
    return text_value((state := dice.choice(list(State))).name, state)


def places_of(microseconds):
    return f'.{microseconds:06}'.rstrip('0').rstrip('.')


INTEGERS = [f'{sign}{bits}' for sign in 'iu' for bits in (8, 16, 32, 64)]
ENUM = 'enum(open, paid, refunded)'
KEYS = ['bool', 'i64', 'u64', 'i8', 'text', 'blob', 'uuid', 'decimal(2)', 'date', 'time', 'duration', ENUM]
SCALARS = [*KEYS, *INTEGERS, 'f32', 'f64', 'f64', 'decimal(0)', 'decimal(9)']


def random_type(dice, depth=2):
    """A type is the name of a scalar, or a tuple of its kind and its parts."""
    kind = dice.choice(['scalar'] * 4 + ['optional', 'list', 'map', 'tuple', 'struct']) if depth else 'scalar'
    if kind == 'scalar':
        return dice.choice(SCALARS)
    if kind == 'optional':
        return kind, dice.choice(SCALARS)
    if kind == 'map':
        return kind, dice.choice(['text', 'i64', ENUM]), random_type(dice, depth - 1)
    parts = [random_type(dice, depth - 1) for _ in range(1 if kind == 'list' else 2)]
    return (kind, dict(zip(['base64', 'postal_code'], parts, strict=True))) if kind == 'struct' else (kind, *parts)


def declaration(type_):
    if isinstance(type_, str):
        return type_
    kind, *parts = type_
    texts = ([f'{name}: {declaration(part)}' for name, part in parts[0].items()] if kind == 'struct'
             else map(declaration, parts))
    return f'{kind}({", ".join(texts)})'


def sequence(items):
    return Value([one.json for one in items], [one.read for one in items], [one.written for one in items],
                 ['array', [one.script for one in items]])


def mapping(pairs):
    return Value({str(key.json): one.json for key, one in pairs}, {key.read: one.read for key, one in pairs},
                 {key.written: one.written for key, one in pairs},
                 ['object', {str(key.json): one.script for key, one in pairs}])


def random_value(type_, dice):
    if isinstance(type_, str):
        return scalar(type_, dice)
    kind, *parts = type_
    if kind == 'optional':
        return Value(None, None, None, ['null', None]) if dice.random() < 0.3 else random_value(parts[0], dice)
    if kind == 'list':
        return sequence([random_value(parts[0], dice) for _ in range(dice.randrange(3))])
    if kind == 'tuple':
        return sequence([random_value(part, dice) for part in parts])
    if kind == 'struct':
        return mapping([(text_value(name), random_value(part, dice)) for name, part in parts[0].items()])
    keys = [scalar(parts[0], dice) for _ in range(dice.randrange(3))]
    if parts[0] == 'text' and dice.random() < 0.3:
        keys = [text_value('base64')]  # such a map looks like bytes
    return mapping([(key, random_value(parts[1], dice)) for key in keys])
