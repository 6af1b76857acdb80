// GET /backup: a copy of the database, which `flotilla restore` accepts.
#include <atomic>
#include <cstdint>
#include <memory>

#include "flotilla/detail/host.hpp"
#include "http/exchange/exchange.hpp"

namespace flotilla::http {
namespace {

/// What the thread of the connection and the job know about the client.
struct Presence {
  std::atomic<bool> is_silent = false;  ///< it has closed the connection, or only its own direction
  std::atomic<bool> has_gone = false;
};

/// Discards what the client still sends, to notice its end.
void watch_presence(Stream& stream, const std::shared_ptr<Presence>& presence) {
  stream.async_read(piece_bytes, [&stream, weak = std::weak_ptr(presence)](const Result<Bytes>& bytes) {
    const auto watched = weak.lock();
    if (!watched || watched->has_gone) return;  // the request has ended, and `stream` may be gone too
    if (bytes && !bytes->empty()) return watch_presence(stream, watched);
    watched->is_silent = true;
    watched->has_gone = !bytes;
  });
}

std::future<Result<Backup>> begin_backup(DB& db, const std::shared_ptr<Presence>& presence) {
  const auto promise = std::make_shared<std::promise<Result<Backup>>>();
  auto future = promise->get_future();
  detail::Host(db).make_backup_to_send([promise](Result<Backup> made) { promise->set_value(std::move(made)); },
                                       [presence] { return presence->has_gone.load(); });
  return future;
}

/// Cancels the backup if the client goes, if its token is revoked, or if this coroutine is destroyed.
asio::awaitable<Result<Backup>> wait_for_backup(Exchange& exchange) {
  const auto presence = std::make_shared<Presence>();
  const std::shared_ptr<void> cancel_at_end(nullptr, [presence](void*) { presence->has_gone = true; });
  exchange.keep_alive = false;
  watch_presence(exchange.client.stream(), presence);
  std::future<Result<Backup>> making = begin_backup(exchange.db, presence);
  asio::steady_timer pause(exchange.client.get_executor());
  // Only a write shows whether a silent client still reads. These begin late enough that a small backup needs none.
  unsigned silent_rounds = 0;
  for (unsigned next_probe = 5; making.wait_for(std::chrono::seconds(0)) != std::future_status::ready;) {
    if (const Result<void> allowed = exchange.check_right(); !allowed) co_return fail(allowed.error());
    if (presence->is_silent && ++silent_rounds == next_probe) {
      next_probe *= 2;
      co_await exchange.probe();
    }
    pause.expires_after(std::chrono::milliseconds(10));
    co_await pause.async_wait(use_awaitable);
  }
  co_return making.get();
}

struct Download {
  Result<Backup> backup;
  std::uint64_t sent = 0;
  Result<Bytes> part = Bytes();
};

}  // namespace

asio::awaitable<void> answer_backup(Exchange& exchange) {
  {  // A member that was cut off long ago would make an old backup without a warning.
    const Result<ReadTxn> current = co_await open_read(exchange, "consistency");
    if (!current) co_return co_await exchange.send(current.error());
  }
  Result<Backup> backup = co_await wait_for_backup(exchange);
  if (!backup) co_return co_await exchange.send(backup.error());
  const auto download = std::make_shared<Download>(Download{std::move(backup)});
  const std::function<void()> read_part = [download] {
    download->part = download->backup->read(download->sent, 4 * piece_bytes);
  };
  co_await exchange.begin_stream("application/octet-stream", download->backup->size());
  while (download->sent < download->backup->size()) {
    const Result<void> read = co_await async_long_read(exchange.db, read_part);
    if (!read || !download->part) co_return exchange.client.close();  // so the client sees that the end is missing
    download->sent += download->part->size();
    co_await exchange.write(std::move(*download->part));
  }
  co_await exchange.end_stream();
}

}  // namespace flotilla::http
