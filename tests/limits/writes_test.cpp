// Commands that write exactly as much as one command may, or one byte more. FLOTILLA_WRITES chooses the rows, the kind of table,
// the order, the write buffer and the operation that also exceeds the limit; meson.build lists the combinations.
#include <endian.h>

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <map>
#include <numeric>
#include <random>
#include <sstream>
#include <string>
#include <vector>

#include "limits/subject.hpp"

namespace flotilla::limits {
namespace {

constexpr std::size_t write_extra_bytes = 256;
constexpr std::size_t row_key_bytes = sizeof(std::uint32_t);

/// The state of the table after each command.
enum class Stage : std::uint8_t { empty, inserted, replaced, deleted };

/// Makes the pair of each row. Pairs are in the order of their row numbers.
class Pairs {
 public:
  Pairs(std::size_t value_bytes, bool has_duplicates) : value_(filler(value_bytes)), has_duplicates_(has_duplicates) {}

  /// The views are valid until the next call. With duplicates, keys have from one value to thousands.
  KeyValue of(std::uint32_t row, bool is_replaced) {
    const std::uint32_t key = htobe32(has_duplicates_ ? static_cast<std::uint32_t>(std::sqrt(row)) : row);
    const std::uint32_t value = htobe32(2 * row + (is_replaced ? 1 : 0));
    std::memcpy(key_.data(), &key, sizeof key);
    std::memcpy(value_.data(), &value, sizeof value);
    return {key_, value_};
  }

 private:
  Bytes key_ = filler(row_key_bytes);
  Bytes value_;
  bool has_duplicates_;
};

class Workload {
 public:
  Workload(std::size_t value_bytes, bool has_duplicates, bool is_scattered)
      : value_bytes_(value_bytes),
        has_duplicates_(has_duplicates),
        order_((gib - kib) / (row_key_bytes + value_bytes + write_extra_bytes)) {
    std::iota(order_.begin(), order_.end(), 0U);
    std::mt19937 random(static_cast<unsigned>(value_bytes));
    if (is_scattered) std::shuffle(order_.begin(), order_.end(), random);
  }

  WriteTable table(WriteTxn& txn) const { return has_duplicates_ ? txn.duplicates_table("rows") : txn.table("rows"); }

  /// Brings the table to `stage`, with writes that count exactly `bytes`.
  void write(WriteTxn& txn, Stage stage, std::size_t bytes) const {
    WriteTable rows = table(txn);
    Pairs pairs(value_bytes_, has_duplicates_);
    const auto put = [&](const KeyValue& pair) {
      rows.put(pair.first, pair.second);
      bytes -= row_key_bytes + value_bytes_ + write_extra_bytes;
    };
    const auto remove = [&](const KeyValue& pair) {
      has_duplicates_ ? rows.remove(pair.first, pair.second) : rows.remove(pair.first);
      bytes -= row_key_bytes + (has_duplicates_ ? value_bytes_ : 0) + write_extra_bytes;
    };
    for (const std::uint32_t row : order_) {
      if (stage == Stage::inserted) put(pairs.of(row, false));
      if (stage == Stage::replaced && is_replaced(row)) {
        if (has_duplicates_) remove(pairs.of(row, false));
        put(pairs.of(row, true));
      }
      if (stage == Stage::deleted && !is_kept(row)) remove(pairs.of(row, is_replaced(row)));
    }
    use_up(txn.table("next"), bytes);
  }

  void check(DB& db, Stage stage) const {
    const ReadTxn txn = must(db.read());
    Cursor cursor = txn.table("rows").cursor();
    Pairs pairs(value_bytes_, has_duplicates_);
    std::size_t count = 0;
    cursor.first();
    for (std::uint32_t row = 0; stage != Stage::empty && row < order_.size(); ++row) {
      if (stage == Stage::deleted && !is_kept(row)) continue;
      const auto [key, value] = pairs.of(row, stage != Stage::inserted && is_replaced(row));
      if (cursor.key() != key || cursor.value() != value) FAIL("row ", row, " is wrong or missing");
      cursor.next();
      ++count;
    }
    CHECK_FALSE(cursor.valid());
    CHECK(txn.table("rows").size() == count);
  }

