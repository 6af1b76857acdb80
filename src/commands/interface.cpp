#include "commands/interface.hpp"

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "flotilla/detail/cause.hpp"

namespace flotilla {
namespace {

/// Clients choose the signatures, so the cache is emptied when it has this many.
constexpr std::size_t row_mappings_max = 64;

Error other_types(std::string_view clause, bool may_be_newer = false) {
  const detail::CauseSet causes = detail::Cause::other_types;
  return {Errc::invalid_argument,
          fmt::format("the caller was built with other types than this member, so nothing was done: {}", clause),
          may_be_newer ? causes | detail::Cause::newer_caller : causes};
}

}  // namespace

detail::NameEdits all_name_edits(const detail::Declarations& program) {
  detail::NameEdits edits = program.name_edits;
  for (const auto& [name, table] : program.tables) edits.insert(table->name_edits.begin(), table->name_edits.end());
  return edits;
}

Interface::Interface(const Commands& program) : mappings_(all_name_edits(detail::Declarations::of(program)), false) {
  const ProgramSignatures signatures = ProgramSignatures::of(program);
  for (const auto& [name, versions] : program.all()) {
    const auto newest = signatures.commands.find(command_label(name, versions.rbegin()->first));
    if (newest != signatures.commands.end())
      commands_.emplace(name, Function{function_in_words(FunctionKind::command, name), TypeSignature(newest->second)});
  }
  for (const auto& [name, text] : signatures.queries)
    queries_.emplace(name, Function{function_in_words(FunctionKind::query, name), TypeSignature(text)});
  for (const auto& [name, table] : detail::Declarations::of(program).tables) {
    if (!table->formats.empty()) tables_.emplace(name, Table{table, signature_of_table(*table)});
  }
  const auto index = [this](const auto& all) {
    for (const auto& [name, one] : all) by_hash_.emplace(one.signature.hash, &one.signature);
  };
  index(commands_);
  index(queries_);
  index(tables_);
}

const Interface::Function* Interface::find(FunctionKind kind, std::string_view name) const {
  const ByName<Function>& all = kind == FunctionKind::command ? commands_ : queries_;
  const auto at = all.find(name);
  return at == all.end() ? nullptr : &at->second;
}

const TypeSignature* Interface::own(FunctionKind kind, std::string_view name) const {
  const Function* const function = find(kind, name);
  return function == nullptr ? nullptr : &function->signature;
}

SharedSignature Interface::own_with(std::uint64_t hash) const {
  const auto at = by_hash_.find(hash);
  return {SharedSignature(), at == by_hash_.end() ? nullptr : at->second};
}

Interface::Calls Interface::compare(FunctionKind kind, std::string_view name, const TypeSignature& caller) const {
  const Function& function = *find(kind, name);
  return mappings_.between(caller, function.signature, function.words);
}

std::optional<std::string> Interface::conflict_in(FunctionKind kind, const encoding::CallMapping& calls) {
  const encoding::TypeDifferences& result = calls.of_result();
  if (calls.of_arguments().conflict) return calls.of_arguments().conflict;
  if (result.conflict) return result.conflict;
  // The field may be new or gone. Either way, a default would pass for an answer.
  if (result.required_addition) return *result.required_addition + " exists only for the caller";
  // A query that fails for one value has done nothing, but a command would have taken effect.
  return kind == FunctionKind::command ? result.narrowing : std::nullopt;
}

Result<Interface::Calls> Interface::calls_of(FunctionKind kind, std::string_view name,
                                             const TypeSignature* caller) const {
  const TypeSignature* const signature = caller == nullptr ? nullptr : own(kind, name);
  if (signature == nullptr || signature->hash == caller->hash) return nullptr;
  Calls calls = compare(kind, name, *caller);
  if (const auto conflict = conflict_in(kind, *calls))
    return fail(other_types(*conflict, calls->of_result().required_addition.has_value()));
  return calls->keeps_arguments() && calls->keeps_result() ? nullptr : calls;
}

Result<Interface::Calls> Interface::messages_of(std::string_view topic, const TypeSignature* caller) const {
  const std::string name = query_of_topic(topic);
  if (caller != nullptr && own(FunctionKind::query, name) == nullptr)
    return fail(other_types(function_in_words(FunctionKind::query, name) + " is not registered", true));
  return calls_of(FunctionKind::query, name, caller);
}

Result<Interface::Rows> Interface::rows_of(std::string_view table, const TypeSignature* caller) const {
  const auto own = caller == nullptr ? tables_.end() : tables_.find(table);
  if (own == tables_.end() || own->second.signature.hash == caller->hash) return nullptr;
  const std::lock_guard lock(mutex_);
  if (row_mappings_.size() == row_mappings_max) row_mappings_.clear();
  Rows& rows = row_mappings_[{own->first, caller->text}];
  if (!rows) rows = std::make_shared<const RowMapping>(own->second.declared, caller->text);
  if (const auto& conflict = rows->conflict()) return fail(other_types(*conflict));
  return rows;
}

Result<std::vector<Bytes>> Interface::arguments(const encoding::CallMapping& calls,
                                                std::span<const std::string_view> given) {
  return calls.arguments(given).map_error([](const Error& why) { return other_types(why.message()); });
}

Result<Bytes> Interface::result(FunctionKind kind, const encoding::CallMapping& calls, std::string_view returned) {
  return calls.result(returned).map_error([kind](const Error& why) {
    return kind == FunctionKind::query ? other_types(why.message())
                                       : Error(Errc::already_applied, "the command took effect, but " + why.message());
  });
}

Result<Bytes> Interface::row(const RowMapping& rows, std::string_view stored) {
  return rows.convert(stored).map_error([](const Error& why) { return other_types(why.message()); });
}

}  // namespace flotilla
