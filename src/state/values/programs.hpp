// What members record about their programs when they start, and how these programs differ (FORMAT.md#program-notes).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "commands/signatures.hpp"
#include "encoding/meaning.hpp"
#include "flotilla/command.hpp"
#include "flotilla/detail/declaration.hpp"
#include "state/values/constraints.hpp"
#include "state/values/payload.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

/// Begins the name of a lossy layout that stands for the new types of an empty table (compatibility/retyping.hpp). No declared
/// layout has a zero byte in its name.
inline constexpr std::string_view retyping_prefix("new\0types ", 10);
/// The label of a shape that names the build which has verified a member's indexes and rules. No command has version 0.
inline constexpr std::string_view verified_label = "verified@0";
/// The label of a shape with the definitions of a table file's parts (compatibility/definitions.hpp).
inline constexpr std::string_view definitions_label = "definitions@0";

/// The label of a shape with the ProgramSignatures.
inline constexpr std::string_view signatures_label = "signatures@0";
void add_signatures(Shapes& shapes, const Commands& program);
/// The result is empty if the member has recorded none.
ProgramSignatures signatures_in(const Shapes& shapes);

/// How a program registers a feature. The fields are in the log, in this order.
struct FeatureNotes {
  bool has_old_branches = true;
  std::vector<model::Needs> needs = {};

  friend bool operator==(const FeatureNotes&, const FeatureNotes&) = default;
};
/// By the name of the feature.
using Features = std::map<std::string, FeatureNotes, std::less<>>;

/// What a member tells the others about its program. The fields are in the log, in this order.
struct ProgramNotes {
  std::string platform;     ///< describes the build, because some C++ types differ between platforms
  std::string fingerprint;  ///< equal for programs that declare the same tables
  Meanings meanings = {};
  std::map<std::string, std::string, std::less<>> parameters = {};  ///< of each typed command, as a tuple
  TableParts dropped = {};                                          ///< indexes that it declares as dropped
  TableParts retired = {};                                          ///< dropped indexes that it cannot maintain
  TableParts widening = {};                                         ///< layouts that make an integer wider
  TableParts losing = {};  ///< lossy layouts that were seen to discard data, at this start or an earlier one
  std::optional<detail::NameEdits> name_edits = {};  ///< which an older program needs, to go back to the old names
  std::optional<Features> features = {};

  /// Returns the notes that follow from the program alone. Program adds those that depend on the data.
  static ProgramNotes of(const Commands& commands);
  /// Returns nullopt if the member has recorded none, as with a program without types.
  static std::optional<ProgramNotes> in(const Shapes& shapes);
  void add_to(Shapes& shapes) const;
  bool has_layout(std::string_view table, std::string_view layout) const;
  /// Returns nullptr if the program lacks it.
  const FeatureNotes* feature(std::string_view name) const;

  friend bool operator==(const ProgramNotes&, const ProgramNotes&) = default;
};

/// Compares the parameters of a command in two programs. The result is empty unless both have the command. Use only its
/// texts, because its pointers dangle.
encoding::MeaningChange compare_parameters(const ProgramNotes& before, const ProgramNotes& now,
                                           std::string_view command);

/// Compares the programs of some members, usually the voters, with each other and with that of this member.
class Programs {
 public:
  /// Why two programs disagree about the arguments of a command.
  struct Dispute {
    std::string why;
    bool misreads = false;  ///< otherwise, each can only fail to decode what the other has written
    bool converts = false;  ///< they differ by added fields, so members convert the arguments of each call
  };

  Programs() = default;
  explicit Programs(const std::vector<const Shapes*>& members, std::shared_ptr<const ProgramNotes> own = {});

  const ProgramNotes& own() const { return *own_; }
  /// The distinct notes of the members that have recorded any.
  const std::vector<ProgramNotes>& known() const { return known_; }
  /// Whether there are members, and each has recorded notes.
  bool are_all_known() const { return are_all_known_; }
  /// The number of members.
  std::size_t size() const { return size_; }
  /// The build of each member that has recorded one.
  const std::vector<std::uint64_t>& builds() const { return builds_; }
  /// Whether all members have recorded notes, and none of them declares the same tables as this member.
  bool all_differ_from_own() const { return are_all_known_ && same_as_own_ == 0; }
  /// Whether some member declares other tables than this member.
  bool are_mixed() const { return same_as_own_ != known_.size() || has_differing_old_member_; }
  // These two consider only the members that have recorded notes.
  bool all_have_layout(std::string_view table, std::string_view layout) const;
  bool all_drop(std::string_view table, std::string_view index) const;
  /// Returns a layout that loses data of this table, if only some members have it. They would then write different rows.
  const std::string* disputed_layout(std::string_view table) const;
  /// The tables and layouts that widen a number, and that only some of the members with that table have.
  const TableParts& disputed_widths() const { return disputed_widths_; }
  /// The features that all members have. Each has the needs of all of them.
  const Features& common_features() const { return common_features_; }

  const DeclaredConstraints& constraints() const { return constraints_; }

  bool have_disputes() const { return !disputes_.empty() || !disputed_layouts_.empty(); }
  /// Returns nullptr unless two of the members disagree about the command.
  const Dispute* dispute(std::string_view command) const { return find(disputes_, command); }
  /// Returns nullptr unless this member disagrees with all that have recorded notes.
  const Dispute* own_dispute(std::string_view command) const { return find(own_disputes_, command); }

 private:
  using Disputes = std::map<std::string, Dispute, std::less<>>;
  static const Dispute* find(const Disputes& disputes, std::string_view command) {
    const auto at = disputes.find(command);
    return at == disputes.end() ? nullptr : &at->second;
  }
  void compare_members();
  void compare_pair(const ProgramNotes& one, const ProgramNotes& other);
  void compare_own();
  void collect_features();

  std::shared_ptr<const ProgramNotes> own_ = std::make_shared<const ProgramNotes>();
  std::vector<ProgramNotes> known_;
  std::vector<std::uint64_t> builds_;
  std::size_t size_ = 0;
  bool are_all_known_ = false;
  bool have_signatures_ = true;
  bool has_differing_old_member_ = false;  ///< a member without notes declares other tables
  std::size_t same_as_own_ = 0;            ///< how many of known_ declare the same tables as this member
  DeclaredConstraints constraints_;
  Disputes disputes_;
  Disputes own_disputes_;
  std::map<std::string, std::string, std::less<>> disputed_layouts_;
  TableParts disputed_widths_;
  Features common_features_;
};

}  // namespace flotilla::state
