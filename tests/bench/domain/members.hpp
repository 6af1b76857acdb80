// The members that a worker runs, and a closed loop of calls to them.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <future>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <flotilla/flotilla.hpp>

#include "worker.hpp"

namespace flotilla::bench {

template <class T>
void must(const Result<T>& result) {
  if (!result) throw std::runtime_error(result.error().message());
}

/// The settings are those of set_option(). With a `cluster`, this process runs a member at each of its addresses.
class Members {
 public:
  Members(const Setup& setup, const Commands& commands) {
    Options options;
    options.command_timeout = std::chrono::minutes(2);
    for (const auto& [name, value] : setup.settings) must(set_option(options, name, value));
    for (std::size_t i = 0; i < std::max<std::size_t>(options.cluster.size(), 1); ++i) {
      options.data_dir = std::to_string(i);
      if (!options.cluster.empty()) options.listen = options.cluster[i];
      all_.push_back(DB::open(options, commands).value());
    }
  }

  std::vector<DB>& all() { return all_; }
  DB& leader() {
    must(all_.front().barrier().get());
    const auto leads = std::ranges::find_if(all_, [](const DB& db) { return db.status().role == Role::leader; });
    return leads == all_.end() ? all_.front() : *leads;
  }
  void settle() {
    std::vector<std::future<Result<void>>> checkpoints;
    for (DB& db : all_) {
      must(db.barrier().get());
      checkpoints.push_back(db.checkpoint());
    }
    for (auto& checkpoint : checkpoints) must(checkpoint.get());
  }

 private:
  std::vector<DB> all_;
};

/// Has one call in flight, whose completion must call next().
struct LoopCaller {
  Turn& turn;
  const std::function<void(LoopCaller&)>& call;
  Random random;
  std::string argument = {};
  std::promise<void> ended = {};

  void next() { turn.take() ? call(*this) : std::promise(std::move(ended)).set_value(); }
};

inline void run_closed_loop(Turn& turn, const std::function<void(LoopCaller&)>& call) {
  std::deque<LoopCaller> callers;
  std::vector<std::future<void>> ends;
  for (Random seeds(turn.seed); callers.size() < turn.in_flight;) {
    callers.push_back({turn, call, Random(seeds.next())});
    ends.push_back(callers.back().ended.get_future());
    callers.back().next();
  }
  for (std::future<void>& end : ends) end.get();
}

}  // namespace flotilla::bench
