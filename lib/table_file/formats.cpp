#include "table_file/formats.hpp"

#include <algorithm>
#include <iterator>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "encoding/meaning.hpp"
#include "encoding/typed_value.hpp"
#include "table_file/values.hpp"

namespace flotilla::table_file {
namespace {

constexpr std::size_t edits_max = 100;

/// Copies the fields that both rows have. An edit leaves at most one other field, which gets `filler`.
Bytes copied_by_names(const TypeTree& from, const TypeTree& to, std::string_view row, std::string_view filler) {
  const Bytes checked = recoded(from, row);
  const std::vector<std::string_view> fields = fields_of(from, checked);
  ValueWriter out;
  out.list(to.parts.size());
  for (const TypeTree& field : to.parts) {
    const std::size_t at = position_in(from, field.field);
    out.encoded(at < fields.size() ? fields[at] : filler);
  }
  return recoded(to, out.take(), Form::wrapped);
}

Bytes converted(const Formats& formats, std::size_t to, std::string_view row) {
  return copied_by_names(formats[to - 1].row, formats[to].row, row, formats[to].filler);
}

Bytes reverted(const Formats& formats, std::size_t from, std::string_view row) {
  return copied_by_names(formats[from].row, formats[from - 1].row, row, formats[from].filler);
}

Bytes default_in(const Object& edit, const TypeTree& field) {
  if (field.kind == "optional" && !edit.find("default")) return Bytes(no_value);
  const JsonView given = edit.at("default");
  const auto value =
      encoding::encode_json(field, given, {.subject = "the default", .sender = encoding::Sender::correction});
  if (!value) throw Mistake(given, value.error().message());
  return recoded(field, *value);
}

void insert_at_old_position(const Object& edit, TypeTree field, TypeTree& row) {
  const JsonView given = edit.at("position");
  std::size_t position = 0;
  if (!detail::integer_of(given.raw(), position) || position < 1 || position > row.parts.size() + 1)
    throw Mistake(given, fmt::format("the former position must be from 1 to {}", row.parts.size() + 1));
  row.parts.insert(row.parts.begin() + static_cast<std::ptrdiff_t>(position - 1), std::move(field));
}

/// Completes the format that an edit makes, and returns the row before that edit.
TypeTree row_before(const Object& edit, Format& made) {
  const auto verb = std::ranges::find_if(edit.members(), [](const Object::Member& word) {
    return word.name == "added" || word.name == "widened" || word.name == "moved" || word.name == "removed";
  });
  if (verb == edit.members().end()) {
    throw Mistake(
        edit.json(),
        R"(an edit needs "added", "widened", "moved", "removed", "renamed" or "replaced", and only the first may be )"
        R"("finished". Any other conversion of rows needs a program in C++)");
  }
  const std::string name = text_in(verb->value, "the name of a field");
  made.layout = edit.find("name") ? text_in(edit.at("name"), "the name of an edit") : verb->name + "_" + name;
  TypeTree row = made.row;
  const std::size_t at = position_in(row, name);
  if (verb->name == "removed") {
    edit.allow_only({"removed", "type", "position", "name"});
    if (at < row.parts.size()) throw Mistake(verb->value, "the row still has the removed field " + quoted_name(name));
    TypeTree field = type_in(edit.at("type"), 1);
    field.field = name;
    made.filler = zero_of(field);
    made.is_lossy = true;
    insert_at_old_position(edit, std::move(field), row);
    return row;
  }
  if (at == row.parts.size()) {
    throw Mistake(verb->value,
                  fmt::format(R"(the row has no field {}. List the oldest edit first. If you have renamed the field )"
                              R"(since, replace this edit and those before it with {{"finished": {}}})",
                              quoted_name(name), quoted_name(made.layout)));
  }
  const TypeTree& field = made.row.parts[at];
  if (verb->name == "widened") {
    edit.allow_only({"widened", "type", "name"});
    row.parts[at] = type_in(edit.at("type"), 1);
    row.parts[at].field = name;
    if (fits_into(row.parts[at], field, false)) return row;
    throw Mistake(edit.at("type"),
                  "a field can become optional, or a wider number that holds every value of its former "
                  "type. Any other change of a type needs a program in C++");
  }
  row.parts.erase(row.parts.begin() + static_cast<std::ptrdiff_t>(at));
  if (verb->name == "added") {
    edit.allow_only({"added", "default", "name"});
    made.filler = default_in(edit, field);
  } else {
    edit.allow_only({"moved", "position", "name"});
    insert_at_old_position(edit, field, row);
  }
  return row;
}

/// Returns false for an edit that changes the stored bytes.
bool add_name_edit(const Object& edit, detail::NameEdits& name_edits) {
  const bool is_rename = edit.find("renamed").has_value();
  if (!is_rename && !edit.find("replaced")) return false;
  const std::string_view verb = is_rename ? "renamed" : "replaced";
  edit.allow_only({verb, "to"});
  name_edits[{text_in(edit.at(verb), "the old name"), text_in(edit.at("to"), "the new name")}] = is_rename;
  return true;
}

}  // namespace

Formats formats_in(const Object& table, detail::NameEdits& name_edits) {
  const JsonView row = table.at("row");
  if (!row.is_object()) throw Mistake(row, R"(a row is an object with its fields, such as {"name": "text"})");
  Formats formats{{type_in(row)}};
  std::vector<JsonView> edits;
  for (const JsonView edit : list_in(table.find("edits").value_or(JsonView("[]")), R"("edits")")) {
    if (!add_name_edit(Object(edit, "the edit"), name_edits)) edits.push_back(edit);
  }
  if (edits.size() > edits_max)
    throw Mistake(edits[0],
                  fmt::format(R"(there are more than {} edits. Replace old ones with "finished")", edits_max));
  for (std::size_t left = edits.size(); left > 0; --left) {
    const Object edit(edits[left - 1], "the edit");
    if (left == 1 && edit.find("finished")) {
      edit.allow_only({"finished"});
      formats[0].layout = text_in(edit.at("finished"), "the name of an edit");
    } else {
      TypeTree before = row_before(edit, formats[0]);
      formats.insert(formats.begin(), Format{std::move(before)});
    }
  }
  for (std::size_t at = 0; at < edits.size(); ++at) {
    const std::string& layout = formats[formats.size() - edits.size() + at].layout;
    if (layout.empty() || std::ranges::count(formats, layout, &Format::layout) > 1)
      throw Mistake(edits[at],
                    fmt::format(R"(each edit needs a "name" of its own, which {} is not)", quoted_name(layout)));
  }
  return formats;
}

void describe_formats(const std::shared_ptr<const Formats>& formats, detail::TableDeclaration& table) {
  for (std::size_t at = 0; at < formats->size(); ++at) {
    const Format& format = (*formats)[at];
    detail::FormatDeclaration& declared = table.formats.emplace_back();
    declared.layout = format.layout;
    declared.row_meaning = encoding::meaning_of(format.row);
    declared.row_type = encoding::without_notes(declared.row_meaning);
    declared.canonical = [formats, at](std::string_view row) { return recoded((*formats)[at].row, row); };
    if (at == 0) continue;
    declared.is_edit = true;
    declared.is_lossy = format.is_lossy;
    declared.convert = [formats, at](std::string_view row) { return converted(*formats, at, row); };
    declared.revert = [formats, at](std::string_view row) { return reverted(*formats, at, row); };
    declared.loses = [formats, at](std::string_view row) {
      return reverted(*formats, at, converted(*formats, at, row)) != recoded((*formats)[at - 1].row, row);
    };
    table.definitions[{format.layout, format.layout}] = format.filler;
  }
}

Bytes in_newest_format(const Formats& formats, std::string_view row) {
  const auto tag_of = [](const Format& format) { return detail::tag_of_layout(format.layout); };
  auto at = static_cast<std::size_t>(std::ranges::find(formats, detail::take_tag(row), tag_of) - formats.begin());
  if (at == formats.size()) throw std::runtime_error("it is stored in a layout that this program does not declare");
  Bytes newest(row);
  while (++at < formats.size()) newest = converted(formats, at, newest);
  return newest;
}

}  // namespace flotilla::table_file
