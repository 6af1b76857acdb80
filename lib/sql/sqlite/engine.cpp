#include "sql/sqlite/engine.hpp"

#include <algorithm>
#include <functional>
#include <mutex>
#include <stdexcept>

#include <fmt/format.h>
#include <sqlite3.h>

#include "flotilla/detail/catalog_view.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/detail/running_query.hpp"
#include "sql/sqlite/callbacks.hpp"
#include "sql/typing/tokens.hpp"
#include "sql/typing/typing.hpp"

namespace flotilla::sql {
namespace {

constexpr std::size_t idle_engines_max = 16;
constexpr std::size_t cached_statements_max = 64;
constexpr std::size_t sample_bytes_max = 64 << 10;
/// A larger statement is prepared for each run.
constexpr std::size_t cached_statement_bytes_max = 128 << 10;

/// Everything that determines which tables a connection has. An engine is reused only for an equal key.
struct EngineKey {
  detail::CatalogView::Version version;
  Bytes rights;

  bool operator==(const EngineKey&) const = default;
};

void give_caller(sqlite3_context* to, Arguments) {
  give_text(to, session_of(to).run->txn.caller());
}

/// Takes the name of a table that the statement may read.
void give_count(sqlite3_context* to, Arguments arguments) {
  const Session& session = session_of(to);
  const Relation& relation = *session.relations.find(datum_of(arguments[0]).bytes)->second;
  sqlite3_result_int64(to, static_cast<std::int64_t>(session.run->txn.table(relation.table).size()));
}

int bind_value(sqlite3_stmt* to, int at, const Value& value) {
  if (const auto* const number = std::get_if<std::int64_t>(&value)) return sqlite3_bind_int64(to, at, *number);
  if (const auto* const number = std::get_if<double>(&value)) return sqlite3_bind_double(to, at, *number);
  if (const auto* const text = std::get_if<std::string>(&value))
    return sqlite3_bind_text64(to, at, text->data(), text->size(), SQLITE_STATIC, SQLITE_UTF8);
  const auto* const blob = std::get_if<Blob>(&value);
  return blob == nullptr ? sqlite3_bind_null(to, at)
                         : sqlite3_bind_blob64(to, at, blob->bytes.data(), blob->bytes.size(), SQLITE_STATIC);
}

std::string position_text(std::string_view before) {
  const std::string_view line = before.substr(before.rfind('\n') + 1);
  return fmt::format("line {}, column {}: ", std::ranges::count(before, '\n') + 1,
                     std::ranges::count_if(line, [](char byte) { return (byte & 0xc0) != 0x80; }) + 1);
}

/// Whether a table has grown or shrunk much since the statement was planned. The best order of a join depends on the
/// sizes of its tables.
bool has_stale_plan(const ReadTxn& txn, const Prepared& prepared) {
  return prepared.sizes.size() > 1 && std::ranges::any_of(prepared.sizes, [&](const auto& planned) {
           return differs_much(planned.first->size(txn), planned.second);
         });
}

using Samples = decltype(TypingContext::samples);

/// The first value of each plain table. No live query depends on them.
Samples samples_for(const ReadTxn& txn, const Prepared& prepared) {
  const detail::UnnoticedReads unnoticed(txn);
  Samples samples;
  for (const auto& [relation, size] : prepared.sizes) {
    if (relation->kind != Relation::Kind::plain) continue;
    if (Cursor row = txn.table(relation->table).cursor(); row.first() && row.value().size() <= sample_bytes_max)
      samples[relation] = row.value();
  }
  return samples;
}

/// A connection with its prepared statements. Thread: one at a time.
class Engine {
 public:
  Engine(const ReadTxn& txn, EngineKey its_key) : engine_key(std::move(its_key)) {
    Budget::install();
    if (sqlite3_threadsafe() == 0) refuse("SQL needs a build of SQLite that is safe for threads");
    sqlite3* own = nullptr;
    const int code = sqlite3_open_v2(":memory:", &own,
                                     SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_PRIVATECACHE, nullptr);
    connection_.reset(own);
    require_ok(code);
    session_.connection = own;
    confine(own, session_);
    require_ok(sqlite3_db_config(own, SQLITE_DBCONFIG_DQS_DML, 0, nullptr));      // or a misspelled "column" is a text
    require_ok(sqlite3_db_config(own, SQLITE_DBCONFIG_ENABLE_QPSG, 1, nullptr));  // or parameters cause new plans
    // Before SQLite 3.42, Bloom filters treat texts of different lengths as unequal, whatever their collation says. So
    // they are turned off there.
    constexpr unsigned bloom_filters = 0x80000;
    if (sqlite3_libversion_number() < 3'042'000)
      sqlite3_test_control(SQLITE_TESTCTRL_OPTIMIZATIONS, own, bloom_filters);
    // From 3.52 on, SQLite would compare a text column with 17 digits of a number, of which a decimal has only 15.
    constexpr int floating_point_digits = 1023;  // older headers lack SQLITE_DBCONFIG_FP_DIGITS
    if (sqlite3_libversion_number() >= 3'052'000)
      require_ok(sqlite3_db_config(own, floating_point_digits, 15, nullptr));
    add_function<give_caller>(own, session_, "caller", 0);
    add_function<give_count>(own, session_, "flotilla_count", 1);
    add_number_functions(own, session_);
    add_conversion_functions(own, session_);
    add_spelling_functions(own, session_);
    add_blob_functions(own, session_);
    add_text_functions(own, session_);
    for (CatalogueEntry& entry : catalogue_of(txn, !engine_key.rights.empty()))
      add_virtual_table(own, session_, std::move(entry));
  }
  /// A connection closes only after its statements have ended.
  ~Engine() { session_.time_probe.reset(); }

