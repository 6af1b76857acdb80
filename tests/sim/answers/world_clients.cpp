// Calls, their retries, reads and subscriptions.
#include <utility>

#include <fmt/format.h>

#include "world.hpp"

namespace flotilla::sim::answers {

using namespace std::chrono_literals;

void World::act_as_client() {
  if (is_recovering_) return;
  // Some calls come so close together that they share a batch.
  later(scheduler_.chance(0.4) ? scheduler_.between(0ms, 1ms) : scheduler_.between(1ms, 200ms),
        [this] { act_as_client(); });
  Host& host = any();
  if (!host.running()) return;
  if (scheduler_.chance(0.3)) return read(host);
  send(host, {.call = draw_call(), .is_named = scheduler_.chance(0.6)});
}

Call World::draw_call() {
  Call call{.id = ++calls_};
  if (!scheduler_.chance(mistake_rate_)) return call;
  call.mistake = mistakes_[scheduler_.below(mistakes_.size())];
  // Each crashing call costs the cluster seconds, so at the high rate it would do nothing else.
  if (call.mistake >= Mistake::crashes_all && !scheduler_.chance(0.03 / mistake_rate_)) return {.id = call.id};
  call.victims =
      call.mistake == Mistake::slow_some || call.mistake == Mistake::crashes_some || call.mistake == Mistake::hangs_some
          ? scheduler_.below(256)
          : scheduler_.below(builds);
  return call;
}

void World::send(Host& host, const Request& request) {
  const std::vector<std::string> arguments = request.call.arguments();
  const std::vector<std::string_view> views(arguments.begin(), arguments.end());
  const std::string id = request.is_named ? fmt::format("request {}", request.call.id) : "";
  if (request.call.mistake != Mistake::none) {
    tell(fmt::format("call {} {}: {} {}", request.call.id, where(host),
                     mistake_names.at(static_cast<std::size_t>(request.call.mistake)), request.call.victims));
    lose_leader_soon();
  }
  Completion done([this, &host, request](const Result<Bytes>& result) { answered(host, request, result); });
  host.machine->member().command(command_name, views, member::Done(std::move(done)), {.timeout = 5s, .request_id = id});
  // A client cannot tell a slow member from a dead one, so it repeats calls whatever became of them.
  if (!request.is_named || !scheduler_.chance(request.call.mistake == Mistake::none ? 0.2 : 0.7)) return;
  later(scheduler_.between(0ms, scheduler_.chance(0.5) ? Duration(5ms) : Duration(3s)), [this, request] {
    Host& other = any();
    if (!other.running() || is_recovering_) return;
    count("retries");
    send(other, request);
  });
}

void World::answered(const Host& host, const Request& request, const Result<Bytes>& result) {
  if (result) count("successful calls");
  broken(checker_.answered(request.call.id, result, where(host)));
}

/// A read after a barrier sees all that any caller has seen. One without sees at least what was read at this address before.
void World::read(Host& host) {
  read_locally(host, host.seen);
  const auto reached = [this, &host, at_least = checker_.longest()](const Result<Index>& index) {
    if (index) read_locally(host, std::min(at_least, checker_.longest()));
  };
  host.machine->member().barrier(reached, {.timeout = 5s});
}

void World::read_locally(Host& host, std::uint64_t at_least) {
  const auto txn = host.machine->member().read();
  count(txn ? "reads" : "refused reads");
  if (!txn) return;
  const Link seen = last_link(*txn);
  host.seen = seen.length;
  broken(checker_.read(seen, at_least, "to a read " + where(host)));
}

void World::subscribe(Host& host) {
  host.subscription =
      host.machine->member().subscribe({.table = std::string(links_table)}, [this, &host](const News& news) {
        broken(checker_.published({news.position.index, news.position.digest}, "of a subscriber " + where(host)));
        for (const Event& event : news.events) {
          count("events");
          broken(checker_.read(Link::of(event.value), 0, "to a subscriber " + where(host)));
        }
      });
}

}  // namespace flotilla::sim::answers
