// Finds out whether two types give the same meaning to the same bytes (state/FORMAT.md#meanings).
//
// A meaning is a type text with notes on what its numbers stand for. For example, `u8{0=open;1=paid}` and `u8{0=paid;1=open}` are the
// same stored type, so every row still decodes after such a change. But each order would change its state, so this is a conflict.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/detail/type_tree.hpp"

namespace flotilla::encoding {

/// How a type has changed. Its texts are clauses for messages, and its pointers lead into the compared trees.
struct MeaningChange {
  /// Maps an enumerator or alternative of the earlier type, given by its node and its number, to a clause that describes its change.
  using Numbers = std::map<std::pair<const detail::TypeTree*, std::int64_t>, std::string>;

  std::optional<std::string> conflict;  ///< the same bytes now mean something else
  std::optional<std::string> reshaped;  ///< the same value now has other bytes
  /// A plain integer has become a decimal, or the reverse. That is right only if it counted the smallest units.
  std::optional<std::string> rescaled;
  /// A new name in an old position. The types cannot show whether the meaning has changed too.
  struct NewName {
    std::string what;  ///< such as "the field phone in the rows of users"
    std::string from;
    std::string to;
    const detail::TypeTree* parent = nullptr;  ///< the structure, enumeration or variant of the earlier type
    std::optional<std::int64_t> number = {};   ///< absent for a field
  };
  std::vector<NewName> new_names;
  /// Names that have another number now. Each is also a conflict, except for a last enumerator such as `count`, which moves whenever one is appended.
  Numbers moved;
  Numbers removed;  ///< enumerators whose numbers have no name any more
  /// Integers of the earlier type, each with the narrower one that takes its place.
  std::map<const detail::TypeTree*, const detail::TypeTree*> narrowed;
};

/// Whether a name such as `count`, `ROLE_MAX` or `kNumRoles` says that its enumerator only counts the others.
bool is_counter(std::string_view name);
/// Types of one family have the same bytes for the values that both can hold.
std::string_view family_of(const detail::TypeTree& type);
/// Describes what the numbers of a type count. The result is empty for a plain number, which may stand for anything.
std::string unit_of(const detail::TypeTree& type);
/// Whether one rename, or a chain of them, leads from one name to the other.
bool leads_to(const detail::NameEdits& edits, const std::string& from, const std::string& to);

/// `whole` names the values, as in "the rows of users".
MeaningChange compare_meanings(const detail::TypeTree& before, const detail::TypeTree& now, std::string_view whole);

/// Visits each integer of an encoded value, and the position of each alternative, with its node in `type`. It stops where the
/// value is not of that type. A number above INT64_MAX is passed as INT64_MAX.
void each_number(const detail::TypeTree& type, std::string_view value,
                 const std::function<void(const detail::TypeTree&, std::int64_t)>& visit);

/// Whether each string of an encoded value is UTF-8, unless it is a model::Blob. It stops as each_number() does.
bool has_only_utf8(const detail::TypeTree& type, std::string_view value);

/// Returns the text of a type with its notes. It is the reverse of TypeTree::parse(), but leaves out the type's own `field`.
std::string meaning_of(const detail::TypeTree& type);
/// Returns the text of a type without its notes.
std::string without_notes(std::string_view meaning);

}  // namespace flotilla::encoding
