// The files of the console, and what it must know about its caller.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "flotilla/detail/host.hpp"
#include "http/exchange/exchange.hpp"
#include "http/page/page.hpp"
#include "http/page/page_text.hpp"

namespace flotilla::http {
namespace {

Reply console_file(std::string_view name) {
  const auto* const file = std::ranges::find(page_files, name, &PageFile::name);
  if (file == std::end(page_files)) return make_reply(Error(Errc::not_found, "the console has no such file"));
  const std::string_view type = name.ends_with(".js") ? "javascript" : name.substr(name.rfind('.') + 1);
  Reply reply = make_reply(beast::status::ok, fmt::format("text/{}; charset=utf-8", type), std::string(file->text));
  reply.set("Content-Security-Policy",
            "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src data:; "
            "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
  // A page that has opened the console must not be able to navigate the console's window later.
  reply.set("Cross-Origin-Opener-Policy", "same-origin");
  return reply;
}

Reply console_caller(const Exchange& exchange, const ReadTxn& txn) {
  using Kind = model::Permission::Kind;
  const auto may = [&](const model::Permission& wanted) { return exchange.caller.check(txn, wanted).has_value(); };
  const Status status = exchange.db.status();
  const bool may_monitor = may({Kind::monitor});
  std::vector<std::string> suspended;
  for (const Status::SuspendedCommand& one : status.suspended_commands) {
    if (!may({Kind::command, one.command}) ||
        (!may_monitor && !one.caller.empty() && one.caller != exchange.caller.name()))
      continue;
    suspended.push_back(fmt::format(R"({{"command":{},"caller":{}}})", json(one.command), json(one.caller)));
  }
  return make_reply(
      beast::status::ok, "application/json",
      fmt::format(
          R"({{"name":{},"sql":{},"request_memory_ms":{},"heartbeat_ms":{},"member":{},"is_ready":{},"suspended":[{}]}})",
          json(exchange.caller.name()), may({Kind::query, detail::sql_query}),
          detail::Host(exchange.db).request_memory().count(), exchange.options.heartbeat.count(),
          may_monitor ? json(own_address(status)) : "null", status.not_ready.empty(), fmt::join(suspended, ",")));
}

}  // namespace

asio::awaitable<void> answer_page(Exchange& exchange) {
  return exchange.send(console_file(exchange.target.has_rest ? exchange.target.rest : "page.html"));
}

asio::awaitable<void> answer_page_caller(Exchange& exchange) {
  Result<ReadTxn> txn = exchange.read();
  return exchange.send(read_reply(exchange, txn, console_caller));
}

}  // namespace flotilla::http
