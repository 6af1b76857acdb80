// Declares tables with their indexes, rules and layouts. rows.hpp has their functions.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/detail/open_table.hpp"
#include "flotilla/detail/row_formats.hpp"
#include "flotilla/detail/table_keys.hpp"
#include "flotilla/detail/type_text.hpp"
#include "flotilla/model/edits.hpp"
#include "flotilla/model/index.hpp"
#include "flotilla/model/layout.hpp"
#include "flotilla/model/reader.hpp"
#include "flotilla/model/rows.hpp"
#include "flotilla/model/rules.hpp"
#include "flotilla/model/stored.hpp"
#include "flotilla/typed.hpp"

namespace flotilla::model {

/// What `table.prefix(...)` returns, for subscribe(): the rows whose keys begin with `prefix`.
template <class Declared>
struct PrefixOf {
  Declared table;
  Bytes prefix;
};

}  // namespace flotilla::model

namespace flotilla::detail {

template <class K, class V, class Layouts, class Indexes, class Origin, class Rules>
class DeclaredTable;

/// What model::table() returns.
template <class K, class V, class... Layouts, class... Indexes, class Origin, class... Rules>
class DeclaredTable<K, V, std::tuple<Layouts...>, std::tuple<Indexes...>, Origin, std::tuple<Rules...>> {
  static_assert(is_allowed_or_explained<K, true>(),
                "this type cannot be the key of a table; keys.hpp lists those that can");
  static_assert(!has_view<V>(), "a table returns copies of its rows: use std::string instead of std::string_view");
  static_assert(is_allowed_or_explained<V>(),
                "this type cannot be the row of a table; encoding.hpp lists those that can");
  static_assert((is_allowed_or_explained<KeyOfIndex<Indexes, K, V>, true>() && ...),
                "an index of this table has a type that cannot be a key; keys.hpp lists those that can. To combine a "
                "container with other fields, index a function that returns a std::vector of tuples");
  static_assert(((Rules::template check<K, V>(), true) && ...));

 public:
  using Key = K;
  using Value = V;

  constexpr DeclaredTable(std::string_view name, std::string_view finished, const std::tuple<Layouts...>& layouts,
                          const std::tuple<Indexes...>& indexes, const Origin& origin,
                          const std::tuple<Rules...>& rules)
      : name_(name),
        formats_(std::make_from_tuple<RowFormats<V, Layouts...>>(std::tuple_cat(std::tuple(finished), layouts))),
        indexes_(indexes),
        keys_{origin},
        rules_(rules) {
    for (const std::string_view layout : formats_.names()) names_hash_ = hash_of_name(layout, names_hash_);
    each_index([this](const auto& index) { names_hash_ = hash_of_name(index.name, names_hash_ + index.is_sparse); });
    if constexpr (has_rules)
      each_rule([this](const auto& rule) { names_hash_ = hash_of_name(rule.name, names_hash_); });
  }

  constexpr std::string_view name() const noexcept { return name_; }

  DeclaredRows<DeclaredTable, true> operator()(WriteTxn& txn) const& { return {*this, txn.table(name_)}; }
  DeclaredRows<DeclaredTable, false> operator()(model::Reader txn) const& { return {*this, txn.table(name_)}; }
  /// Deleted, because the rows refer to their declaration.
  void operator()(model::Reader txn) const&& = delete;

  /// For model::subscribe(): the rows whose keys begin with these parts.
  template <class... Parts>
  model::PrefixOf<DeclaredTable> prefix(const Parts&... parts) const {
    return {*this, key_prefix<K>(parts...)};
  }

  // ---- The rest is for the library.

  static constexpr bool has_text_key = is_one_text<K>();
  template <class Part>
  static constexpr bool has_part = (std::is_same_v<Part, Layouts> || ...) || (std::is_same_v<Part, Indexes> || ...) ||
                                   (std::is_same_v<Part, Rules> || ...);
  static constexpr bool has_rules = sizeof...(Rules) > 0;
  static constexpr std::size_t part_count = sizeof...(Indexes) + sizeof...(Rules);  ///< without layouts
  static constexpr bool has_origin = IsOrigin<Origin>::value;
  using Keys = TableKeys<K, Origin>;
  /// Whether model::needs() accepts this part. Any layout passes here, because the table may have only its name, as a finished
  /// layout. Commands::check() compares the names.
  template <class Part>
  static constexpr bool may_need = has_part<Part> || IsLayout<Part>::value || IsFieldEdit<Part>::value ||
                                   std::is_same_v<Part, FinishedLayout> || std::is_same_v<Part, Origin>;

  constexpr const RowFormats<V, Layouts...>& formats() const noexcept { return formats_; }
  template <class F>
  constexpr void each_index(const F& visit) const {
    std::apply([&](const Indexes&... index) { (visit(index), ...); }, indexes_);
  }
  template <class F>
  constexpr void each_rule(const F& visit) const {
    std::apply([&](const Rules&... rule) { (visit(rule), ...); }, rules_);
  }

