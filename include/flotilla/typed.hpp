// Typed commands: C++ values in place of bytes. The callers and the implementation of a command share one declaration, and
// the compiler checks both.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/model.hpp>
//
//   struct Order {
//     std::string customer;
//     std::int64_t cents = 0;
//   };
//   static constexpr flotilla::Command<std::uint64_t(Order)> place_order{"place_order"};
//   static constexpr auto orders = flotilla::model::table<std::uint64_t, Order>("orders");
//
//   flotilla::Commands commands;
//   commands.add(orders);
//   commands.add(place_order, [](flotilla::WriteTxn& txn, const Order& order) -> flotilla::Result<std::uint64_t> {
//     if (order.cents <= 0) return flotilla::fail(flotilla::Errc::invalid_argument, "an order costs something");
//     return orders(txn).append(order);
//   });
//   auto db = flotilla::DB::open(options, commands).value();
//   std::cout << "order " << db.call(place_order, {"alice", 500}).value() << "\n";
//
// A lambda that can fail needs its return type spelled out, as above.
//
// encoding.hpp lists the types allowed for parameters and results.
#pragma once

#include <array>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <functional>
#include <future>
#include <iterator>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/detail/key_parts.hpp"
#include "flotilla/detail/member_names.hpp"
#include "flotilla/detail/pack.hpp"
#include "flotilla/detail/signature_cache.hpp"
#include "flotilla/detail/type_info.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/error.hpp"
#include "flotilla/keys.hpp"
#include "flotilla/passed.hpp"
#include "flotilla/schema.hpp"
#include "flotilla/selection.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"

namespace flotilla {

/// The encoded arguments of one call. The views are valid as long as this object.
class Arguments {
 public:
  explicit Arguments(std::vector<Bytes> values) : values_(std::move(values)), views_(values_.begin(), values_.end()) {}
  Arguments(Arguments&&) = default;  // a vector that is moved keeps its elements where they are
  Arguments& operator=(Arguments&&) = default;
  Arguments(const Arguments&) = delete;
  Arguments& operator=(const Arguments&) = delete;

  std::span<const std::string_view> views() const noexcept { return views_; }
  operator std::span<const std::string_view>() const noexcept { return views_; }  // NOLINT: meant to be implicit

 private:
  std::vector<Bytes> values_;
  std::vector<std::string_view> views_;
};

namespace detail {

/// Whether T has a std::string_view at any level. `Outer` are the types around it, because a structure may contain
/// itself.
template <class T, class... Outer>
constexpr bool has_view();

template <class... Outer, class... T>
constexpr bool any_has_view(std::type_identity<std::tuple<T...>>) {
  return (has_view<std::remove_const_t<T>, Outer...>() || ...);
}

template <class T, class... Outer>
constexpr bool has_view() {
  if constexpr (IsText<T> || (std::is_same_v<T, Outer> || ...)) {
    return std::is_same_v<T, std::string_view>;
  } else if constexpr (IsConverted<T>) {
    return false;
  } else if constexpr (IsVariant<T>) {
    return detail::any_has_view<T, Outer...>(std::type_identity<typename Alternatives<T>::type>());
  } else if constexpr (IsOptional<T> || IsSequence<T> || IsMap<T>) {
    return has_view<typename T::value_type, T, Outer...>();
  } else if constexpr (IsTuple<T>) {
    return detail::any_has_view<T, Outer...>(std::type_identity<ElementTypes<T>>());
  } else if constexpr (IsStructure<T>) {
    return detail::any_has_view<T, Outer...>(std::type_identity<FieldTypes<T>>());
  } else {
    return false;
  }
}

/// The parameters of a function, or of an object with a single call operator that is no template.
template <class R, class... P>
std::tuple<P...>* parameters_of(R (*)(P...));
template <class R, class F, class... P>
std::tuple<P...>* parameters_of(R (F::*)(P...));
template <class R, class F, class... P>
std::tuple<P...>* parameters_of(R (F::*)(P...) const);
template <class F>
auto parameters_of(const F&) -> decltype(detail::parameters_of(&F::operator()));

template <class F>
concept HasKnownParameters = requires(F run) {
  detail::parameters_of(run);
};

template <class... Given, class Txn, class... Taken>
constexpr bool any_narrows(std::tuple<Txn, Taken...>*) {
  if constexpr (sizeof...(Given) == sizeof...(Taken)) return (narrows<Given, std::remove_cvref_t<Taken>>() || ...);
  return false;
}

/// Whether a command function has a parameter that cannot hold every value of its argument. Templates are not examined.
template <class F, class... Given>
constexpr bool narrows_arguments() {
  if constexpr (HasKnownParameters<F>)
    return detail::any_narrows<Given...>(decltype(detail::parameters_of(std::declval<F>()))());
  return false;
}

/// Whether F takes a transaction and these parameters, and returns an R or a Result of it.
template <class R, class F, class Txn, class... P>
constexpr bool returns() {
  if constexpr (std::is_invocable_v<F&, Txn&, P&...>) {
    using Returned = std::invoke_result_t<F&, Txn&, P&...>;
    if constexpr (std::is_same_v<Returned, R>) {  // spares the compiler a Result<R>
      return true;
    } else {
      return std::is_convertible_v<Returned, Result<R>> && !LosesMeaning<std::decay_t<Returned>, R>;
    }
  } else {
    return false;
  }
}

/// A Command without its C++ types.
struct CommandSignature {
  std::string_view name;
  TypeList parameters;
  const TypeInfo* result;
  const char* const* parameter_names = nullptr;  ///< nullptr, or one for each parameter, which may be nullptr

