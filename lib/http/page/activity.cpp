// What the console's views Calls and Timers show. Each list of Timers has pages, and a parameter with the id after which its page begins.
#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "encoding/error_text.hpp"
#include "flotilla/detail/background_lists.hpp"
#include "flotilla/detail/failed_timer.hpp"
#include "flotilla/detail/hex.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/json.hpp"
#include "http/exchange/exchange.hpp"

namespace flotilla::http {
namespace {

constexpr std::size_t page_items = 100;
constexpr std::uint64_t counted_timers_max = 100'000;
constexpr std::size_t shown_argument_bytes = 64U << 10;
constexpr std::size_t read_argument_bytes = 4U << 20;  ///< of all waiting timers together

std::size_t argument_bytes(const ReadTxn::Timer& timer) {
  std::size_t bytes = 0;
  for (const Bytes& argument : timer.args) bytes += sizeof(std::uint32_t) + argument.size();
  return bytes;
}

/// Returns the fields of a JSON object. `arguments` is null if they are too large.
std::string timer_fields(const ReadTxn::Timer& timer, std::string_view parameters) {
  std::string arguments = "null";
  if (argument_bytes(timer) <= shown_argument_bytes) {
    std::vector<std::string> plain;
    for (const Bytes& argument : timer.args) plain.push_back(json(argument));
    arguments = fmt::format("[{}]", fmt::join(detail::typed_arguments(timer, parameters).value_or(plain), ","));
  }
  return fmt::format(R"("id":"{}","due_us":{},"command":{},"arguments":{})", detail::hex_of(timer.id),
                     timer.time.time_since_epoch().count(), json_text(timer.command), arguments);
}

std::string parameters_of(const DB& db, std::string_view command) {
  const auto known = std::ranges::find(db.commands(), command, &CommandInfo::name);
  if (known == db.commands().end() || !known->types) return {};
  return fmt::format("tuple({})", fmt::join(known->types->parameter_meanings, ","));
}

/// One page of a list.
struct ListPage {
  std::vector<std::string> objects;
  std::uint64_t total = 0;
  bool has_more = false;
  bool is_total_exact = true;

  std::string object() const {
    return fmt::format(R"({{"items":[{}],"total":{},"is_total_exact":{},"has_more":{}}})", fmt::join(objects, ","),
                       total, is_total_exact, has_more);
  }
};

ListPage waiting_timers(const DB& db, const ReadTxn& txn, std::string_view after) {
  ListPage page{.total = detail::count_timers(txn, counted_timers_max)};
  page.is_total_exact = page.total < counted_timers_max;
  std::size_t bytes = 0;
  auto next = txn.timers(1, after);
  for (; !next.empty() && page.objects.size() < page_items && bytes < read_argument_bytes;
       next = txn.timers(1, next[0].id)) {
    bytes += argument_bytes(next[0]);
    page.objects.push_back("{" + timer_fields(next[0], parameters_of(db, next[0].command)) + "}");
  }
  page.has_more = !next.empty();
  return page;
}

Result<ListPage> failed_timers(DB& db, const Bytes& after) {
  const auto answer = db.query(detail::failed_timers_query, {Bytes(), after});
  if (!answer) return fail(answer.error());
  detail::FailedTimerPage found;
  if (!decode_value(answer->value, found)) return fail(Errc::damaged, "the failed timers cannot be read");
  ListPage page{.has_more = found.timers.size() > page_items || !found.next.empty()};
  for (const Status::FailedTimers& timers : db.status().failed_timers) page.total += timers.count;
  for (const detail::FailedTimer& one : found.timers) {
    if (page.objects.size() == page_items) break;
    page.objects.push_back(fmt::format(R"({{{},"failed_us":{},"message":{}}})", timer_fields(one.timer, one.parameters),
                                       one.failed_at.time_since_epoch().count(),
                                       json_text(encoding::without_cut_character(one.message))));
  }
  return page;
}

std::string object_of(const Status::Job& job) {
  return fmt::format(R"({{"id":"{}","command":{},"rows_done":{},"timer":"{}","failure":{}}})", job.id,
                     json_text(job.command), job.rows_done, job.timer,
                     job.failure ? json_text(encoding::without_cut_character(*job.failure)) : "null");
}

std::string object_of(const detail::ListedLease& lease) {
  return fmt::format(R"({{"id":"{}","holder":{},"lifetime_us":{},"left_us":{}}})", lease.id, json_text(lease.holder),
                     lease.lifetime.count(), lease.left.count());
}

/// `found` has one item more than a page if another page follows.
template <class Item>
ListPage page_of(const detail::BackgroundPage<Item>& found) {
  ListPage page{.total = found.total, .has_more = found.items.size() > page_items};
  for (std::size_t at = 0; at < std::min(found.items.size(), page_items); ++at)
    page.objects.push_back(object_of(found.items[at]));
  return page;
}

std::optional<std::int64_t> id_in(const Target& target, std::string_view list) {
  const std::string text = target.value(list).value_or("0");
  std::int64_t id = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(id) : std::nullopt;
}

Reply console_timers(const Exchange& exchange, const ReadTxn& txn) {
  const auto waiting_after = detail::bytes_of_hex(exchange.target.value("waiting").value_or(""));
  const auto failed_after = detail::bytes_of_hex(exchange.target.value("failed").value_or(""));
  const auto jobs_after = id_in(exchange.target, "jobs");
  const auto leases_after = id_in(exchange.target, "leases");
  if (!waiting_after || !failed_after || !jobs_after || !leases_after)
    return make_reply(Error(Errc::invalid_argument, "a page must begin after an id of its list"));
  const Result<ListPage> failed = failed_timers(exchange.db, *failed_after);
  if (!failed) return make_reply(failed.error());
  return make_reply(beast::status::ok, "application/json",
                    fmt::format(R"({{"index":{},"waiting":{},"failed":{},"jobs":{},"leases":{}}})", txn.index().value,
                                waiting_timers(exchange.db, txn, *waiting_after).object(), failed->object(),
                                page_of(detail::list_jobs(txn, *jobs_after, page_items + 1)).object(),
                                page_of(detail::list_leases(txn, *leases_after, page_items + 1)).object()));
}

}  // namespace

asio::awaitable<void> answer_page_calls(Exchange& exchange) {
  return exchange.send(make_reply(beast::status::ok, "application/json", to_json(exchange.db.metrics())));
}

asio::awaitable<void> answer_page_timers(Exchange& exchange) {
  return read_and_send(exchange, console_timers, "consistency, failed, jobs, leases, waiting");
}

}  // namespace flotilla::http
