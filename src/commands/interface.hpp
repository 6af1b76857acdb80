// What a program offers to callers that were built with other types. It decides, before a call is logged, whether the call can be
// converted (docs/design.md#callers-with-other-types).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "commands/row_mapping.hpp"
#include "commands/signatures.hpp"
#include "encoding/call_mapping.hpp"

namespace flotilla {

/// The errors of its functions are invalid_argument with the cause other_types. Thread: any.
class Interface {
 public:
  using Calls = std::shared_ptr<const encoding::CallMapping>;
  using Rows = std::shared_ptr<const RowMapping>;

  explicit Interface(const Commands& program);
  Interface(const Interface&) = delete;
  Interface& operator=(const Interface&) = delete;

  /// Returns nullptr if the function is untyped or unknown.
  const TypeSignature* own(FunctionKind kind, std::string_view name) const;
  /// Returns the signature of any of the program's functions or tables that has this hash, or nullptr. It lives as long as this object.
  SharedSignature own_with(std::uint64_t hash) const;

  // These two return nullptr if there is nothing to convert, which includes a `caller` that is nullptr.
  [[nodiscard]] Result<Calls> calls_of(FunctionKind kind, std::string_view name, const TypeSignature* caller) const;
  [[nodiscard]] Result<Rows> rows_of(std::string_view table, const TypeSignature* caller) const;
  /// The same for the messages of a typed topic, which are its results. It also fails if the topic is not registered.
  [[nodiscard]] Result<Calls> messages_of(std::string_view topic, const TypeSignature* caller) const;

  /// Compares without judging. Requires: own() is not nullptr.
  Calls compare(FunctionKind kind, std::string_view name, const TypeSignature& caller) const;
  /// Returns a clause that says why no call can be made.
  static std::optional<std::string> conflict_in(FunctionKind kind, const encoding::CallMapping& calls);

  // These three convert one value, and make a whole message of an error.
  [[nodiscard]] static Result<std::vector<Bytes>> arguments(const encoding::CallMapping& calls,
                                                            std::span<const std::string_view> given);
  [[nodiscard]] static Result<Bytes> result(FunctionKind kind, const encoding::CallMapping& calls,
                                            std::string_view returned);
  [[nodiscard]] static Result<Bytes> row(const RowMapping& rows, std::string_view stored);

 private:
  struct Function {
    std::string words;
    TypeSignature signature;
  };
  struct Table {
    std::shared_ptr<const detail::TableDeclaration> declared;
    TypeSignature signature;
  };
  struct NameHash {
    using is_transparent = void;  // NOLINT(readability-identifier-naming)
    std::size_t operator()(std::string_view name) const noexcept { return std::hash<std::string_view>()(name); }
  };
  template <class T>
  using ByName = std::unordered_map<std::string, T, NameHash, std::equal_to<>>;

  const Function* find(FunctionKind kind, std::string_view name) const;

  ByName<Function> commands_;  ///< with the types of their newest versions
  ByName<Function> queries_;
  ByName<Table> tables_;
  std::unordered_map<std::uint64_t, const TypeSignature*> by_hash_;
  const encoding::CallMappings mappings_;
  mutable std::mutex mutex_;
  mutable std::map<std::pair<std::string, std::string>, Rows>
      row_mappings_;  ///< by table and signature; guarded by mutex_
};

/// Returns the names that the program has declared as changed, in its parameters and in its tables.
detail::NameEdits all_name_edits(const detail::Declarations& program);

}  // namespace flotilla
