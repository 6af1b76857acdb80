// The part of CONFIG GET and CONFIG SET that concerns the whole cluster: see settings.hpp.
#include "redis/session.hpp"

namespace flotilla::redis {

/// Returns the settings of the cluster and those of this member. Without a leader, the former may be out of date.
asio::awaitable<std::map<std::string, std::string>> Session::all_settings() {
  if (db_.leader()) static_cast<void>(co_await async_barrier(db_, asio::use_awaitable));
  std::map<std::string, std::string> all;
  if (const ReadResult txn = db_.read()) all = Settings(txn->table(meta_table)).all();
  all.merge(server_->settings());
  co_return all;
}

/// Stores those settings of CONFIG SET that belong to the cluster. If it returns false, it has refused the command.
asio::awaitable<bool> Session::share_settings(const Words& words) {
  flotilla::Call change(Settings::command);
  for (std::size_t i = 2; i + 1 < words.size(); i += 2) {
    if (!Settings::has(words[i])) continue;
    change.args.emplace_back(words[i]);
    change.args.emplace_back(words[i + 1]);
  }
  if (change.args.empty()) co_return true;
  const Result<Bytes> changed = co_await async_command(db_, change, asio::use_awaitable);
  if (!changed) refuse(text_of(changed.error()));
  co_return changed.has_value();
}

}  // namespace flotilla::redis
