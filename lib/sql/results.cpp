// The results of statements whose columns are not known in advance.
#include "sql/results.hpp"

#include <sqlite3.h>

#include "sql/engine.hpp"

namespace flotilla::sql {
namespace {

class DecodedRows final : public Receiver {
 public:
  void begin(Prepared& prepared) override { all.columns = prepared.columns; }
  void add(sqlite3_stmt* row, Budget& budget) override {
    std::vector<Value>& values = all.rows.emplace_back(all.columns.size());
    budget.charge(2 * sizeof(std::vector<Value>) + values.size() * sizeof(Value));
    for (int at = 0; at < std::ssize(values); ++at) {
      const Datum value = datum_of(sqlite3_column_value(row, at));
      budget.charge(value.bytes.size());
      values[at] = value.copy();
    }
  }

  Rows all;
};

/// Encodes each row at once. That takes a tenth of the memory, and shows exactly when the result becomes too large.
class EncodedRows final : public Receiver {
 public:
  void begin(Prepared& prepared) override { columns_ = encode_value(prepared.columns); }
  void add(sqlite3_stmt* row, Budget&) override {
    constexpr std::size_t heads_bytes = 6;
    ValueWriter head;
    head.list(sqlite3_column_count(row));
    rows_ += head.take();
    for (int at = 0; at < sqlite3_column_count(row); ++at) {
      rows_ += encode_value(datum_of(sqlite3_column_value(row, at)).copy());
      if (heads_bytes + columns_.size() + rows_.size() <= value_bytes_limit) continue;
      throw std::runtime_error(
          "the result exceeds the limit of 4 MiB after " + std::to_string(count_) +
          " rows. Select less, read it in pages with ORDER BY and LIMIT, or use `flotilla export` for a whole table");
    }
    ++count_;
  }
  Bytes take() const {
    ValueWriter out;
    out.list(2);
    out.encoded(columns_);
    out.list(count_);
    return out.take() + rows_;
  }

 private:
  Bytes columns_;
  Bytes rows_;
  std::size_t count_ = 0;
};

}  // namespace

Result<Rows> run(const ReadTxn& txn, std::string_view text, const std::vector<Value>& parameters,
                 const Limits& limits) {
  DecodedRows rows;
  return execute(txn, {text, parameters, limits}, rows).map([&] { return std::move(rows.all); });
}

Result<Bytes> answer(const ReadTxn& txn, std::string_view text, std::span<const Value> parameters, const Limits& limits,
                     bool) {
  EncodedRows rows;
  return execute(txn, {text, parameters, limits, true}, rows).map([&] { return rows.take(); });
}

}  // namespace flotilla::sql