  CommandTypes types() const;
};

/// Returns the error of a call whose argument does not fit `shape`. It names the wrong part. The first argument has
/// number 1.
Error wrong_argument(std::size_t number, std::string_view shape, std::string_view argument);
/// The same for a call of a typed command. `wrong` is 0 if the number of arguments is wrong.
Result<Bytes> wrong_arguments(const Args& args, TypeList parameters, std::size_t wrong);

/// Encodes what a function has returned, if that is not simply an R.
template <class R, class Given>
Result<Bytes> encode_result(Given given) {
  if (!can_hold<R>(given))
    return fail(Errc::command_failed, "the result does not fit the type that the Command declares");
  Result<R> returned = std::move(given);
  if (!returned) return fail(std::move(returned.error()));
  if constexpr (!std::is_void_v<R>) return encode_value(*returned);
  return Bytes();
}

template <class R, class Values>
struct TypedCall;

template <class R, std::size_t... I, class... P>
struct TypedCall<R, PackOf<std::index_sequence<I...>, P...>> {
  /// Decodes the arguments of a command, a query or a hint, and runs its function, which is an F.
  template <class F, class Txn>
  static Result<Bytes> run(void* function, Txn& txn, const Args& args) {
    [[maybe_unused]] Pack<P...> values{{P()}...};
    std::size_t wrong = 0;
    if (args.size() != sizeof...(P) ||
        !((decode_value(args[I], values.Slot<I, P>::value) || (wrong = I + 1, false)) && ...))
      return wrong_arguments(args, type_list<P...>, wrong);
    F& given = *static_cast<F*>(function);
    using Returned = std::remove_cvref_t<decltype(given(txn, values.Slot<I, P>::value...))>;
    if constexpr (std::is_void_v<Returned>) {
      given(txn, values.Slot<I, P>::value...);
      return Bytes();
    } else if constexpr (std::is_same_v<Returned, R>) {
      return encode_value(given(txn, values.Slot<I, P>::value...));
    } else {
      return encode_result<R>(given(txn, values.Slot<I, P>::value...));
    }
  }
};

template <class R>
Result<R> decode_result(const Result<Bytes>& called) {
  if (!called) return fail(called.error());
  if constexpr (std::is_void_v<R>) {
    if (called->empty()) return {};
  } else {
    auto value = R();
    if (decode_value(*called, value)) return value;
  }
  return fail(Errc::already_applied, "the command took effect, but its result is not of the type that was declared");
}

template <class V>
Bytes encode_row_value(const V& value) {
  if constexpr (IsText<V>) {
    return Bytes(value);
  } else {
    return encode_value(value);
  }
}

template <class T, class... All>
inline constexpr int count_of_type = (0 + ... + (std::is_same_v<T, All> || (IsText<T> && IsText<All>)));
/// Whether two of these parameters could change places without the compiler or the members noticing.
template <class... P>
inline constexpr bool has_alike_parameters = ((count_of_type<P, P...> > 1) || ...);

/// Whether `F` has a call operator whose parameter is a plain V. Unlike a trial call, this tells `auto` from `auto&&`.
template <class F, class V, class R = std::invoke_result_t<F&, V&>>
concept TakesCopy = requires {
  static_cast<R (F::*)(V) const>(&F::operator());
}
|| requires {
  static_cast<R (F::*)(V)>(&F::operator());
};

/// Calls the function that update() was given.
template <class V, class F>
void change_row(V& row, F& change) {
  constexpr bool takes_copy = [] {
    if constexpr (HasKnownParameters<F>) {
      return std::is_invocable_v<F&, V&&>;
    } else {
      return TakesCopy<F, V>;
    }
  }();
  static_assert(!takes_copy, "the function of update() must take the row by reference, or it changes a copy");
  static_assert(!std::is_same_v<std::invoke_result_t<F&, V&>, Result<void>>,
                "update() would ignore the Result of its function: check the row that update() returns instead");
  change(row);
}

}  // namespace detail

/// A call that can be made later, with its arguments: async_command() in asio.hpp takes it.
template <class R>
struct CallOf {
  std::string_view name;
  std::vector<Bytes> args;
  SharedSignature signature = {};
  /// The views are valid as long as this object.
  std::vector<std::string_view> views() const { return {args.begin(), args.end()}; }
  [[nodiscard]] static Result<R> result(const Result<Bytes>& called) { return detail::decode_result<R>(called); }
};

/// The name of a command, with the types of its parameters and of its result:
/// `inline constexpr Command<Receipt(Order)> place_order{"place_order"};`
template <class R, class... P>
class Command<R(P...)> {
  static_assert(((std::is_same_v<P, std::remove_cvref_t<P>>)&&...),
                "the parameters of a Command are values: write Order, not const Order&");
  static_assert((detail::is_allowed_or_explained<std::remove_cvref_t<P>>() && ...),
                "a parameter of this Command has a type that cannot be encoded; encoding.hpp lists those that can");
  static_assert(std::is_void_v<R> || detail::is_allowed_or_explained<std::conditional_t<std::is_void_v<R>, int, R>>(),
                "the result of this Command has a type that cannot be encoded; encoding.hpp lists those that can");
  static_assert(!detail::has_view<R>(), "the result outlives the command: use std::string instead of std::string_view");