 private:
  /// Replacing a duplicate takes two writes, so the limit allows it for half of the rows.
  bool is_replaced(std::uint32_t row) const { return !has_duplicates_ || row % 2 == 1; }
  static bool is_kept(std::uint32_t row) { return row % 101 == 0; }

  /// Removing a missing key counts too. That leaves a few bytes for one last put.
  static void use_up(WriteTable table, std::size_t bytes) {
    const Bytes missing = filler(511);
    for (; bytes > 2 * kib; bytes -= missing.size() + write_extra_bytes) table.remove(missing);
    table.put("r", filler(bytes - 1 - write_extra_bytes));
  }

  std::size_t value_bytes_;
  bool has_duplicates_;
  std::vector<std::uint32_t> order_;
};

TEST_SUITE_BEGIN("limits.writes");

TEST_CASE("Writes of one command") {
  const char* const chosen = std::getenv("FLOTILLA_WRITES");
  std::istringstream words(chosen != nullptr ? chosen : "small plain ascending 0 insert");
  std::string rows;
  std::string kind;
  std::string order;
  std::size_t buffer_mib = 0;
  std::string beyond;
  words >> rows >> kind >> order >> buffer_mib >> beyond;
  const bool has_duplicates = kind == "duplicates";
  const std::map<std::string, std::size_t> sizes{
      {"small", 8}, {"large", has_duplicates ? 511 : 900}, {"huge", 100 * kib}};
  const std::map<std::string, Stage> stages{
      {"insert", Stage::inserted}, {"replace", Stage::replaced}, {"delete", Stage::deleted}};
  const Workload workload(sizes.at(rows), has_duplicates, order == "scattered");

  Subject subject;
  if (std::filesystem::space(subject.directory.path()).available < 8 * gib)
    return not_reached("Writes of one command", "it needs 8 GiB of disk space");
  subject.options.write_buffer_bytes = buffer_mib * mib;
  subject.options.verify_bytes_max = 0;
  // A command that creates a table would bypass the write buffer.
  subject.commands.add("create", [&](WriteTxn& txn, const Args&) {
    workload.table(txn).put("key", "value");
    workload.table(txn).remove("key");
    return Bytes();
  });
  subject.commands.add("write", [&](WriteTxn& txn, const Args& args) {
    workload.write(txn, stages.at(Bytes(args[0])), args[1] == "beyond" ? gib + 1 : gib);
    return Bytes();
  });
  DB& db = subject.open();
  must(db.command("create", {}).get());
  Stage stage = Stage::empty;
  for (const std::string operation : {"insert", "replace", "delete"}) {
    CAPTURE(operation);
    // This empties the buffer, and ends a bypass. docs/tuning.md counts large values on top of the pages and the copy.
    subject.open(2 * gib + (rows == "huge" ? gib / 2 : 0) + *subject.options.write_buffer_bytes * 5 / 2);
    if (stages.at(operation) == stages.at(beyond)) {
      const Result<Bytes> refused = db.command("write", {operation, "beyond"}).get();
      subject.refuses(refused, Errc::command_failed);
      CHECK(refused.error().message().find("wrote more than 1024 MiB") != std::string::npos);
      workload.check(db, stage);
    }
    must(db.command("write", {operation, "at"}).get());
    stage = stages.at(operation);
    workload.check(db, stage);
    subject.check_works();
  }
  subject.options.verify_bytes_max = 64 * gib;  // this start checks all pages and checksums
  workload.check(subject.open(), stage);
}

TEST_SUITE_END();

}  // namespace
}  // namespace flotilla::limits
