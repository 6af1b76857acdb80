// Typed commands and tables: C++ values in place of bytes. The callers and the implementation of a command share one
// declaration, and the compiler checks both.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/typed.hpp>
//
//   struct Order {
//     std::string customer;
//     std::int64_t cents = 0;
//   };
//   static constexpr flotilla::Command<std::uint64_t(Order)> place_order{"place_order"};
//   static constexpr flotilla::TableOf<std::uint64_t, Order> orders{"orders"};  // numbers are sorted as numbers
//
//   flotilla::Commands commands;
//   commands.add(place_order, [](flotilla::WriteTxn& txn, const Order& order) -> flotilla::Result<std::uint64_t> {
//     if (order.cents <= 0) return flotilla::fail(flotilla::Errc::invalid_argument, "an order costs something");
//     const auto last = orders(txn).last();
//     const std::uint64_t number = last ? last->first + 1 : 1;
//     orders(txn).put(number, order);
//     return number;
//   });
//   auto db = flotilla::DB::open(options, commands).value();
//   std::cout << "order " << db.call(place_order, {"alice", 500}).value() << "\n";
//
//   const flotilla::ReadTxn txn = db.read().value();
//   for (const auto& [number, order] : orders(txn).all()) std::cout << number << ": " << order.customer << "\n";
//
// A lambda that can fail needs its return type spelled out, as above.
//
// A TableOf has no stored schema, and no indexes. model.hpp has tables with both.
//
// encoding.hpp lists the types allowed for parameters, results and rows, and keys.hpp lists those allowed for keys.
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
#include "flotilla/detail/type_info.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/error.hpp"
#include "flotilla/keys.hpp"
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
V decode_row_value(std::string_view bytes) {
  if constexpr (IsText<V>) {
    return V(bytes);
  } else {
    auto value = V();
    if (decode_value(bytes, value)) return value;
    throw std::runtime_error(
        "a stored value does not fit the type of its TableOf. A stored structure may only gain std::optional fields at "
        "its end, and an older program cannot read a row in which one is set. Any other change, including one to "
        "field_names, needs a new table");
  }
}

template <class V>
Bytes encode_row_value(const V& value) {
  if constexpr (IsText<V>) {
    return Bytes(value);
  } else {
    return encode_value(value);
  }
}

template <class K>
K decode_row_key(std::string_view bytes) {
  auto key = K();
  if (!decode_key(bytes, key)) throw std::runtime_error("a key of the table is not of the type that was declared");
  return key;
}

template <class K, class V>
std::pair<K, V> decode_row(const KeyValue& row) {
  return {decode_row_key<K>(row.first), decode_row_value<V>(row.second)};
}

/// The rows of a TableOf, for a Selection.
template <class K, class V, class Element>
struct PlainRows {
  using Key = K;
  using Row = Element;
  static constexpr bool is_index = false;

  std::string_view name;

  std::string_view table_name() const { return name; }
  static std::pair<K, V> row_of(const KeyValue& pair) { return decode_row<K, V>(pair); }
  static K key_of(const KeyValue& pair) { return decode_row_key<K>(pair.first); }
  template <class... Parts>
  static KeyStart start_of(const Parts&... parts) {
    return key_start<K, false>(parts...);
  }
  template <class... Parts>
  static KeyStart encoded(const Parts&... parts) {
    return start_of(parts...);
  }
  static void select_from(Range& range, const KeyStart& start) { Ranges::from(range, start); }
  static std::string_view cursor_of(std::string_view key, const Range&) { return key; }
  static std::string_view key_of_cursor(std::string_view cursor, const Range&) { return cursor; }
};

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
#ifdef FLOTILLA_CONST_ROWS
      return TakesCopy<F, V>;
#else
      return false;  // it may only look at its copy
