// Table files: their mistakes, and what a start does after they were edited.
#include "flotilla/table_file.hpp"

#include <string>
#include <utility>
#include <vector>

#include "flotilla/detail/runtime_types.hpp"
#include "flotilla/model/corrections.hpp"
#include "flotilla/model/recorded.hpp"
#include "model/life.hpp"

namespace flotilla::model_test::table_files {
namespace {

Commands tables(const std::string& text) {
  const Result<Commands> commands = model::table_file(text);
  REQUIRE_OK(commands);
  return *commands;
}

/// A file with one table. The row is in line 2, and `rest` in line 3.
std::string users(const std::string& row, const std::string& rest = {}) {
  return "{\"users\": {\"key\": \"i32\",\n\"row\": {" + row + "}" + (rest.empty() ? "" : ",\n") + rest + "}}";
}

Result<Bytes> put(Life& life, const std::string& name, std::int64_t key, std::string_view json) {
  const model::RecordedTable table = model::recorded_tables(life.txn(), name).value().at(0);
  const Bytes row = table.tagged(detail::runtime_value_of_json(table.row_type(), json).value());
  return life.command(0, detail::put_row_command(name), {encode_value(key), row});
}

std::string rows_of(Life& life, const std::string& name) {
  const ReadTxn& txn = life.txn();
  const model::RecordedTable table = model::recorded_tables(txn, name).value().at(0);
  std::string text;
  for (const auto [key, row] : txn.table(name).all()) text += table.json(key, row).key + table.json(key, row).value;
  return text;
}

TEST_CASE("a table file may have comments, a byte order mark and CRLF") {
  const Commands commands = tables(
      "\xef\xbb\xbf// \"users\r\n{/* a\r\n*/\"a//b\": {\"key\": \"text\", /***/ \"row\": {\"c\\\"/*\": \"map( text , "
      "uuid )\"}}}//");
  CHECK(detail::Declarations::of(commands).tables.at("a//b")->formats[0].row_meaning ==
        "struct(c\"/*:map(text,array16{uuid}(u8)))");
  CHECK_SAYS(model::table_file("/* one\r\ntwo */\r\n{\"a\": 1}"), "line 3: the table \"a\" must be an object");
  CHECK_SAYS(model::table_file("{\n/* open"), "line 2");
  CHECK_SAYS(model::table_file(""), "line 1");
  CHECK_SAYS(model::table_file(std::string_view("{\0}\0", 4)), "UTF-16");
  CHECK_SAYS(model::table_file("{}\n// caf\xe9"), "line 2: this is not UTF-8");
}

TEST_CASE("a type that no table can have is refused") {
  for (const std::string type : {"int",
                                 "",
                                 "i064",
                                 "i7",
                                 "text7",
                                 "decimal",
                                 "decimal(19)",
                                 "decimal(2",
                                 "decimal(2,3)",
                                 "enum()",
                                 "enum(a,a)",
                                 "enum(a,7)",
                                 "u8{300=a}",
                                 "i32{scale=2}",
                                 "text{uuid}",
                                 "i8{uuid}",
                                 "i8{multi}",
                                 "optional(optional(i8))",
                                 "list(i8,i8)",
                                 "set(list(i8))",
                                 "time(i64)",
                                 "date(i64)",
                                 "a:i8",
                                 "i8 i8",
                                 "list(i8",
                                 "list(i8))",
                                 "set{multi}(i8)",
                                 "struct(a:i8,a:i8)",
                                 "struct(i8)",
                                 "bytes",
                                 "outer0",
                                 "array9(i8)"}) {
    CAPTURE(type);
    CHECK_SAYS(model::table_file(users("\"a\": \"" + type + "\"")), "line 2: \"" + type + "\" is no type");
  }
}

TEST_CASE("a mistake in a table file is refused with its line") {
  const std::vector<std::pair<std::string, std::string>> mistakes{
      {R"("part": {})", R"(cannot have "part")"},
      {R"("key": "i8")", R"(has "key" twice)"},
      {R"("parts": {},)", "a comma must not follow"},
      {R"("dropped": "yes")", "must be true or false"},
      {R"("parts": {"p": {"unique": "name"}})", "must be a list"},
      {R"("parts": {"p": {"unique": []}})", "at least one field"},
      {R"("parts": {"p": {"unique": ["nome"]}})", R"(has no field "nome")"},
      {R"("parts": {"p": {"unique": ["name"], "index": ["age"]}})", R"(cannot have "index")"},
      {R"("parts": {"p": {"index": ["name", "tags"]}})", "must be the only field"},
      {R"("parts": {"p": {"index": ["age"], "ignore_case": true}})", "needs a field that is a text"},
      {R"("parts": {"": {"index": ["age"]}})", "must not be empty"},
      {R"("parts": {"p": {"check": "age > 0"}})", "need a program in C++"},
      {R"("parts": {"p": {"total": [], "sum": ["name"]}})", "adds only integers"},
      {R"("parts": {"p": {"reference": ["age"]}})", R"(needs "target")"},
      {R"("parts": {"p": {"reference": ["age"], "target": "user"}})", "does not declare"},
      {R"("parts": {"p": {"reference": ["age"], "target": "users"}})",
       "the type i64, but the key of the target is i32"},
      {R"("parts": {"p": {"reference": ["tags"], "target": "users", "cascade": true}})", "cannot cascade"},
      {R"("was": "old", "parts": {"p": {"reference": ["tags"], "target": "old"}})", "dropped or renamed"},
      {R"("was": "users")", "is an old name"},
      {R"("was": "old", "old_key": "text")", "needs a program in C++"},
      {R"("edits": [{"added": "age"}])", R"(needs "default")"},
      {R"("edits": [{"added": "age", "default": "old"}])", "must be an integer"},
      {R"("edits": [{"added": "size", "default": 1}])", R"({"finished": "added_size"})"},
      {R"("edits": [{"widened": "age", "type": "u64"}])", "needs a program in C++"},
      {R"("edits": [{"widened": "age", "type": "text"}])", "needs a program in C++"},
      {R"("edits": [{"moved": "age", "position": 4}])", "from 1 to 3"},
      {R"("edits": [{"removed": "age", "type": "i8", "position": 1}])", "still has"},
      {R"("edits": [{"moved": "age", "position": 1}, {"moved": "age", "position": 3}])", R"("name" of its own)"},
      {R"("edits": [{"moved": "age", "position": 1}, {"finished": "x"}])", "only the first"},
      {R"-("edits": [{"converted": "age"}])-", "needs a program in C++"},
      {R"("parts": {}}, "a.b": {"dropped": true)", "a dot or a colon"},
      {R"("parts": {}}, "__a": {"dropped": true)", "does not begin with"},
      {R"-("parts": {}}, "b": {"key": "list(i8)", "row": {})-", "a key cannot"},
      {R"("parts": {}}, "b": {"key": "i8", "row": "text")", "a row is an object"},
      {R"("parts": {}}, ")" + std::string(200, 'b') + R"(": {"key": "i8", "row": {})", "too long"}};
  for (const auto& mistake : mistakes) {
    CAPTURE(mistake.first);
    const auto refused =
        model::table_file(users(R"-("name": "text", "age": "i64", "tags": "set(i32)")-", mistake.first));
    CHECK_SAYS(refused, "line 3");
    CHECK_SAYS(refused, mistake.second);
  }
}

TEST_CASE("a table of a file cannot take the place of one that the program declares") {
  struct Row {
    int age = 0;
  };
  CHECK_SAYS(tables(users(R"("age": "i32")")).add(model::table<int, Row>("users")).check(), "registered twice");
}

const std::string two_texts = R"("name": "text", "email": "text")";
std::string unique_in(const std::string& field) {
  return users(two_texts, R"("parts": {"one": {"unique": [")" + field + R"("]}})");
}

TEST_CASE("members whose files index different fields do not migrate") {
  Life life(tables(users(two_texts)), 3);
  life.upgrade(tables(unique_in("email")));
  REQUIRE_OK(life.open(tables(unique_in("name")), 2));
  CHECK(life.migrate(0).error() == Errc::unknown_command);
  REQUIRE_OK(life.open(tables(unique_in("email")), 2));
  REQUIRE_OK(life.migrate(0));
}

TEST_CASE("a file that gives a stored part other fields is refused, although no row shows it") {
  for (const std::size_t members : {1U, 3U}) {
    Life life(tables(unique_in("email")), members);
    REQUIRE_OK(put(life, "users", 1, R"({"name": "ann", "email": "ann"})"));
    CHECK_SAYS(life.open(tables(unique_in("name"))), "the part one of users has other fields");
    REQUIRE_OK(life.open(
        tables(users(R"("name": "text", "mail": "text")",
                     R"("edits": [{"renamed": "email", "to": "mail"}], "parts": {"one": {"unique": ["mail"]}})"))));
  }
}

TEST_CASE("a member with an empty disk refuses a snapshot if its file gives a part other fields") {
  Life life(tables(unique_in("email")), 3, {.trailing_entries = 1});
  life.close(2);
  life.lose_disk(2);
  life.set_program(2, tables(unique_in("name")));
  static_cast<void>(life.start(2));
  life.run_for(std::chrono::seconds(30));
  CHECK(life.status(2).fault);
}

TEST_CASE("the default of an edit cannot change while its step runs") {
  const auto with_default = [](const std::string& value) {
    return tables(users(two_texts + R"(, "age": "i32")", R"("edits": [{"added": "age", "default": )" + value + "}]"));
  };
  Life life(tables(users(two_texts)));
  for (int key = 0; key < 50; ++key) REQUIRE_OK(put(life, "users", key, R"({"name": "", "email": ""})"));
  life.upgrade(with_default("1"));
  life.upgrade(with_default("2"));
  life.begin_step(0, {}, 1);
  // A step is slow only beside other commands.
  for (int round = 0; round < 5; ++round)
    REQUIRE_OK(life.command(0, detail::remove_row_command("users"), {encode_value(round)}));
  REQUIRE(life.status(0).steps.at(0).state == Status::Step::State::running);
  CHECK_SAYS(life.open(with_default("3")), "has begun with another default");
  life.upgrade(with_default("2"));
  REQUIRE_OK(life.migrate(0));
  life.upgrade(with_default("3"));
}

TEST_CASE("while the removal of a field waits, a correction stores the given row or is refused") {
  Life life(tables(users(R"("price": "i32", "next": "i32")")), 3);
  REQUIRE_OK(put(life, "users", 1, R"({"price": 1, "next": 2})"));
  life.upgrade(tables(users(R"("price": "i32")", R"("edits": [{"removed": "next", "type": "i32", "position": 2}])")));
  CHECK_SAYS(put(life, "users", 1, R"({"price": 3, "next": 4})"), "removed_next of users would discard a part");
  REQUIRE_OK(put(life, "users", 2, R"({"price": 5, "next": 0})"));
  CHECK(rows_of(life, "users") == R"(1{"price":1,"next":2}2{"price":5,"next":0})");
  REQUIRE_OK(life.migrate(0));
  REQUIRE_OK(put(life, "users", 1, R"({"price": 3})"));
  CHECK(rows_of(life, "users") == R"(1{"price":3}2{"price":5})");
}

TEST_CASE("a refused start prints the edits for the file, and they work") {
  Life life(tables(users(R"-("name": "text", "price": "decimal(2)", "size": "i16")-")));
  REQUIRE_OK(put(life, "users", 1, R"({"name": "ann", "price": "1.50", "size": 3})"));
  const std::string row = R"("size": "i64", "name": "text", "is_new": "bool")";
  const std::string refusal = problem_of(life.open(tables(users(row))));
  CAPTURE(refusal);
  const std::size_t begin = refusal.find('`') + 1;
  std::string edits = refusal.substr(begin, refusal.find('`', begin) - begin);
  edits.replace(edits.find("VALUE"), 5, "true");
  life.upgrade(tables(users(row, R"("edits": [)" + edits + "]")));
  REQUIRE_OK(life.migrate(0));
  CHECK(rows_of(life, "users") == R"(1{"size":3,"name":"ann","is_new":true})");
  CHECK_SAYS(life.open(tables(users(row))), R"({"finished": "added_is_new"})");
}

TEST_CASE("each way that the refusal of a new name or a wider type offers leads to the right rows") {
  struct Case {
    std::string row;
    std::string way;  ///< the words before the edits
    std::string shown;
  };
  const std::string admin = R"-("news": "bool", "state": "enum(on, off)", "size": "f32")-";
  for (const Case& one :
       std::vector<Case>{{R"-("admin": "bool", "state": "enum(on, off)", "size": "f32")-", "renamed",
                          R"(1{"admin":true,"state":"on","size":0.5})"},
                         {R"-("admin": "bool", "state": "enum(on, off)", "size": "f32")-", "Otherwise",
                          R"(1{"admin":false,"state":"on","size":0.5})"},
                         {R"-("news": "bool", "state": "enum(up, off)", "size": "f32")-", "renamed",
                          R"(1{"news":true,"state":"up","size":0.5})"},
                         {R"-("news": "bool", "state": "enum(on, new)", "size": "f32")-", "Otherwise",
                          R"(1{"news":true,"state":"on","size":0.5})"},
                         {R"-("news": "optional(bool)", "state": "enum(on, off)", "size": "optional(f64)")-", "Add",
                          R"(1{"news":true,"state":"on","size":0.5})"}}) {
    Life life(tables(users(admin)), 1, {}, Steps::as_in_options);
    REQUIRE_OK(put(life, "users", 1, R"({"news": true, "state": "on", "size": 0.5})"));
    const std::string refusal = problem_of(life.open(tables(users(one.row))));
    CAPTURE(refusal);
    REQUIRE(refusal.find(one.way) != std::string::npos);
    const std::size_t begin = refusal.find('`', refusal.find(one.way)) + 1;
    std::string edits = refusal.substr(begin, refusal.find('`', begin) - begin);
    if (const std::size_t at = edits.find("VALUE"); at != std::string::npos) edits.replace(at, 5, "false");
    life.upgrade(tables(users(one.row, R"("edits": [)" + edits + "]")));
    CHECK(life.plan().empty() == (edits.find("removed") == std::string::npos));
    REQUIRE_OK(life.migrate(0));
    CHECK(rows_of(life, "users") == one.shown);
  }
}

TEST_CASE("a file that needs more names than a database has is refused") {
  std::string text;
  for (std::size_t at = 0; at <= tables_max / 2; ++at)
    text += (at == 0 ? "{\"t" : ",\"t") + std::to_string(at) +
            R"(": {"key": "i8", "row": {"a": "i8"}, "parts": {"b": {"index": ["a"]}}})";
  CHECK_SAYS(model::table_file(text + "}"), "but a database has at most");
}

TEST_CASE("a refused start gives its advice in the words of the file") {
  const std::string index = R"("parts": {"one": {"unique": ["email"]}})";
  Life life(tables(users(two_texts, index)));
  REQUIRE_OK(put(life, "users", 1, R"({"name": "ann", "email": "a"})"));
  CHECK_SAYS(life.open(tables(users(two_texts))), R"(keep all of it in the file with "dropped": true)");
  CHECK_SAYS(life.open(tables(users(two_texts, R"("parts": {"one": {"index": ["email"]}})"))),
             R"("one": {"dropped": true})");
  CHECK_SAYS(life.open(tables(users(R"("name": "i8", "email": "text")", index))),
             "A table file cannot express this change");
  CHECK_SAYS(life.open(tables(R"({"users": {"key": "i64", "row": {}}})")), R"("was": "users", "old_key": "i32")");
  CHECK_SAYS(life.open(tables(R"({"other": {"key": "i64", "row": {}}})")), R"("was": "users")");
  life.upgrade(tables(users(two_texts, R"("parts": {"one": {"dropped": true}})")));
  REQUIRE_OK(life.migrate(0));
  REQUIRE_OK(put(life, "users", 2, R"({"name": "bob", "email": "a"})"));
  life.upgrade(tables(R"({"users": {"dropped": true}})"));
  REQUIRE_OK(life.migrate(0));
  CHECK(life.txn().table("users").size() == 0);
}

TEST_CASE("a file cannot turn a decimal into an integer or back, unless the table is empty") {
  const std::string exact = R"-("price": "decimal(2)")-", whole = R"("price": "i64")";
  Life amounts(tables(users(exact)));
  REQUIRE_OK(put(amounts, "users", 1, R"({"price": "12.50"})"));
  CHECK_SAYS(amounts.open(tables(users(whole))), "from a decimal with 2 places to an integer");
  Life counts(tables(users(exact)));
  counts.upgrade(tables(users(whole)));
  REQUIRE_OK(counts.migrate(0));
  REQUIRE_OK(put(counts, "users", 1, R"({"price": 12})"));
  CHECK_SAYS(counts.open(tables(users(exact))), "from an integer to a decimal with 2 places");
}

TEST_CASE("a file widens a key and the reference to it, which holds throughout") {
  Life life(tables(R"({"teams": {"key": "i32", "row": {}},
    "users": {"key": "i32", "row": {"team": "i32"}, "parts": {"of": {"reference": ["team"], "target": "teams", "cascade": true}}}})"));
  REQUIRE_OK(put(life, "teams", 1, "{}"));
  REQUIRE_OK(put(life, "users", 1, R"({"team": 1})"));
  life.upgrade(tables(R"({"groups": {"key": "i64", "row": {}, "was": "teams", "old_key": "i32"},
    "users": {"key": "i32", "row": {"team": "i64"}, "edits": [{"widened": "team", "type": "i32"}], "parts": {
      "of": {"reference": ["team"], "target": "teams", "cascade": true, "dropped": true},
      "in": {"reference": ["team"], "target": "groups", "cascade": true}}}})"));
  CHECK(model::error_as<model::Dangling>(put(life, "users", 2, R"({"team": 2})").error()));
  CHECK(model::error_as<model::NotReady>(put(life, "teams", 5'000'000'000, "{}").error()));
  REQUIRE_OK(life.migrate(0));
  REQUIRE_OK(put(life, "groups", 5'000'000'000, "{}"));
  REQUIRE_OK(put(life, "users", 2, R"({"team": 5000000000})"));
  REQUIRE_OK(life.command(0, detail::remove_row_command("groups"), {encode_value(1)}));
  CHECK(rows_of(life, "users") == R"(2{"team":5000000000})");
}

}  // namespace
}  // namespace flotilla::model_test::table_files
