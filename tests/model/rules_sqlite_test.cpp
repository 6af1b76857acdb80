// Random commands on tables with rules. SQLite's deferred foreign keys are the judge.
#include <sqlite3.h>

#include <array>
#include <map>
#include <random>

#include <fmt/format.h>

#include "company.hpp"
#include "support.hpp"

namespace flotilla::model_test::company {
namespace {

constexpr std::string_view company_in_sql = R"(PRAGMA foreign_keys = ON;
  CREATE TABLE teams(key TEXT PRIMARY KEY, head INT REFERENCES people {0});
  CREATE TABLE people(key INT PRIMARY KEY, team TEXT REFERENCES teams ON DELETE CASCADE {0},
    boss INT REFERENCES people ON DELETE CASCADE {0}, pay INT CHECK (pay > 0));
  CREATE TABLE tasks(owner INT REFERENCES people ON DELETE CASCADE {0}, title TEXT, reviewer INT REFERENCES people {0},
    hours INT, PRIMARY KEY (owner, title));
  CREATE TABLE locks(owner INT, title TEXT, PRIMARY KEY (owner, title), FOREIGN KEY (owner, title) REFERENCES tasks {0});
  CREATE TABLE rooms(team TEXT REFERENCES teams {0}, number INT, PRIMARY KEY (team, number));
  CREATE TABLE notes(key INT PRIMARY KEY, owner INT, title TEXT,
    FOREIGN KEY (owner, title) REFERENCES tasks ON DELETE CASCADE {0}))";
constexpr const char* contents_in_sql = R"(SELECT * FROM teams ORDER BY 1; SELECT * FROM people ORDER BY 1;
  SELECT * FROM tasks ORDER BY 1, 2; SELECT * FROM locks ORDER BY 1, 2; SELECT * FROM rooms ORDER BY 1, 2;
  SELECT * FROM notes ORDER BY 1; SELECT team, count(*), sum(pay) FROM people GROUP BY 1 ORDER BY 1;
  SELECT count(*), coalesce(sum(hours), 0), coalesce(sum(owner), 0) FROM tasks)";

class Judge {
 public:
  Judge() {
    REQUIRE(sqlite3_open(":memory:", &db_) == SQLITE_OK);
    REQUIRE(run(fmt::format(company_in_sql, "DEFERRABLE INITIALLY DEFERRED")) == "");
  }
  Judge(const Judge&) = delete;
  Judge& operator=(const Judge&) = delete;
  ~Judge() { sqlite3_close(db_); }

  /// Returns the rows, or the name that the error has in Flotilla.
  std::string run(const std::string& statements) {
    std::string rows;
    const auto add = [](void* out, int count, char** cells, char**) {
      auto& text = *static_cast<std::string*>(out);
      for (int at = 0; at < count; ++at)
        text.append(cells[at] == nullptr ? "NULL" : cells[at]) += at + 1 < count ? '|' : '\n';
      return 0;
    };
    if (sqlite3_exec(db_, statements.c_str(), add, &rows, nullptr) == SQLITE_OK) return rows;
    const int code = sqlite3_extended_errcode(db_);
    const std::string error = sqlite3_errmsg(db_);
    sqlite3_exec(db_, "ROLLBACK", nullptr, nullptr, nullptr);
    return code == SQLITE_CONSTRAINT_CHECK ? "violated" : code == SQLITE_CONSTRAINT_FOREIGNKEY ? "dangling" : error;
  }

 private:
  sqlite3* db_ = nullptr;
};

std::string or_null(std::optional<int> number) {
  return number ? std::to_string(*number) : "NULL";
}

std::string contents_of(const ReadTxn& txn) {
  std::string text;
  for (const auto& [key, row] : teams(txn).all()) text += fmt::format("{}|{}\n", key, or_null(row.head));
  for (const auto& [key, row] : people(txn).all())
    text += fmt::format("{}|{}|{}|{}\n", key, row.team, or_null(row.boss), row.pay);
  for (const auto& [key, row] : tasks(txn).all())
    text += fmt::format("{}|{}|{}|{}\n", key.owner, key.title, row.reviewer, or_null(row.hours));
  for (const auto& [key, row] : locks(txn).all()) text += fmt::format("{}|{}\n", key.owner, key.title);
  for (const auto& [key, row] : rooms(txn).all()) text += fmt::format("{}|{}\n", key.first, key.second);
  for (const auto& [key, row] : notes(txn).all()) text += fmt::format("{}|{}|{}\n", key, row.owner, row.title);
  for (const auto& [team, total] : people(txn).totals(payroll))
    text += fmt::format("{}|{}|{}\n", team, total.count, total.sum);
  const auto [count, sums] = tasks(txn).total(effort);
  return text + fmt::format("{}|{}|{}\n", count, sums[0], sums[1]);
}