  void run(Run& run, const Request& request, Receiver& receiver) {
    session_.run = &run;
    Prepared& prepared = find(request.text);
    session_.prepared = &prepared;
    give_types(request, prepared);
    // This closes the cursors before their transaction ends.
    const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> running(prepared.statement.get(), sqlite3_reset);
    const int count = sqlite3_bind_parameter_count(running.get());
    if (count != std::ssize(request.parameters) &&
        !(request.parameters.empty() && sqlite3_stmt_isexplain(running.get()) != 0))
      refuse(fmt::format("the statement has {} parameter{}, but the call gives {}", count, count == 1 ? "" : "s",
                         request.parameters.size()));
    for (int at = 0; at < std::ssize(request.parameters); ++at)
      require_ok(bind_value(running.get(), at + 1, request.parameters[at]));
    receiver.begin(prepared);
    for (int code = 0; (code = sqlite3_step(running.get())) != SQLITE_DONE && !run.budget.has_failed();) {
      if (code == SQLITE_ERROR || code == SQLITE_MISMATCH) refuse(sqlite3_errmsg(connection_.get()));
      if (code != SQLITE_ROW) require_ok(code);
      receiver.add(running.get(), run.budget);
    }
    if (!run.budget.has_failed()) receiver.end(run.budget);
  }
  void end_run() { uncached_.reset(); }

  const EngineKey engine_key;

 private:
  Prepared& find(std::string_view text) {
    if (const auto known = cached_.find(text); known != cached_.end()) {
      if (!has_stale_plan(session_.run->txn, *known->second)) return *known->second;
      cached_.erase(known);
    }
    if (text.size() > statement_bytes_max) refuse("a statement has at most 64 KiB. Pass long values as parameters");
    if (text.find('\0') != std::string_view::npos)
      refuse("a statement has no zero byte. Pass such values as parameters");
    uncached_ = std::make_unique<Prepared>();
    const auto has = [tokens = tokens_of(text)](std::string_view words) {
      return std::ranges::any_of(tokens, [words](const Token& token) { return token.is(words); });
    };
    uncached_->allows_in_lists = !has("collate") || !has("or");
    uncached_->reads_json = has("->> json_extract jsonb_extract");
    prepare(text, *uncached_);
    const std::size_t bytes = sqlite3_stmt_status(uncached_->statement.get(), SQLITE_STMTSTATUS_MEMUSED, 0) +
                              uncached_->plans.size() * sizeof(Plan);
    if (bytes > cached_statement_bytes_max) return *uncached_;
    if (cached_.size() == cached_statements_max) cached_.clear();
    return *cached_.emplace(text, std::move(uncached_)).first->second;
  }

