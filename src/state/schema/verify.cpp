#include "state/schema/verify.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <vector>

#include <fmt/format.h>

#include "base/declarations.hpp"
#include "flotilla/model.hpp"
#include "state/rows/rows.hpp"
#include "state/schema/fit.hpp"
#include "state/txn/database.hpp"
#include "state/txn/txn_state.hpp"
#include "state/txn/verification.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

constexpr std::size_t sample_rows = 32;

using Difference = std::optional<std::string>;

class IndexCheck {
 public:
  /// With `is_sample`, it reads only the first and the last rows and pairs, and passes over those that cannot be read.
  IndexCheck(const ReadTxn& txn, const std::string& name, const StoredTable& table, const StoredIndex& index,
             const detail::IndexDeclaration& declared, bool is_sample)
      : name_(name),
        table_(table),
        index_(index),
        declared_(declared),
        is_sample_(is_sample),
        rows_(txn.table(name)),
        pairs_(txn.table(index_table(name, index.name))) {}

  Difference run() {
    if (Difference found = each(rows_, &IndexCheck::check_row)) return found;
    return each(pairs_, &IndexCheck::check_pair);
  }

 private:
  Difference each(const Table& table, Difference (IndexCheck::*check)(std::string_view, std::string_view)) {
    for (int pass = 0; pass < (is_sample_ ? 2 : 1); ++pass) {
      std::size_t left = is_sample_ ? sample_rows : std::numeric_limits<std::size_t>::max();
      for (const auto [key, value] : pass == 0 ? table.all() : table.all_backward()) {
        if (left-- == 0) break;
        try {
          if (Difference found = (this->*check)(key, value)) return found;
        } catch (const std::exception& thrown) {
          if (!is_sample_)
            return fmt::format("the index {}.{} cannot be verified: {}", name_, index_.name, thrown.what());
        }
      }
    }
    return std::nullopt;
  }

  std::vector<std::pair<Bytes, Bytes>> entries_of(std::string_view key, std::string_view row) const {
    std::vector<Bytes> keys;
    if (table_.covers(index_, key)) declared_.add_keys(key, row, keys);
    std::vector<std::pair<Bytes, Bytes>> entries;
    for (Bytes& one : keys) entries.push_back(index_entry(index_.is_unique, std::move(one), key));
    return entries;
  }
  std::string difference(std::string_view what, std::string_view key) const {
    return fmt::format("the index {}.{} {} the row {}", name_, index_.name, what, key_text(table_.key_type, key));
  }

  Difference check_row(std::string_view key, std::string_view row) {
    for (const auto& [entry, value] : entries_of(key, row)) {
      if (!pairs_.contains(entry, value)) return difference("lacks a key that this program computes for", key);
    }
    return std::nullopt;
  }
  Difference check_pair(std::string_view entry, std::string_view value) {
    const std::string_view key = row_key_of_entry(index_.is_unique, entry, value);
    const auto row = rows_.get(key);
    if (row && std::ranges::count(entries_of(key, *row), std::pair<Bytes, Bytes>(entry, value)) > 0)
      return std::nullopt;
    return difference(row ? "has a key that this program does not compute for" : "has a key for what is no longer",
                      key);
  }

  const std::string& name_;
  const StoredTable& table_;
  const StoredIndex& index_;
  const detail::IndexDeclaration& declared_;
  const bool is_sample_;
  const Table rows_;
  const Table pairs_;
};

Result<Difference> compare_indexes(const ReadTxn& txn, const detail::Declarations& program, bool is_sample) {
  // The schema of the catalog may have another position for a running step.
  detail::ReadTxnState& state = detail::ReadTxnState::of(txn);
  if (!state.catalog().schema) return Difference();
  const auto schema = read_schema(Rows(state.pairs(), state.database().environment().reserved()));
  if (!schema) return fail(schema.error());
  if (auto fits = check_fit(program, schema->get()); !fits) return fail(fits.error());
  for (const auto& [name, known] : (*schema)->tables()) {
    const detail::TableDeclaration* const table = find_table(program, name);
    for (const StoredIndex& index : known->stored.indexes) {
      const auto* const declared = table == nullptr ? nullptr : find_index(*table, index.name);
      if (declared == nullptr || index.phase == StoredIndex::Phase::removing) continue;
      if (is_sample && (declared->is_dropped || table->is_dropped)) continue;  // so that a spoiled index can be dropped
      Difference found = IndexCheck(txn, name, known->stored, index, *declared, is_sample).run();
      if (txn.error()) return fail(*txn.error());
      if (found) return found;
    }
  }
  return Difference();
}

/// Converts a row through all later layouts. If a function refuses the row, its step says so.
Difference loss_in(const detail::TableDeclaration& table, std::string_view key, std::string_view stored) {
  const std::uint32_t tag = detail::take_tag(stored);
  auto format =
      std::ranges::find_if(table.formats, [&](const auto& one) { return detail::tag_of_layout(one.layout) == tag; });
  if (format == table.formats.end()) return std::nullopt;
  try {
    for (Bytes row(stored); ++format != table.formats.end();) row = format->convert(row);
    return std::nullopt;
  } catch (const detail::LostInLayout& lost) {
    return fmt::format("for the row {} of {}, {}", key_text(table.key_type, key), table.name, lost.what());
  } catch (const std::exception&) {
    return std::nullopt;
  }
}

Difference sample_layouts(const ReadTxn& txn, const detail::Declarations& program) {
  for (const auto& [name, table] : program.tables) {
    for (int pass = 0; pass < 2 && table->formats.size() > 1; ++pass) {
      std::size_t left = sample_rows;
      for (const auto [key, row] : pass == 0 ? txn.table(name).all() : txn.table(name).all_backward()) {
        if (left-- == 0) break;
        if (Difference loss = loss_in(*table, key, row)) return loss;
      }
    }
  }
  return std::nullopt;
}

}  // namespace

Result<void> verify_indexes(const ReadTxn& txn, const detail::Declarations& program) {
  const auto compared = compare_indexes(txn, program, false);
  if (!compared) return fail(compared.error());
  if (const Difference& difference = *compared) return fail(Errc::diverged, *difference);
  return {};
}

Result<void> check_program(const ReadTxn& txn, const detail::Declarations& program) {
  const auto compared = compare_indexes(txn, program, true);
  if (!compared) return fail(compared.error());
  const Difference& difference = *compared;
  if (const Difference loss = sample_layouts(txn, program)) return fail(misfit_error(*loss));
  if (!difference) return {};
  if (const auto sound = verify_tables(txn, [] { return false; }); !sound) return fail(sound.error());
  return fail(misfit_error(*difference + ". To change an index, give it a new name, and drop the old one"));
}

}  // namespace flotilla::state

flotilla::Result<void> flotilla::model::verify(const ReadTxn& txn, const Commands& commands) {
  return state::verify_indexes(txn, detail::Declarations::of(commands));
}
