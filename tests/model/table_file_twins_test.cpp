// Gives a table file and its twin in C++ the same writes, and compares all that they store.
#include "model/table_file_twins.hpp"

#include <array>

#include "base/printable.hpp"
#include "base/random.hpp"
#include "flotilla/model/recorded.hpp"
#include "flotilla/table_file.hpp"
#include "model/life.hpp"

namespace flotilla::model_test::twins {
namespace {

using detail::TypeTree;

/// Draws from few values, so that keys meet. Sets and maps are neither sorted nor distinct, and structures keep their empty fields.
void draw_value(const TypeTree& type, Random& random, ValueWriter& out) {
  const std::string& kind = type.kind;
  const std::size_t choice = random.below(6);
  if (kind == "optional") return choice < 2 ? out.nothing() : draw_value(type.parts[0], random, out);
  if (kind == "bool") return out.boolean(choice < 3);
  if (kind == "text") return out.text(std::array<std::string_view, 6>{"", "a", "A", "É", "aé", {"\0", 1}}.at(choice));
  if (kind == "f") return out.number(std::array{0.0, -0.0, 1.0, 0.1, -2.5, 1e30}.at(choice));
  if (kind == "date") return out.integer(20260101 + static_cast<int>(choice));
  if (type.is_wrapped_number()) return draw_value(type.parts[0], random, out);
  if (type.is_uuid) return out.encoded(encode_value(model::Uuid({static_cast<std::uint8_t>(50 * choice)})));
  if (type.is_integer() && !type.names.empty()) return out.natural(choice % 3);
  if (type.is_integer())
    return choice == 5 ? out.integer(type.least()) : out.natural(choice == 4 ? type.largest() : choice);
  const std::size_t size = type.has_fields() ? type.parts.size() : choice % 4;
  kind == "map" ? out.map(size) : out.list(size);
  for (std::size_t at = 0; at < size; ++at) {
    draw_value(type.parts[type.has_fields() ? at : 0], random, out);
    if (kind == "map") draw_value(type.parts[1], random, out);
  }
}

Bytes value_like(std::string_view meaning, Random& random) {
  ValueWriter out;
  draw_value(TypeTree::parse(meaning).value(), random, out);
  return out.take();
}

/// All that tools and SQL learn from a declaration.
std::string description_of(const Commands& commands) {
  std::string text;
  const auto add_fields = [&](const std::vector<detail::FieldAt>& fields) {
    for (const auto [position, is_of_key, folded_position] : fields)
      text += (is_of_key ? " key " : " ") + std::to_string(position) + "/" + std::to_string(folded_position);
  };
  for (const auto& [name, table] : detail::Declarations::of(commands).tables) {
    text += "\n" + name + " " + table->key_meaning;
    for (const auto& format : table->formats) text += "\n" + format.layout + " " + format.row_meaning;
    for (const auto& index : table->indexes)
      text += "\n" + index.name + " " + index.key_meaning, add_fields(index.fields);
    for (const auto& rule : table->rules) {
      text += "\n" + rule.name + " " + rule.key_meaning, add_fields(rule.fields), add_fields(rule.sums);
      for (const std::string& sum : rule.sum_meanings) text += " " + sum;
    }
  }
  return text;
}

std::string contents_of(const ReadTxn& txn) {
  std::string text;
  for (const std::string& row : detail::SchemaRows::of(txn, {})) text += printable(row) + "\n";
  for (const std::string& name : txn.tables()) {
    for (const auto [key, row] : txn.table(name).all())
      text += name + " " + printable(key) + " " + printable(row) + "\n";
  }
  return text;
}

struct Twins {
  Life of_file;
  Life of_cpp;
  std::map<std::string, int>& counts;
  Random random{1};

  /// Rows have any layout that the program declares.
  void write(const Commands& program) {
    for (int round = 0; round < 150; ++round) {
      for (const auto& [name, table] : detail::Declarations::of(program).tables) {
        const detail::FormatDeclaration& format = table->formats[random.below(table->formats.size())];
        std::vector<Bytes> args{value_like(table->key_meaning, random)};
        const bool removes = random.below(8) == 0;
        if (!removes)
          args.push_back(
              detail::with_tag(detail::tag_of_layout(format.layout), value_like(format.row_meaning, random)));
        call(removes ? detail::remove_row_command(name) : detail::put_row_command(name), {args.begin(), args.end()});
      }
    }
  }
  void call(const std::string& command, const std::vector<std::string_view>& args) {
    const Result<Bytes> got = of_file.command(0, command, args);
    const Result<Bytes> wanted = of_cpp.command(0, command, args);
    INFO(command, " ", printable(args.front()), " ", printable(args.back()));
    REQUIRE(problem_of(got) == problem_of(wanted));
    REQUIRE(got.value_or("") == wanted.value_or(""));
    ++counts[got ? command.substr(0, 5) : model::error_as<model::Dangling>(got.error()) ? "dangling" : "refused"];
    compare();
  }
  void compare() { REQUIRE(contents_of(of_file.txn()) == contents_of(of_cpp.txn())); }
  /// A new unique index may find duplicates. The step then fails alike, and the remedy removes a row.
  void migrate(const Commands& program) {
    for (;;) {
      const Result<void> done = of_file.migrate(0);
      REQUIRE(problem_of(done) == problem_of(of_cpp.migrate(0)));
      compare();
      if (done) return;
      const auto duplicate = model::error_as<model::Duplicate>(done.error());
      REQUIRE_MESSAGE(duplicate, done.error().message());
      const auto key = TypeTree::parse(detail::Declarations::of(program).tables.at(duplicate.value().table)->key_type);
      for (int round = 0; round < 5; ++round) {
        ValueWriter out;
        draw_value(key.value(), random, out);
        call(detail::remove_row_command(duplicate.value().table), {out.take()});
      }
    }
  }
};

TEST_CASE("random table files and their twins in C++ store the same bytes") {
  std::map<std::string, int> counts;
  for (const auto& [first, edited] : schemas()) {
    const std::string files = first.file + "\nis edited to\n" + edited.file;
    INFO(files);
    const Result<Commands> before = model::table_file(first.file);
    const Result<Commands> after = model::table_file(edited.file);
    REQUIRE_OK(before);
    REQUIRE_OK(after);
    REQUIRE(description_of(*before) == description_of(first.cpp));
    REQUIRE(description_of(*after) == description_of(edited.cpp));

    Twins twins{Life(*before), Life(first.cpp), counts};
    twins.write(*before);
    twins.of_file.upgrade(*after);
    twins.of_cpp.upgrade(edited.cpp);
    twins.write(*after);
    twins.migrate(*after);
    twins.write(*after);

    // Each program verifies the indexes and rules of the other when it starts.
    twins.of_file.upgrade(edited.cpp);
    twins.of_cpp.upgrade(*after);
    CHECK(twins.of_file.plan() + twins.of_cpp.plan() == "");
    twins.write(*after);
  }
  for (const char* outcome : {"__put", "__rem", "dangling", "refused"}) {
    MESSAGE(std::string(outcome), ": ", counts[outcome]);
    CHECK(counts[outcome] > 50);
  }
}

}  // namespace
}  // namespace flotilla::model_test::twins
