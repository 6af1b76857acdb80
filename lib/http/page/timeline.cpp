#include "http/page/timeline.hpp"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "http/exchange/exchange.hpp"

namespace flotilla::http {
namespace {

using Kind = Metrics::Event::Kind;

constexpr std::size_t shown_events = 50;

struct Wording {
  std::string_view shape;  ///< see `shapes` in page.js
  std::string sentence;    ///< follows the member's address
  std::string_view mark;   ///< the same in the charts; empty if it has none there
};

/// A member that is cut off finds all others silent, so the sentence says who has missed an answer.
Wording wording_of(const Metrics::Event& event, const Address& reporter) {
  switch (event.kind) {
    case Kind::started:
      if (event.number <= 1) return {"other", "has started", {}};
      // A member forgets its earlier events, so only the number shows that it keeps crashing.
      return {"restart", fmt::format("has restarted (start {})", event.number), "restarted"};
    case Kind::leads: return {"leader", "leads now", "leads"};
    case Kind::leaderless: return {"silence", "knows no leader", "without leader"};
    case Kind::silent: return {"silence", "does not answer " + reporter, "silent"};
    case Kind::answers: return {"other", "answers again", {}};
    case Kind::joined: return {"member", "has joined", "joins"};
    case Kind::removed: return {"member", "was removed", "removed"};
    case Kind::snapshot: return {"snapshot", "has received all data", "snapshot"};
  }
  return {"other", "has an event of a newer release", {}};
}

}  // namespace

void Timeline::take(const Address& reporter, const std::vector<Metrics::Event>& events, std::int64_t now_ms) {
  std::vector<Dated>& known = by_reporter_[reporter];
  known.clear();
  for (auto event = events.rbegin(); event != events.rend(); ++event)
    known.push_back({now_ms - event->age.count(), reporter, *event});
}

std::vector<Timeline::Dated> Timeline::merged() const {
  std::vector<Dated> all;
  for (const auto& [reporter, events] : by_reporter_) all.insert(all.end(), events.begin(), events.end());
  std::ranges::stable_sort(all, {}, &Dated::time_ms);

  std::set<std::uint64_t> terms;  // each member reports each election that it learns of
  std::vector<Dated> kept;
  for (Dated& one : all) {
    if (one.event.kind != Kind::leads || terms.insert(one.event.number).second) kept.push_back(std::move(one));
  }
  return kept;
}

std::string Timeline::to_json() const {
  const std::vector<Dated> all = merged();
  std::vector<std::string> objects;
  for (auto one = all.rbegin(); one != all.rend() && objects.size() < shown_events; ++one) {
    const auto [shape, sentence, mark] = wording_of(one->event, one->reporter);
    const Address& member = one->event.member;
    objects.push_back(fmt::format(R"({{"time_ms":{},"kind":{},"text":{},"mark":{}}})", one->time_ms, json(shape),
                                  json(fmt::format("{} {}.", member, sentence)),
                                  mark.empty() ? "null" : json(fmt::format("{} {}", member, mark))));
  }
  return fmt::format("[{}]", fmt::join(objects, ","));
}

}  // namespace flotilla::http
