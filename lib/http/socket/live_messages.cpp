#include "http/socket/live_messages.hpp"

#include <fmt/format.h>

#include "flotilla/detail/host.hpp"
#include "http/tables/transactions.hpp"

namespace flotilla::http {

Index applied_index(DB& db) {
  const Result<ReadTxn> txn = detail::Host(db).read();
  return txn ? txn->index() : Index();
}

UnsentResults::Message LiveMessages::answer(std::uint64_t id, const Result<JsonAnswer>& answer, bool is_last) const {
  if (!answer) return failure(id, answer.error(), is_last || model::is_denied(answer.error()));
  return {id,
          fmt::format(R"({{"id":{},"result":{}{},"index":{}}})", id, answer->result, answer->type, answer->index.value),
          is_last};
}

UnsentResults::Message LiveMessages::step(std::uint64_t id, const Result<Bytes>& body, Index index) const {
  if (body)
    return {id, fmt::format(R"({{"id":{},"index":{},{})", id, index.value, std::string_view(*body).substr(1)), true};
  return {id, fmt::format(R"({{"id":{},{},"ended":true}})", id, fields_of(body.error(), status_of_step(body.error()))),
          true};
}

UnsentResults::Message LiveMessages::failure(std::uint64_t id, const Error& why, bool is_last) const {
  const beast::status status = why == Errc::unknown_command && is_last ? beast::status::not_found : status_of(why);
  return {id, fmt::format(R"({{"id":{},{}{}}})", id, fields_of(why, status), is_last ? R"(,"ended":true)" : ""),
          is_last};
}

std::string LiveMessages::cause(const Error& why) const {
  return fmt::format("{{{}}}", fields_of(why, status_of(why)));
}

std::string LiveMessages::fields_of(const Error& why, beast::status status) const {
  return failure_fields(detail::Host(*db_).for_caller(caller_, why), status);
}

}  // namespace flotilla::http
