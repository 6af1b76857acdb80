// Converts the calls of a command or a query between the signature of a caller and that of a program.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "encoding/type_mapping.hpp"
#include "flotilla/signature.hpp"

namespace flotilla::encoding {

/// Thread: any.
class CallMapping {
 public:
  /// `function` names what is called, as in "the command 'stat'". The flow in `rules` is that of the arguments.
  CallMapping(std::string caller, std::string_view program, std::string function, const MappingRules& rules);
  CallMapping(const CallMapping&) = delete;
  CallMapping& operator=(const CallMapping&) = delete;

  const std::string& caller() const { return caller_; }
  /// The signature that the caller would have without a result. Requires: the arguments have no conflict.
  const std::string& caller_without_result() const { return caller_without_result_; }
  /// The caller's types. Both require that the arguments have no conflict. The result is nullptr if there is none.
  const std::vector<detail::TypeTree>& caller_parameters() const { return caller_tree_.parts[0].parts; }
  const detail::TypeTree* caller_result() const;

  /// How the parameters differ, all together.
  const TypeDifferences& of_arguments() const { return of_arguments_; }
  const TypeDifferences& of_result() const { return of_result_; }
  bool keeps_arguments() const;
  bool keeps_result() const { return !result_ || result_->is_identity(); }

  // These two require that their half has no conflict. They fail as TypeMapping::convert() does.
  [[nodiscard]] Result<std::vector<Bytes>> arguments(std::span<const std::string_view> given,
                                                     UnknownFields* unknown = nullptr) const;
  [[nodiscard]] Result<Bytes> result(std::string_view returned) const;

 private:
  void compare_parameters(const MappingRules& rules);
  void compare_parameter_names(std::size_t position, const MappingRules& rules);
  void compare_results(MappingRules rules);

  const std::string caller_;
  const std::string function_;
  std::string caller_without_result_;
  detail::TypeTree caller_tree_;
  detail::TypeTree program_tree_;
  std::vector<TypeMapping> parameters_;
  std::optional<TypeMapping> result_;
  TypeDifferences of_arguments_;
  TypeDifferences of_result_;
};

/// Keeps the mappings that were needed lately, because a comparison takes longer than most calls. Thread: any.
class CallMappings {
 public:
  CallMappings(detail::NameEdits renames, bool is_between_members)
      : renames_(std::move(renames)), is_between_members_(is_between_members) {}

  std::shared_ptr<const CallMapping> between(const TypeSignature& caller, const TypeSignature& program,
                                             const std::string& function,
                                             MappingRules::Flow flow = MappingRules::Flow::argument) const;

 private:
  /// Clients choose the signatures, so the cache is emptied when their texts exceed this.
  static constexpr std::size_t bytes_max = std::size_t{256} << 10;
  using Key = std::tuple<std::uint64_t, std::uint64_t, MappingRules::Flow, std::string>;

  const detail::NameEdits renames_;
  const bool is_between_members_;
  mutable std::mutex mutex_;  ///< guards the rest
  mutable std::map<Key, std::shared_ptr<const CallMapping>, std::less<>> known_;
  mutable std::size_t bytes_ = 0;
};

}  // namespace flotilla::encoding