  /// Runs the typing pass, unless it would give the same result as before.
  void give_types(const Request& request, Prepared& prepared) {
    Samples samples = prepared.reads_json ? samples_for(session_.run->txn, prepared) : Samples();
    std::uint64_t hash = 1;
    constexpr std::uint64_t odd_factor = 0x9e3779b97f4a7c15;
    for (const Value& value : request.parameters) hash = odd_factor * (hash ^ hash >> 32) + class_of_parameter(value);
    for (const auto& [relation, sample] : samples) hash = odd_factor * hash + std::hash<std::string_view>()(sample);
    if (std::exchange(prepared.typed_for, hash) == hash) return;
    Budget& budget = session_.run->budget;
    TypedStatement typed =
        with_types(request.text, {session_.relations, request.parameters, std::move(samples),
                                  std::bind_front(formats_time, std::ref(session_)), [&budget] { budget.check(); }});
    for (const auto& notation : typed.notations) add_collation(connection_.get(), session_, notation);
    prepared.is_rewritten = true;
    if (typed.text != prepared.text) prepare(typed.text, prepared);
    const bool is_described =
        sqlite3_stmt_isexplain(prepared.statement.get()) == 0 && typed.types.size() == prepared.columns.size();
    prepared.types = is_described ? std::move(typed.types) : std::vector<std::string>(prepared.columns.size(), "any");
    if (!is_described && sqlite3_stmt_isexplain(prepared.statement.get()) == 0 &&
        std::ranges::any_of(typed.forms, &ResultForm::is_packed))
      refuse("the columns of a star are not known. Name them");
    prepared.forms = is_described ? std::move(typed.forms) : std::vector<ResultForm>(prepared.columns.size());
    prepared.doubles = std::move(typed.doubles);
  }

  /// Prepares the text. If `prepared` already has column names, they are kept.
  void prepare(std::string_view given, Prepared& prepared) {
    session_.prepared = &prepared;
    prepared.plans.clear();
    const std::string& text = prepared.text = given;
    const char* rest = text.c_str();
    const auto take = [&] {
      const std::size_t begin = rest - text.data();
      sqlite3_stmt* made = nullptr;
      const int code = sqlite3_prepare_v2(connection_.get(), rest, -1, &made, &rest);
      std::shared_ptr<sqlite3_stmt> owned(made, sqlite3_finalize);
      if (code != SQLITE_OK || session_.run->budget.has_failed()) refuse_statement(text, begin);
      return owned;
    };
    prepared.statement = take();
    sqlite3_stmt* const made = prepared.statement.get();
    if (made == nullptr || take()) refuse("give exactly one statement");
    if (sqlite3_stmt_readonly(made) == 0 || sqlite3_column_count(made) == 0) refuse(std::string(only_reads));
    // Plain EXPLAIN is refused, because its output shows memory addresses.
    if (sqlite3_stmt_isexplain(made) == 1) refuse("EXPLAIN is not allowed, but EXPLAIN QUERY PLAN is");
    for (auto at = static_cast<int>(prepared.columns.size()); at < sqlite3_column_count(made); ++at) {
      const char* const name = sqlite3_column_name(made, at);
      prepared.columns.emplace_back(name != nullptr ? name : throw std::bad_alloc());
    }
  }

  /// Throws SQLite's error, with advice. SQLite distinguishes these causes only in its message, so if it changes the
  /// wording, an error merely loses its advice.
  [[noreturn]] void refuse_statement(std::string_view text, std::size_t begin) const {
    constexpr std::string_view no_table = "no such table: ";
    std::string words = sqlite3_errmsg(connection_.get());
    const ReadTxn& txn = session_.run->txn;
    txn.tables();  // makes a live query notice new ones
    if (words.starts_with(no_table)) {
      const auto allowed = engine_key.rights.empty()
                               ? Result<void>()
                               : detail::RunningQuery(txn).may_read(words.substr(no_table.size()));
      if (!allowed) session_.run->budget.fail_with(allowed.error());
      words += R"(. SELECT * FROM flotilla_tables lists them. A name with a dot or a colon needs "double quotes")";
    } else if (words.starts_with("no such column: ")) {
      words +=
          ". The table flotilla_columns lists them. A text needs 'single quotes', and a field of the JSON in a plain "
          "table is value->>'NAME'";
    } else if (words == R"(near "-": syntax error)") {
      words += R"(. A name with a hyphen needs "double quotes")";
    } else if (words.ends_with("may not be modified") || words.ends_with("may not be altered")) {
      words = only_reads;
    }
    if (session_.prepared->is_rewritten)
      refuse(words + ". Calculating exactly takes more nesting, so simplify the statement");
    const int offset =
        words == "incomplete input" ? static_cast<int>(text.size()) : sqlite3_error_offset(connection_.get());
    refuse(offset < 0 ? words : position_text(text.substr(0, begin + offset)) + words);
  }

