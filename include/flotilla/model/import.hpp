// Lets `flotilla import` write to tables that the standard commands cannot. docs/import.md teaches it.
//
//   commands.add(model::import_into(users));
//
// A program decides this for each table, because an import bypasses the checks of its other commands.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "flotilla/model/table.hpp"

namespace flotilla::detail {

// src/state/FORMAT.md#imports describes these.
inline constexpr std::string_view imports_table = "flotilla:imports";
inline constexpr std::string_view duplicates_import = "import_duplicates";
inline constexpr std::string_view sequences_import = "flotilla:import_sequences";
inline std::string import_command(std::string_view table) {
  return std::string("import:").append(table);
}

struct RefusedRow {
  std::uint64_t number = 0;  ///< the position of the row within the call, counted from 1
  std::string why;           ///< empty if the reason is that its key already exists, or has another row than expected
  static constexpr std::string_view error_name = "refused_row";
};

/// Stores one row. If the key already exists and `replaces` is not set, it returns false instead.
using StoreRow = std::function<Result<bool>(std::string_view key, std::string_view row, bool replaces)>;
/// Whether the table has this stored row at this key.
using HasRow = std::function<bool(std::string_view key, std::string_view row)>;
Result<Bytes> run_import(WriteTxn& txn, const Args& args, const StoreRow& store, const HasRow& has_row = {});
/// Returns nullopt unless the call is about staged rows (src/schema/tables/staged_import.hpp). `version` is that of the command.
std::optional<Result<Bytes>> run_staged_import(WriteTxn& txn, const Args& args, std::string_view table,
                                               unsigned version);
/// Returns the command that raises sequences, and never lowers one.
Commands import_sequences();

}  // namespace flotilla::detail

namespace flotilla::model {

/// Returns the command "import:TABLE", which passes each row to `store(WriteTxn&, const Key&, const Row&)`. That function checks
/// the row and puts it. It returns nothing or a Result<void>, and must be deterministic like a command. To change it, add another `version`.
template <IsDeclaration Declared, class F>
Commands import_into(const Declared& table, F store, unsigned version = 1) {
  using K = typename Declared::Key;
  using V = typename Declared::Value;
  using Returned = std::invoke_result_t<const F&, WriteTxn&, const K&, const V&>;
  static_assert(std::is_void_v<Returned> || std::is_same_v<Returned, Result<void>>,
                "the function must return void or Result<void>");
  const auto run = [table, store, version](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    if (auto staged = detail::run_staged_import(txn, args, table.name(), version)) return *staged;
    const auto has_row = [&](std::string_view encoded, std::string_view bytes) {
      auto key = K();
      return decode_value(encoded, key) && table(txn).contains(key) &&
             encode_value(table(txn).at(key)) == encode_value(table.formats().read(bytes));
    };
    // Rows arrive with the tag of their layout, so a newer program still reads those in the log.
    return detail::run_import(
        txn, args,
        [&](std::string_view encoded, std::string_view bytes, bool replaces) -> Result<bool> {
          auto key = K();
          if (!decode_value(encoded, key)) return fail(Errc::invalid_argument, "the key is not of the declared type");
          if (!replaces && table(txn).contains(key)) return false;
          if constexpr (std::is_void_v<Returned>) {
            return store(txn, key, table.formats().read(bytes)), true;
          } else {
            return store(txn, key, table.formats().read(bytes)).map([] { return true; });
          }
        },
        has_row);
  };
  return detail::import_sequences().add(detail::import_command(table.name()), version, run);
}

/// Puts each row as it is. Only the types and the unique indexes are checked.
template <IsDeclaration Declared>
Commands import_into(const Declared& table) {
  return import_into(table, [table](WriteTxn& txn, const auto& key, const auto& row) { table(txn).put(key, row); });
}

/// Returns the command that adds pairs to any table with sorted duplicates. The program `flotilla` has it.
Commands import_duplicates();

}  // namespace flotilla::model