#endif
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
  constexpr explicit Command(const char (&name)[Size]) : name_(name, Size - 1) {}
  /// Also names each parameter, as in `pay{"pay", "from", "to"}`. Members then notice if two of one type change places.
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
  CallOf<R> operator()(const P&... values) const { return {name_, {encode_value(values)...}}; }
  /// For functions that take the name and the arguments of any command, such as those of testing.hpp.
  static Arguments arguments(const P&... values) { return Arguments({encode_value(values)...}); }
  /// Decodes what such a function returns. Error: already_applied, if the result is of another type.
  [[nodiscard]] static Result<R> result(const Result<Bytes>& called) { return detail::decode_result<R>(called); }

  static CommandTypes types() {
    return detail::CommandSignature{{}, detail::type_list<P...>, &detail::type_info<R>()}.types();
  }
  /// For the library.
  detail::CommandSignature signature() const {
    return {name_, detail::type_list<P...>, &detail::type_info<R>(), parameters_};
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

/// Rows of a typed table, for a loop such as `for (const auto& [key, value] : orders(txn).all())`. selection.hpp describes
/// its functions. Each row is a copy of the type `Row`.
template <class K, class V, class Row = std::pair<K, V>>
class RangeOf : public detail::Selection<detail::PlainRows<K, V, Row>> {
 public:
  /// For the library.
  explicit RangeOf(Range range, detail::PlainRows<K, V, Row> source = {})
      : detail::Selection<detail::PlainRows<K, V, Row>>(std::move(range), source) {}
};

/// A typed table in one transaction. `Base` is Table or WriteTable, whose functions have the same meaning. If a row is
/// not of the declared types, reading it throws std::runtime_error. A command that does not catch this fails on every
/// member.
template <class K, class V, class Base>
class RowsOf {
  static constexpr bool has_text_rows = detail::IsText<V>;

 public:
  explicit RowsOf(Base table, std::string_view name = {}) : table_(table), name_(name) {}

  /// Rows are returned as copies. In a command they are const, because `get(key)->field += 1` would change nothing in
  /// the table. Use put().
  template <class T>
  using Copy = std::conditional_t<std::is_same_v<Base, WriteTable> && !has_text_rows, const T, T>;
  using Rows = RangeOf<K, V, Copy<std::pair<K, V>>>;

  Copy<std::optional<V>> get(const K& key) const {
    const auto found = table_.get(encode_key(key));
    if (!found) return std::nullopt;
    return detail::decode_row_value<V>(*found);
  }
  /// Returns a row that must exist. Otherwise, this throws, and a command fails with model::Missing.
  Copy<V> at(const K& key) const { return existing(key); }
  bool contains(const K& key) const { return table_.contains(encode_key(key)); }
  std::uint64_t size() const { return table_.size(); }
  bool empty() const { return table_.empty(); }
  Copy<std::optional<std::pair<K, V>>> first() const { return first_of(all()); }
  Copy<std::optional<std::pair<K, V>>> last() const { return first_of(all_backward()); }

  Rows all() const { return Rows(table_.all(), {name_}); }
  Rows all_backward() const { return Rows(table_.all_backward(), {name_}); }
  /// The rows with low <= key < high, or all from `low` on.
  Rows range(const K& low) const { return Rows(table_.range(encode_key(low)), {name_}); }
  Rows range(const K& low, const K& high) const {
    return Rows(table_.range(encode_key(low), encode_key(high)), {name_});
  }
  /// The rows whose keys begin with these parts. Requires: K is a tuple or a structure with more parts, or a string.
  /// Throws std::out_of_range if an integer does not fit its part.
  template <class... Parts>
  Rows prefix(const Parts&... parts) const {
    return Rows(table_.prefix(detail::key_prefix<K>(parts...)), {name_});
  }

  void put(const K& key, const V& value) {
    static_cast<void>(writable().put(encode_key(key), detail::encode_row_value(value)));  // the command fails by itself
  }
  /// Passes a row that must exist to `change`, stores it, and returns it.
  template <class F>
  V update(const K& key, F change) {
    V row = existing(key);
    detail::change_row(row, change);
    put(key, row);
    return row;
  }
  /// Returns whether the key is new. If the key exists, nothing changes.
  bool insert(const K& key, const V& value) {
    return writable().insert(encode_key(key), detail::encode_row_value(value));
  }
  bool remove(const K& key) { return writable().remove(encode_key(key)); }
  void clear() { static_cast<void>(writable().clear()); }

 private:
  V existing(const K& key) const {
    const auto found = table_.get(encode_key(key));
    if (!found) detail::throw_missing(name_, encode_value(key));
    return detail::decode_row_value<V>(*found);
  }
  WriteTable& writable() {
    static_assert(std::is_same_v<Base, WriteTable>, "only a command can write: this table belongs to a ReadTxn");
    return static_cast<WriteTable&>(table_);
  }
  static std::optional<std::pair<K, V>> first_of(Rows rows) {
    for (auto row : rows) return row;
    return std::nullopt;
  }
  Base table_;
  std::string_view name_;
};

/// The name of a table, with the types of its keys and values:
/// `inline constexpr TableOf<std::uint64_t, Order> orders{"orders"};`
///
/// A value that is a std::string is stored as it is, so other programs can read it without this header.
template <class K, class V>
class TableOf {
  static_assert(detail::is_allowed_or_explained<K, true>(),
                "this type cannot be the key of a TableOf; keys.hpp lists those that can");
  static_assert(!detail::has_view<V>(),
                "a TableOf returns copies of its values: use std::string instead of std::string_view");
  static_assert(detail::is_allowed_or_explained<V>(),
                "this type cannot be a value of a TableOf; encoding.hpp lists those that can");

 public:
  template <std::size_t Size>
  constexpr explicit TableOf(const char (&name)[Size]) : name_(name, Size - 1) {}
  constexpr std::string_view name() const noexcept { return name_; }

  RowsOf<K, V, WriteTable> operator()(WriteTxn& txn) const { return RowsOf<K, V, WriteTable>(txn.table(name_), name_); }
  RowsOf<K, V, Table> operator()(const ReadTxn& txn) const { return RowsOf<K, V, Table>(txn.table(name_), name_); }
  template <std::same_as<model::Reader> Txn>
  RowsOf<K, V, Table> operator()(Txn txn) const {
    return RowsOf<K, V, Table>(txn.table(name_), name_);
  }
  /// Deleted, because a temporary transaction would end before the table is read.
  void operator()(const ReadTxn&&) const = delete;

  /// For functions that take the name of any table, and bytes.
  static Bytes key(const K& key) { return encode_key(key); }
  /// The bytes with which the keys of RowsOf::prefix() begin, for example for Subscribe::prefix.
  template <class... Parts>
  static Bytes key_prefix(const Parts&... parts) {
    return detail::key_prefix<K>(parts...);
  }
  [[nodiscard]] static Result<std::optional<V>> value(const Result<std::optional<Bytes>>& found) {
    if (!found) return fail(found.error());
    if (!*found) return std::optional<V>();
    auto decoded = V();
    if constexpr (detail::IsText<V>) {
      decoded = **found;
    } else if (!decode_value(**found, decoded)) {
      return fail(Errc::invalid_argument, "the value is not of the type that was declared");
    }
    return std::optional<V>(std::move(decoded));
  }

 private:
  std::string_view name_;
};

}  // namespace flotilla
