// Calls of the commands that the application has registered in the database itself.
#include <algorithm>
#include "encoding/function_json.hpp"

#include "flotilla/detail/host.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/model/functions.hpp"
#include "redis/resp/text.hpp"
#include "redis/server/handlers.hpp"

namespace flotilla::redis {
namespace {

/// Writes the next value of a typed result as the reply of the same type.
bool write_value(ValueReader& in, Writer& out) {
  if (in.nothing()) return out.null(), true;
  if (bool value = false; in.boolean(value)) return out.boolean(value), true;
  if (std::int64_t value = 0; in.integer(value)) return out.integer(value), true;
  if (std::uint64_t value = 0; in.natural(value)) return out.big_number(std::to_string(value)), true;
  if (double value = 0; in.number(value)) return out.number(value), true;
  if (std::string_view value; in.text(value)) return out.bulk(value), true;
  std::size_t size = 0;
  const bool is_list = in.list(size);
  if (!is_list && !in.map(size)) return false;
  is_list ? out.array(size) : out.map(size);
  for (std::size_t left = is_list ? size : 2 * size; left > 0; --left) {
    if (!write_value(in, out)) return false;
  }
  in.leave();
  return true;
}

/// A structure may leave out the fields that an earlier program lacked.
Result<detail::JsonCall> encoded_call(DB& db, const CommandInfo& command, std::span<const std::string_view> words) {
  const auto has_fields = [](const std::string& type) { return type.contains(':'); };
  if (command.types && std::ranges::any_of(command.types->parameters, has_fields)) {
    auto call = detail::Host(db).command_from_words(model::Function::of(command), {words.begin(), words.end()});
    if (call && call->signature) return call;
  }
  return encoding::arguments_from_plain_words(command, words).map([](std::vector<Bytes>&& args) {
    return detail::JsonCall{std::move(args)};
  });
}

}  // namespace

asio::awaitable<void> handlers::call_other(Session& session, const Words& words) {
  if (const auto why = session.runner.refuse_writes()) co_return session.connection.refuse(text_of(*why));
  const CommandInfo* const known = session.server->other_command(lower(words[0]));
  Bytes result;
  try {
    co_await session.sign_in.confirm_rights(words);
    const auto call = encoded_call(session.server->db, *known, std::span(words).subspan(1));
    if (!call) co_return session.connection.refuse(text_of(call.error()));
    const Words arguments(call->args.begin(), call->args.end());
    result = co_await run_or_refuse(session.server->db, known->name, arguments, call->signature);
  } catch (const Refusal& refusal) {
    co_return session.connection.refuse(refusal.text);
  }
  if (known->types) result = encoding::result_with_own_texts(model::Function::of(*known).noted_result(), result);
  Writer out;
  if (known->answers_yes_or_no) {
    out.integer(result.starts_with('\1') ? 1 : 0);
  } else if (!known->types) {
    out.bulk(result);
  } else if (ValueReader in(result); in.at_end()) {
    out.status("OK");
  } else if (!write_value(in, out)) {
    out = Writer();
    out.error("ERR the command took effect, but its result has too many levels for a reply");
  }
  session.connection.append(out);
}

}  // namespace flotilla::redis
