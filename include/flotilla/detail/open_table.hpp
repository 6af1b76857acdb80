// The part of a declared table's reads and writes that needs no C++ types. Applications must not use this.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"

namespace flotilla::state {
struct KnownTable;   // src/state/values/stored_schema.hpp
class RuleEnforcer;  // src/schema/tables/rule_writes.hpp
}  // namespace flotilla::state

namespace flotilla::detail {

std::uint64_t hash_of_types(TypeList types);

/// Refers to the declaration through which a table is opened, without its C++ type.
struct Opener {
  std::string_view name;
  std::uint64_t fingerprint;                           ///< differs if the types or the names differ
  const void* declared;                                ///< the DeclaredTable, to be passed to `describe`
  TableDeclaration (*describe)(const void* declared);  ///< nullptr for the registered declaration
  std::string_view was = {};                           ///< the name in model::was()
};

/// The keys that one row has in the indexes of its table, each with the position of the index in the stored schema.
using IndexKeys = std::vector<std::pair<std::size_t, Bytes>>;
/// They include its rule keys, whose positions begin here.
inline constexpr std::size_t first_rule_position = std::size_t{1} << 20;
/// This position stands for the rule keys of a row that cannot be read.
inline constexpr std::size_t unknown_rule_keys_position = SIZE_MAX;

/// The selection to which a page belongs.
struct Listing {
  std::string_view index;  ///< empty for the order of the table's own keys
  const Range& range;
  std::string_view prefix;  ///< with which all of its keys begin
};

/// A table in one transaction, with what the stored schema says about it.
class OpenTable {
 public:
  /// `rows` is the table of that name. Throws if the declaration does not fit the stored schema.
  OpenTable(const Table& rows, const Opener& opener);

  const Table& rows() const noexcept { return rows_; }
  std::string_view name() const noexcept { return name_; }
  /// Whether this is still the table that model::was() names.
  bool is_origin() const noexcept { return is_origin_; }
  /// These two throw model::NotReady, for a key or a selection that the old keys cannot express.
  [[noreturn]] void refuse_key() const;
  [[noreturn]] void refuse_bound() const;
  /// Whether the stored schema has this table, which DB::migrate() records there.
  bool is_recorded() const noexcept { return known_ != nullptr; }
  /// The tag of the format in which rows are written now; nullopt: the oldest format of the program.
  std::optional<std::uint32_t> tag() const noexcept { return is_recorded() ? std::optional(tag_) : std::nullopt; }

  bool is_ready(std::string_view index) const;
  /// Returns the table that holds an index. Throws model::NotReady unless is_ready().
  Table index(std::string_view name) const;
  /// Returns the row to which a pair of an index points.
  KeyValue row_of_entry(const KeyValue& entry, bool is_unique) const;
  static std::string_view key_of_entry(const KeyValue& entry, bool is_unique);
  /// These two convert between a key of a selection and PageOf::next.
  Bytes cursor_of(std::string_view key, const Listing& listing) const;
  Bytes key_of_cursor(std::string_view cursor, const Listing& listing) const;

  /// Whether the step of this rule is complete.
  bool has_rule(std::string_view name) const;
  /// Returns the table of a total. Throws model::NotReady unless has_rule().
  Table groups(std::string_view total) const;
  /// Decodes a value of that table into the count and the sums. Throws if a sum exceeds 64 bits.
  void read_total(std::string_view total, std::string_view value, std::span<std::int64_t> numbers) const;

  // ---- only in a command

  /// Whether the table has a rule, or is the target of one.
  bool has_rules() const noexcept { return has_rules_; }
  /// Like maintained(), for the keys of a rule.
  std::optional<std::size_t> enforced(std::string_view rule, std::string_view key) const;
  /// Whether a write needs IndexKeys.
  bool has_indexes() const noexcept { return has_indexes_; }
  /// Returns the position of an index if a write of this row must maintain it.
  std::optional<std::size_t> maintained(std::string_view index, std::string_view key) const;
  /// Finds the index keys of a row that cannot be read, by scanning all indexes. Call it in the `catch` block for the failed read.
  IndexKeys search_keys(std::string_view key) const;
  /// Stores or removes a row. If it throws Rejected, nothing has changed. Returns false if there was no row to remove.
  bool write(std::string_view key, std::optional<std::string_view> row, IndexKeys before, IndexKeys after) const;
  void clear() const;
  /// Returns a number that changes with each write of the command.
  std::uint64_t writes() const;
  /// Call this for each row that a command puts, even if its bytes stay the same. It throws model::NotReady while only some voters have
  /// a wider number in these rows, because the others may have cut it off.
  void require_agreed_widths() const {
    if (disputed_width_ != nullptr) refuse_disputed_width();
  }
  /// Call this before storing a `row` with values that the stored layout would discard. It throws, unless some voters store just that.
  /// `kept` is that row as it would be read back.
  void report_loss(std::string_view key, std::string_view row, std::string_view kept) const;
  /// Takes the next number of a sequence that is above `highest`. An empty `sequence` stands for the table's own. Throws if the number
  /// would exceed `largest`.
  std::int64_t take_id(std::string_view sequence, std::int64_t highest, std::int64_t largest) const;

 private:
  friend class state::RuleEnforcer;
  const state::KnownTable& known() const;
  bool is_found_wrong(bool is_rule, std::string_view name) const;
  [[noreturn]] void refuse_disputed_width() const;
  void lacks_entry(std::size_t index, std::string_view key) const;

  Table rows_;
  std::string_view name_;
  const state::KnownTable* known_ = nullptr;     ///< lives as long as the transaction
  const std::string* disputed_width_ = nullptr;  ///< the layout that only some voters have
  std::uint32_t tag_ = 0;
  bool has_indexes_ = false;
  bool is_origin_ = false;
  bool has_rules_ = false;
};

/// Collects the keys that the row at `key` has in the indexes and rules that are in force for it.
class KeysInForce final : public KeySink {
 public:
  KeysInForce(const OpenTable& table, std::string_view key, IndexKeys& keys, std::size_t parts);

  bool wants_index(std::string_view name) override;
  bool wants_rule(std::string_view name) override;
  void add(Bytes&& key) override;

 private:
  bool collects_for(std::optional<std::size_t> position);

  const OpenTable& table_;
  std::string_view key_;
  IndexKeys& keys_;
  std::size_t position_ = 0;
};

/// Maps a key that is one text to its bytes in a recorded table. LMDB allows no empty key, so the empty text is stored as the
/// byte 0. The text "\0" therefore cannot be stored, and this throws for it.
Bytes stored_text_key(Bytes key);
/// Call this in a `catch` block. It returns the message of the exception. It rethrows std::bad_alloc and StopMember, because those
/// are problems of this member and not of the row.
std::string text_of_exception();
/// Throws an error that names the row. Call it in the `catch` block for the exception that is the cause.
[[noreturn]] void throw_unreadable(std::string_view table, std::string_view key_type, std::string_view key);

}  // namespace flotilla::detail
