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
#include "flotilla/detail/pack.hpp"
#include "flotilla/detail/row_formats.hpp"
#include "flotilla/detail/table_keys.hpp"
#include "flotilla/detail/type_info.hpp"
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

template <class K, class V, bool Unique, class... F>
void describe_index(TableDeclaration& table, const model::IndexOf<Unique, F...>& index) {
  using Index = model::IndexOf<Unique, F...>;
  [&]<std::size_t... I>(std::index_sequence<I...>) {
    table.add_index({.name = index.name,
                     .key = &type_info<KeyOfIndex<Index, K, V>>(),
                     .is_unique = Unique,
                     .has_one_per_row = !HasManyKeys<KeysOfIndex<Index, K, V>> && !index.is_sparse,
                     .is_dropped = index.is_dropped,
                     .is_log_structured = index.is_log_structured,
                     .is_only_named = std::is_same_v<Index, NamedIndex>,
                     .is_sparse = index.is_sparse},
                    {field_of<K, V>(std::get<I>(index.parts))...});
  }
  (std::index_sequence_for<F...>());
}

template <class K, class V, class Layouts, class Indexes, class Origin, class Rules, std::size_t NameEditCount>
class DeclaredTable;

/// What model::table() returns.
template <class K, class V, class... Layouts, std::size_t... I, class... Indexes, class Origin, std::size_t... R,
          class... Rules, std::size_t NameEditCount>
class DeclaredTable<K, V, std::tuple<Layouts...>, PackOf<std::index_sequence<I...>, Indexes...>, Origin,
                    PackOf<std::index_sequence<R...>, Rules...>, NameEditCount> {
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
                          const Pack<Indexes...>& indexes, const Origin& origin, const Pack<Rules...>& rules,
                          const std::array<NameEdit, NameEditCount>& name_edits)
      : name_(name),
        formats_(finished, layouts, std::index_sequence_for<Layouts...>()),
        indexes_(indexes),
        keys_{origin},
        rules_(rules),
        name_edits_(name_edits) {
    for (const std::string_view layout : formats_.names()) names_hash_ = hash_of_name(layout, names_hash_);
    ((names_hash_ = hash_of_name(value_at<I>(indexes).name,
                                 names_hash_ + value_at<I>(indexes).is_sparse + 2 * Indexes::is_unique)),
     ...);
    ((names_hash_ = hash_of_name(value_at<R>(rules).name, names_hash_)), ...);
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
  static constexpr bool has_layouts = sizeof...(Layouts) > 0;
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
  void add_keys([[maybe_unused]] const K& key, [[maybe_unused]] const V& row, [[maybe_unused]] KeySink& sink) const {
    ((sink.wants_index(indexes_.Slot<I, Indexes>::value.name)
          ? indexes_.Slot<I, Indexes>::value.each_key(key, row, sink)
          : void()),
     ...);
    ((sink.wants_rule(rules_.Slot<R, Rules>::value.name) ? rules_.Slot<R, Rules>::value.each_rule_key(key, row, sink)
                                                         : void()),
     ...);
  }

  constexpr const Keys& keys() const noexcept { return keys_; }
  K read_key(std::string_view bytes, bool is_recorded) const { return read_stored_key<K>(name_, bytes, is_recorded); }
  V read_row(std::string_view key, std::string_view row) const try { return formats_.read(row); } catch (...) {
    throw_unreadable(name_, type_text(type_info<K>()), key);
  }

  // For DB::get() and Client::get().
  static Bytes key(const K& key) { return key_to_find(key); }
  SharedSignature signature() const {
    static constinit SignatureCache known;
    return known.of_table(type_info<K>(), formats_.names().back(), type_info<V>());
  }
  /// Reads a row with `get(table, key, signature)`. The origin has all rows until a single log entry clears it, so this asks the origin first.
  template <class Get>
  Result<std::optional<V>> fetch(const Passed<K>& given, const Get& get) const try {
    const K& of = given;
    if constexpr (has_origin) {
      if (const auto old = keys_.old_key(of)) {
        const auto found = get(keys_.origin.name, key_to_find(*old), SharedSignature());
        if (!found || *found) return value(of, found);
      }
    }
    return value(of, get(name_, key(of), signature()));
  } catch (const std::out_of_range& narrowed) {
    return fail(Errc::invalid_argument, narrowed.what());
  }
  Result<std::optional<V>> value(const K& of, const Result<std::optional<Bytes>>& found) const try {
    if (!found) return fail(found.error());
    return *found ? std::optional<V>(read_row(key(of), **found)) : std::nullopt;
  } catch (const std::runtime_error& unreadable) {
    return fail(Errc::invalid_argument, unreadable.what());
  }

  Opener opener() const {
    static const std::uint64_t types_hash =
        hash_of_types(type_list<K, V, typename Layouts::Old..., KeyOfIndex<Indexes, K, V>...>);
    return {name_, types_hash ^ names_hash_, this, &describe, keys_.origin.name};
  }
  TableDeclaration flotilla_declaration() const {
    TableDeclaration table(name_, type_info<K>());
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
    formats_.describe(table);
    if constexpr (NameEditCount > 0) {
      for (const NameEdit& edit : name_edits_) table.add_name_edit(edit);
    }
    if constexpr (part_count > 0) table.compute_keys_with(&add_stored_keys, Closure(new DeclaredTable(*this)));
    (describe_index<K, V>(table, indexes_.Slot<I, Indexes>::value), ...);
    (rules_.Slot<R, Rules>::value.template describe<K, V>(
         table.add_rule(rules_.Slot<R, Rules>::value.name, Rules::rule_kind, rules_.Slot<R, Rules>::value.is_dropped)),
     ...);
    return table;
  }

 private:
  static TableDeclaration describe(const void* table) {
    return static_cast<const DeclaredTable*>(table)->flotilla_declaration();
  }
  static void add_stored_keys(const void* table, std::string_view key, std::string_view bytes, KeySink& sink) {
    const DeclaredTable& self = *static_cast<const DeclaredTable*>(table);
    const V row = self.read_row(key, bytes);
    self.add_keys(self.read_key(key, true), row, sink);
  }

  std::string_view name_;
  RowFormats<V, Layouts...> formats_;
  Pack<Indexes...> indexes_;
  Keys keys_;
  Pack<Rules...> rules_;
  std::array<NameEdit, NameEditCount> name_edits_;
  std::uint64_t names_hash_ = 1;
};

