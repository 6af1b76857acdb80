// A table file, and after a zero byte a row for each of its tables. An error must name a line of the file. A file that is accepted
// must have types that the library can read again, and functions that work on each row that fits them.
#include <algorithm>
#include <cstdlib>
#include <stdexcept>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "encoding/meaning.hpp"
#include "flotilla/detail/declaration.hpp"
#include "flotilla/table_file.hpp"
#include "fuzz/seeds.hpp"
#include "table_file/values.hpp"

namespace {

using namespace flotilla;

void require_that(bool holds, std::string_view about) {
  if (!holds) fmt::print(stderr, "broken: {}\n", about), std::abort();
}

detail::TypeTree type_named(const std::string& meaning) {
  const auto type = detail::TypeTree::parse(meaning);
  require_that(type && encoding::meaning_of(*type) == meaning, meaning);
  return type.value();
}

/// `row` fits the oldest format.
void check_row(const detail::TableDeclaration& table, Bytes row) {
  const detail::TypeTree key_type = type_named(table.key_meaning);
  const Bytes key = table_file::stored_key_of(key_type, table_file::zero_of(key_type));
  if (table.was && table.was->new_key)
    require_that(table.was->new_key(table.was->old_key(key).value()) == key, "the old key");
  for (const detail::FormatDeclaration& format : table.formats) {
    if (format.convert) {
      require_that(format.is_lossy || !format.loses(row), "an edit loses something");
      row = format.convert(row);
    }
    require_that(format.canonical(row) == row, "a row has two encodings");
    // The fields of a dropped reference may be wider than its keys.
    if (!table.add_all_keys || std::ranges::any_of(table.rules, &detail::RuleDeclaration::is_dropped)) continue;
    detail::RowKeys keys;
    keys.of_indexes.resize(table.indexes.size());
    keys.of_rules.resize(table.rules.size());
    table.add_all_keys(key, detail::with_tag(detail::tag_of_layout(format.layout), row), keys);
    for (std::size_t at = 0; at < table.rules.size(); ++at) {
      if (!table.rules[at].prefix_of) continue;
      const auto index = std::ranges::find(table.indexes, table.rules[at].name, &detail::IndexDeclaration::name);
      std::vector<Bytes> prefixes;
      for (const Bytes& rule_key : keys.of_rules[at]) prefixes.push_back(table.rules[at].prefix_of(rule_key));
      require_that(prefixes == keys.of_indexes[index - table.indexes.begin()],
                   "a removal would not find the row that refers to it");
    }
  }
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer chooses the name.
extern "C" int LLVMFuzzerInitialize(const int* count, char*** words) {
  using namespace std::string_literals;
  return test::write_seeds(
      *count, *words,
      {R"-({"a": {"key": "text", "row": {"b": "optional(text)", "c": "decimal(2)", "d": "set(text)"}, // e
         "parts": {"f": {"unique": ["b", "c"], "sparse": true, "ignore_case": true}, "g": {"total": ["d"], "sum": ["c"]},
         "h": {"reference": ["b"], "target": "a", "cascade": true}, "i": {"dropped": true}}}, "j": {"dropped": true}})-"
       "\0\x93\xa1z\x05\x92\xa1y\xa0"s,
       R"-({"a": {"key": {"k": "i64", "l": "uuid"}, "was": "z", "old_key": {"k": "i8", "l": "uuid"}, /* m */
         "row": {"b": "list(i32)", "c": "enum(x, y)", "d": {"e": "map(date, tuple(f32, time))"}},
         "parts": {"f": {"reference": ["k", "l"], "target": "a"}, "g": {"index": ["b"]}},
         "edits": [{"finished": "n"}, {"removed": "o", "type": "blob", "position": 1}, {"widened": "b", "type": "list(u8)"},
         {"added": "c", "default": "y"}, {"moved": "d", "position": 1, "name": "p"}]}})-"
       "\0\x93\xa1z\x91\x81\x01\x92\x01\x02\x92\x01\x02"s});
}

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer chooses the name.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(data, data + size);
  const std::string text = input.substr(0, input.find('\0'));
  const Result<Commands> commands = model::table_file(text);
  if (!commands) {
    const std::string message = commands.error().message();
    require_that(message.starts_with("line "), message);
    const auto line = std::stol(message.substr(5));
    require_that(
        line >= 1 && line <= 1 + std::ranges::count_if(text, [](char byte) { return byte == '\n' || byte == '\r'; }),
        message);
    return 0;
  }
  for (const auto& [name, table] : detail::Declarations::of(*commands).tables) {
    if (table->formats.empty() || !table->moves_to.empty()) continue;
    const detail::FormatDeclaration& oldest = table->formats.front();
    for (const detail::IndexDeclaration& index : table->indexes) type_named(index.key_meaning);
    check_row(*table, oldest.canonical(table_file::zero_of(type_named(oldest.row_meaning))));
    Bytes row;
    try {
      row = oldest.canonical(input.substr(std::min(text.size() + 1, size)));
    } catch (const std::runtime_error&) {
      continue;
    }
    check_row(*table, row);
  }
  return 0;
}
