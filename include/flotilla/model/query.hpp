// Queries: named functions that only read. They run on one member, outside the log. docs/queries.md teaches them.
//
//   static constexpr model::Query<std::optional<User>(int)> user_of{"user_of"};
//   commands.add(user_of, [](model::Reader txn, int id) { return users(txn).get(id); });
//   Result<std::optional<User>> user = db.query(user_of, 7);  // the same on a Client
//   auto live = db.live_query(user_of(7), [](const Result<model::Answer<std::optional<User>>>& answer) { /* ... */ });
//
// A query needs neither versions nor determinism. Several threads run it at the same time, so it must not change its captures.
// Its errors reach the caller as those of a command do. Its result may have at most 4 MiB: for more, return a page().
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "flotilla/answer.hpp"
#include "flotilla/model/reader.hpp"
#include "flotilla/model/stored.hpp"
#include "flotilla/typed.hpp"

namespace flotilla::model {

/// A query with its arguments: what calling a Query returns.
template <class R>
struct QueryCall {
  std::string_view name;
  std::vector<Bytes> args;
  SharedSignature signature = {};

  /// These two decode what the untyped query() returns.
  [[nodiscard]] static Result<Answer<R>> answer(const Result<Answer<Bytes>>& raw) {
    if (!raw) return fail(raw.error());
    Answer<R> decoded{R(), raw->index};
    if (decode_value(raw->value, decoded.value)) return decoded;
    return fail(Errc::version_unsupported, "the result of the query is not of the type that this program declares");
  }
  [[nodiscard]] static Result<R> result(const Result<Answer<Bytes>>& raw) {
    return answer(raw).map([](Answer<R>&& decoded) { return std::move(decoded.value); });
  }
};

/// The name of a query, with the types of its parameters and of its result. They are those that a Command may have.
template <class R, class... P>
class Query<R(P...)> {
  static_assert(!std::is_void_v<R>, "a Query needs a result");

 public:
  template <std::size_t Size>
  constexpr explicit Query(const char (&name)[Size]) : signature_(name) {}  // NOLINT(modernize-avoid-c-arrays)
  /// Also names each parameter, as a Command does. Two parameters of one type need that.
  template <std::size_t Size, std::size_t... Sizes>
  requires(sizeof...(Sizes) >
           0) constexpr Query(const char (&name)[Size],             // NOLINT(modernize-avoid-c-arrays)
                              const char (&... parameters)[Sizes])  // NOLINT(modernize-avoid-c-arrays)
      : signature_(name, parameters...) {}

  constexpr std::string_view name() const noexcept { return signature_.name(); }
  QueryCall<R> operator()(const Passed<P>&... values) const {
    return {name(), {detail::encode_argument<P>(values)...}, signature_.shared_signature()};
  }

  CommandTypes types() const { return signature_.signature().types(); }
  /// Wraps `run`, which is not called if the arguments do not fit.
  template <class F>
  static QueryFn function(F run) {
    constexpr bool fits = detail::returns<R, const F, const ReadTxn, P...>();
    static_assert(
        fits,
        "the function of a Query takes a model::Reader and the declared parameters, returns the declared result "
        "or a Result of it, and is not mutable");
    if constexpr (fits) {
      static_assert(!detail::narrows_arguments<F, P...>(),
                    "a parameter of this function cannot hold every number that the Query declares: use the same type");
      return detail::function_of(&detail::TypedCall<R, detail::Pack<P...>>::template run<const F, const ReadTxn>,
                                 detail::Closure(new F(static_cast<F&&>(run))));
    } else {
      return {};  // so that the assertion is the only error
    }
  }

 private:
  Command<R(P...)> signature_;
};

}  // namespace flotilla::model