template <class Declared>
struct DroppedTable {
  Declared table;

  auto flotilla_declaration() const {
    if constexpr (IsText<Declared>) {
      return TableDeclaration(table, true);
    } else {
      auto declaration = table.flotilla_declaration();
      declaration.is_dropped = true;
      return declaration;
    }
  }
};
using DroppedName = DroppedTable<std::string_view>;

/// Among the parts of a table, a dropped name stands for an index.
template <class Part>
constexpr decltype(auto) as_index(const Part& part) {
  if constexpr (std::is_same_v<Part, DroppedName>) {
    return NamedIndex{part.table, {}, true};
  } else {
    return part;
  }
}
template <class Part>
using AsIndex = std::conditional_t<std::is_same_v<Part, DroppedName>, NamedIndex, Part>;

template <std::size_t... I, class... T>
constexpr auto last_of(const PackOf<std::index_sequence<I...>, T...>& pack) {
  return value_at<sizeof...(T) - 1>(pack);
}

template <class V, std::size_t... I, class... T>
constexpr auto layouts_of([[maybe_unused]] const PackOf<std::index_sequence<I...>, T...>& changes) {
  return layouts_making<V, V, sizeof...(T)>(std::tuple<T...>(value_at<I>(changes)...));
}

template <std::size_t... I, class... T>
constexpr auto name_edits_of([[maybe_unused]] const PackOf<std::index_sequence<I...>, T...>& edits) {
  return std::array<NameEdit, sizeof...(T)>{value_at<I>(edits)...};
}

}  // namespace flotilla::detail

namespace flotilla::model {

/// Holds for what Commands::add() can register on its own, such as the result of table().
template <class T>
concept IsDeclaration = detail::IsDeclaration<T>;

/// Declares a table with keys of type K and rows of type V. `parts` are its indexes, its rules, its edits and layouts with the oldest first, and was().
/// Register it with Commands::add().
template <class K, class V, class... Parts>
constexpr auto table(std::string_view name, const Parts&... parts) {
  static_assert(((detail::IsIndex<Parts>::value || detail::IsLayout<Parts>::value || detail::IsOrigin<Parts>::value ||
                  detail::IsFieldEdit<Parts>::value || detail::IsRule<Parts> ||
                  detail::is_one_of<Parts, detail::FinishedLayout, detail::DroppedName, detail::NameEdit>)&&...),
                "the parts of a table are indexes and layouts, rules, and was()");
  static_assert((0 + ... + detail::IsOrigin<Parts>::value) <= 1, "a table has only one was(): migrate before the next");
  static_assert(!detail::IsText<V> || !(std::is_same_v<Parts, detail::FinishedLayout> || ...),
                "rows that are plain strings have no layouts: use a new table");
  using detail::Candidate;
  using detail::Pack;
  auto origin =
      detail::last_of((Pack<detail::NoOrigin>() + ... + Candidate<detail::IsOrigin<Parts>::value, Parts>{parts}));
  const auto finished = detail::last_of(
      (Pack<detail::FinishedLayout>() + ... + Candidate<std::is_same_v<Parts, detail::FinishedLayout>, Parts>{parts}));
  auto layouts = detail::layouts_of<V>((
      Pack<>() + ... + Candidate<(detail::IsLayout<Parts>::value || detail::IsFieldEdit<Parts>::value), Parts>{parts}));
  auto indexes =
      (Pack<>() + ... +
       Candidate<detail::IsIndex<detail::AsIndex<Parts>>::value, detail::AsIndex<Parts>>{detail::as_index(parts)});
  auto rules = (Pack<>() + ... + Candidate<detail::IsRule<Parts>, Parts>{parts});
  auto names =
      detail::name_edits_of((Pack<>() + ... + Candidate<std::is_same_v<Parts, detail::NameEdit>, Parts>{parts}));
  return detail::DeclaredTable<K, V, decltype(layouts), decltype(indexes), decltype(origin), decltype(rules),
                               names.size()>(name, finished.name, layouts, indexes, origin, rules, names);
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
