// Stores and log entries, for tests that need only the state machine.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "files/file.hpp"
#include "state/store.hpp"
#include "state/values/payload.hpp"
#include "support/db_fixture.hpp"

namespace flotilla::test {

inline std::unique_ptr<state::Store> open_store(const std::filesystem::path& directory,
                                                files::FileSystem& files = files::posix_file_system(),
                                                std::size_t write_buffer_bytes = 0) {
  state::StoreOptions options;
  options.directory = directory;
  options.map_size = std::size_t{1} << 30;
  options.sync = false;
  options.files = &files;
  options.buffer.bytes = write_buffer_bytes;
  return state::Store::open(options, test_commands()).value();
}

/// The first entry of a cluster with one member.
inline raft::Entry first_entry() {
  raft::Configuration alone;
  alone.members.push_back({.id = NodeId{1}, .address = "a:1", .voter = true});
  raft::Entry entry{Term{1}, Index{1}, raft::EntryType::configuration};
  entry.payload = SharedBytes(raft::encode(alone));
  raft::seal(entry);
  return entry;
}

/// An entry of term 1 that runs a command.
inline raft::Entry command_entry(std::uint64_t index, std::string_view name, const std::vector<std::string_view>& args,
                                 state::CallId call = {}) {
  raft::Entry entry{.term = Term{1},
                    .index = Index{index},
                    .type = raft::EntryType::command,
                    .payload = state::encode_command(call, 0, name, args)};
  raft::seal(entry);
  return entry;
}

}  // namespace flotilla::test
