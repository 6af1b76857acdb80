#include "catalog.hpp"

#include <map>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "flotilla/testing.hpp"

using namespace catalog;
using flotilla::Errc;
using flotilla::ReadTxn;

namespace {

struct CatalogTables : flotilla::testing::Scratch {
  CatalogTables() : Scratch(commands()) {}

  /// Returns the key.
  std::string upsert(std::string_view record) {
    return call(upsert_package, Identity::installed, std::string(record)).value();
  }
};

using Pairs = std::set<std::pair<std::string, std::string>>;
using Keys = std::vector<std::string>;

Pairs pairs(const ReadTxn& txn, std::string_view table) {
  Pairs all;
  for (const auto& [key, value] : txn.table(table).all()) all.emplace(key, value);
  return all;
}

Keys keys_in(const auto& selection) {
  Keys all;
  for (const std::string& key : selection.keys()) all.push_back(key);
  return all;
}

/// All tables.
std::map<std::string, Pairs> contents(const ReadTxn& txn) {
  std::map<std::string, Pairs> all;
  for (const std::string& table : txn.tables()) all[table] = pairs(txn, table);
  return all;
}

/// The right contents of all tables, computed from the records alone.
struct Model {
  std::map<std::string, std::pair<std::string, std::uint64_t>> records;  // key -> record, revision

  void check(const ReadTxn& txn) const {
    std::map<std::string, Keys> sections;
    std::map<std::string, std::set<std::string>> dependencies;
    std::size_t in_sections = 0, in_dependencies = 0;
    for (const auto& [key, entry] : records) {
      const Package package = parse_package(entry.first).value();
      CHECK(packages(txn).at(key).record == entry.first);
      CHECK(packages(txn).at(key).revision == entry.second);
      if (!package.section.empty()) sections[package.section].push_back(key);
      for (const auto& field : {package.depends, package.pre_depends}) {
        for (const auto& alternatives : field) {
          for (const auto& relation : alternatives) dependencies[relation.name].insert(key);
        }
      }
    }
    for (const auto& [section, keys] : sections) {
      CHECK(keys_in(packages(txn).by(by_section, section)) == keys);
      in_sections += keys.size();
    }
    for (const auto& [name, keys] : dependencies) {
      CHECK(keys_in(packages(txn).by(by_dependency, name)) == Keys(keys.begin(), keys.end()));
      in_dependencies += keys.size();
    }
    CHECK(packages(txn).size() == records.size());
    CHECK(packages(txn).by(by_section).count() == in_sections);
    CHECK(packages(txn).by(by_dependency).count() == in_dependencies);
  }
};

class RecordMaker {
 public:
  explicit RecordMaker(std::uint64_t seed) : random_(seed) {}

  std::string name() { return "p" + std::to_string(below(12)); }
  std::string record() {
    std::string text = "Package: " + name() + "\nVersion: " + std::to_string(below(3)) + "\n";
    if (below(4) != 0) text += "Architecture: " + std::string(below(2) == 0 ? "amd64" : "all") + "\n";
    if (below(5) != 0) text += "Section: s" + std::to_string(below(4)) + "\n";
    if (below(3) != 0) text += "Depends: " + relations() + "\n";
    if (below(3) == 0) text += "Pre-Depends: " + relations() + "\n";
    return text;
  }
  std::size_t below(std::size_t limit) { return random_() % limit; }

 private:
  std::string relations() {
    std::string text;
    for (std::size_t count = 1 + below(4); count > 0; --count) {
      text += name();
      if (below(3) == 0) text += " (>= " + std::to_string(below(9)) + ")";
      if (count > 1) text += below(3) == 0 ? " | " : ", ";
    }
    return text;
  }
  std::mt19937_64 random_;
};

}  // namespace

TEST_SUITE("examples.catalog") {
  TEST_CASE("a package's key is its name and architecture, and in an archive also its version") {
    const Package package = parse_package("Package: a\nArchitecture: i386\nVersion: 1\n").value();
    CHECK(record_key(package, Identity::installed) == "a:i386");
    CHECK(record_key(package, Identity::archive) == "a:i386 1");
    CHECK(record_key(parse_package("Package: a\n").value(), Identity::archive) == "a");
  }

  TEST_CASE("a record is found by its key, section and dependencies") {
    CatalogTables db;
    CHECK(db.upsert("Package: libc6\nArchitecture: amd64\nVersion: 2\nSection: libs\n") == "libc6:amd64");
    db.upsert("Package: libc6\nArchitecture: i386\nVersion: 2\nSection: libs\n");
    db.upsert("Package: libc6-dev\nArchitecture: amd64\nSection: libdevel\nDepends: libc6 (= 2), a | libc-x\n");
    db.upsert("Package: bash\nArchitecture: amd64\nSection: shells\nPre-Depends: libc6 (>= 1)\nDepends: libc6\n");

    const ReadTxn txn = db.read();
    CHECK(packages(txn).size() == 4);
    CHECK(packages(txn).at("libc6:i386").record.contains("i386"));
    CHECK_FALSE(packages(txn).contains("libc6"));
    CHECK(keys_in(packages(txn).by(by_section, "libs")) == Keys{"libc6:amd64", "libc6:i386"});
    CHECK(db.query(dependents, "libc6").value() == Keys{"bash:amd64", "libc6-dev:amd64"});
    CHECK(db.query(dependents, "libc-x").value() == Keys{"libc6-dev:amd64"});
    CHECK(db.query(dependents, "nothing").value().empty());
  }

  TEST_CASE("changing a record removes the old index entries") {
    CatalogTables db;
    db.upsert("Package: a\nSection: old\nDepends: gone, stays\n");
    db.upsert("Package: a\nSection: new\nDepends: stays, comes\n");
    const ReadTxn txn = db.read();
    CHECK(packages(txn).by(by_section, "old").empty());
    CHECK(keys_in(packages(txn).by(by_section, "new")) == Keys{"a"});
    CHECK(db.query(dependents, "gone").value().empty());
    for (const char* name : {"stays", "comes"}) CHECK(db.query(dependents, name).value() == Keys{"a"});
    CHECK(packages(txn).at("a").revision == 2);
    CHECK(packages(txn).size() == 1);
  }

  TEST_CASE("a refused upsert changes nothing") {
    CatalogTables db;
    db.upsert("Package: a\nSection: s\n");
    const auto before = contents(db.read());
    const auto malformed = db.call(upsert_package, Identity::installed, "Package: b\nDepends: (\n");
    CHECK(model::error_as<Malformed>(malformed.error()));
    // The section is a key of the index, and this one is too long for that.
    const std::string far = "Package: a\nSection: " + std::string(600, 's') + "\nDepends: b\n";
    CHECK(db.call(upsert_package, Identity::installed, far).error() == Errc::invalid_argument);
    CHECK(contents(db.read()) == before);
  }

  TEST_CASE("after any sequence of changes, the indexes match the records") {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
      CAPTURE(seed);
      CatalogTables db;
      Model model;
      RecordMaker make(seed);
      for (int step = 0; step < 300; ++step) {
        if (make.below(4) == 0) {
          const std::string key = make.name() + (make.below(2) == 0 ? ":amd64" : "");
          CHECK(db.call(remove_package, key).value() == (model.records.erase(key) == 1));
        } else {
          const std::string record = make.record();
          auto& entry = model.records[db.upsert(record)];
          entry = {record, entry.second + 1};
        }
        if (step % 25 == 0) model.check(db.read());
      }
      model.check(db.read());
    }
  }
}
