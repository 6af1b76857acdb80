// How much one transaction may do. The numbers are those of docs/limits.md, and deliberately not the library's constants.
#include <cstdint>
#include <string>

#include "flotilla/model.hpp"
#include "limits/subject.hpp"

namespace flotilla::limits::transactions {
namespace {

using model::Transaction;

constexpr auto texts = model::table<std::uint32_t, std::string>("texts");
constexpr Command<void()> lengthen{"lengthen"};

DB& open_with_texts(Subject& subject) {
  subject.commands.add(texts).add(model::writable(texts));
  subject.commands.add(lengthen, [](WriteTxn& txn) { texts(txn).put(0, texts(txn).get(0).value_or("") + "x"); });
  DB& db = subject.open();
  must(db.migrate());
  return db;
}

TEST_SUITE_BEGIN("limits.sizes");

TEST_CASE("Reads of a [transaction](transactions.md)") {
  Subject subject;
  DB& db = open_with_texts(subject);
  must(db.transact([](Transaction& txn) {
    for (std::uint32_t key = 0; key < kib; ++key) txn.put(texts, key, filler(kib - sizeof(key) - 64));
  }));
  const auto scan = [](Transaction& txn) { return texts(txn).all().count(); };
  CHECK(must(db.transact(scan)) == kib);
  must(db.call(lengthen));
  subject.refuses(db.transact(scan), Errc::invalid_argument);

  const auto look_up = [&db](std::uint32_t count) {
    return db.transact([count](Transaction& txn) {
      for (std::uint32_t key = kib; key < kib + count; ++key) texts(txn).contains(key);
      txn.remove(texts, 0);
    });
  };
  must(look_up(4096));
  subject.refuses(look_up(4097), Errc::invalid_argument);
}

TEST_CASE("Writes and result of a transaction") {
  Subject subject;
  DB& db = open_with_texts(subject);
  const auto write = [&db](std::size_t row_bytes, std::size_t result_bytes) {
    const auto put = [=](Transaction& txn) { return txn.put(texts, 0, filler(row_bytes)), filler(result_bytes); };
    return db.transact("put", put, {});
  };
  constexpr std::size_t header_bytes = 3;  // of the encoded result
  CHECK(must(write(1, 64 * kib - header_bytes)).size() == 64 * kib - header_bytes);
  subject.refuses(write(1, 64 * kib + 1), Errc::invalid_argument);
  must(write(8 * mib - 4 * kib, 0));
  subject.refuses(write(8 * mib, 0), Errc::invalid_argument);
  CHECK(must(db.get(texts, 0)).value().size() == 8 * mib - 4 * kib);
}

TEST_CASE("Conflicts of a transaction") {
  Subject subject;
  DB& db = open_with_texts(subject);
  const auto conflict = [&db](int times) {
    return db.transact([&db, &times](Transaction& txn) {
      texts(txn).contains(0);
      if (times-- > 0) must(db.call(lengthen));
      txn.remove(texts, 1);
    });
  };
  must(conflict(49));
  subject.refuses(conflict(50), Errc::timeout);
}

TEST_SUITE_END();

}  // namespace
}  // namespace flotilla::limits::transactions
