// What clients ask of the declared tables, what became of it, and a model of the rows. It uses nothing of model.hpp.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "final_runs.hpp"
#include "flotilla/types.hpp"

namespace flotilla::sim {

/// A row in its second layout.
struct Item {
  std::vector<std::string> tags;
  std::uint64_t rank = 0;
  int group = 0;
  std::optional<int> code;  ///< unique, from some step on

  friend bool operator==(const Item&, const Item&) = default;
};
/// The rank that the layout gives to old rows, and that version 1 of the command writes.
constexpr std::uint64_t first_rank(int group) {
  return 1'000'000 + static_cast<std::uint64_t>(group);
}

struct Edit {
  enum class Kind : std::uint8_t {
    fill,  ///< gives both tables their first rows, but only once
    set,   ///< version 2 of the command makes the id of the edit the rank
    remove,
    note,  ///< changes a note if it exists
  };
  Kind kind = Kind::set;
  int key = 0;
  Item item = {};
};

struct Contents {
  std::map<int, Item> items;
  std::map<int, std::string> notes;

  /// Whether a row with another key has this code.
  bool is_taken(std::optional<int> code, int key) const;
};
inline constexpr int item_keys = 24;
Contents first_contents();

class Ledger {
 public:
  enum class Effect : std::uint8_t { done, nothing, duplicate, not_ready };
  /// What a command did and saw. It must be the same on every member, and in every replay.
  struct Run {
    std::uint64_t id = 0;
    unsigned version = 1;
    Effect effect = Effect::done;
    std::optional<bool> is_unique = {};  ///< whether the unique index was ready; only programs that have it can tell
  };

  Ledger(FinalRuns& runs, std::function<void(std::string)> broken) : final_runs_(runs), broken_(std::move(broken)) {}

  /// Returns the id of the edit.
  std::uint64_t ask(Edit edit, bool needs_version_2);
  const Edit& edit(std::uint64_t id) const { return asked_.at(id).edit; }
  void ran(Index index, const Run& run) {
    final_runs_.when_final([this, index, run] { count_run(index, run); });
  }
  /// The caller was told this effect. nullopt: that the edit will never run.
  void told(std::uint64_t id, std::optional<Effect> effect);
  /// A member starts without version 2, so the edits that have not run yet may use either.
  void allow_version_1();

  /// Returns the rows after this entry, and checks the effects up to it.
  Contents contents_at(Index index) const;
  bool is_filled() const { return is_filled_; }
  std::size_t edits() const { return asked_.size(); }
  std::size_t count(const std::function<bool(const Run&)>& counts) const;
  /// How many edits had to run in version 2, and did.
  std::size_t demanded() const;

 private:
  struct Asked {
    Edit edit;
    bool needs_version_2 = false;
    bool is_refused = false;
    Index index = {};
  };
  void count_run(Index index, const Run& run);
  void apply(const Run& run, Contents& contents) const;

  FinalRuns& final_runs_;
  std::function<void(std::string)> broken_;
  std::map<std::uint64_t, Asked> asked_;
  std::map<Index, Run> runs_;
  bool is_filled_ = false;
};

}  // namespace flotilla::sim
