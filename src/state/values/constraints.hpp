// The unique indexes, checks and references that members declare, as they record them when they start
// (FORMAT.md#constraint-notes). A command can thus tell which of them the stored schema does not enforce yet.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {

/// The notes are stored as the shape of a command that no program can register.
inline constexpr std::string_view constraint_notes_label = "constraint notes@2";

/// The fields are in the log, in this order.
struct Constraint {
  std::string written;      ///< the table whose writes can break it
  bool by_removal = false;  ///< only a removal from that table can; otherwise, only a stored row
  std::string table;        ///< the table that declares it
  std::string origin;       ///< the name of that table in model::was(), if any
  std::string name;
  bool is_index = false;                        ///< otherwise it is a rule
  std::optional<std::string> predecessor = {};  ///< the reference that does its work until the keys have moved

  friend bool operator==(const Constraint&, const Constraint&) = default;
};

void add_constraint_notes(Shapes& shapes, const detail::Declarations& program);

/// The constraints that any of some members declares. Thread: that of its owner.
class DeclaredConstraints {
 public:
  struct Declared {
    Constraint constraint;
    std::size_t lacking = 0;      ///< how many members do not declare it
    std::size_t not_holding = 0;  ///< how many lack it, or ran a release 1.x without asking to hold back writes
  };

  DeclaredConstraints() = default;
  explicit DeclaredConstraints(const std::vector<const Shapes*>& members);

  /// Returns those that a write to this table can break.
  std::span<const Declared> of(std::string_view table) const;

 private:
  std::map<std::string, std::vector<Declared>, std::less<>> by_table_;
};

}  // namespace flotilla::state
