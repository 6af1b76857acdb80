#include "catalog.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <utility>

#include "flotilla/txn.hpp"

namespace catalog {

using flotilla::Args;
using flotilla::Bytes;
using flotilla::Client;
using flotilla::Errc;
using flotilla::fail;
using flotilla::Result;
using flotilla::Rows;
using flotilla::WriteTxn;

namespace {

constexpr std::string_view packages_table = "packages";
constexpr std::string_view revisions_table = "revisions";
constexpr std::string_view section_table = "by_section";
constexpr std::string_view dependency_table = "by_dependency";

std::optional<Identity> parse_identity(std::string_view text) {
  if (text == "installed") return Identity::installed;
  if (text == "archive") return Identity::archive;
  return std::nullopt;
}

/// Returns the names of all packages that a record depends on, each once.
std::set<std::string> dependency_names(const Package& package) {
  std::set<std::string> names;
  for (const auto* field : {&package.pre_depends, &package.depends}) {
    for (const Alternatives& alternatives : *field) {
      for (const Relation& relation : alternatives) names.insert(relation.name);
    }
  }
  return names;
}

void unindex(WriteTxn& txn, const std::string& key, const Package& package) {
  if (!package.section.empty()) txn.duplicates_table(section_table).remove(package.section, key);
  flotilla::WriteTable by_dependency = txn.duplicates_table(dependency_table);
  for (const std::string& name : dependency_names(package)) by_dependency.remove(name, key);
}

void index(WriteTxn& txn, const std::string& key, const Package& package) {
  if (!package.section.empty()) txn.duplicates_table(section_table).put(package.section, key);
  flotilla::WriteTable by_dependency = txn.duplicates_table(dependency_table);
  for (const std::string& name : dependency_names(package)) by_dependency.put(name, key);
}

/// Removes the index entries of the stored record, if there is one. It was parsed before it was stored, so it is valid.
Result<bool> unindex_stored(WriteTxn& txn, const std::string& key) {
  const std::optional<std::string_view> stored = txn.table(packages_table).get(key);
  if (!stored) return false;
  const Result<Package> package = parse_package(*stored);
  if (!package) return fail(package.error());
  unindex(txn, key, *package);
  return true;
}

Result<Bytes> upsert_package(WriteTxn& txn, const Args& args) {
  if (auto ok = args.expect(2); !ok) return fail(ok.error());
  const std::optional<Identity> identity = parse_identity(args[0]);
  if (!identity) return fail(Errc::invalid_argument, "the identity must be \"installed\" or \"archive\"");
  const Result<Package> package = parse_package(args[1]);
  if (!package) return fail(package.error());
  const std::string key = record_key(*package, *identity);

  if (auto ok = unindex_stored(txn, key); !ok) return fail(ok.error());
  txn.table(packages_table).put(key, args[1]);
  index(txn, key, *package);
  flotilla::WriteTable revisions = txn.table(revisions_table);
  const std::uint64_t before = std::stoull(Bytes(revisions.get(key).value_or("0")));
  revisions.put(key, std::to_string(before + 1));
  return key;
}

Result<Bytes> remove_package(WriteTxn& txn, const Args& args) {
  if (auto ok = args.expect(1); !ok) return fail(ok.error());
  const std::string key(args[0]);
  const Result<bool> stored = unindex_stored(txn, key);
  if (!stored) return fail(stored.error());
  if (!*stored) return "absent";
  txn.table(packages_table).remove(key);
  txn.table(revisions_table).remove(key);
  return "removed";
}

/// Calls `use` with each pair that `rows` selects. A large table arrives in several pages.
template <class Use>
Result<void> each_row(Client& client, std::string_view table, Rows rows, Use use) {
  for (bool more = true; more;) {
    const Result<flotilla::Page> page = client.read(table, rows);
    if (!page) return fail(page.error());
    for (const auto& [key, value] : page->rows) use(key, value);
    more = page->more;
    rows = page->next;
  }
  return {};
}

}  // namespace

std::string record_key(const Package& package, Identity identity) {
  std::string key = package.name;
  if (!package.architecture.empty()) key += ":" + package.architecture;
  if (identity == Identity::archive && !package.version.empty()) key += " " + package.version;
  return key;
}

flotilla::Commands commands() {
  flotilla::Commands all;
  all.add("upsert_package", upsert_package).add_removing("remove_package", remove_package);
  return all;
}

Result<std::vector<std::string>> dependents(Client& client, const std::string& name) {
  std::vector<std::string> keys;
  const Rows of_this_name{.low = name, .high = name + '\0'};
  const auto done =
      each_row(client, dependency_table, of_this_name, [&](const Bytes&, const Bytes& key) { keys.push_back(key); });
  if (!done) return fail(done.error());
  return keys;
}

Result<Revisions> revisions(Client& client) {
  Revisions all;
  const auto done = each_row(client, revisions_table, {},
                             [&](const Bytes& key, const Bytes& revision) { all[key] = std::stoull(revision); });
  if (!done) return fail(done.error());
  return all;
}

Result<std::vector<flotilla::Content>> contents(std::span<Client> members) {
  flotilla::Index newest;
  for (Client& member : members) {
    const auto status = member.status();
    if (!status) return fail(status.error());
    newest = std::max(newest, status->last_index);
  }
  std::vector<flotilla::Content> all;
  for (Client& member : members) {
    auto content = member.content(newest, {.timeout = std::chrono::seconds(10)});  // waits until it has this entry
    if (!content) return fail(content.error());
    all.push_back(std::move(*content));
  }
  return all;
}

}  // namespace catalog
