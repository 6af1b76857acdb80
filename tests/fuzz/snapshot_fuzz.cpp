// A member receives a snapshot with changed bytes. Then it opens, reads and writes the database.
//
// The input consists of changes of 5 to 8 bytes each: page, offset in the page (two bytes), count, and new bytes.
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include "base/codec.hpp"
#include "raft/configuration.hpp"
#include "state/copies/snapshot.hpp"
#include "state/store.hpp"
#include "state/values/payload.hpp"

using namespace flotilla;
using namespace flotilla::state;

namespace {

constexpr std::size_t page_bytes = 4096;
const std::filesystem::path scratch = "/dev/shm/flotilla-fuzz-" + std::to_string(::getpid());

raft::Entry entry_of(raft::EntryType type, std::uint64_t index, SharedBytes payload) {
  return {.term = Term{1}, .index = Index{index}, .type = type, .time = 5, .payload = std::move(payload)};
}

raft::Entry command_entry(std::uint64_t index, std::string_view name, std::string_view key, std::string_view value) {
  const std::string_view args[] = {key, value};
  return entry_of(raft::EntryType::command, index, encode_command({9, index}, index - 2, name, args));
}

Commands commands() {
  Commands commands;
  commands.add("put", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    static_cast<void>(txn.table("t").put(args[0], args[1]));
    return Bytes();
  });
  commands.add("add", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    static_cast<void>(txn.duplicates_table("d").put(args[0], args[1]));
    return Bytes();
  });
  commands.add("remove", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    static_cast<void>(txn.table("t").remove(args[0]));
    static_cast<void>(txn.duplicates_table("d").remove(args[0]));
    return Bytes();
  });
  return commands;
}

StoreOptions options_in(const std::filesystem::path& directory) {
  StoreOptions options;
  options.directory = directory;
  options.map_size = 16u << 20;
  options.sync = false;
  options.log_sink = [](LogLevel, std::string_view) {};
  return options;
}

std::string make_sound() {
  std::filesystem::remove_all(scratch);
  std::filesystem::create_directories(scratch);
  std::atexit([] { std::filesystem::remove_all(scratch); });
  auto store = Store::open(options_in(scratch / "source"), commands()).value();
  raft::Configuration configuration;
  configuration.members.push_back({NodeId{7}, "here", true});
  std::vector<raft::Entry> entries{
      entry_of(raft::EntryType::configuration, 1, SharedBytes(raft::encode(configuration))),
      entry_of(raft::EntryType::session, 2, SharedBytes(encode_session({NodeId{7}, 1, 9, {"put"}})))};
  for (std::uint64_t i = 3; i < 400; ++i) {
    const std::string key = "key" + std::to_string(i);
    const std::string value(i % 50 == 0 ? 5000 : 60, 'v');
    entries.push_back(i % 3 != 0 ? command_entry(i, "put", key, value)
                                 : command_entry(i, "add", "key" + std::to_string(i / 100), key + value.substr(0, 60)));
  }
  if (!store->apply(entries)) std::abort();
  const auto copy = store->disk().copy(scratch / "copy").value();
  return copy.read(0, copy.bytes()).value();
}

/// Does what a member does after it has installed the snapshot.
void use(const std::filesystem::path& directory, const Applied& received) {
  auto options = options_in(directory);
  options.verify_bytes_max = 0;
  const auto store = Store::open(options, commands());
  if (!store) return;
  if (const auto txn = (*store)->read()) static_cast<void>(Store::content_hash(*txn));
  std::vector<raft::Entry> entries;
  for (std::uint64_t i = 1; i <= 60; ++i) {
    const std::string key = "key" + std::to_string(i * 7 % 400);
    entries.push_back(command_entry(received.index.value + i,
                                    i % 3 == 0   ? "remove"
                                    : i % 3 == 1 ? "put"
                                                 : "add",
                                    key, std::string(200, 'w')));
  }
  static_cast<void>((*store)->apply(entries));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const std::string sound = make_sound();
  std::string file = sound;
  Decoder in(std::string_view(reinterpret_cast<const char*>(data), size));
  while (in.remaining() >= 5) {
    const std::size_t page = in.u8() * page_bytes;
    const std::size_t place = (page + in.u16() % page_bytes) % (file.size() - 4);
    const std::size_t count = 1 + in.u8() % 4;
    const std::string_view bytes = in.raw(std::min(count, in.remaining()));
    file.replace(place, bytes.size(), bytes);
  }
  SnapshotHasher hasher;
  hasher.add(file);
  auto writer = SnapshotWriter::create({scratch / "incoming", file.size(), hasher.hash(), false, 0});
  if (!writer || !writer->write(file)) std::abort();
  const auto received = writer->finish();
  // A member refuses a snapshot that ends at another entry than announced.
  if (received && received->index == Index{399} && received->term == Term{1}) use(scratch / "incoming", *received);
  return 0;
}