  constexpr const Keys& keys() const noexcept { return keys_; }
  K read_key(std::string_view bytes, bool is_recorded) const { return read_stored_key<K>(name_, bytes, is_recorded); }
  V read_row(std::string_view key, std::string_view row) const try { return formats_.read(row); } catch (...) {
    throw_unreadable(name_, type_text<K>(), key);
  }

  // For DB::get() and Client::get().
  static Bytes key(const K& key) { return key_to_find(key); }
  /// Reads a row with `get(table, key)`. The origin has all rows until a single log entry clears it, so this asks the origin first.
  template <class Get>
  Result<std::optional<V>> fetch(const K& of, const Get& get) const {
    if constexpr (has_origin) {
      if (const auto old = keys_.old_key(of)) {
        const auto found = get(keys_.origin.name, key_to_find(*old));
        if (!found || *found) return value(of, found);
      }
    }
    return value(of, get(name_, key(of)));
  }
  Result<std::optional<V>> value(const K& of, const Result<std::optional<Bytes>>& found) const try {
    if (!found) return fail(found.error());
    return *found ? std::optional<V>(read_row(key(of), **found)) : std::nullopt;
  } catch (const std::runtime_error& unreadable) {
    return fail(Errc::invalid_argument, unreadable.what());
  }

  Opener opener() const {
    static const std::uint64_t types_hash = hash_of_name(
        type_text<std::tuple<K, V, typename Layouts::Old...,
                             std::pair<KeyOfIndex<Indexes, K, V>, std::array<bool, Indexes::is_unique>>...>>());
    const auto describe = [](const void* self) {
      return static_cast<const DeclaredTable*>(self)->flotilla_declaration();
    };
    return {name_, types_hash ^ names_hash_, this, describe, keys_.origin.name};
  }
  TableDeclaration flotilla_declaration() const {
    TableDeclaration table{std::string(name_), type_text<K>(), {}, {}};
    table.key_meaning = meaning_text<K>();
    if constexpr (has_origin) {
      using Old = typename Keys::Old;
      table.was = OriginDeclaration{std::string(keys_.origin.name), type_text<Old>(), meaning_text<Old>(), {}};
      if constexpr (Keys::is_converted) {
        table.was->keeps_order = Origin::template keeps_order<K>();
        table.was->new_key = [keys = keys_](std::string_view key) {
          return stored_key<K>(encode_key(keys.read_old(key)), true);
        };
        table.was->old_key = [keys = keys_, name = name_](std::string_view key) -> std::optional<Bytes> {
          const std::optional<Old> old = keys.old_key(read_stored_key<K>(name, key, true));
          if (!old) return std::nullopt;
          return stored_key<Old>(encode_key(*old), true);
        };
      }
    }
    formats_.describe(table.formats);
    each_index([&]<class Index>(const Index& index) {
      const auto add_keys = [self = *this, index](std::string_view key, std::string_view row,
                                                  std::vector<Bytes>& keys) {
        index.each_key(self.read_key(key, true), self.read_row(key, row),
                       [&](Bytes one) { keys.push_back(std::move(one)); });
      };
      table.indexes.push_back({std::string(index.name), type_text<KeyOfIndex<Index, K, V>>(), Index::is_unique,
                               !HasManyKeys<KeysOfIndex<Index, K, V>> && !index.is_sparse, index.is_dropped, add_keys});
      table.indexes.back().is_log_structured = index.is_log_structured;
      if (std::is_same_v<Index, NamedIndex>) table.indexes.back().add_keys = nullptr;
      table.indexes.back().key_meaning = meaning_text<KeyOfIndex<Index, K, V>>();
      table.indexes.back().fields = fields_at<K, V>(index.parts);
    });
    if constexpr (has_rules) each_rule([&](const auto& rule) { table.rules.push_back(describe_rule(*this, rule)); });
    if constexpr (sizeof...(Indexes) + sizeof...(Rules) > 0) {
      table.add_all_keys = [self = *this](std::string_view bytes, std::string_view value, std::vector<Bytes>* list) {
        const K key = self.read_key(bytes, true);
        const V row = self.read_row(bytes, value);
        const auto add = [&list](Bytes one) { list->push_back(std::move(one)); };
        self.each_index([&](const auto& index) { index.each_key(key, row, add), ++list; });
        self.each_rule([&](const auto& rule) { rule.each_rule_key(key, row, add), ++list; });
      };
    }
    return table;
  }

