// Connects the C++ types of a program with the facts of the model.
#pragma once

#include <chrono>
#include <concepts>
#include <optional>
#include <string>
#include <type_traits>

#include "flotilla/model.hpp"
#include "flotilla/sql.hpp"
#include "lifecycle/table_part.hpp"

namespace flotilla::lifecycle {

/// Copies facts into fields, or fields into facts. A structure says what its author means by each field in a function
/// `void link(const Link& to)`.
struct Link {
  const Facts* given = nullptr;
  Facts* shown = nullptr;

  void operator()(const char* fact, std::string& field) const {
    given != nullptr ? field = given->at(fact) : (*shown)[fact] = field;
  }
  void operator()(const char* fact, std::optional<std::string>& field) const {
    std::string text = field.value_or("");
    (*this)(fact, text);
    if (!text.empty()) field = text;
  }
  /// The field has `scale` units for each one of the fact.
  template <std::integral Number>
  void operator()(const char* fact, Number& field, std::int64_t scale = 1) const {
    std::string text = std::to_string(field / scale);
    (*this)(fact, text);
    field = static_cast<Number>(std::stoll(text) * scale);
  }
  /// The fact is in seconds.
  template <class Rep, class Period>
  void operator()(const char* fact, std::chrono::duration<Rep, Period>& field) const {
    Rep count = field.count();
    (*this)(fact, count, Period::den);
    field = std::chrono::duration<Rep, Period>(count);
  }
  /// This value of the field stands for that value of the fact.
  template <class Enum>
  void choice(const char* fact, Enum& field, Enum value, const char* meaning) const {
    if (given != nullptr && given->at(fact) == meaning) field = value;
    if (shown != nullptr) shown->try_emplace(fact, "unknown");
    if (shown != nullptr && field == value) (*shown)[fact] = meaning;
  }
};

template <class Row>
Row from_facts(const Facts& facts) {
  Row row{};
  row.link({.given = &facts});
  return row;
}

template <class Row>
Facts facts_of(Row row) {
  Facts facts;
  row.link({.shown = &facts});
  return facts;
}

template <class Key>
Key key_for(Id id) {
  if constexpr (std::is_integral_v<Key>) {
    return static_cast<Key>(id);
  } else {
    return padded(std::to_string(id));
  }
}

inline Id id_of(Id key) {
  return key;
}
inline Id id_of(const std::string& key) {
  return std::stoll(key);
}

template <class Selection>
Page page_of(Selection rows, const Question& question) {
  const auto found = (question.is_backward ? rows.backward() : std::move(rows)).page(question.count, question.cursor);
  Page page{{}, found.next};
  for (const auto& [key, row] : found.rows) page.rows.emplace_back(id_of(key), facts_of(row));
  return page;
}

template <class Key, class Row>
Result<Page> selected_page(const ReadTxn& txn, const std::string& statement) {
  Page page;
  const auto rows = sql::select<std::pair<Key, Row>>(txn, statement);
  if (!rows) return fail(rows.error());
  for (const auto& [key, row] : *rows) page.rows.emplace_back(id_of(key), facts_of(row));
  return page;
}

/// An index that the program reads, and what it means.
template <class Index>
struct Ranked {
  Ranked(Index declared, Rank meaning) : index(declared), rank(meaning) {}
  Index index;
  Rank rank;
};

template <class Table, class Index>
Order order_of(const Table& table, const Ranked<Index>& ranked) {
  const auto read = [table, index = ranked.index](const ReadTxn& txn, const Question& question) {
    if (!question.like) return page_of(table(txn).by(index), question);
    const auto row = from_facts<typename Table::Value>(*question.like);
    return page_of(table(txn).by(index, std::invoke(std::get<0>(index.parts), row)), question);
  };
  return {std::string(table.name()), std::string(ranked.index.name), ranked.rank,
          Index::is_unique,          ranked.index.is_dropped,        read};
}

template <class Part>
const Part& declaration_of(const Part& part) {
  return part;
}
template <class Index>
const Index& declaration_of(const Ranked<Index>& part) {
  return part.index;
}

/// Takes the arguments of model::table(). The program reads those indexes that are Ranked.
template <class Key, class Row, class... Parts>
TableCode code_of(const char* name, const Parts&... parts) {
  const auto table = model::table<Key, Row>(name, declaration_of(parts)...);
  TableCode code;
  code.declare = [table](Commands& commands) { commands.add(table).add(model::writable(table)); };
  code.stage = [table](model::Transaction& txn, Id id, const std::optional<Facts>& facts) {
    facts ? txn.put(table, key_for<Key>(id), from_facts<Row>(*facts)) : txn.remove(table, key_for<Key>(id));
  };
  code.put = [table](WriteTxn& txn, Id id, const Facts& facts) {
    table(txn).put(key_for<Key>(id), from_facts<Row>(facts));
  };
  code.remove = [table](WriteTxn& txn, Id id) { return table(txn).remove(key_for<Key>(id)); };
  code.get = [table](const ReadTxn& txn, Id id) {
    const auto row = table(txn).get(key_for<Key>(id));
    return row ? std::optional(facts_of(*row)) : std::nullopt;
  };
  const auto read = [table](const ReadTxn& txn, const Question& question) {
    return page_of(table(txn).all(), question);
  };
  code.select = selected_page<Key, Row>;
  code.orders.push_back({.table = name, .read = read});
  [[maybe_unused]] const auto add_order = [&](const auto& part) {
    if constexpr (requires { part.rank; }) code.orders.push_back(order_of(table, part));
  };
  (add_order(parts), ...);
  return code;
}

}  // namespace flotilla::lifecycle
