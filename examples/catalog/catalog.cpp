#include "catalog.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace catalog {

using flotilla::Bytes;
using flotilla::Client;
using flotilla::fail;
using flotilla::Result;
using flotilla::WriteTxn;

namespace {

Result<std::string> run_upsert_package(WriteTxn& txn, Identity identity, const std::string& record) {
  const Result<Package> package = parse_package(record);
  if (!package) return model::reject(Malformed{package.error().message()});
  std::string key = record_key(*package, identity);
  Entry entry{record, packages(txn).get(key).value_or(Entry()).revision + 1, {}, {}};
  if (!package->section.empty()) entry.section = package->section;
  for (const auto* field : {&package->pre_depends, &package->depends}) {
    for (const Alternatives& alternatives : *field) {
      for (const Relation& relation : alternatives) entry.dependencies.push_back(relation.name);
    }
  }
  packages(txn).put(key, entry);
  return key;
}

bool run_remove_package(WriteTxn& txn, const std::string& key) {
  return packages(txn).remove(key);
}

std::vector<std::string> run_dependents(model::Reader txn, const std::string& name) {
  std::vector<std::string> keys;
  for (const std::string& key : packages(txn).by(by_dependency, name).keys()) keys.push_back(key);
  return keys;
}

struct RevisionPage {
  Revisions revisions;
  Bytes next;
};
constexpr model::Query<RevisionPage(Bytes)> revision_page{"revision_page"};

RevisionPage run_revision_page(model::Reader txn, const Bytes& next) {
  const auto page = packages(txn).all().page(1000, next);
  RevisionPage result{{}, page.next};
  for (const auto& [key, entry] : page.rows) result.revisions[key] = entry.revision;
  return result;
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
  all.add(packages).add(upsert_package, run_upsert_package).add_removing(remove_package, run_remove_package);
  all.add(dependents, run_dependents).add(revision_page, run_revision_page);
  return all;
}

Result<Revisions> revisions(Client& client) {
  Revisions all;
  Bytes next;
  do {
    Result<RevisionPage> page = client.query(revision_page, next);
    if (!page) return fail(page.error());
    all.merge(page->revisions);
    next = page->next;
  } while (!next.empty());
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
