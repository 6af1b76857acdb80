// A live query must show what a new call would. Simulated members have no DB, so this runs a query again for the same
// reasons as db::LiveQueries, and only for those.
#include "lifecycle/table_part.hpp"
#include "schema/declared/schema_access.hpp"
#include "state/txn/query_scope.hpp"

namespace flotilla::lifecycle::live_queries {

class Watch {
 public:
  Watch(World& world, std::size_t member, Order order, Question question)
      : member_(member),
        order_(std::move(order)),
        question_(std::move(question)),
        feed_(world.cluster().subscribe(member, {}, [this](const News& news) { hear(news); })) {}

  void check(World& world, const TablePart& table) {
    const auto deadline = world.cluster().now() + std::chrono::seconds(1);  // the feed may lag
    world.wait_until("a live query is current", [&] {
      const ReadTxn txn = world.read(member_);
      world.count(refresh(txn) ? "live queries run" : "live answers kept");
      const Result<Page> fresh = order_.ask(txn, question_);
      if (fresh ? shown_ && fresh->rows == shown_->rows && fresh->next == shown_->next : !shown_) return true;
      if (world.cluster().now() < deadline) return false;
      throw Violation("a live query is stale", fmt::format("a new query of {} gives {}", order_.name(),
                                                           fresh ? "other rows" : fresh.error().message()));
    });
    table.judge(world, member_, order_, question_, shown_);
  }

 private:
  bool refresh(const ReadTxn& txn) {
    const auto revision = state::schema_revision(txn);
    if (std::exchange(revision_, revision) == revision && touched_ <= index_ && !reads_.is_incomplete) return false;
    const auto never_over = [] { return std::optional<Error>(); };
    detail::QueryScope scope(txn, {}, never_over, true);
    shown_ = order_.ask(txn, question_);
    reads_ = scope.take_reads();
    index_ = txn.index();
    return true;
  }

  void hear(const News& news) {
    if (news.view != nullptr) touched_ = news.position.index;
    for (const Event& event : news.events) {
      for (const state::KeySpan& span : reads_.spans) {
        if (span.table == event.table && (event.operation == Write::Operation::clear || span.contains(event.key)))
          touched_ = event.index;
      }
    }
  }

  std::size_t member_;
  Order order_;
  Question question_;
  Result<Page> shown_;
  state::ReadSet reads_{.is_incomplete = true};
  Index index_;
  Index touched_;
  std::uint64_t revision_ = 0;
  Subscription feed_;
};

class LiveQueries final : public Feature {
 public:
  LiveQueries() {
    verbs = {{"watch", 3, [this](World& world) { watch(world); }}};
    expected = {"live queries run", "live answers kept"};
  }

  void check(World& world, std::size_t) override {
    if (table_ == nullptr || !world.cluster().is_running(member_)) return;
    if (std::exchange(start_, world.starts_of(member_)) != world.starts_of(member_)) {
      watches_.clear();
      for (const Order& order : table_->code_on(member_).orders) {
        const Question question = order.index.empty() ? Question{.count = 2} : Question{.like = like_};
        watches_.push_back(std::make_unique<Watch>(world, member_, order, question));
      }
    }
    for (const auto& one : watches_) one->check(world, *table_);
  }

 private:
  void watch(World& world) {
    table_ = any_table(world);
    if (table_ == nullptr) return;
    member_ = world.any_running();
    like_ = table_->draw_row(world, 40);
    start_.reset();
    world.say(fmt::format("a client of member {} watches {} for rows like {}", member_, table_->name, text_of(like_)));
  }

  const TablePart* table_ = nullptr;
  std::size_t member_ = 0;
  Facts like_;
  std::optional<std::uint64_t> start_;  ///< the client begins its queries again after each start of its member
  std::vector<std::unique_ptr<Watch>> watches_;
};

const Registered<LiveQueries> registered("live");

}  // namespace flotilla::lifecycle::live_queries
