// Compares sql::select() inside a query with SQLite on its own tables, which have the same rows, keys and indexes.
//
// usage: sql [--memory] [ORDERS]
//
// SQLite has run ANALYZE, and maps its file. Both reuse prepared statements, and return the same C++ rows. First, all statements
// share one transaction. Then the short ones run again, each as a query of its own, and in SQLite's WAL mode with autocommit.
// The figures are processor time, as medians of five alternating rounds.
// --memory leaves SQLite's tables out, and prints by how much each statement raises the private memory of the process.
#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <random>
#include <thread>

#include <fmt/format.h>
#include <malloc.h>
#include <sqlite3.h>
#include <unistd.h>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>
#include <flotilla/sql.hpp>

namespace flotilla::bench::statements {

struct Customer {
  std::string name;
  std::string city;
  int card;
  std::int64_t balance;
};
struct Order {
  int customer;
  int card;
  std::int64_t entered;
  std::string note;
};
struct LineKey {
  int order_id;
  int number;
};
struct Line {
  int item;
  int quantity;
  std::int64_t amount;
  std::string note;
};
constexpr auto customers = model::table<int, Customer>("customers", model::index("by_balance", &Customer::balance),
                                                       model::unique("by_name", &Customer::name));
constexpr auto orders = model::table<int, Order>("orders", model::index("by_customer", &Order::customer));
constexpr auto lines = model::table<LineKey, Line>("lines");
constexpr auto native_schema =
    R"(PRAGMA synchronous = OFF; PRAGMA mmap_size = 2000000000; PRAGMA temp_store = MEMORY; BEGIN;
  CREATE TABLE customers(key INTEGER PRIMARY KEY, name TEXT, city TEXT, card INTEGER, balance INTEGER);
  CREATE TABLE orders(key INTEGER PRIMARY KEY, customer INTEGER, card INTEGER, entered INTEGER, note TEXT);
  CREATE TABLE lines(order_id INTEGER, number INTEGER, item INTEGER, quantity INTEGER, amount INTEGER, note TEXT,
                     PRIMARY KEY (order_id, number)) WITHOUT ROWID)";
constexpr auto native_indexes =
    R"(CREATE INDEX by_balance ON customers(balance); CREATE UNIQUE INDEX by_name ON customers(name);
  CREATE INDEX by_customer ON orders(customer); ANALYZE; COMMIT; PRAGMA journal_mode = WAL; BEGIN)";

