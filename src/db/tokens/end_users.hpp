// What a member shows to end users, and what it accepts from them: see flotilla/detail/host.hpp.
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/detail/host.hpp"
#include "flotilla/detail/type_tree.hpp"

namespace flotilla::db {

/// The one filter for errors. The application's own errors pass, and so do those of the library that quote no data. Of the others, an
/// end user gets the code, the name, the table and the rule, and an id under which `log` gets the whole message.
Error without_details(const Error& error, const LogSink& log);

/// Applies that filter to a result, if its caller is an end user.
template <class T>
Result<T> shown_to(const model::Caller& caller, Result<T> result, const LogSink& log) {
  if (result || !detail::is_end_user(caller)) return result;
  return fail(without_details(result.error(), log));
}

/// Keeps end users from storing bytes in a string, which its readers would get as an object in JSON. Thread: any.
class Utf8Arguments {
 public:
  /// Until this is called, check() accepts everything.
  void require(const std::vector<CommandInfo>& commands);
  [[nodiscard]] Result<void> check(std::string_view command, std::span<const std::string_view> args) const;

 private:
  std::once_flag has_types_;
  std::atomic<bool> is_required_ = false;  ///< once it is set, `parameters_` does not change
  std::map<std::string, std::vector<detail::TypeTree>, std::less<>> parameters_;
};

}  // namespace flotilla::db