  Session session_;
  std::unique_ptr<sqlite3, int (*)(sqlite3*)> connection_{nullptr, sqlite3_close};
  std::map<std::string, std::unique_ptr<Prepared>, std::less<>> cached_;
  std::unique_ptr<Prepared> uncached_;
};

/// The pool of idle engines. Callers with different permissions never share an engine, so none can learn anything from
/// the tables or statements of another. Thread: any.
class IdleEngines final : public detail::StatementCache {
 public:
  IdleEngines() { all_.reserve(idle_engines_max); }

  std::unique_ptr<Engine> take(const EngineKey& engine_key) {
    const std::lock_guard lock(mutex_);
    const auto found =
        std::find_if(all_.rbegin(), all_.rend(), [&](const auto& one) { return one->engine_key == engine_key; });
    return found == all_.rend() ? nullptr : remove(std::prev(found.base()));
  }
  void put(std::unique_ptr<Engine> engine) {
    std::unique_ptr<Engine> oldest;  // destroyed after the lock is released
    const std::lock_guard lock(mutex_);
    if (all_.size() == idle_engines_max) oldest = remove(all_.begin());
    all_.push_back(std::move(engine));
  }

 private:
  using All = std::vector<std::unique_ptr<Engine>>;
  std::unique_ptr<Engine> remove(All::iterator at) {
    std::unique_ptr<Engine> engine = std::move(*at);
    all_.erase(at);
    return engine;
  }

  std::mutex mutex_;
  All all_;
};

}  // namespace

void require_ok(int code) {
  if (code == SQLITE_OK) return;
  if (code == SQLITE_NOMEM) throw std::bad_alloc();
  throw std::runtime_error(code == SQLITE_TOOBIG ? "a value in SQL has at most 4 MiB" : sqlite3_errstr(code));
}

/// Any message about a statement may quote the values that it has read. A client's own statement reads only what that client may
/// read, so it may learn what is wrong with it.
static Error with_audience(const Error& error, const Request& request) {
  detail::CauseSet causes = detail::CauseSet(error) | detail::Cause::quotes_data;
  if (request.checks_permissions && error == Errc::invalid_argument)
    causes.bits &= ~detail::CauseSet(detail::Cause::quotes_data).bits;
  return {error.code(), error.message(), causes};
}

Result<void> execute(const ReadTxn& txn, const Request& request, Receiver& receiver) {
  const auto make = []() -> std::unique_ptr<detail::StatementCache> { return std::make_unique<IdleEngines>(); };
  auto& idle = static_cast<IdleEngines&>(detail::CatalogView(txn).cache(make));
  Run run{txn, {txn, request.limits}};
  std::unique_ptr<Engine> engine;
  run.budget.guard([&] {
    EngineKey engine_key{detail::CatalogView(txn).version(),
                         request.checks_permissions ? detail::RunningQuery(txn).rights() : Bytes()};
    engine = idle.take(engine_key);
    if (!engine) engine = std::make_unique<Engine>(txn, std::move(engine_key));
    engine->run(run, request, receiver);
  });
  if (txn.error()) return fail(*txn.error());  // a damaged table reads as empty
  // After a failure the engine is discarded, because the failure may have left a virtual table half declared.
  if (run.budget.has_failed()) return fail(with_audience(run.budget.failure(), request));
  engine->end_run();
  idle.put(std::move(engine));
  return {};
}

}  // namespace flotilla::sql
