#include "schema/tables/unknown_fields.hpp"

#include <algorithm>
#include <cstddef>
#include <string>

#include <fmt/format.h>

#include "encoding/type_tree.hpp"
#include "encoding/value_parts.hpp"
#include "flotilla/model/errors.hpp"
#include "schema/declared/declared.hpp"

namespace flotilla::state {
namespace {

/// How often a row has a field with the name of an unknown one, which may be within a list.
struct FieldCounts {
  std::size_t values = 0;
  std::size_t defaults = 0;
};

FieldCounts count_field(const detail::TableDeclaration& table, std::optional<std::string_view> row,
                        const encoding::UnknownField& unknown) {
  FieldCounts counts;
  if (!row) return counts;
  const std::uint32_t tag = detail::take_tag(*row);
  const auto format =
      std::ranges::find(table.formats, tag, [](const auto& one) { return detail::tag_of_layout(one.layout); });
  const auto type = format == table.formats.end() ? nullptr : encoding::shared_type(format->row_type);
  if (type == nullptr) return counts;
  encoding::each_field(*type, *row, [&](const detail::TypeTree& field, std::string_view value) {
    if (field.field == unknown.name) ++(value == unknown.initial ? counts.defaults : counts.values);
  });
  return counts;
}

}  // namespace

void keep_unknown_fields(detail::WriteTxnState& command, const detail::OpenTable& table, std::string_view key,
                         std::optional<std::string_view> row) {
  const auto* const declared = find_table(detail::Declarations::of(*command.program().commands), table.name());
  if (declared == nullptr) return;
  for (const encoding::UnknownField& unknown : command.findings().unknown_fields) {
    const FieldCounts after = count_field(*declared, row, unknown);
    if (row && after.defaults == 0) continue;
    const std::optional<std::string_view> old = table.rows().get(key);
    const FieldCounts before = count_field(*declared, old, unknown);
    auto& use = command.findings().unknown_field_uses[{std::string(table.name()), unknown.name}];
    use.has_removed_value = use.has_removed_value || (!row && before.values > 0);
    use.has_added_default = use.has_added_default || (row && !old);
    const bool overwrites = row && before.values > after.values;
    if (!overwrites && !(use.has_removed_value && use.has_added_default)) continue;
    const Error erases(
        Errc::invalid_argument,
        fmt::format("the caller has left out the newer field {} of its arguments, and the default would erase "
                    "the value in a row of {}. Rebuild the caller. In JSON, pass that field",
                    unknown.name, table.name()));
    command.set_misuse(erases);
    throw model::Rejected(erases.errc(), erases.message());
  }
}

}  // namespace flotilla::state