 public:
  template <std::size_t Size>
  constexpr explicit Command(const char (&name)[Size]) : name_(name, Size - 1) {
    static_assert(!detail::has_alike_parameters<P...> || Size == 0,
                  "two parameters have one type, so name each parameter after the name of the command or query, as in: "
                  "Command<void(Id, Id, int)> pay{\"pay\", \"from\", \"to\", \"cents\"};");
  }
  /// Also names each parameter, as in `pay{"pay", "from", "to"}`. Callers of other languages can then pass the arguments by
  /// name, and members notice if two of one type change places.
  template <std::size_t Size, std::size_t... Sizes>
  requires(sizeof...(Sizes) > 0) constexpr Command(const char (&name)[Size], const char (&... parameters)[Sizes])
      : name_(name, Size - 1), parameters_{parameters...} {
    static_assert(sizeof...(Sizes) == sizeof...(P), "a Command names all of its parameters, or none");
    for (std::size_t at = 0; at < sizeof...(P); ++at) {
      bool is_taken = *parameters_[at] == '\0';
      for (std::size_t other = 0; other < at; ++other)
        is_taken |= std::string_view(parameters_[other]) == parameters_[at];
      if (is_taken) throw std::invalid_argument("each parameter of a Command needs a name of its own");
    }
  }