 private:
  std::string_view name_;
  RowFormats<V, Layouts...> formats_;
  std::tuple<Indexes...> indexes_;
  Keys keys_;
  std::tuple<Rules...> rules_;
  std::uint64_t names_hash_ = 1;
};

template <bool IsWanted, class Part>
constexpr auto tuple_if(const Part& part) {
  if constexpr (IsWanted) {
    return std::tuple<Part>(part);
  } else {
    return std::tuple<>();
  }
}

template <class Declared>
struct DroppedTable {
  Declared table;

  auto flotilla_declaration() const {
    if constexpr (IsText<Declared>) {
      return TableDeclaration{std::string(table), {}, {}, {}, true};
    } else {
      auto declaration = table.flotilla_declaration();
      declaration.is_dropped = true;
      return declaration;
    }
  }
};
using DroppedName = DroppedTable<std::string_view>;

template <class Part>
constexpr auto tuple_if_index(const Part& part) {
  if constexpr (std::is_same_v<Part, DroppedName>) {
    return std::tuple(NamedIndex{part.table, {}, true});
  } else {
    return tuple_if<IsIndex<Part>::value>(part);
  }
}

}  // namespace flotilla::detail

namespace flotilla::model {

/// Holds for what Commands::add() can register on its own, such as the result of table().
template <class T>
concept IsDeclaration = detail::IsDeclaration<T>;

/// Declares a table with keys of type K and rows of type V. `parts` are its indexes, its rules, its edits and layouts with the oldest first, and was().
/// Register it with Commands::add(). The rows are stored as a TableOf stores them, so it can take the place of one.
template <class K, class V, class... Parts>
constexpr auto table(std::string_view name, const Parts&... parts) {
  static_assert(((detail::IsIndex<Parts>::value || detail::IsLayout<Parts>::value || detail::IsOrigin<Parts>::value ||
                  detail::IsFieldEdit<Parts>::value || detail::IsRule<Parts> ||
                  detail::is_one_of<Parts, detail::FinishedLayout, detail::DroppedName>)&&...),
                "the parts of a table are indexes and layouts, rules, and was()");
  static_assert((0 + ... + detail::IsOrigin<Parts>::value) <= 1, "a table has only one was(): migrate before the next");
  auto origin = std::get<0>(
      std::tuple_cat(detail::tuple_if<detail::IsOrigin<Parts>::value>(parts)..., std::tuple(detail::NoOrigin())));
  const auto finished = std::tuple_cat(std::tuple(detail::FinishedLayout()),
                                       detail::tuple_if<std::is_same_v<Parts, detail::FinishedLayout>>(parts)...);
  constexpr std::size_t newest = std::tuple_size_v<decltype(finished)> - 1;
  static_assert(newest == 0 || !detail::IsText<V>, "rows that are plain strings have no layouts: use a new table");
  const auto changes =
      std::tuple_cat(detail::tuple_if<(detail::IsLayout<Parts>::value || detail::IsFieldEdit<Parts>::value)>(parts)...);
  auto layouts = detail::layouts_making<V, V, std::tuple_size_v<decltype(changes)>>(changes);
  auto indexes = std::tuple_cat(detail::tuple_if_index(parts)...);
  auto rules = std::tuple_cat(detail::tuple_if<detail::IsRule<Parts>>(parts)...);
  return detail::DeclaredTable<K, V, decltype(layouts), decltype(indexes), decltype(origin), decltype(rules)>(
      name, std::get<newest>(finished).name, layouts, indexes, origin, rules);
}

/// Register this in place of a table, so that DB::migrate() removes its rows and its indexes. Until then, commands can use it.
/// Register it in place of a sequence, so that later programs may leave that sequence out.
template <IsDeclaration Declared>
constexpr auto dropped(const Declared& table) {
  return detail::DroppedTable<Declared>{table};
}
/// Does the same for a table that no command of this program uses, or that has no declaration.
///
/// Among the parts of a table, it names an index that this program cannot maintain. All members stop using that index as soon as
/// one voter runs this program.
constexpr auto dropped(std::string_view table) {
  return detail::DroppedName{table};
}

/// Makes a version of a command wait for indexes, rules, layouts or the was() of a table. Until the indexes and rules are ready and the layouts have
/// begun, the cluster uses the version before it. If there is none, calls fail with unknown_command.
///
///   commands.add(payment, 2, pay_by_tier, model::needs(customers, with_tier));
template <IsDeclaration Declared, class First, class... More>
model::Needs needs(const Declared& table, const First& first, const More&... more) {
  static_assert((Declared::template may_need<First> && ... && Declared::template may_need<More>),
                "this index or layout belongs to another table");
  model::Needs needs{std::string(table.name()),
                     {std::string(first.name), std::string(more.name)...},
                     std::string(table.keys().origin.name)};
  if constexpr (detail::IsRule<First>) needs.rules.emplace_back(first.name);
  ((detail::IsRule<More> ? void(needs.rules.emplace_back(more.name)) : void()), ...);
  return needs;
}

}  // namespace flotilla::model
