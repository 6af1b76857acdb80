// SQL must show what the model has, through each table and index, and whichever path its planner takes.
#include "flotilla/sql.hpp"

#include "lifecycle/table_part.hpp"

namespace flotilla::lifecycle::statements {

class Statements final : public Feature {
 public:
  Statements() {
    expected = {"statements compared", "statements during a release", "statements planned with an index"};
  }

  void check(World& world, std::size_t member) override {
    const TablePart* const table = world.draw(3) == 0 ? any_table(world) : nullptr;
    if (table == nullptr) return;
    const TableCode& code = table->code_on(member);
    const ReadTxn txn = world.read(member);
    for (const Order& order : code.orders) {
      const Question question{.is_backward = order.index.empty() && world.draw(2) == 0};
      const Result<Page> page = code.select(
          txn, order.index.empty()
                   ? fmt::format("SELECT * FROM [{}] ORDER BY key {}", order.table, question.is_backward ? "DESC" : "")
                   : fmt::format("SELECT t.* FROM [{}] i CROSS JOIN [{}] t USING (key)", order.name(), order.table));
      table->judge(world, member, order, question, page);
      world.count(table->rollout.is_pending() ? "statements during a release" : "statements compared");
      if (page && order.index.empty())
        compare_with_scan(world, txn, order.table), compare_shortcuts(world, txn, order.table);
    }
  }

 private:
  /// These statements are rewritten so that they need no scan. A join with one row prevents that.
  static void compare_shortcuts(World& world, const ReadTxn& txn, const std::string& table) {
    const std::string column = world.one_of(
        sql::select<std::string>(txn, "SELECT name FROM flotilla_columns WHERE table_name = ?", table).value());
    for (const std::string& result : {std::string("count(*)"), "min([" + column + "])", "max([" + column + "])"}) {
      const std::string text = fmt::format("SELECT {} FROM [{}]", result, table);
      if (sql::run(txn, text).value() != sql::run(txn, text + ", (SELECT 1)").value())
        throw Violation("a statement differs from a scan", text);
    }
  }

  /// A `+` before a column hides it from the planner.
  static void compare_with_scan(World& world, const ReadTxn& txn, const std::string& table) {
    const auto columns =
        sql::select<std::string>(txn, "SELECT name FROM flotilla_columns WHERE table_name = ?", table).value();
    const std::string column = world.one_of(columns);
    const std::string sign = world.one_of({"=", "<="});
    const auto text = [&](std::string_view plus) {
      return fmt::format(
          "SELECT * FROM [{0}] WHERE {1}[{2}] {3} (SELECT max({1}[{2}]) FROM [{0}]) ORDER BY {1}[{2}], {1}key", table,
          plus, column, sign);
    };
    const auto planned = sql::run(txn, text(""));
    if (!planned || *planned != sql::run(txn, text("+")).value())
      throw Violation("a statement differs from a scan",
                      text("") + ": " + (planned ? sql::to_json(*planned) : planned.error().message()));
    if (says(sql::to_json(sql::run(txn, "EXPLAIN QUERY PLAN " + text("")).value()), {"by index"}))
      world.count("statements planned with an index");
  }
};

const Registered<Statements> registered("sql");

}  // namespace flotilla::lifecycle::statements
