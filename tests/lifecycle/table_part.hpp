// A part of the program that is one table. It writes rows, and compares the table and its indexes with the model.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/model/transactions.hpp"
#include "lifecycle/model.hpp"
#include "lifecycle/world.hpp"

namespace flotilla::lifecycle {

struct Question {
  std::optional<Facts> like = {};  ///< only the rows with the same key in the index
  bool is_backward = false;
  std::size_t count = 1000;
  Bytes cursor = {};
};

struct Page {
  Listing rows;
  Bytes next;
};

/// A way to read a table: by its keys, or through an index.
struct Order {
  std::string table;
  std::string index;
  Rank rank = unranked;
  bool is_unique = false;
  bool is_dropped = false;
  std::function<Page(const ReadTxn&, const Question&)> read;

  std::string name() const { return index.empty() ? table : table + "." + index; }
  Result<Page> ask(const ReadTxn& txn, const Question& question) const;
};

/// A table without its C++ types; see code_of() in typed.hpp. All is empty in a program that lacks the table.
struct TableCode {
  std::function<void(Commands&)> declare;
  std::function<void(WriteTxn&, Id, const Facts&)> put;
  std::function<bool(WriteTxn&, Id)> remove;
  std::function<std::optional<Facts>(const ReadTxn&, Id)> get;
  /// Runs a SQL statement that has the columns of the table.
  std::function<Result<Page>(const ReadTxn&, const std::string&)> select;
  std::vector<Order> orders;  ///< the first is that of the keys
  /// Lets a transaction write or remove a row.
  std::function<void(model::Transaction&, Id, const std::optional<Facts>&)> stage = {};
};

/// What an edit has to do with the data.
struct Effect {
  void (*discard)(Facts&) = nullptr;  ///< what its lossy layout is meant to do
  Facts witness = {};                 ///< a row that is written first, because only data can reveal the edit
};

class TablePart : public Feature {
 public:
  TablePart();

  void add_to(Commands& commands, std::size_t version) const override;
  void check(World& world, std::size_t member) override;
  void before_edit(World& world, std::size_t version) override;
  bool repair(World& world, const Error& error) override;
  void migrated() override;

  /// Draws a row that all programs of the present rollout understand.
  bool is_empty_table() const override { return meant.empty(); }
  virtual Facts draw_row(World& world, Id id) const = 0;
  const TableCode& code_on(std::size_t member) const { return codes_[rollout.installed[member]]; }
  /// Throws unless the member's answer is right, or is refused with a true cause. `from` is what the cursor stands for.
  /// Returns the place of the next page.
  std::optional<Place> judge(World& world, std::size_t member, const Order& order, const Question& question,
                             const Result<Page>& answer, const std::optional<Place>& from = {}) const;

  // For features that write the table in other ways:
  static Id draw_id(World& world);
  virtual bool is_writable(std::size_t member) const { return code_on(member).put != nullptr; }
  Model rows_seen_by(std::size_t version) const { return as_seen_by(version, meant); }
  /// Changes the model after this version has written or removed a row.
  void note_write(std::size_t version, Id id, const std::optional<Facts>& row);
  std::optional<Id> true_duplicate(const Error& error, Model rows) const;

 protected:
  void add(Edit edit, TableCode code, Effect effect = {});
  /// Whether the pending edit is a true cause of this error. A removal has no `rows`.
  virtual bool excuses_write(const Error& error, const Model& rows) const;
  virtual bool excuses_read(const Order& order, const Result<Page>& answer) const;
  Result<Bytes> put(World& world, std::size_t member, const Model& rows);
  void remove(World& world, Id id);
  bool has_row_with(const std::string& fact, const std::string& value) const;

  Model meant;

 private:
  void write(World& world, Id first, Id count);
  std::vector<const Order*> common_unique_indexes() const;
  /// Throws if a row has got a key that another one has, whether or not the step of that index has run.
  void require_free_keys(const Model& before) const;
  Model as_seen_by(std::size_t version, Model rows) const;

  std::vector<TableCode> codes_;
  std::vector<Effect> effects_;
};

/// Returns nullptr if the story has no table.
TablePart* any_table(World& world);

}  // namespace flotilla::lifecycle
