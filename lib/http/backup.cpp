// GET /backup: a copy of the database, which `flotilla restore` accepts.
#include <cstdint>

#include "http/exchange.hpp"

namespace flotilla::http {

asio::awaitable<void> answer_backup(Exchange& exchange) {
  if (!exchange.is(beast::verb::get)) co_return co_await exchange.refuse_method("GET");
  {  // A member that was cut off long ago would make an old backup without a warning.
    const Result<ReadTxn> current = co_await open_read(exchange, "consistency");
    if (!current) co_return co_await exchange.send(current.error());
  }
  auto making = exchange.db.backup();
  Result<Backup> backup = co_await result_of(exchange, std::move(making));
  if (!backup) co_return co_await exchange.send(backup.error());
  co_await exchange.begin_stream("application/octet-stream");
  for (std::uint64_t sent = 0; sent < backup->size();) {
    auto part = backup->read(sent, 4 * piece_bytes);
    if (!part) co_return exchange.client.close();  // so the client sees that the end is missing
    sent += part->size();
    co_await exchange.write(std::move(*part));
  }
  backup = fail(Errc::closed, "");  // the client may ask again as soon as it sees the end
  co_await exchange.end_stream();
}

}  // namespace flotilla::http
