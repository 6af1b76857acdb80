#include "schema/migration/offenders.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "commands/declarations.hpp"
#include "flotilla/detail/hex.hpp"
#include "schema/declared/duplicates.hpp"
#include "schema/declared/schema_access.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

constexpr std::size_t listed_max = 20;
/// One entry counts the duplicates, so it must stop somewhere.
constexpr std::size_t counted_max = 10'000;
constexpr std::size_t listed_key_bytes_max = 80;

/// Keeps a list short enough for a message.
std::string shortened(std::string key) {
  if (key.size() <= listed_key_bytes_max) return key;
  std::size_t end = listed_key_bytes_max;
  while ((static_cast<unsigned char>(key[end]) & 0xc0U) == 0x80U) --end;  // within a character
  return key.erase(end).append("...");
}

}  // namespace

AdoptionCheck::AdoptionCheck(const std::string& name, const StoredTable& table)
    : name_(name),
      table_(table),
      key_type_(detail::TypeTree::parse(table.key_type).value()),
      row_type_(detail::TypeTree::parse(table.format.row_type).value()),
      shape_(Shape::parse(row_type_.shape()).value()) {}

std::optional<std::string> AdoptionCheck::problem_of(std::string_view row) const {
  if (row_type_.kind == "bytes") return std::nullopt;
  if (detail::take_tag(row) != detail::tag_of_layout(table_.format.layout))
    return "is stored in a layout that the program does not declare";
  const auto problem = shape_.problem_of(row);
  return problem ? std::optional("is not of the declared type: " + *problem) : std::nullopt;
}

void AdoptionCheck::add_row(std::string_view key, std::string_view row, Offenders& misfits) const {
  const bool has_key = key_type_.value_of_key(key).has_value();
  const auto problem = has_key ? problem_of(row) : "has a key of another type than the declared one";
  if (!problem || ++misfits.count > listed_max) return;
  // `flotilla del` takes this form.
  const std::string text =
      has_key || !running_rules().lists_offenders ? key_text(table_.key_type, key) : "bytes:" + detail::hex_of(key);
  misfits.first += misfits.count == 1 ? fmt::format("the row {} of {} {}", text, name_, *problem)
                                      : (misfits.count == 2 ? ". These do not fit either: " : ", ") + shortened(text);
}

std::string AdoptionCheck::failure_text(const Offenders& misfits) const {
  return fmt::format("{}. In all, {} of the {} rows of {} must be corrected or removed", misfits.first, misfits.count,
                     table_.step.value().rows_done, name_);
}

std::optional<std::string> list_of_duplicates(WriteTxn& txn, const std::string& name, const StoredTable& table,
                                              const std::string& index) {
  const std::string own = index_table(name, index);
  const Table entries = txn.table(own);
  std::string first;
  std::vector<std::string> others;
  std::size_t count = 0;
  for (const KeyValue pair : Duplicates(entries, own).all()) {
    if (++count > counted_max) break;
    if (count > listed_max) continue;
    const auto [index_key, key] = Duplicates::entry_of(pair.second);
    const std::string row = key_text(table.key_type, key);
    const auto holder = index_key.size() <= key_bytes_max ? entries.get(index_key) : std::nullopt;
    const std::string other = holder ? key_text(table.key_type, *holder) : "";
    if (count == 1) {
      first = (holder ? duplicate_error(name, index, row, other) : long_entry_error(name, index, row, index_key.size()))
                  .what();
    } else {
      others.push_back(fmt::format("{} ({})", shortened(row), holder ? "as " + shortened(other) : "too long"));
    }
  }
  if (count <= 1) return count == 0 ? std::nullopt : std::optional(first + ". No other row needs another key");
  return fmt::format("{}. In all, {}{} rows need another key, such as {}", first,
                     count > counted_max ? "more than " : "", std::min(count, counted_max), fmt::join(others, ", "));
}

}  // namespace flotilla::state
