#include "flotilla/detail/row_writer.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "flotilla/detail/key_parts.hpp"
#include "flotilla/selection.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/schema_access.hpp"
#include "schema/tables/rule_writes.hpp"

namespace flotilla::detail {
namespace {

const TableDeclaration& registered_table(std::string_view name) {
  const TableDeclaration* const table = state::find_table(state::running_program(), name);
  if (table != nullptr && !table->formats.empty()) return *table;
  throw model::Rejected(Errc::invalid_argument, fmt::format("the table {} is not registered", in_quotes(name)));
}

}  // namespace

RowWriter::RowWriter(WriteTxn& txn, std::string_view table)
    : declared_(registered_table(table)),
      open_(txn.table(table), {declared_.name, 0, nullptr, nullptr,
                               declared_.was ? std::string_view(declared_.was->name) : std::string_view()}) {}

Bytes RowWriter::present_key(std::string_view key) const {
  Bytes present = open_.is_origin() && declared_.was->old_key ? declared_.was->old_key(key).value_or("") : Bytes(key);
  const std::string& type = open_.is_origin() ? declared_.was->key_type : declared_.key_type;
  // Only a recorded table can store the empty text.
  const bool is_unstorable = !open_.is_recorded() && type == "text" && present == empty_text_key;
  return is_unstorable ? Bytes() : present;
}

bool RowWriter::contains(std::string_view key) const {
  return open_.rows().contains(present_key(key));
}

void RowWriter::put(std::string_view key, std::string_view row) const {
  const Bytes present = present_key(key);
  if (present.empty() && open_.is_origin()) open_.refuse_key();
  open_.require_agreed_widths();
  const std::uint32_t newest = tag_of_layout(declared_.formats.back().layout);
  const std::uint32_t stored = open_.tag().value_or(tag_of_layout(declared_.formats.front().layout));
  const Bytes whole = converted_row(declared_, row, newest);
  const Bytes value = converted_row(declared_, whole, stored);
  if (const Bytes kept = converted_row(declared_, value, newest); kept != whole)
    open_.report_loss(present, std::string_view(whole).substr(tag_bytes), std::string_view(kept).substr(tag_bytes));
  store(present, value);
}

bool RowWriter::remove(std::string_view key) const {
  const Bytes present = present_key(key);
  return !present.empty() && store(present, std::nullopt);
}

bool RowWriter::store(std::string_view key, std::optional<std::string_view> row) const {
  if (!open_.has_indexes()) return open_.write(key, row, {}, {});
  IndexKeys before;
  if (const auto old = open_.rows().get(key)) {
    try {
      before = state::keys_of_row(open_, {key, *old}, state::RulesWanted::all);
    } catch (...) {  // a row that cannot be read must still be replaceable and removable
      before = open_.search_keys(key);
    }
  }
  return open_.write(key, row, std::move(before),
                     row ? state::keys_of_row(open_, {key, *row}, state::RulesWanted::all) : IndexKeys());
}

}  // namespace flotilla::detail
