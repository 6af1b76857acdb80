// A table without a stored schema whose bytes are those of a declared one, so that tests can adopt its rows.
#pragma once

#include <optional>
#include <string_view>

#include "flotilla/keys.hpp"
#include "flotilla/typed.hpp"

namespace flotilla::test {

template <class K, class V>
struct PlainTable {
  template <class Base>
  struct Rows {
    Base table;

    bool contains(const K& key) const { return table.contains(encode_key(key)); }
    std::optional<V> get(const K& key) const {
      const auto bytes = table.get(encode_key(key));
      if (V row{}; bytes && decode_value(*bytes, row)) return row;
      return std::nullopt;
    }
    void put(const K& key, const V& row) { table.put(encode_key(key), detail::encode_row_value(row)); }
    bool remove(const K& key) { return table.remove(encode_key(key)); }
  };

  Rows<WriteTable> operator()(WriteTxn& txn) const { return {txn.table(name)}; }
  Rows<Table> operator()(const ReadTxn& txn) const { return {txn.table(name)}; }

  std::string_view name;
};

}  // namespace flotilla::test
