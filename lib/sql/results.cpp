// The results of statements whose columns are not known in advance.
#include "sql/results.hpp"

#include <thread>

#include <sqlite3.h>

#include "flotilla/detail/running_query.hpp"
#include "sql/sqlite/engine.hpp"

namespace flotilla::sql {
namespace {

/// A long decimal becomes a text, because most callers would turn a number into a double.
Value value_in_row(sqlite3_stmt* row, int at, const Prepared& prepared) {
  ResultValue result = result_value(datum_of(sqlite3_column_value(row, at)), prepared.forms[at]);
  return result.digits ? std::move(*result.digits) : result.value.copy();
}

class DecodedRows final : public Receiver {
 public:
  void begin(Prepared& prepared) override {
    prepared_ = &prepared;
    all.columns = prepared.columns;
  }
  void add(sqlite3_stmt* row, Budget& budget) override {
    std::vector<Value>& values = all.rows.emplace_back(all.columns.size());
    budget.charge(2 * sizeof(std::vector<Value>) + values.size() * sizeof(Value));
    for (int at = 0; at < std::ssize(values); ++at) {
      budget.charge(datum_of(sqlite3_column_value(row, at)).bytes.size());
      values[at] = value_in_row(row, at, *prepared_);
    }
  }

  Rows all;

 private:
  const Prepared* prepared_ = nullptr;
};

/// Encodes each row at once. That takes a tenth of the memory, and shows exactly when the result becomes too large.
class EncodedRows : public Receiver {
 public:
  explicit EncodedRows(bool has_types) : has_types_(has_types) {}

  void begin(Prepared& prepared) override {
    prepared_ = &prepared;
    columns_ = encode_value(prepared.columns);
    if (has_types_) types_ = encode_value(prepared.types);
  }
  void add(sqlite3_stmt* row, Budget&) override {
    constexpr std::size_t heads_bytes = 6;
    ValueWriter head;
    head.list(sqlite3_column_count(row));
    rows_ += head.take();
    for (int at = 0; at < sqlite3_column_count(row); ++at) {
      rows_ += encode_value(value_in_row(row, at, *prepared_));
      if (heads_bytes + columns_.size() + types_.size() + rows_.size() > value_bytes_limit) refuse_size();
    }
    ++count_;
  }
  /// Returns the rows since the last call.
  Bytes take() {
    ValueWriter out;
    out.list(has_types_ ? 3 : 2);
    out.encoded(columns_);
    out.list(std::exchange(count_, 0));
    return out.take().append(std::exchange(rows_, {})).append(types_);
  }

 protected:
  std::size_t bytes() const { return rows_.size(); }
  [[noreturn]] virtual void refuse_size() const {
    throw std::runtime_error("the result exceeds the limit of 4 MiB after " + std::to_string(count_) +
                             " rows. Select less, or use `flotilla export --sql`, which takes any size");
  }

 private:
  bool has_types_;
  const Prepared* prepared_ = nullptr;
  Bytes columns_;
  Bytes types_;
  Bytes rows_;
  std::size_t count_ = 0;
};

/// Sends the rows in parts while the statement runs, and waits whenever the caller lags behind.
class SentRows final : public EncodedRows {
 public:
  explicit SentRows(const ReadTxn& txn) : EncodedRows(true), txn_(txn) {}

  void add(sqlite3_stmt* row, Budget& budget) override {
    EncodedRows::add(row, budget);
    if (bytes() >= part_bytes) send(budget);
  }
  void end(Budget& budget) override { send(budget); }

 private:
  static constexpr std::size_t part_bytes = 64 << 10;
  /// A caller that takes nothing holds a thread and a snapshot.
  static constexpr std::chrono::seconds stall_max{30};

  [[noreturn]] void refuse_size() const override {
    throw std::runtime_error("a row of the result exceeds the limit of 4 MiB");
  }

  void send(Budget& budget) {
    if (txn_.error()) throw std::runtime_error(txn_.error()->message());
    const Bytes part = take();
    const auto give_up = std::chrono::steady_clock::now() + stall_max;
    while (budget.restart_clock(), budget.check(), !detail::RunningQuery(txn_).offer_part(part)) {
      if (std::chrono::steady_clock::now() > give_up) throw std::runtime_error("the output has taken nothing for 30 s");
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  }

  const ReadTxn& txn_;
};

}  // namespace

void prepare_library() {
  Budget::install();
}

Result<Rows> run(const ReadTxn& txn, std::string_view text, const std::vector<Value>& parameters,
                 const Limits& limits) {
  DecodedRows rows;
  return execute(txn, {text, parameters, limits}, rows).map([&] { return std::move(rows.all); });
}

Result<Bytes> answer(const ReadTxn& txn, std::string_view text, std::span<const Value> parameters, const Limits& limits,
                     bool wants_types) {
  if (SentRows sent(txn); detail::RunningQuery(txn).takes_parts())
    return execute(txn, {text, parameters, limits, true}, sent).map([] { return Bytes(); });
  EncodedRows rows(wants_types);
  return execute(txn, {text, parameters, limits, true}, rows).map([&] { return rows.take(); });
}

}  // namespace flotilla::sql
