#include "state/rows/voter_signatures.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "commands/command_label.hpp"
#include "encoding/signature.hpp"
#include "encoding/value_parts.hpp"
#include "state/values/shape.hpp"

namespace flotilla::state {
namespace {

/// Begins a stored result that has the id of its signature next. No value in the MessagePack format begins with this byte.
constexpr char result_mark = '\xc1';
constexpr std::size_t result_head_bytes = 1 + sizeof(std::uint64_t);

/// Returns the signature whose parameters or result have the fewest fields. All members choose the same one.
const TypeSignature* with_fewest_fields(const std::vector<const TypeSignature*>& all,
                                        std::string_view encoding::SignatureHalves::*half) {
  return *std::ranges::min_element(all, {}, [half](const TypeSignature* one) {
    // Each field of a type text has one colon.
    return std::pair(std::ranges::count(encoding::halves_of(one->text).*half, ':'), std::string_view(one->text));
  });
}

bool can_convert_arguments(const encoding::CallMapping& calls) {
  return !calls.of_arguments().conflict && !calls.of_arguments().has_moves;
}

Result<void> check_own_arguments(const encoding::CallMapping& calls, std::span<const std::string_view> args) {
  std::string text;
  for (const detail::TypeTree& parameter : calls.caller_parameters()) text += parameter.shape();
  const auto shape = Shape::parse(text);
  return shape ? shape->check(args) : fail(Errc::invalid_argument, "the types of the caller are malformed");
}

OwnArguments refused_by_voter(std::string_view clause) {
  return {.refusal =
              Error(Errc::unknown_command,
                    fmt::format("the call was not applied, because for the program of a voter, {}. Call it again "
                                "when all voters run the same program",
                                clause))};
}

}  // namespace

VoterSignatures::VoterSignatures(const Commands& own)
    : mappings_(std::make_unique<encoding::CallMappings>(detail::NameEdits(), true)) {
  for (const auto& [label, text] : ProgramSignatures::of(own).commands) {
    const auto [name, version] = parse_label(label);
    const encoding::SignatureHalves halves = encoding::halves_of(text);
    Function function{.label = label,
                      .words = command_in_words(name),
                      .own = {FunctionKind::command, std::string(name), TypeSignature(text)},
                      .has_structures = halves.parameters.contains("initial="),
                      .has_result = !halves.result.empty()};
    const Function& added = functions_.emplace(own.find(name, version), std::move(function)).first->second;
    if (version == own.all().find(name)->second.rbegin()->first) newest_.emplace(name, &added);
  }
}

void VoterSignatures::update(const Sessions& sessions, const Applied& applied, const Programs& voters) {
  if (functions_.empty()) return;
  detail::NameEdits renames;
  for (const ProgramNotes& voter : voters.known()) {
    if (voter.name_edits) renames.insert(voter.name_edits->begin(), voter.name_edits->end());
  }
  mappings_ = std::make_unique<encoding::CallMappings>(std::move(renames), true);
  std::map<NodeId, ProgramSignatures> programs;
  std::vector<NodeId> voter_ids;
  for (const NodeId id : applied.configuration.ids()) {
    const Shapes* const shapes = sessions.shapes_of(id);
    if (shapes == nullptr) continue;
    programs.emplace(id, signatures_in(*shapes));
    if (applied.configuration.is_voter(id)) voter_ids.push_back(id);
  }
  for (auto& [command, function] : functions_) {
    function.members.clear();
    function.differs = false;
    for (const auto& [id, program] : programs) {
      const auto text = program.commands.find(function.label);
      if (text == program.commands.end()) continue;
      function.members.emplace(id, TypeSignature(text->second));
      function.differs = function.differs || text->second != function.own.signature.text;
    }
    compare_voters(function, voter_ids);
  }
}

void VoterSignatures::compare_voters(Function& function, const std::vector<NodeId>& voters) {
  function.voters.clear();
  function.common_result = nullptr;
  if (voters.empty() || !std::ranges::all_of(voters, [&](NodeId id) { return function.members.contains(id); })) return;
  for (const NodeId id : voters) {
    const TypeSignature& signature = function.members.at(id);
    if (std::ranges::count(function.voters, signature.text, &TypeSignature::text) == 0)
      function.voters.push_back(&signature);
  }
  function.common_result = with_fewest_fields(function.voters, &encoding::SignatureHalves::result);
  function.result_id = RecordedSignature{FunctionKind::command, function.own.name, *function.common_result}.id();
}

const VoterSignatures::Function* VoterSignatures::find(const CommandFn& command) const {
  const auto at = functions_.find(&command);
  return at == functions_.end() ? nullptr : &at->second;
}

const VoterSignatures::Function* VoterSignatures::newest(std::string_view command) const {
  const auto at = newest_.find(command);
  return at == newest_.end() ? nullptr : at->second;
}

Result<std::optional<OwnArguments>> VoterSignatures::arguments(const CommandFn& command, const CommandPayload& call,
                                                               const Sessions& sessions) const {
  const Function* const function = find(command);
  const bool is_of_client = !call.caller.signature.empty();
  if (function == nullptr || (!is_of_client && !function->differs)) return std::nullopt;
  const Session* const session = sessions.find(call.call.session);
  const auto member = session == nullptr ? function->members.end() : function->members.find(session->node_id);
  if (!is_of_client && (member == function->members.end() || function->voters.empty())) return std::nullopt;
  const TypeSignature source = is_of_client ? TypeSignature(std::string(call.caller.signature)) : member->second;
  const auto to = [&](const TypeSignature& target) { return mappings_->between(source, target, function->words); };

  for (const TypeSignature* const voter : function->voters) {
    const auto calls = to(*voter);
    if (can_convert_arguments(*calls)) continue;
    if (!is_of_client) return std::nullopt;
    return refused_by_voter(calls->of_arguments().conflict.value_or("a field has moved"));
  }
  const auto own = to(function->own.signature);
  const auto unfit = [&](std::string_view clause) {
    return fail(Errc::unknown_command,
                fmt::format("this program cannot take the arguments of a logged call, because {}", clause));
  };
  if (!can_convert_arguments(*own) && !is_of_client) return std::nullopt;
  if (!can_convert_arguments(*own)) return unfit(own->of_arguments().conflict.value_or("a field has moved"));
  // A caller that passes bytes may have meant another member's types, which VoterShapes then judges.
  if (const auto fits = check_own_arguments(*own, call.args); !fits)
    return is_of_client ? std::optional(OwnArguments{.refusal = fits.error()}) : std::nullopt;
  for (const TypeSignature* const voter : function->voters) {
    if (const auto converted = to(*voter)->arguments(call.args); !converted)
      return refused_by_voter(converted.error().message());
  }
  OwnArguments arguments;
  auto values = own->arguments(call.args, &arguments.unknown);
  if (!values) return unfit(values.error().message());
  arguments.values = std::move(*values);
  return arguments;
}

std::optional<OwnArguments> VoterSignatures::padded(const CommandFn& command,
                                                    std::span<const std::string_view> args) const {
  const Function* const function = find(command);
  if (function == nullptr || !function->has_structures) return std::nullopt;
  const TypeSignature& own = function->own.signature;
  const auto calls = mappings_->between(own, own, function->words, encoding::MappingRules::Flow::padding);
  if (calls->of_arguments().conflict) return std::nullopt;
  OwnArguments arguments;
  auto values = calls->arguments(args, &arguments.unknown);
  if (!values || arguments.unknown.empty()) return std::nullopt;
  arguments.values = std::move(*values);
  return arguments;
}

std::optional<Result<std::vector<Bytes>>> VoterSignatures::for_timer(std::string_view command,
                                                                     std::span<const std::string_view> args) const {
  const Function* const function = newest(command);
  if (function == nullptr || function->voters.empty()) return std::nullopt;
  const TypeSignature& shortest = *with_fewest_fields(function->voters, &encoding::SignatureHalves::parameters);
  const auto can_pad = [&](const TypeSignature* program) {
    const auto calls = mappings_->between(shortest, *program, function->words);
    const encoding::TypeDifferences& found = calls->of_arguments();
    return !found.conflict && !found.narrowing && found.keeps_positions;
  };
  if (!std::ranges::all_of(function->voters, can_pad) || !can_pad(&function->own.signature)) return std::nullopt;
  const auto shortening = mappings_->between(function->own.signature, shortest, function->words);
  if (shortening->of_arguments().conflict) return std::nullopt;
  return shortening->arguments(args);
}

bool VoterSignatures::passes_default(std::string_view command, std::span<const std::string_view> args,
                                     const encoding::UnknownField& field) const {
  const Function* const function = newest(command);
  if (function == nullptr) return false;
  const auto calls = mappings_->between(function->own.signature, function->own.signature, function->words);
  bool is_found = false;
  for (const auto& [type, argument] : std::views::zip(calls->caller_parameters(), args)) {
    encoding::each_field(type, argument, [&](const detail::TypeTree& one, std::string_view value) {
      is_found = is_found || (one.field == field.name && value == field.initial);
    });
  }
  return is_found;
}

std::optional<Bytes> VoterSignatures::projected(const Function& function, std::string_view result) const {
  const auto calls = mappings_->between(*function.common_result, function.own.signature, function.words);
  if (calls->of_result().conflict) return std::nullopt;
  auto common = calls->result(result);
  return common ? std::optional(std::move(*common)) : std::nullopt;
}

std::optional<Bytes> VoterSignatures::common_result(const CommandFn& command, std::string_view result) const {
  const Function* const function = find(command);
  if (function == nullptr || function->common_result == nullptr || !function->differs) return std::nullopt;
  return projected(*function, result);
}

std::optional<Bytes> VoterSignatures::stored_result(const CommandFn& command, std::string_view result) const {
  const Function* const function = find(command);
  if (function == nullptr || function->common_result == nullptr || !function->has_result) return std::nullopt;
  std::optional<Bytes> common = function->differs ? projected(*function, result) : std::nullopt;
  if (common) result = *common;
  if (result.size() > StoredResult::bytes_max) return common;  // only its size counts
  // If the types conflict, the voters store different results, as after any other edit in place.
  const std::uint64_t id = common || !function->differs ? function->result_id : function->own.id();
  Bytes stored;
  stored.reserve(result_head_bytes + result.size());
  Encoder(stored).u8(static_cast<std::uint8_t>(result_mark)).u64(id).raw(result);
  return stored;
}

void VoterSignatures::restore(std::string_view command, Result<Bytes>& result,
                              const RecordedSignatures& recorded) const {
  if (!result || result->size() < result_head_bytes || result->front() != result_mark) return;
  const auto stored = recorded.find(Decoder(std::string_view(*result).substr(1)).u64());
  // The result of an untyped command may begin with any bytes.
  if (stored == recorded.end() || (!command.empty() && command != stored->second.name)) return;
  result->erase(0, result_head_bytes);
  const Function* const function = newest(stored->second.name);
  if (function == nullptr || function->own.signature.hash == stored->second.signature.hash) return;
  const auto calls = mappings_->between(function->own.signature, stored->second.signature, function->words);
  const auto& conflict = calls->of_result().conflict;
  result = conflict ? fail(Errc::invalid_argument, *conflict) : calls->result(*result);
  if (!result) {
    result = fail(Errc::already_applied,
                  fmt::format("the command took effect in another program, and its result cannot be converted: {}",
                              result.error().message()));
  }
}

}  // namespace flotilla::state
