#!/usr/bin/env python3
"""Checks that an application can tell the public API from the library's internals. usage: surface.py [--self-test]

- No public declaration shows a name of the namespace `detail`. That covers parameters, results, fields, variables,
  template heads and constraints, in all branches of `#if`. It leaves out what an application need not read: bodies,
  initializers, base classes, and private or protected members. An alias must not give an internal type a public name.
- Constructors and hooks that only the library calls are exempt if their comment begins with "For the library". Such a
  comment covers the declarations up to the next empty line or comment.
- A header forbids its own use, in its opening comment, if and only if it is in flotilla/detail.
"""
import re
import sys
import tempfile
from pathlib import Path

TOKEN = re.compile(r"""
    //[^\n]* | /\*.*?\*/ | ^[ ]*\#(?:\\\n|[^\n])*                     # comments and directives, which are dropped
  | (?P<code> R"\(.*?\)" | "(?:\\.|[^"\\])*" | '(?:\\.|[^'\\])*'      # literals
    | operator[ ]*[^\w\s(]+ | \d[\w']* | \w+ | :: | -> | [=!<>]= | \S)
""", re.VERBOSE | re.DOTALL | re.MULTILINE)
OPENING = {"(": ")", "[": "]", "{": "}"}


def tokens_of(text):
    """Returns pairs of a token and its line."""
    tokens, line, position = [], 1, 0
    for found in TOKEN.finditer(text):
        line += text.count("\n", position, found.start())
        position = found.start()
        if found["code"]:
            tokens.append((found["code"], line))
    return tokens


def exempt_lines(text):
    exempt, is_exempt, follows_comment = set(), False, False
    for number, line in enumerate(map(str.strip, text.splitlines()), 1):
        is_comment = line.startswith("//")
        if not line or (is_comment and not follows_comment):
            is_exempt = line.lstrip("/ ").startswith("For the library")
        follows_comment = is_comment
        if is_exempt:
            exempt.add(number)
    return exempt


def end_of_brackets(tokens, start):
    """Returns the position after the bracket that closes the one at `start`."""
    position = start + 1
    while tokens[position][0] != OPENING[tokens[start][0]]:
        position = end_of_brackets(tokens, position) if tokens[position][0] in OPENING else position + 1
    return position + 1


def outer_tokens(head):
    """Yields the positions and the tokens of a declaration that are outside all brackets, including angle brackets."""
    brackets = angles = 0
    for position, token in enumerate(head):
        if brackets == angles == 0:
            yield position, token
        brackets += (token in OPENING) - (token in OPENING.values())
        if brackets == 0:
            angles += (token == "<") - (token == ">")


def visible_part(head):
    """Cuts off the initializer, the base classes or the member initializers. An alias stays whole."""
    outer = list(outer_tokens(head))
    end = next((position for position, token in outer if token in ("=", ":")), len(head))
    is_alias = any(token == "using" for _, token in outer)
    return head if is_alias else head[:end]


def public_declarations(tokens, is_public=True):
    """Yields the first line and the tokens of each public declaration in a namespace or a class, without its body."""
    start = position = 0
    while position < len(tokens):
        token = tokens[position][0]
        end = end_of_brackets(tokens, position) if token in OPENING else position + 1
        if token == ":" and tokens[position - 1][0] in ("public", "protected", "private"):
            is_public, start = tokens[position - 1][0] == "public", end
        elif token in (";", "{"):
            head = visible_part([text for text, _ in tokens[start:position]])
            outer = [text for _, text in outer_tokens(head)]
            is_scope = token == "{" and "(" not in outer and {"namespace", "class", "struct", "union"} & set(outer)
            is_internal = "static_assert" in outer or (is_scope and "detail" in outer)
            if not is_internal and (is_public or "friend" in outer) and ("friend" not in outer or "(" in outer):
                yield tokens[start][1], head
                if is_scope:
                    yield from public_declarations(tokens[position + 1:end - 1], "class" not in outer)
            start = end
        position = end


def shown_details(text):
    """Returns the lines on which a public declaration begins that shows an internal name."""
    exempt = exempt_lines(text)
    return [line for line, head in public_declarations(tokens_of(text)) if "detail" in head and line not in exempt]


def problems_in(root):
    for folder in (root / "include", root / "lib"):
        for path in sorted(folder.glob("flotilla/**/*.hpp")):
            text, name = path.read_text(), path.relative_to(root)
            opening = " ".join(re.match(r"(?://.*\n)*", text)[0].replace("//", " ").split())
            is_internal = path.parent.name == "detail"
            if is_internal != bool(re.search(r"(?i)applications must not|^internal\b", opening)):
                yield f"{name}: the headers in flotilla/detail, and no others, say that applications must not use them"
            for line in [] if is_internal else shown_details(text):
                yield f"{name}:{line}: this public declaration shows a name of the namespace detail"


WRONG = [
    "detail::A f();",
    "void f(int a = {}, const detail::A& b = {}) { g(); }",
    "inline constexpr detail::A a;",
    "struct S { int a = 1'000; detail::A b = {}; };",
    "class C { int a; public: bool operator<(C) const; explicit C(detail::A a) : a_(a) {} };",
    "class C { friend void f(detail::A); };",
    "template <class T, class U = detail::A> auto f() {}",
    "template <detail::IsA T> class C {};",
    "template <class T> requires detail::IsA<T> void f(T);",
    "auto f() -> detail::A;",
    "using F = std::function<void(detail::A)>;",
    "template <class T> using A = detail::A<T>;",
    "using namespace detail;",
    "namespace detail { struct A {}; }\nnamespace model { struct S { struct T { detail::A a; }; }; }",
    "#if A\nvoid f();\n#else\nvoid f(detail::A);\n#endif",
    "/// For the library.\nvoid f(detail::A);\n/// For all.\nvoid g(detail::A);",
    "/// For the library.\nvoid f(detail::A);\n\nvoid g(detail::A);",
]
RIGHT = """
namespace detail { A f(detail::A); }
inline constexpr auto a = detail::A();
template <> struct detail::B<int> { detail::A a; };
inline void f(const char* text = "detail::A {") { detail::f('}'); }  // detail::A
class C : public detail::A {
  detail::A a_;
 public:
  static_assert(detail::is_right);
  friend struct detail::A;
  C() : a_(detail::f()) {}
  /// For the library, which
  /// makes it.
  explicit C(detail::A a);
 private:
  struct Inner { detail::A a; };
};
"""


def self_test():
    def count(files):
        with tempfile.TemporaryDirectory() as scratch:
            for name, text in files.items():
                Path(scratch, name).parent.mkdir(parents=True, exist_ok=True)
                Path(scratch, name).write_text(text)
            return len(list(problems_in(Path(scratch))))

    cases = [({"lib/flotilla/a.hpp": f"namespace flotilla {{\n{code}\n}}"}, 1) for code in WRONG] + [
        ({"include/flotilla/a.hpp": RIGHT}, 0),
        ({"include/flotilla/model/a.hpp": "// Applications\n// must not use this.\n"}, 1),
        ({"include/flotilla/detail/a.hpp": "// Anybody may use this.\n"}, 1),
    ]
    return [f"expected {expected} problems in {files}" for files, expected in cases if count(files) != expected]


if __name__ == "__main__":
    found = self_test() if sys.argv[1:] == ["--self-test"] else problems_in(Path(__file__).resolve().parents[2])
    sys.exit("\n".join(found) or 0)
