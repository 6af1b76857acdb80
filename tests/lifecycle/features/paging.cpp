// A client keeps the cursor of a page while rows, programs and the schema change. Sometimes it mixes up its cursors.
#include "lifecycle/table_part.hpp"

namespace flotilla::lifecycle::paging {

class Paging final : public Feature {
 public:
  Paging() {
    verbs = {{"next", 6, [this](World& world) { next(world); }},
             {"mix_up", 2, [this](World& world) { mix_up(world); }}};
    expected = {"pages continued", "foreign cursors refused"};
  }

 private:
  void next(World& world) {
    if (!place_) table_ = any_table(world);
    if (table_ == nullptr) return;
    const std::size_t member = world.any_running();
    const std::vector<Order>& orders = table_->code_on(member).orders;
    if (orders.empty()) return;
    auto order = std::ranges::find(orders, order_.index, &Order::index);
    if (!place_ || order == orders.end()) {
      place_.reset();
      order = orders.begin() + static_cast<std::ptrdiff_t>(world.draw(orders.size()));
      question_ = {.is_backward = world.draw(2) == 0, .count = 1 + world.draw(2)};
    }
    world.say(fmt::format("member {} reads the {} page of {}", member, place_ ? "next" : "first", order->name()));
    const Result<Page> page = order->ask(world.read(member), question_);
    if (place_ && is_refused(page) && (order->table != order_.table || was_moving_)) return place_.reset();
    if (place_ && page) world.count("pages continued");
    place_ = table_->judge(world, member, *order, question_, page, place_);
    if (page) question_.cursor = page->next;
    order_ = *order;
    was_moving_ = table_->rollout.is_pending() && order->table != table_->name;
  }

  void mix_up(World& world) const {
    // Only a marked cursor can be recognised. Tables with text keys, and those without a stored schema, give mere keys.
    if (!place_ || (order_.index.empty() && !says(question_.cursor, {"\xc1pg"}))) return;
    const std::size_t member = world.any_running();
    const TablePart* const table = any_table(world);
    for (const Order& order : table->code_on(member).orders) {
      Question question = question_;
      if (table == table_ && order.index == order_.index) question.is_backward = !question.is_backward;
      const ReadTxn txn = world.read(member);
      if (!order.ask(txn, {.count = 1})) continue;
      if (!is_refused(order.ask(txn, question))) {
        throw Violation("a foreign cursor is accepted",
                        fmt::format("{} takes a cursor of {}{}", order.name(), order_.name(),
                                    question.is_backward == question_.is_backward ? "" : " for the other direction"));
      }
      world.count("foreign cursors refused");
    }
  }

  static bool is_refused(const Result<Page>& page) { return !page && page.error() == Errc::invalid_argument; }

  const TablePart* table_ = nullptr;
  Order order_;
  Question question_;
  std::optional<Place> place_;  ///< what the cursor stands for
  bool was_moving_ = false;     ///< the cursor may belong to the table that model::was() names
};

const Registered<Paging> registered("pages");

}  // namespace flotilla::lifecycle::paging
