#include "encoding/call_mapping.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "encoding/meaning.hpp"
#include "encoding/signature.hpp"

namespace flotilla::encoding {
namespace {

std::optional<detail::TypeTree> parse_function_signature(std::string_view text) {
  auto tree = detail::TypeTree::parse(text);
  const bool is_sound = tree && tree->kind == "tuple" && (tree->parts.size() == 1 || tree->parts.size() == 2) &&
                        tree->parts[0].kind == "tuple";
  if (!is_sound) tree.reset();
  return tree;
}

void add_differences(TypeDifferences& all, const TypeDifferences& more) {
  if (!all.conflict) all.conflict = more.conflict;
  if (!all.narrowing) all.narrowing = more.narrowing;
  if (!all.required_addition) all.required_addition = more.required_addition;
  all.adds_fields = all.adds_fields || more.adds_fields;
  all.lacks_default = all.lacks_default || more.lacks_default;
  all.has_moves = all.has_moves || more.has_moves;
  all.has_new_names = all.has_new_names || more.has_new_names;
  all.keeps_positions = all.keeps_positions && more.keeps_positions;
}

}  // namespace

CallMapping::CallMapping(std::string caller, std::string_view program, std::string function, const MappingRules& rules)
    : caller_(std::move(caller)), function_(std::move(function)) {
  auto theirs = parse_function_signature(caller_);
  auto own = parse_function_signature(program);
  if (!theirs || !own) {
    of_arguments_.conflict = of_result_.conflict = fmt::format("the types of {} are malformed", function_);
    return;
  }
  caller_tree_ = std::move(*theirs);
  program_tree_ = std::move(*own);
  caller_without_result_ = function_signature(halves_of(caller_).parameters, {});
  compare_parameters(rules);
  compare_results(rules);
}

const detail::TypeTree* CallMapping::caller_result() const {
  return caller_tree_.parts.size() == 2 ? &caller_tree_.parts[1] : nullptr;
}

void CallMapping::compare_parameters(const MappingRules& rules) {
  const std::vector<detail::TypeTree>& theirs = caller_parameters();
  const std::vector<detail::TypeTree>& own = program_tree_.parts[0].parts;
  if (theirs.size() != own.size()) {
    of_arguments_.conflict =
        fmt::format("the number of parameters of {} has changed from {} to {}", function_, theirs.size(), own.size());
    return;
  }
  for (std::size_t at = 0; at < own.size(); ++at) {
    compare_parameter_names(at, rules);
    const std::string name = own[at].field.empty() ? std::to_string(at + 1) : own[at].field;
    const TypeMapping& mapping =
        parameters_.emplace_back(theirs[at], own[at], fmt::format("parameter {} of {}", name, function_), rules);
    add_differences(of_arguments_, mapping.differences());
  }
}

void CallMapping::compare_parameter_names(std::size_t position, const MappingRules& rules) {
  const std::vector<detail::TypeTree>& own = program_tree_.parts[0].parts;
  const std::string& before = caller_parameters()[position].field;
  const std::string& now = own[position].field;
  if (before == now || before.empty() || now.empty() || of_arguments_.conflict) return;
  of_arguments_.has_new_names = true;
  const bool is_renamed =
      rules.renames != nullptr && (leads_to(*rules.renames, before, now) || leads_to(*rules.renames, now, before));
  if (std::ranges::count(own, before, &detail::TypeTree::field) > 0) {
    of_arguments_.conflict = fmt::format("parameter {} of {} has moved", before, function_);
  } else if (!rules.is_between_members && !is_renamed) {
    of_arguments_.conflict = fmt::format(
        R"({0} has the parameter {1} in place of {2}. If that is only a new name, register model::renamed<"{2}", "{1}">)",
        function_, now, before);
  }
}

void CallMapping::compare_results(MappingRules rules) {
  const detail::TypeTree* const theirs = caller_result();
  const bool has_own = program_tree_.parts.size() == 2;
  if (has_own != (theirs != nullptr)) {
    of_result_.conflict = fmt::format("{} has {} its result", function_, has_own ? "gained" : "lost");
  } else if (has_own) {
    rules.flow = MappingRules::Flow::result;
    of_result_ = result_.emplace(program_tree_.parts[1], *theirs, "the result of " + function_, rules).differences();
  }
}

bool CallMapping::keeps_arguments() const {
  return std::ranges::all_of(parameters_, &TypeMapping::is_identity);
}

Result<std::vector<Bytes>> CallMapping::arguments(std::span<const std::string_view> given,
                                                  UnknownFields* unknown) const {
  if (given.size() != parameters_.size())
    return fail(Errc::invalid_argument, fmt::format("{} takes {} arguments", function_, parameters_.size()));
  std::vector<Bytes> values;
  values.reserve(given.size());
  for (std::size_t at = 0; at < given.size(); ++at) {
    auto value = parameters_[at].convert(given[at], unknown);
    if (!value) return fail(std::move(value.error()));
    values.push_back(std::move(*value));
  }
  return values;
}

Result<Bytes> CallMapping::result(std::string_view returned) const {
  return result_ ? result_->convert(returned) : Bytes(returned);
}

std::shared_ptr<const CallMapping> CallMappings::between(const TypeSignature& caller, const TypeSignature& program,
                                                         const std::string& function, MappingRules::Flow flow) const {
  {
    const std::lock_guard lock(mutex_);
    const auto at = known_.find(std::tie(caller.hash, program.hash, flow, function));
    // A client could send a text with the hash of another client's.
    if (at != known_.end() && at->second->caller() == caller.text) return at->second;
  }
  auto mapping = std::make_shared<const CallMapping>(caller.text, program.text, function,
                                                     MappingRules{flow, &renames_, is_between_members_});
  const std::lock_guard lock(mutex_);
  if (bytes_ > bytes_max) {
    known_.clear();
    bytes_ = 0;
  }
  bytes_ += caller.text.size() + program.text.size();
  known_[{caller.hash, program.hash, flow, function}] = mapping;
  return mapping;
}

}  // namespace flotilla::encoding
