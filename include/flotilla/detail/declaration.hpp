// The tables and the queries of a program without their C++ types, as the library sees them. Applications must not use this.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/detail/closure.hpp"
#include "flotilla/detail/type_info.hpp"
#include "flotilla/model/needs.hpp"
#include "flotilla/types.hpp"

namespace flotilla::detail {

/// FNV-1a, with a zero byte after the text.
constexpr std::uint64_t hash_of_name(std::string_view name, std::uint64_t hash = 0xcbf29ce484222325) {
  for (const char byte : name) hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  return hash * 0x100000001b3;
}

/// The three bytes with which the rows of a layout begin, as a number; 0 for rows without a layout. No value in the
/// MessagePack format begins with 0xc1.
constexpr std::uint32_t tag_of_layout(std::string_view name) {
  return name.empty() ? 0 : 0xc10000 | static_cast<std::uint32_t>(hash_of_name(name) >> 48);
}
constexpr std::size_t tag_bytes = 3;
/// Removes the tag from a row, and returns it.
inline std::uint32_t take_tag(std::string_view& row) {
  if (row.size() < tag_bytes || row[0] != '\xc1') return 0;
  const std::uint32_t tag = 0xc10000 | static_cast<unsigned char>(row[1]) << 8 | static_cast<unsigned char>(row[2]);
  row.remove_prefix(tag_bytes);
  return tag;
}
inline Bytes with_tag(std::uint32_t tag, Bytes row) {
  if (tag != 0) row.insert(0, {'\xc1', static_cast<char>(tag >> 8), static_cast<char>(tag)});
  return row;
}

/// What a conversion throws if down(up(row)) is another row.
class LostInLayout : public std::runtime_error {
 public:
  explicit LostInLayout(std::string_view layout);
};

/// What model::was() throws if converting a key and converting it back gives another key.
class LostInKey : public std::runtime_error {
 public:
  LostInKey();
};

/// One way to store the rows of a table.
struct FormatDeclaration {
  std::string layout;  ///< the name of the step that makes it; empty for the first format that the table ever had
  std::string row_type;
  /// Converts a row of the previous format. Neither has its tag. Empty for the first format that the program declares.
  std::function<Bytes(std::string_view row)> convert;
  bool is_lossy = false;
  std::string row_meaning = {};                          ///< `row_type` with notes; see meaning_text()
  std::function<bool(std::string_view row)> loses = {};  ///< whether `convert` discards something of this row
  bool is_edit = false;                                  ///< it comes from model/edits.hpp
  /// Converts a row of this format to the previous one, which may discard something. Empty if `convert` is.
  std::function<Bytes(std::string_view row)> revert = {};
  /// Decodes a row of this format, and encodes it as the program would. Throws if it is not of the declared type.
  std::function<Bytes(std::string_view row)> canonical = {};
};

/// The field that one part of an index or a total reads unchanged.
struct FieldAt {
  int position = -1;  ///< among the fields of the row or the key; -1 if the part computes its value
  bool is_of_key = false;
  int folded_position = -1;  ///< of the field, if the part only folds its case
};

/// Receives the keys of one row in the indexes and rules of its table. Each index and rule is offered in the order of its
/// declaration, and adds its keys if it is wanted.
class KeySink {
 public:
  virtual bool wants_index(std::string_view name) = 0;
  virtual bool wants_rule(std::string_view name) = 0;
  virtual void add(Bytes&& key) = 0;

 protected:
  ~KeySink() = default;
};

/// The keys of one row, by the positions of its table's indexes and rules.
struct RowKeys {
  std::vector<std::vector<Bytes>> of_indexes;
  std::vector<std::vector<Bytes>> of_rules;
};

struct IndexDeclaration {
  std::string name;
  std::string key_type;
  bool is_unique = false;
  bool has_one_per_row = false;  ///< each row has exactly one key in the index
  bool is_dropped = false;
  /// Appends the keys that a stored pair has in the index. Empty if the index is only named to be dropped.
  std::function<void(std::string_view key, std::string_view row, std::vector<Bytes>& keys)> add_keys;
  bool is_log_structured = false;
  std::string key_meaning = {};
  std::vector<FieldAt> fields = {};  ///< one for each part
  bool is_sparse = false;
};

// These enumerators are stored by their numbers.
enum class RuleKind : std::uint8_t { reference, check, total };
enum class ReferencePlace : std::uint8_t { anywhere, key_start, whole_key };

struct RuleDeclaration {
  std::string name;
  RuleKind kind = RuleKind::check;
  bool is_dropped = false;
  /// Appends the rule keys of a stored pair, which are all that the rule needs to know about it. Those of a reference are keys as the
  /// target stores them. A check has an empty rule key if it is violated. Those of a total are a group followed by its amounts.
  std::function<void(std::string_view key, std::string_view row, std::vector<Bytes>& rule_keys)> add_rule_keys = {};
  std::string key_type = {};  ///< of the target or the groups; empty if there are none
  // Of a reference:
  std::string target = {};
  bool cascades = false;
  bool has_index = false;  ///< the table has an index with the name of this rule
  ReferencePlace place = ReferencePlace::anywhere;
  std::function<Bytes(std::string_view rule_key)> prefix_of = {};  ///< encodes the key as if further parts followed
  // Of a total:
  std::string key_meaning = {};
  std::vector<FieldAt> fields = {};
  std::vector<FieldAt> sums = {};
  std::vector<std::string> sum_meanings = {};