struct Work {
  const char* name;
  int times;         ///< in each round
  const char* text;  ///< has two integer columns. If it runs several times, its parameter is the key of a customer
};
constexpr std::array works{
    Work{"one row by key", 20'000, "SELECT balance, length(name) FROM customers WHERE key = ?"},
    Work{"one row by a key of two parts", 20'000,
         "SELECT item, amount FROM lines WHERE order_id = ? * 5 AND number = 3"},
    Work{"200 rows by key", 500,
         "SELECT item, amount FROM lines WHERE order_id >= ?1 AND order_id < ?1 + 20 ORDER BY order_id, number"},
    Work{"one row by an index", 20'000, "SELECT key, balance FROM customers WHERE name = 'customer ' || ?"},
    Work{"the newest row by an index", 20'000,
         "SELECT key, entered FROM orders WHERE customer = ? ORDER BY key DESC LIMIT 1"},
    Work{"the top 10 by an index", 5'000,
         "SELECT balance, length(city) FROM customers WHERE balance < ? * 50 ORDER BY balance DESC LIMIT 10"},
    Work{"join of 50 rows", 2'000,
         "SELECT count(*), sum(amount) FROM orders JOIN lines ON order_id = key WHERE customer = ? GROUP BY customer"},
    Work{"scan and sum", 1, "SELECT count(*), sum(amount) FROM lines"},
    Work{"scan and filter", 1, "SELECT count(*), sum(amount) FROM lines WHERE quantity < 6"},
    Work{"scan with LIKE", 1, "SELECT count(*), sum(amount) FROM lines WHERE note LIKE '%77%'"},
    Work{"group by key", 1, "SELECT order_id, sum(amount) FROM lines GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10"},
    Work{"group by a field", 1, "SELECT item, sum(amount) FROM lines GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10"},
    Work{"join three tables", 1,
         "SELECT quantity, sum(amount) FROM customers c JOIN orders o ON customer = c.key JOIN lines ON order_id = "
         "o.key "
         "WHERE city = 'city 7' GROUP BY 1 ORDER BY 1"},
    Work{"join without an index", 1, "SELECT count(*), sum(entered) FROM customers LEFT JOIN orders USING (card)"},
    Work{"count(*)", 1, "SELECT (SELECT count(*) FROM lines), 0"}};

using Row = std::pair<std::int64_t, std::int64_t>;
constexpr int orders_per_customer = 5;
constexpr int orders_per_command = 1000;

void fill_orders(WriteTxn& txn, int first, int count) {
  std::minstd_rand random(first + 1);
  const auto below = [&](int bound) { return static_cast<int>(random() % bound); };
  for (int key = first; key < std::min(count, first + orders_per_command); ++key) {
    if (const int own = key / orders_per_customer; key % orders_per_customer == 0)
      customers(txn).put(
          own, {fmt::format("customer {}", own), fmt::format("city {}", below(10)), 7 * own, below(1'000'000)});
    const int customer = below(count / orders_per_customer);
    orders(txn).put(key, {customer, 7 * customer, 1'800'000'000 + key, fmt::format("{:x>24}", random())});
    for (int number = 0; number < 10; ++number)
      lines(txn).put({key, number}, {below(100'000), 1 + below(10), below(100'000), fmt::format("{:x>24}", random())});
  }
}

class Native {
 public:
  Native(const std::string& file, const ReadTxn& txn) {
    check(sqlite3_open_v2(file.c_str(), &connection_, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX,
                          nullptr));
    check(sqlite3_exec(connection_, native_schema, nullptr, nullptr, nullptr));
    prepare("INSERT INTO customers VALUES (?, ?, ?, ?, ?)");
    for (const auto& [key, row] : customers(txn).all()) run(key, row.name, row.city, row.card, row.balance);
    prepare("INSERT INTO orders VALUES (?, ?, ?, ?, ?)");
    for (const auto& [key, row] : orders(txn).all()) run(key, row.customer, row.card, row.entered, row.note);
    prepare("INSERT INTO lines VALUES (?, ?, ?, ?, ?, ?)");
    for (const auto& [key, row] : lines(txn).all())
      run(key.order_id, key.number, row.item, row.quantity, row.amount, row.note);
    check(sqlite3_exec(connection_, native_indexes, nullptr, nullptr, nullptr));
  }
  Native(const Native&) = delete;
  Native& operator=(const Native&) = delete;
  ~Native() {
    sqlite3_finalize(statement_);
    sqlite3_close(connection_);
  }

  void prepare(const char* text) {
    sqlite3_finalize(statement_);
    check(sqlite3_prepare_v2(connection_, text, -1, &statement_, nullptr));
  }
  std::vector<Row> run(const auto&... parameters) {
    [[maybe_unused]] int at = 0;
    (bind(++at, parameters), ...);
    std::vector<Row> rows;
    while (sqlite3_step(statement_) == SQLITE_ROW)
      rows.emplace_back(sqlite3_column_int64(statement_, 0), sqlite3_column_int64(statement_, 1));
    check(sqlite3_reset(statement_));
    return rows;
  }

 private:
  void bind(int at, std::int64_t number) { check(sqlite3_bind_int64(statement_, at, number)); }
  void bind(int at, const std::string& text) {
    check(sqlite3_bind_text(statement_, at, text.c_str(), -1, SQLITE_STATIC));
  }
  void check(int code) const {
    if (code != SQLITE_OK) throw std::runtime_error(sqlite3_errmsg(connection_));
  }

  sqlite3* connection_ = nullptr;
  sqlite3_stmt* statement_ = nullptr;
};

double thread_microseconds() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return static_cast<double>(time.tv_sec) * 1e6 + static_cast<double>(time.tv_nsec) / 1e3;
}

/// Returns the microseconds of one statement, and a hash of all rows.
std::pair<double, std::uint64_t> round_of(const Work& work, std::uint64_t keys, const auto& run) {
  std::minstd_rand random(1);
  std::uint64_t hash = 0;
  const double begin = thread_microseconds();
  for (int done = 0; done < work.times; ++done) {
    for (const Row& row : work.times == 1 ? run(work) : run(work, static_cast<int>(random() % keys)))
      hash = (hash * 31 + row.first) * 31 + row.second;
  }
  return {(thread_microseconds() - begin) / work.times, hash};
}

std::vector<Row> rows_of(Result<std::vector<Row>> rows) {
  return rows ? std::move(*rows) : throw std::runtime_error(rows.error().message());
}

auto selecting_in(const ReadTxn& txn) {
  return [&txn](const Work& work, auto... key) { return rows_of(sql::select<Row>(txn, work.text, key...)); };
}

void compare_times(const char* title, std::span<const Work> some, std::uint64_t keys, Native& native,
                   const auto& select) {
  fmt::print("\n| Microseconds, {} | SQLite | Flotilla | Ratio |\n|---|---:|---:|---:|\n", title);
  for (const Work& work : some) {
    native.prepare(work.text);
    std::array<double, 5> theirs{}, ours{};
    for (std::size_t round = 0; round < ours.size(); ++round) {
      std::uint64_t right = 0, hash = 0;
      std::tie(theirs[round], right) =
          round_of(work, keys, [&](const Work&, auto... key) { return native.run(key...); });
      std::tie(ours[round], hash) = round_of(work, keys, select);
      if (hash != right || hash == 0) throw std::runtime_error(fmt::format("the rows differ: {}", work.text));
    }
    std::ranges::sort(theirs);
    std::ranges::sort(ours);
    fmt::print("| {} | {:.2f} | {:.2f} | {:.2f} |\n", work.name, theirs[2], ours[2], ours[2] / theirs[2]);
  }
}

double private_mebibytes() {
  double size = 0, resident = 0, shared = 0;
  std::ifstream("/proc/self/statm") >> size >> resident >> shared;
  return (resident - shared) * ::getpagesize() / (1 << 20);
}

void measure_memory(const ReadTxn& txn) {
  fmt::print("\n| Statement | MiB |\n|---|---:|\n");
  for (const Work& work : works) {
    ::malloc_trim(0);
    const double before = private_mebibytes();
    std::atomic<double> peak = before;
    const std::jthread watcher([&peak](const std::stop_token& stop) {
      for (; !stop.stop_requested(); std::this_thread::sleep_for(std::chrono::milliseconds(2)))
        peak = std::max(peak.load(), private_mebibytes());
    });
    std::string refusal;
    try {
      round_of(work, customers(txn).size(), selecting_in(txn));
    } catch (const std::runtime_error& thrown) {
      refusal = fmt::format(" ({})", thrown.what());
    }
    fmt::print("| {} | {:.1f}{} |\n", work.name, peak - before, refusal);
  }
}

Result<bool> run(const std::filesystem::path& directory, int count, bool wants_memory) {
  static constexpr Command<void(int, int)> fill{"fill", "first", "count"};
  static constexpr model::Query<bool()> measure{"measure"};
  static constexpr model::Query<std::vector<Row>(std::size_t, int)> one{"one"};
  const std::uint64_t keys = count / orders_per_customer;
  std::optional<Native> native;
  Commands commands;
  commands.add(one, [](const ReadTxn& txn, std::size_t work, int key) {
    return sql::select<Row>(txn, works.at(work).text, key);
  });
  commands.add(customers, orders, lines).add(fill, fill_orders).add(measure, [&](const ReadTxn& txn) {
    fmt::print("{} customers, {} orders and {} lines, with SQLite {}\n", customers(txn).size(), count,
               lines(txn).size(), sql::select<std::string>(txn, "SELECT sqlite_version()").value()[0]);
    if (wants_memory) return measure_memory(txn), true;
    compare_times("in one transaction", works, keys, native.emplace(directory / "native.db", txn), selecting_in(txn));
    return true;
  });
  auto db = DB::open({.data_dir = directory / "data", .log_sink = [](LogLevel, std::string_view) {}}, commands);
  if (!db) return fail(db.error());
  Result<void> filled = db->migrate();
  for (int first = 0; filled && first < count; first += orders_per_command) filled = db->call(fill, first, count);
  auto measured = filled.and_then([&] { return db->query(measure(), {.timeout = std::chrono::hours(1)}); });
  if (!measured || !native) return measured;
  native->prepare("COMMIT");
  native->run();
  compare_times("each in its own transaction", {works.begin(), std::ranges::find(works, 1, &Work::times)}, keys,
                *native,
                [&](const Work& work, int key = 0) { return rows_of(db->query(one, &work - works.data(), key)); });
  return true;
}

}  // namespace flotilla::bench::statements

int main(int count, char** words) {
  const int flags = count > 1 && words[1] == std::string_view("--memory") ? 1 : 0;
  int orders = 60'000;
  if (count > flags + 2 || (count == flags + 2 && !flotilla::detail::integer_of(words[flags + 1], orders)) ||
      orders < 1000)
    return fmt::print(stderr, "usage: sql [--memory] [ORDERS], with at least 1000 orders\n"), 64;
  std::string directory = std::filesystem::temp_directory_path() / "flotilla-sql-XXXXXX";
  if (::mkdtemp(directory.data()) == nullptr) return std::perror(directory.c_str()), 1;
  const auto done = flotilla::bench::statements::run(directory, orders, flags == 1);
  std::filesystem::remove_all(directory);
  return done ? 0 : (fmt::print(stderr, "{}\n", done.error().message()), 1);
}