/// Returns one write in both languages.
std::pair<std::string, Workbench::Work> random_write(std::mt19937& dice) {
  const auto below = [&](unsigned limit) { return static_cast<int>(dice() % limit); };
  const std::string name = std::array{"", "a", "ab"}.at(below(3));
  const int id = below(6) - 1, other = below(6) - 1, pay = below(30), kind = below(60);
  const std::optional<int> maybe = below(2) == 0 ? std::optional(below(6) - 1) : std::nullopt;
  const auto sql = [&](std::string_view text) {
    return fmt::format(fmt::runtime(text), name, id, other, or_null(maybe), pay);
  };
  const auto put = [&](std::string_view table, std::string_view key, std::string_view fields, std::string_view row) {
    return sql(fmt::format("INSERT INTO {} VALUES ({}, {}) ON CONFLICT DO UPDATE SET ({}) = ({})", table, key, row,
                           fields, row));
  };
  if (kind < 1) return {"DELETE FROM teams", [](WriteTxn& txn) { teams(txn).clear(); }};
  if (kind < 2) return {"DELETE FROM people", [](WriteTxn& txn) { people(txn).clear(); }};
  if (kind < 5)
    return {"DELETE FROM locks; DELETE FROM rooms", [](WriteTxn& txn) { locks(txn).clear(), rooms(txn).clear(); }};
  if (kind < 8) return {sql("DELETE FROM teams WHERE key = '{0}'"), [=](WriteTxn& txn) { teams(txn).remove(name); }};
  if (kind < 12) return {sql("DELETE FROM people WHERE key = {1}"), [=](WriteTxn& txn) { people(txn).remove(id); }};
  if (kind < 15)
    return {sql("DELETE FROM tasks WHERE owner = {1} AND title = '{0}'"), [=](WriteTxn& txn) {
              tasks(txn).remove({id, name});
            }};
  if (kind < 18)
    return {sql("INSERT OR IGNORE INTO locks VALUES ({1}, '{0}')"), [=](WriteTxn& txn) {
              static_cast<void>(locks(txn).insert({id, name}, true));
            }};
  if (kind < 20)
    return {sql("INSERT OR IGNORE INTO rooms VALUES ('{0}', {1})"), [=](WriteTxn& txn) {
              static_cast<void>(rooms(txn).insert({name, id}, true));
            }};
  if (kind < 24)
    return {put("notes", "{2}", "owner, title", "{1}, '{0}'"), [=](WriteTxn& txn) {
              notes(txn).put(other, {id, name});
            }};
  if (kind < 34)
    return {put("tasks", "{1}, '{0}'", "reviewer, hours", "{2}, {3}"), [=](WriteTxn& txn) {
              tasks(txn).put({id, name}, {other, maybe});
            }};
  if (kind < 42) return {put("teams", "'{0}'", "head", "{3}"), [=](WriteTxn& txn) { teams(txn).put(name, {maybe}); }};
  if (kind < 56)
    return {put("people", "{1}", "team, boss, pay", "'{0}', {3}, {4}"), [=](WriteTxn& txn) {
              people(txn).put(id, {name, maybe, pay});
            }};
  return {sql("UPDATE people SET pay = pay - 2 WHERE team = '{0}'"), [=](WriteTxn& txn) {
            for (const int key : people(txn).by(by_team, name).keys())
              people(txn).update(key, [](Person& row) { row.pay -= 2; });
          }};
}

TEST_CASE("rules give the outcomes, rows and totals of SQLite with deferred foreign keys") {
  std::map<std::string, int> outcomes;
  for (unsigned seed = 1; seed <= 4; ++seed) {
    Workbench bench(teams, people, tasks, locks, rooms, notes);
    Judge judge;
    std::mt19937 dice(seed);
    for (int done = 0; done < 2500; ++done) {
      std::string script;
      std::vector<Workbench::Work> writes(1 + dice() % 4);
      for (Workbench::Work& write : writes) {
        const auto both = random_write(dice);
        script += both.first + ";";
        write = both.second;
      }
      INFO("seed ", seed, ", command ", done, ": ", script);
      const auto result = bench.run([writes](WriteTxn& txn) {
        for (const auto& write : writes) write(txn);
      });
      const std::string problem = problem_of(result), outcome = problem.substr(0, problem.find(" ["));
      REQUIRE(outcome == judge.run("BEGIN;" + script + "COMMIT"));
      REQUIRE(contents_of(bench.read()) == judge.run(contents_in_sql));
      if (done % 100 == 0) REQUIRE_OK(bench.verify());
      ++outcomes[outcome == "dangling" ? model::error_as<model::Dangling>(result.error()).value().rule : outcome];
    }
  }
  for (const std::string outcome :
       {"", "violated", "by_head", "by_team", "by_boss", "of_owner", "has_reviewer", "of_task", "of_team", "by_task"})
    CHECK_MESSAGE(outcomes[outcome] > 20, outcome);
}

}  // namespace
}  // namespace flotilla::model_test::company