  void set_target(std::string_view table, const TypeInfo& key, bool does_cascade, Bytes (*as_prefix)(std::string_view));
};

/// The origin of a table: the old table that model::was() names, whose rows a migration moves to the new one.
struct OriginDeclaration {
  std::string name;
  std::string key_type;
  std::string key_meaning;
  /// Converts a stored key, and throws if it would not convert back. Empty if the keys stay as they are.
  std::function<Bytes(std::string_view key)> new_key;
  bool keeps_order = false;  ///< the converted keys sort like the old ones
  /// The reverse of `new_key`. Returns nullopt if no old key stands for this one.
  std::function<std::optional<Bytes>(std::string_view key)> old_key = {};
};

/// What model::renamed and model::replaced are.
struct NameEdit {
  std::string_view from;
  std::string_view to;
  bool keeps_values = true;

  constexpr NameEdit flotilla_declaration() const { return *this; }
  void add_to(Commands& commands) const;
};
/// Maps an old and a new name to NameEdit::keeps_values.
using NameEdits = std::map<std::pair<std::string, std::string>, bool>;

/// An index as a template describes it.
struct TypedIndex {
  std::string_view name;
  const TypeInfo* key;
  bool is_unique;
  bool has_one_per_row;
  bool is_dropped;
  bool is_log_structured;
  bool is_only_named;  ///< to be dropped
  bool is_sparse;
};

/// Its functions are not inline, because a program would have to compile them in every source that uses a table.
struct TableDeclaration {
  using AddKeys = std::function<void(std::string_view key, std::string_view row, KeySink& keys)>;

  explicit TableDeclaration(std::string_view table = {}, bool is_to_drop = false);
  TableDeclaration(std::string_view table, const TypeInfo& key);
  TableDeclaration(const TableDeclaration& other);
  TableDeclaration(TableDeclaration&& other) noexcept;
  TableDeclaration& operator=(const TableDeclaration& other);
  TableDeclaration& operator=(TableDeclaration&& other) noexcept;
  ~TableDeclaration();

  FormatDeclaration& add_format(std::string_view layout, const TypeInfo& row, Bytes (*canonical)(std::string_view row));
  /// Must precede the first index or rule. `add_keys` gets the object of `table`, and a stored pair.
  void compute_keys_with(void (*add_keys)(const void* table, std::string_view key, std::string_view row, KeySink& keys),
                         Closure table);
  void add_index(const TypedIndex& index, std::initializer_list<FieldAt> fields);
  RuleDeclaration& add_rule(std::string_view rule, RuleKind kind, bool is_to_drop);
  void add_name_edit(const NameEdit& edit);
  void add_to(Commands& commands) &&;

  std::string name;
  std::string key_type;
  std::vector<FormatDeclaration> formats;  ///< the oldest first; empty if the table is only named to be dropped
  std::vector<IndexDeclaration> indexes;
  bool is_dropped = false;
  std::string key_meaning = {};
  std::optional<OriginDeclaration> was = {};
  /// A table with `was` is also registered under its old name. In that second declaration, this field has the new name.
  std::string moves_to = {};
  std::vector<RuleDeclaration> rules = {};
  /// Decodes a stored pair once, and appends its keys to all lists, which must exist.
  std::function<void(std::string_view key, std::string_view row, RowKeys& keys)> add_all_keys = {};
  /// Only from a table file, whose parts are data and not code: what each index, rule and edit computes, such as the positions of
  /// its fields. The key is the name of a layout in which the text holds, and the name of the part.
  std::map<std::pair<std::string, std::string>, std::string> definitions = {};
  bool is_from_file = false;  ///< errors then advise edits of that file
  NameEdits name_edits = {};

 private:
  AddKeys add_keys_;
};

/// Converts a stored row up or down to the format with this tag. Throws if the program cannot.
Bytes converted_row(const TableDeclaration& table, std::string_view row, std::uint32_t tag);

struct SequenceDeclaration {
  std::string_view name;
  bool is_dropped = false;

  void add_to(Commands& commands) const;
};

struct QueryDeclaration {
  model::QueryFn run;
  std::optional<CommandTypes> types;
};

/// All that a Commands object holds besides its commands.
struct Declarations {
  std::map<std::string, std::shared_ptr<const TableDeclaration>, std::less<>> tables;
  std::map<std::string, bool, std::less<>> sequences;                                       ///< whether each is dropped
  std::map<std::string, std::map<unsigned, std::vector<model::Needs>>, std::less<>> needs;  ///< by command and version
  std::map<std::string, std::shared_ptr<const QueryDeclaration>, std::less<>> queries;
  /// The standard commands, unless the program has replaced them. A token may call them on the tables that it may write.
  std::set<std::string, std::less<>> table_commands;
  std::map<std::string, Bytes, std::less<>> issuers;  ///< the encoded model::Rights of each
  std::set<std::string, std::less<>> writable;        ///< the tables that transactions may write
  NameEdits name_edits;                               ///< in the parameters of commands
  bool has_tokens = false;
  bool has_consumers = false;
  std::string wrong;  ///< describes the first invalid registration; empty if there is none

  /// Whether the program has anything that the stored schema records.
  bool has_schema() const { return !tables.empty() || !sequences.empty(); }

  static const Declarations& of(const Commands& commands);
  static Declarations& to_change(Commands& commands);
};

}  // namespace flotilla::detail
