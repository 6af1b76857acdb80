// A store that makes snapshots, and a data directory that receives and installs them.
#pragma once

#include <doctest/doctest.h>

#include <set>

#include "state/checkpoints/directory.hpp"
#include "state/copies/snapshot.hpp"
#include "state/support.hpp"

namespace snapshot_test {

using namespace state_test;
using flotilla::fail;
using flotilla::MemberInfo;
using flotilla::state::Applied;
using flotilla::state::Directory;
using flotilla::state::SnapshotCopy;
using flotilla::state::SnapshotWriter;

inline Entry configuration_entry(std::uint64_t index) {
  flotilla::raft::Configuration configuration;
  configuration.members.push_back(MemberInfo{NodeId{7}, "here", true});
  return entry_of(EntryType::configuration, index, flotilla::raft::encode(configuration));
}

/// A store whose log has a configuration, session 9, and call 1 of that session, which put a row.
class Source : public Rig {
 public:
  Source() {
    REQUIRE(apply({configuration_entry(1), session_entry(2, 7, 1, 9)}));
    REQUIRE(command("put", {"t", "k", "first"}, {9, 1}));
  }
  void fill(int rows) {
    for (int i = 0; i < rows; ++i) {
      REQUIRE(command("put", {"filler", std::to_string(i), std::string(100, 'x')}));
    }
  }
  SnapshotCopy copy() {
    auto made = store().disk().copy(place_.path() / "copy");
    REQUIRE(made);
    CHECK(std::filesystem::is_empty(place_.path()));  // the file has no name any more
    return std::move(*made);
  }

 private:
  TempDir place_;
};

/// A data directory with a store.
class Target {
 public:
  explicit Target(flotilla::files::FileSystem& files = flotilla::files::posix_file_system())
      : files_(files), directory_(Directory::create(dir_.path(), true, files).value()) {
    open();
  }
  void open() { store_ = Store::open(options_in(directory_.path()), test_commands()).value(); }
  void reopen() {
    if (store_) static_cast<void>(store_->disk().checkpoint());
    crash();
  }
  void crash() {
    store_.reset();
    directory_ = Directory::open(dir_.path(), true, files_).value();
    const auto found = Directory::look(dir_.path(), files_).value();
    for (const std::string& name : found.leftovers) {
      REQUIRE(Directory::is_database(name));  // the start of a member removes these
      Directory::discard(dir_.path() / name, files_);
    }
    open();
  }
  Result<Applied> receive(const SnapshotCopy& copy, std::size_t chunk = 1000) {
    auto writer = SnapshotWriter::create({directory_.incoming(), copy.bytes(), copy.hash(), true});
    if (!writer) return fail(writer.error());
    while (writer->written() < copy.bytes()) {
      if (auto written = writer->write(copy.read(writer->written(), chunk).value()); !written) {
        return fail(written.error());
      }
    }
    return writer->finish();
  }
  Result<void> install(const Applied& received) {
    auto staged = directory_.stage(directory_.incoming());
    if (!staged) return fail(staged.error());
    auto installed = store_->install(staged->path, [&] { return directory_.publish(*staged); });
    if (installed) CHECK(store_->applied().index == received.index);
    if (installed) directory_.remove_replaced();
    return installed;
  }

  const std::filesystem::path& path() const { return dir_.path(); }
  Directory& directory() { return directory_; }
  Store& store() { return *store_; }
  void close() { store_.reset(); }
  std::string get(std::string_view key) {
    const ReadTxn txn = store_->read().value();
    return std::string(txn.table("t").get(key).value_or("none"));
  }
  std::set<std::string> names() const {
    std::set<std::string> names;
    for (const auto& entry : std::filesystem::directory_iterator(dir_.path())) names.insert(entry.path().filename());
    return names;
  }

 private:
  TempDir dir_;
  flotilla::files::FileSystem& files_;
  Directory directory_;
  std::unique_ptr<Store> store_;
};

using Names = std::set<std::string>;

}  // namespace snapshot_test
