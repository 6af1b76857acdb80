// The functions of SQL for blobs. In JSON, a blob is {"base64": "..."}.
#include <algorithm>

#include <fmt/format.h>

#include "encoding/json_view.hpp"
#include "encoding/text.hpp"
#include "sql/sqlite/callbacks.hpp"

namespace flotilla::sql {
namespace {

void give_blob(sqlite3_context* to, std::string_view bytes) {
  sqlite3_result_blob64(to, bytes.empty() ? "" : bytes.data(), bytes.size(), SQLITE_TRANSIENT);
}

void read_blob_from_json(sqlite3_context* to, Arguments arguments) {
  const Datum value = datum_of(arguments[0]);
  if (value.type == Datum::Type::null || value.type == Datum::Type::blob) return sqlite3_result_value(to, arguments[0]);
  const auto json = encoding::JsonView::parse(value.bytes);
  const auto bytes = json ? json->bytes() : std::nullopt;
  if (!bytes) refuse(fmt::format(R"({} is not a blob, which JSON spells as {{"base64": "..."}})", value.quoted()));
  give_blob(to, *bytes);
}

void write_blob_as_json(sqlite3_context* to, Arguments arguments) {
  const Datum value = datum_of(arguments[0]);
  if (value.type != Datum::Type::null)
    give_text(to, fmt::format(R"({{"base64":"{}"}})", encoding::base64(value.bytes)));
}

/// This is substr(), which in SQLite gives NULL for an empty blob.
void give_part_of_blob(sqlite3_context* to, Arguments arguments) {
  if (std::ranges::any_of(arguments, [](sqlite3_value* one) { return sqlite3_value_type(one) == SQLITE_NULL; })) return;
  const std::string_view bytes = datum_of(arguments[0]).bytes;
  const Int128 size = bytes.size();
  const Int128 position = sqlite3_value_int64(arguments[1]);
  const Int128 start = position < 0 ? size + position : position - 1;
  const Int128 stop = arguments.size() == 3 ? start + sqlite3_value_int64(arguments[2]) : std::max(start, size);
  const auto within = [size](Int128 at) { return static_cast<std::size_t>(std::clamp<Int128>(at, 0, size)); };
  const std::size_t begin = within(std::min(start, stop));
  give_blob(to, bytes.substr(begin, within(std::max(start, stop)) - begin));
}

}  // namespace

void add_blob_functions(sqlite3* connection, Session& session) {
  add_function<read_blob_from_json>(connection, session, "flotilla_blob", 1);
  add_function<write_blob_as_json>(connection, session, "flotilla_base64", 1);
  for (const int count : {2, 3}) add_function<give_part_of_blob>(connection, session, "flotilla_part_of_blob", count);
}

}  // namespace flotilla::sql
