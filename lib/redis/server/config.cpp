// CONFIG. Some settings belong to the whole cluster (settings.hpp), and the others to this member (member_settings.hpp).
#include <algorithm>

#include "flotilla/detail/host.hpp"
#include "redis/resp/text.hpp"
#include "redis/server/handlers.hpp"

namespace flotilla::redis {
namespace {

std::map<std::string, std::string> matching(std::map<std::string, std::string> all,
                                            std::span<const std::string_view> patterns) {
  Matcher matcher;
  std::erase_if(all, [&](const auto& setting) {
    return std::none_of(patterns.begin(), patterns.end(),
                        [&](std::string_view pattern) { return matcher.matches(pattern, setting.first, true); });
  });
  return all;
}

void write_settings(const Server& server, std::span<const std::string_view> patterns, bool of_cluster, Writer& out) {
  std::map<std::string, std::string> all;
  if (of_cluster) {
    const ReadResult txn = detail::Host(server.db).read();
    if (!txn) refuse(text_of(txn.error()));
    all = Settings(txn->table(meta_table)).all();
    require_intact(*txn);
  }
  all.merge(server.settings.all());
  all = matching(std::move(all), patterns);
  out.map(all.size());
  for (const auto& [name, value] : all) {
    out.bulk(name);
    out.bulk(value);
  }
}

Words settings_of_cluster(std::span<const std::string_view> pairs) {
  Words shared;
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    if (Settings::has(pairs[i])) shared.insert(shared.end(), {pairs[i], pairs[i + 1]});
  }
  return shared;
}

}  // namespace

asio::awaitable<void> handlers::config(Session& session, const Words& words) {
  const std::span<const std::string_view> rest = std::span(words).subspan(2);
  if (is(words[1], "GET")) {
    // Monitoring tools ask for everything, and must get an answer during an outage too.
    const bool is_survey = rest.size() == 1 && rest[0] == "*" && !session.server->db.leader();
    const bool of_cluster = !is_survey && !matching(Settings().all(), rest).empty();
    if (of_cluster) co_await see_all_writes(*session.server, session.connection.executor());
    Writer out;
    write_settings(*session.server, rest, of_cluster, out);
    co_return session.connection.append(out);
  }
  if (is(words[1], "RESETSTAT")) session.server->counts.reset();
  if (is(words[1], "SET")) {
    const MemberSettings::Values own = session.server->settings.check(rest);
    const Words shared = settings_of_cluster(rest);
    if (!shared.empty()) {
      co_await session.sign_in.confirm_rights(words);
      co_await run_or_refuse(session.server->db, Settings::command, shared);
    }
    session.server->settings.set(own);
  }
  session.connection.status("OK");
}

}  // namespace flotilla::redis
