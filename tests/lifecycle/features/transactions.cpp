// A transaction reads a table or an index, and writes a row. It commits at once, or after other writes, upgrades and steps.
#include "flotilla/model.hpp"
#include "lifecycle/table_part.hpp"

namespace flotilla::lifecycle::transactions {

class Transactions final : public Feature {
 public:
  Transactions() {
    verbs = {{"open", 6, [this](World& world) { begin(world); }},
             {"commit", 6, [this](World& world) { commit(world); }},
             {"run", 3, [this](World& world) { begin(world), commit(world); }}};
    expected = {"transactions committed", "transactions committed during a release", "conflicts in rows",
                "conflicts in the schema"};
  }

  void finish(World& world) override { commit(world); }

 private:
  /// An attempt that waits for its commit.
  struct Open {
    TablePart* table = nullptr;
    Rollout rollout;
    std::size_t version = 0;
    Order order = {};
    Question question = {};
    Listing seen = {};
    Model rows_then = {};
    Id id = 0;
    std::optional<Facts> row = {};
    detail::Commit call = {};
  };

  void begin(World& world) {
    open_.reset();
    TablePart* const table = any_table(world);
    const std::size_t member = world.any_running();
    if (table == nullptr || !table->code_on(member).stage || !table->is_writable(member)) return;
    const TableCode& code = table->code_on(member);
    Open open{table, table->rollout, table->rollout.installed[member], code.orders[world.draw(code.orders.size())]};
    open.rows_then = table->rows_seen_by(open.version);
    open.id = TablePart::draw_id(world);
    if (world.draw(4) > 0) open.row = table->draw_row(world, open.id);
    if (!open.order.index.empty()) open.question.like = open.row;
    world.say(fmt::format("a transaction on member {} reads {}, and writes row {} {}", member, open.order.name(),
                          open.id, open.row ? text_of(*open.row) : "away"));

    const ReadTxn snapshot = world.read(member);
    const Commands program = world.commands_of(world.program_of(member));
    detail::Attempt attempt(snapshot, {detail::Declarations::of(program), 1 << 20});
    model::Transaction txn(attempt);
    Result<Page> page;
    const Result<void> ran = attempt.run([&] {
      page = open.order.ask(txn.snapshot(), open.question);
      if (page) code.stage(txn, open.id, open.row);
      return Bytes();
    });
    if (!ran) throw Violation("a transaction is refused without a true cause", ran.error().message());
    table->judge(world, member, open.order, open.question, page);
    if (!attempt.ending()) return excuse(world, open, attempt.ending().error());
    if (!page) return;
    open.seen = page->rows;
    open.call = attempt.commit("lifecycle", "");
    open_ = std::move(open);
  }

  void commit(World& world) {
    if (!open_) return;
    const Open open = *std::exchange(open_, std::nullopt);
    const std::size_t member = world.any_running();
    world.say(fmt::format("member {} commits the transaction", member));
    const Result<Bytes> result = world.call(member, open.call.command, open.call.args);
    const Model rows = open.table->rows_seen_by(open.version);
    if (!result) return judge_failure(world, open, rows, result.error());
    std::vector<Place> places = places_of(rows, open.order.rank);
    if (open.question.like)
      std::erase_if(places, [&](const Place& place) { return place.first != open.order.rank(*open.question.like); });
    if (const std::string wrong = difference(open.seen, rows, places); !wrong.empty())
      throw Violation("a transaction commits although its read is out of date", open.order.name() + " had " + wrong);
    open.table->note_write(open.version, open.id, open.row);
    world.count(open.table->rollout.is_pending() ? "transactions committed during a release"
                                                 : "transactions committed");
  }

  static bool meets_release(const Open& open) {
    const Rollout& now = open.table->rollout;
    return open.rollout.is_pending() || now.is_pending() || now.base != open.rollout.base;
  }

  static void judge_failure(World& world, const Open& open, const Model& rows, const Error& error) {
    const auto conflict = model::error_as<detail::Conflict>(error);
    if (!conflict) return excuse(world, open, error);
    // The model does not know of all steps, such as the rebuild of an index.
    const bool is_of_schema = says(conflict->what, {"the schema of"});
    if (!is_of_schema && rows == open.rows_then && !meets_release(open))
      throw Violation("a transaction conflicts although nothing has changed", error.message());
    world.count(is_of_schema ? "conflicts in the schema" : "conflicts in rows");
  }

  static void excuse(World& world, const Open& open, const Error& error) {
    const bool is_early = meets_release(open) && (is_not_ready(error) || error == Errc::unknown_command);
    if (!is_early && !(open.row && open.table->true_duplicate(error, {{open.id, *open.row}})))
      throw Violation("a transaction is refused without a true cause", error.message());
    // As after a command that came too early, the former program could not repeat this refusal.
    if (is_early && !open.table->rollout.is_mixed())
      open.table->rollout.has_early_write = open.table->rollout.is_pending();
    world.count(is_early ? "transactions refused during a release" : "duplicates refused");
  }

  std::optional<Open> open_;
};

const Registered<Transactions> registered("transactions");

}  // namespace flotilla::lifecycle::transactions