  constexpr std::string_view name() const noexcept { return name_; }
  CallOf<R> operator()(const Passed<P>&... values) const {
    return {name_, {detail::encode_argument<P>(values)...}, shared_signature()};
  }
  /// For functions that take the name and the arguments of any command, such as those of testing.hpp.
  static Arguments arguments(const Passed<P>&... values) { return Arguments({detail::encode_argument<P>(values)...}); }
  /// Decodes what such a function returns. Error: already_applied, if the result is of another type.
  [[nodiscard]] static Result<R> result(const Result<Bytes>& called) { return detail::decode_result<R>(called); }

  static CommandTypes types() {
    return detail::CommandSignature{{}, detail::type_list<P...>, &detail::type_info<R>()}.types();
  }
  /// For the library.
  detail::CommandSignature signature() const {
    return {name_, detail::type_list<P...>, &detail::type_info<R>(), parameters_};
  }
  /// For the library.
  SharedSignature shared_signature() const {
    static constinit detail::SignatureCache known;
    return known.of_function(detail::type_list<P...>, parameters_, detail::type_info<R>());
  }
  /// Wraps `run` in a command function. If a call has the wrong number of arguments, or an argument of the wrong type,
  /// it fails with invalid_argument on every member, and `run` is not called. If `run` returns an integer that does not
  /// fit the declared result, the command fails with command_failed.
  template <class F>
  static CommandFn function(F run) {
    constexpr bool fits = detail::returns<R, F, WriteTxn, P...>();
    static_assert(
        fits,
        "the function of a Command takes a WriteTxn& and the declared parameters, and returns the declared result "
        "or a Result of it");
    static_assert(std::is_copy_constructible_v<F>,
                  "the function of a Command must be copyable, because DB::open() copies it");
    if constexpr (fits && std::is_copy_constructible_v<F>) {
      static_assert(
          !detail::narrows_arguments<F, P...>(),
          "a parameter of this function cannot hold every number that the Command declares: use the same type");
      return detail::function_of(&detail::TypedCall<R, detail::Pack<P...>>::template run<F, WriteTxn>,
                                 detail::Closure(new F(static_cast<F&&>(run))));
    } else {
      return {};  // so that the assertion is the only error
    }
  }
  /// Wraps a function for Commands::prefetch(). It is not called for arguments of the wrong types.
  template <class F>
  static Commands::Hint hint(F name_keys) {
    constexpr bool fits = std::is_invocable_v<F&, Commands::Keys&, P&...>;
    static_assert(fits, "the hint of a Command takes a Commands::Keys& and all of the declared parameters");
    if constexpr (fits) {
      return [name_keys = std::move(name_keys)](Commands::Keys& keys, const Args& args) mutable {
        auto call = [&](Commands::Keys& given, P&... values) { name_keys(given, values...); };
        static_cast<void>(detail::TypedCall<void, detail::Pack<P...>>::template run<decltype(call)>(&call, keys, args));
      };
    } else {
      return {};
    }
  }

 private:
  std::string_view name_;
  const char* parameters_[sizeof...(P) + 1] = {};
};

/// A std::future for the result of a typed command. Move-only.
template <class R>
class [[nodiscard]] FutureOf {
 public:
  explicit FutureOf(std::future<Result<Bytes>> called) : called_(std::move(called)) {}

  [[nodiscard]] Result<R> get() { return detail::decode_result<R>(called_.get()); }
  bool valid() const noexcept { return called_.valid(); }
  void wait() const { called_.wait(); }
  template <class Rep, class Period>
  std::future_status wait_for(const std::chrono::duration<Rep, Period>& span) const {
    return called_.wait_for(span);
  }

 private:
  std::future<Result<Bytes>> called_;
};

}  // namespace flotilla
