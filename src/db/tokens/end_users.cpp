#include "db/tokens/end_users.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <random>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "db/tokens/callers.hpp"
#include "encoding/meaning.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/model/errors.hpp"
#include "flotilla/model/import.hpp"
#include "flotilla/model/tokens.hpp"
#include "state/access/sign_in_rows.hpp"

namespace flotilla {
namespace {

/// A typed error of the library without its keys.
struct KeylessError {
  template <class E>
  KeylessError(const E& kept, std::string its_sentence)
      : name(E::error_name), fields(encode_value(kept)), sentence(std::move(its_sentence)) {}

  std::string_view name;
  Bytes fields;
  std::string sentence;
};

/// Returns nullopt unless the error is a typed error of the library. A repeated request gets only the message of such an error,
/// so the type decides here, and not a cause.
std::optional<KeylessError> keyless_error_of(const Error& error) {
  using namespace model;  // NOLINT(google-build-using-namespace)
  if (const auto why = error_as<Missing>(error))
    return KeylessError(Missing{why->table, ""}, fmt::format("the table {} has no such row", why->table));
  if (const auto why = error_as<Duplicate>(error)) {
    return KeylessError(Duplicate{why->table, why->index, "", ""},
                        fmt::format("two rows of {} have the same key in the unique index {}", why->table, why->index));
  }
  if (const auto why = error_as<Dangling>(error)) {
    return KeylessError(
        Dangling{why->table, why->rule, "", ""},
        fmt::format("a row of {} needs a row that is missing, because of the reference {}", why->table, why->rule));
  }
  if (const auto why = error_as<Violated>(error)) {
    return KeylessError(Violated{why->table, why->rule, ""},
                        fmt::format("a row of {} does not pass the check {}", why->table, why->rule));
  }
  if (const auto why = error_as<NotReady>(error))
    return KeylessError(*why, fmt::format("the table {} is not ready for this call until it is migrated", why->table));
  if (const auto why = error_as<detail::RefusedRow>(error); why && !why->why.empty())
    return KeylessError(detail::RefusedRow{why->number, "the row was refused"}, "the import has stopped");
  return std::nullopt;
}

bool may_quote_data(const Error& error) {
  // The messages for these codes can name a row, or include the exception that has stopped the member.
  constexpr std::array codes{Errc::already_applied, Errc::damaged, Errc::diverged, Errc::stopped};
  if (model::is_denied(error)) return false;  // it names only the caller and the permission
  return detail::cause_of(error).has(detail::Cause::quotes_data) || std::ranges::count(codes, error.errc()) > 0;
}

std::string_view sentence_for(Outcome outcome) {
  switch (outcome) {
    case Outcome::unknown: return "the command may still take effect, so repeat it only with the same request id";
    case Outcome::succeeded: return "the command has taken effect, but its result is not available";
    case Outcome::refused:
    case Outcome::failed: break;
  }
  return "the call has failed, and has changed nothing";
}

}  // namespace

bool detail::Callers::is_end_user(const model::Caller& caller) {
  return state::CallerParts::of(caller.name()).user && !static_cast<const Held&>(*caller.token_).is_through_application;
}

model::Caller detail::Callers::through_application(const model::Caller& caller) {
  if (!is_end_user(caller)) return caller;
  const auto held = std::make_shared<Held>(static_cast<const Held&>(*caller.token_));
  held->is_through_application = true;
  model::Caller same;
  same.token_ = held;
  return same;
}

bool detail::is_end_user(const model::Caller& caller) {
  return Callers::is_end_user(caller);
}

model::Caller detail::through_application(const model::Caller& caller) {
  return Callers::through_application(caller);
}

/// The id is random, because one that followed from the message would show whether two errors have the same details.
std::string detail::new_error_id() {
  thread_local std::mt19937_64 random = [] {
    std::random_device device;
    return std::mt19937_64(std::uint64_t{device()} << 32U | device());
  }();
  return fmt::format("{:012x}", random() >> 16U);
}

Error db::without_details(const Error& error, const LogSink& log) {
  if (detail::cause_of(error).has(detail::Cause::withheld)) return error;
  const std::optional<KeylessError> typed = keyless_error_of(error);
  if (!typed && !may_quote_data(error)) return error;
  const std::string id = detail::new_error_id();
  // A missing row or a name that is taken is an ordinary event, unlike an exception.
  log_line(log, typed ? LogLevel::info : LogLevel::warning, "error {} of an end user: {}", id, error.message());
  std::string text = fmt::format("{}. The member's log has the details under the id {}",
                                 typed ? std::string_view(typed->sentence) : sentence_for(error.outcome()), id);
  if (typed) text = detail::typed_error(typed->name, typed->fields, text).message();
  Error filtered(error.code(), std::move(text), detail::CauseSet(error) | detail::Cause::withheld);
  if (typed) detail::Unfiltered::keep(filtered, error);
  return filtered;
}

void db::Utf8Arguments::require(const std::vector<CommandInfo>& commands) {
  std::call_once(has_types_, [&] {
    for (const CommandInfo& command : commands) {
      if (!command.types) continue;
      for (const std::string& meaning : command.types->parameter_meanings)
        parameters_[command.name].push_back(detail::TypeTree::parse(meaning).value_or(detail::TypeTree()));
    }
    is_required_ = true;
  });
}

Result<void> db::Utf8Arguments::check(std::string_view command, std::span<const std::string_view> args) const {
  if (!is_required_) return {};
  const auto types = parameters_.find(command);
  for (std::size_t at = 0; types != parameters_.end() && at < std::min(args.size(), types->second.size()); ++at) {
    if (encoding::has_only_utf8(types->second[at], args[at])) continue;
    return fail(Errc::invalid_argument,
                fmt::format("argument {} has a string that is not UTF-8. Bytes need the type model::Blob", at + 1));
  }
  return {};
}

}  // namespace flotilla
