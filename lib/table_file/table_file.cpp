#include "flotilla/table_file.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "encoding/meaning.hpp"
#include "flotilla/detail/unicode.hpp"
#include "table_file/parts.hpp"
#include "table_file/row_commands.hpp"
#include "table_file/values.hpp"

namespace flotilla::table_file {
namespace {

TypeTree key_in(JsonView given) {
  TypeTree key = type_in(given);
  if (!can_be_key(key)) throw Mistake(given, "a key cannot be empty, or contain a list, a set or a map");
  return key;
}

/// A table that no part of the file uses any more can be dropped by its name alone.
bool is_only_named(const Object& table) {
  return table.members().size() == 1 && table.flag("dropped");
}

Object table_in(const Object::Member& member) {
  // An index is stored as "table.index", and the library's own tables have a colon.
  if (member.name.find_first_of(".:") != std::string::npos)
    throw Mistake(member.label, "the name of a table must not contain a dot or a colon");
  Object table(member.value, "the table " + quoted_name(member.name));
  table.allow_only({"key", "row", "parts", "edits", "was", "old_key", "dropped"});
  return table;
}

/// Reads the keys of all tables first, because a reference may name a later one.
Targets targets_in(const Object& file) {
  Targets targets;
  for (const Object::Member& member : file.members()) {
    const Object table = table_in(member);
    if (is_only_named(table)) continue;
    const TypeTree key = key_in(table.at("key"));
    targets[member.name] = {key, table.flag("dropped")};
    if (!table.find("was") && !table.find("old_key")) continue;
    const std::string old_name = text_in(table.at("was"), "the name of a table");
    const TypeTree old_key = key_in(table.find("old_key").value_or(table.at("key")));
    if (!fits_into(old_key, key, true))
      throw Mistake(table.at("old_key"),
                    "the integers of a key can only become wider. Any other change needs a program in C++");
    if (file.find(old_name) || !targets.emplace(old_name, Target{old_key, true}).second)
      throw Mistake(table.at("was"),
                    fmt::format("{} is an old name, so no other table may have it", quoted_name(old_name)));
  }
  return targets;
}

detail::OriginDeclaration origin_named(const std::string& name, const TypeTree& old, const TypeTree& key) {
  const std::string meaning = encoding::meaning_of(old);
  detail::OriginDeclaration origin{name, encoding::without_notes(meaning), meaning, {}};
  if (meaning == encoding::meaning_of(key)) return origin;
  origin.keeps_order = true;
  origin.new_key = [old, key](std::string_view bytes) { return stored_key_of(key, value_of_stored_key(old, bytes)); };
  origin.old_key = [old, key](std::string_view bytes) -> std::optional<Bytes> {
    const Bytes value = value_of_stored_key(key, bytes);
    const Bytes narrow = recoded(old, value, Form::wrapped);
    return narrow == recoded(key, value) ? std::optional(stored_key_of(old, narrow)) : std::nullopt;
  };
  return origin;
}

Commands declare_table(const Object::Member& member, const Targets& targets) {
  const Object given = table_in(member);
  detail::TableDeclaration table(member.name, given.flag("dropped"));
  table.is_from_file = true;
  Commands commands;
  if (!is_only_named(given)) {
    const TypeTree& key = targets.at(table.name).key;
    table.key_meaning = encoding::meaning_of(key);
    table.key_type = encoding::without_notes(table.key_meaning);
    if (const auto was = given.find("was")) table.was = origin_named(was->string(), targets.at(was->string()).key, key);
    const auto formats = std::make_shared<const Formats>(formats_in(given, table.name_edits));
    describe_formats(formats, table);
    describe_parts(Object(given.find("parts").value_or(JsonView("{}")), R"("parts")"), formats, targets, table);
    add_row_commands(commands, table, formats);
  }
  std::move(table).add_to(commands);
  // The library checks the names, such as their lengths.
  const std::string& wrong = detail::Declarations::of(commands).wrong;
  if (!wrong.empty()) throw Mistake(member.label, wrong);
  const auto is_too_long = [](const auto& command) { return command.first.size() > Commands::name_bytes_max; };
  if (std::ranges::any_of(commands.all(), is_too_long))
    throw Mistake(member.label, "the name of this table is too long");
  return commands;
}

}  // namespace
}  // namespace flotilla::table_file

flotilla::Result<flotilla::Commands> flotilla::model::table_file(std::string_view text) {
  namespace file = flotilla::table_file;
  const auto checked = detail::utf8_text(text);
  if (!checked) return fail(checked.error());
  const std::string json = file::without_comments(*checked);
  const auto root = encoding::JsonView::parse(json);
  if (!root) return fail(root.error());
  try {
    const file::Object tables(*root, "the file");
    const file::Targets targets = file::targets_in(tables);
    Commands commands;
    for (const file::Object::Member& table : tables.members()) commands.add(file::declare_table(table, targets));
    if (const Result<void> valid = commands.check(); !valid) throw file::Mistake(*root, valid.error().message());
    return commands;
  } catch (const file::Mistake& mistake) {
    const auto line = std::count(json.data(), mistake.place, '\n') + 1;
    return fail(Errc::invalid_argument, fmt::format("line {}: {}", line, mistake.what()));
  }
}
