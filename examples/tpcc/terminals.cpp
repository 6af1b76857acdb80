#include "terminals.hpp"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <variant>

#include <flotilla/model.hpp>
#include "tables.hpp"

namespace tpcc {
namespace {

using flotilla::Errc;
using flotilla::Error;
using flotilla::Result;

class Terminals {
 public:
  Terminals(flotilla::DB& db, const Program& program) : db_(db), program_(program) {}

  /// Waits until fewer than `limit` transactions run. Returns false after an error.
  bool wait_for_room(int limit) {
    std::unique_lock lock(mutex_);
    ended_.wait(lock, [&] { return running_ < limit; });
    return !error_;
  }
  void begin(const Input& input) {
    {
      const std::lock_guard lock(mutex_);
      ++running_;
    }
    std::visit([this](const auto& in) { this->run(in); }, input);
  }
  Result<Tally> finish() {
    wait_for_room(1);
    if (error_) return flotilla::fail(*error_);
    return tally_;
  }

 private:
  void run(const NewOrderIn& in) { call(new_order(in)); }
  void run(const PaymentIn& in) { call(payment(in)); }
  void run(const DeliveryIn& in) { call(delivery(in)); }
  void run(const Who& in) { end(read(program_.order_status, in)); }
  void run(const StockLevelIn& in) { end(read(program_.stock_level, in)); }

  template <class Out>
  void call(const flotilla::CallOf<Out>& what) {
    // The last member of a cluster waits for this timeout before it can end.
    db_.command(what, [this](const Result<Out>& result) { end(result); }, {.timeout = std::chrono::seconds(3)});
  }
  template <class Out, class In>
  Result<Out> read(Out (*query)(flotilla::model::Reader, const In&), const In& in) try {
    const flotilla::ReadResult txn = db_.read();
    if (!txn) return flotilla::fail(txn.error());
    return query(*txn, in);
  } catch (const flotilla::model::Rejected& rejected) {
    return flotilla::fail(rejected.error());
  }

  template <class Out>
  void end(const Result<Out>& result) {
    const std::lock_guard lock(mutex_);
    if (result) {
      tally_.add(*result);
    } else if (const auto bad = flotilla::model::error_as<BadItem>(result.error())) {
      tally_.add(*bad);
    } else if (is_outage(result.error())) {
      ++tally_.unanswered;
    } else if (!error_) {
      error_ = result.error();
    }
    --running_;
    ended_.notify_one();
  }

  flotilla::DB& db_;
  const Program& program_;
  std::mutex mutex_;  ///< for the rest, which completions change
  std::condition_variable ended_;
  int running_ = 0;
  Tally tally_;
  std::optional<Error> error_;
};

}  // namespace

std::vector<flotilla::CallOf<void>> loading_calls(const Scale& scale) {
  std::vector<flotilla::CallOf<void>> calls;
  for (Id w = 1; w <= scale.warehouses; ++w) {
    for (Id first = 1; first <= scale.items; first += goods_per_command) calls.push_back(load_goods(w, first));
    for (Id d = 1; d <= district_count; ++d) calls.push_back(load_district(w, d));
  }
  return calls;
}

Result<Scale> load(flotilla::DB& db, const Scale& wanted) {
  if (const auto txn = db.read()) {
    const auto stored = Tables::scale(*txn).get(0);
    if (stored && Tables::districts(*txn).contains({stored->warehouses, district_count})) return *stored;
  }
  Result<Scale> scale = db.call_until_known(choose_scale(wanted));
  if (!scale) return scale;
  for (const auto& call : loading_calls(*scale)) {
    if (const Result<void> loaded = db.call_until_known(call); !loaded) return flotilla::fail(loaded.error());
  }
  return scale;
}

bool is_outage(const Error& error) {
  return error == Errc::no_leader || error == Errc::timeout || error == Errc::outcome_unknown;
}

Result<Tally> run_terminals(flotilla::DB& db, const Program& program, const Scale& scale, Random& random, int in_flight,
                            const GoesOn& goes_on) {
  Terminals terminals(db, program);
  for (std::int64_t begun = 0; terminals.wait_for_room(in_flight) && goes_on(begun); ++begun)
    terminals.begin(next_input(random, scale));
  return terminals.finish();
}

}  // namespace tpcc
