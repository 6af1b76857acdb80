// Converts encoded values between two declarations of a type that different programs have. Fields are matched by their names.
//
// The constructor compares the types once (type_mapping.cpp), and convert() follows what it has found (mapped_values.cpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/detail/type_tree.hpp"
#include "flotilla/error.hpp"

namespace flotilla::encoding {

/// A field that a caller does not know, with the default that it has got instead.
struct UnknownField {
  std::string name;
  Bytes initial;

  friend bool operator==(const UnknownField&, const UnknownField&) = default;
};
using UnknownFields = std::vector<UnknownField>;

struct MappingRules {
  enum class Flow : std::uint8_t {
    argument,  ///< from a caller. A field that the target lacks must have its default, because the caller relies on it
    result,    ///< to a caller, who does without the fields that it lacks
    padding,   ///< within one type, from a value that may end before its last fields
  };

  Flow flow = Flow::argument;
  const detail::NameEdits* renames = nullptr;  ///< only read by the constructor
  /// Members accept what their starts have accepted: a new name in an old position, a moved field, or a unit for a plain number.
  bool is_between_members = false;
};

/// How two types differ. Each text is a clause for a message, which describes the change from the caller's type to the program's.
struct TypeDifferences {
  std::optional<std::string> conflict;   ///< no value can be converted
  std::optional<std::string> narrowing;  ///< some values cannot be converted
  /// The target has a field that the source lacks, and that is not optional.
  std::optional<std::string> required_addition;
  bool adds_fields = false;
  bool lacks_default = false;  ///< of such a field
  bool has_moves = false;
  bool has_new_names = false;
  /// The fields that both types have are in the same positions, and the bytes of their values stay the same.
  bool keeps_positions = true;
};

class TypeMapping {
 public:
  /// The trees must outlive the mapping. `whole` names the values, as in "the result of the command 'stat'".
  TypeMapping(const detail::TypeTree& from, const detail::TypeTree& to, std::string whole, const MappingRules& rules);

  const TypeDifferences& differences() const { return differences_; }
  /// Whether convert() returns each value as it is.
  bool is_identity() const { return is_identity_; }

  /// Returns the bytes that a program with the target type would have written. `unknown` gets the fields that have got their defaults.
  /// Error: invalid_argument, whose message is a clause that names the field. Requires: there is no conflict.
  [[nodiscard]] Result<Bytes> convert(std::string_view value, UnknownFields* unknown = nullptr) const;

 private:
  /// A field of the source that the target lacks.
  struct Dropped {
    std::size_t position;
    std::string path;
    std::optional<Bytes> initial;
  };
  /// One pair of corresponding types, without the optionals and units around them.
  struct Node {
    const detail::TypeTree* from = nullptr;  ///< nullptr for a field that only the target has
    const detail::TypeTree* to = nullptr;
    std::string path = {};
    bool is_optional = false;                     ///< the target is
    bool is_plain = true;                         ///< its bytes can be copied without a look at them
    std::vector<Node> parts = {};                 ///< one for each part of the target
    std::set<std::int64_t> unknown_numbers = {};  ///< enumerators that the target lacks
    std::vector<Dropped> dropped = {};
    // Of a field:
    std::size_t source = 0;  ///< its position in the source
    std::optional<Bytes> initial = {};
  };
  class Planner;
  class Converter;

  std::string place(const std::string& path) const;

  std::string whole_;
  MappingRules::Flow flow_;
  TypeDifferences differences_;
  bool is_identity_ = true;
  Node root_;
};

}  // namespace flotilla::encoding
