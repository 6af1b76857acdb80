#include "schema/compatibility/new_names.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "encoding/text.hpp"

namespace flotilla::state {

bool is_rename(const detail::NameEdits& edits, const NewName& name) {
  return encoding::leads_to(edits, name.from, name.to);
}

bool is_rename(const detail::NameEdits& edits, const ProgramNotes& writer, const NewName& name) {
  return is_rename(edits, name) || (writer.name_edits && encoding::leads_to(*writer.name_edits, name.to, name.from));
}

bool is_replacement(const detail::NameEdits& edits, const NewName& name) {
  return name.number && edits.contains({name.from, name.to});
}

std::string name_edit_text(const detail::TableDeclaration& table, std::string_view verb, std::string_view from,
                           std::string_view to) {
  const std::string old_name = encoding::json_text(from), new_name = encoding::json_text(to);
  return table.is_from_file ? fmt::format(R"({{"{}": {}, "to": {}}})", verb, old_name, new_name)
                            : fmt::format("model::{}<{}, {}>", verb, old_name, new_name);
}

std::string phrase_to_add(const detail::TableDeclaration& table, std::string_view edits) {
  return fmt::format("add `{}` to the {} of the table", edits, table.is_from_file ? R"("edits")" : "parts");
}

std::string_view unless_migrated(const detail::TableDeclaration& table) {
  return table.is_from_file ? "If a newer file has migrated, use that. "
                            : "If a newer program has migrated, start that one. ";
}

std::string change_text(const NewName& name) {
  return fmt::format("{} is gone, and {} has its {}", name.what, name.to, name.number ? "number" : "position");
}

std::string advice_on_name(const detail::TableDeclaration& table, const NewName& name) {
  const std::string otherwise =
      name.number          ? phrase_to_add(table, name_edit_text(table, "replaced", name.from, name.to))
      : table.is_from_file ? "keep the old field, and add the new one as an optional field at the end"
                           : "keep the old field and add the new one at the end, or convert the rows with a "
                             "model::layout(), or the keys with model::was()";
  return fmt::format("{}If you have renamed {} to {}, {}. Otherwise, {}", unless_migrated(table), name.from, name.to,
                     phrase_to_add(table, name_edit_text(table, "renamed", name.from, name.to)), otherwise);
}

std::string advice_on_stored_name(const detail::TableDeclaration& table, const NewName& name) {
  return fmt::format("If you have renamed it, {}. Otherwise, keep {}, and add {} at the end",
                     phrase_to_add(table, name_edit_text(table, "renamed", name.from, name.to)), name.from, name.to);
}

std::string advice_on_parameter(const NewName& name) {
  return fmt::format(
      "If you have renamed it, register `model::renamed<{0}, {1}>`. In Python that is "
      "`commands.renamed({0}, {1})`, and in C flotilla_options_add_renamed()",
      encoding::json_text(name.from), encoding::json_text(name.to));
}

}  // namespace flotilla::state
