// The functions of flotilla/model/interface.hpp.
#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "commands/command_label.hpp"
#include "commands/declarations.hpp"
#include "commands/interface.hpp"
#include "encoding/value.hpp"
#include "flotilla/model/interface.hpp"

namespace flotilla {
namespace {

using encoding::Json;

constexpr const char* format_field = "flotilla_interface";
constexpr int interface_format = 1;

/// Maps each name to its signature. That of an untyped function is null.
Json describe_interface(const Commands& program) {
  const Interface interface(program);
  const auto signature = [&](FunctionKind kind, const std::string& name) {
    const TypeSignature* const own = interface.own(kind, name);
    return own == nullptr ? Json() : Json(own->text);
  };
  Json all{{format_field, interface_format},
           {"commands", Json::object()},
           {"queries", Json::object()},
           {"tables", Json::object()}};
  for (const CommandInfo& command : program.describe()) {
    if (!is_library_command(command.name))
      all["commands"][command.name] = signature(FunctionKind::command, command.name);
  }
  const detail::Declarations& declared = detail::Declarations::of(program);
  for (const auto& [name, query] : declared.queries) {
    if (is_applications_query(name)) all["queries"][name] = signature(FunctionKind::query, name);
  }
  for (const auto& [name, table] : declared.tables) {
    if (!table->is_dropped && table->moves_to.empty() && !name.starts_with("flotilla:"))
      all["tables"][name] = signature_of_table(*table).text;
  }
  return all;
}

bool is_interface(const Json& recorded) {
  const auto has_signatures = [&](const char* part) {
    const auto is_signature = [](const Json& one) { return one.is_null() || one.is_string(); };
    return recorded.contains(part) && recorded[part].is_object() && std::ranges::all_of(recorded[part], is_signature);
  };
  return recorded.is_object() && recorded.value(format_field, Json()) == interface_format &&
         has_signatures("commands") && has_signatures("queries") && has_signatures("tables");
}

/// Collects a clause for each function or table that the clients of a recorded interface could not use.
class BreakFinder {
 public:
  explicit BreakFinder(const Commands& program)
      : program_(program), interface_(program), own_(describe_interface(program)) {}

  void compare_functions(FunctionKind kind, const char* part, const Json& recorded) {
    for (const auto& [name, theirs] : recorded[part].items()) {
      const std::string words = function_in_words(kind, name);
      if (!own_[part].contains(name)) {
        breaks.push_back(words + " is gone");
      } else if (theirs.is_null() != own_[part][name].is_null()) {
        breaks.push_back(words + " has changed between bytes and typed parameters");
      } else if (!theirs.is_null()) {
        const Interface::Calls calls = interface_.compare(kind, name, TypeSignature(theirs.get<std::string>()));
        add(Interface::conflict_in(kind, *calls), calls->of_arguments().narrowing, calls->of_result().narrowing);
      }
    }
  }

  void compare_tables(const Json& recorded) {
    for (const auto& [name, theirs] : recorded["tables"].items()) {
      if (!own_["tables"].contains(name) || theirs.is_null()) {
        breaks.push_back(fmt::format("the table {} is gone", name));
        continue;
      }
      const RowMapping rows(detail::Declarations::of(program_).tables.at(name), theirs.get<std::string>());
      add(rows.conflict(), rows.limitation());
    }
  }

  std::vector<std::string> breaks;

 private:
  /// Takes the first clause that there is.
  void add(const auto&... clauses) { static_cast<void>(((clauses && (breaks.push_back(*clauses), true)) || ...)); }

  const Commands& program_;
  const Interface interface_;
  const Json own_;
};

}  // namespace

std::string model::interface_of(const Commands& program) {
  return describe_interface(program).dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
}

Result<void> model::check_interface(const Commands& program, std::string_view recorded) {
  if (auto valid = program.check(); !valid) return valid;
  const Json theirs = Json::parse(recorded, nullptr, false);
  if (!is_interface(theirs))
    return fail(Errc::invalid_argument,
                "this is no interface that model::interface_of() or the subcommand `interface` has written");
  BreakFinder finder(program);
  finder.compare_functions(FunctionKind::command, "commands", theirs);
  finder.compare_functions(FunctionKind::query, "queries", theirs);
  finder.compare_tables(theirs);
  if (finder.breaks.empty()) return {};
  return fail(Errc::version_unsupported, fmt::format("{}", fmt::join(finder.breaks, "\n")));
}

}  // namespace flotilla
