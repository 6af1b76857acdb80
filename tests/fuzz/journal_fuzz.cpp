// A volume with changed bytes and right checksums is read, given to a consumer, and restored.
//
// The input consists of changes: an offset of two bytes, a count, and 1 to 4 new bytes.
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

#include <xxhash.h>

#include "base/codec.hpp"
#include "db/consumers/event_pages.hpp"
#include "journal/backlog.hpp"
#include "journal/random_work.hpp"

using namespace flotilla;

namespace {

std::filesystem::path scratch() {
  return "/dev/shm/flotilla-fuzz-" + std::to_string(::getpid());
}

std::string sound_volume() {
  std::filesystem::create_directories(scratch());
  static_cast<void>(std::atexit([] { std::filesystem::remove_all(scratch()); }));
  journal::Backlog backlog(64U << 20);
  test::RandomWork work(scratch() / "source");
  work.store->machine().record_effects(backlog);
  work.apply(12);
  journal::Volume volume = backlog.find(Index{1}).value_or(journal::Volume());
  const auto schema = std::make_shared<state::StoredSchema>();
  schema->set("table0", {state::StoredTable::Phase::recorded, "text", {"", "struct(a:list(u8),b:optional(text))"}});
  volume.schema = schema;
  write_volume(files::posix_file_system(), scratch() / "volume", volume).value();
  return files::read_file(files::posix_file_system(), scratch() / "volume").value();
}

/// journal/FORMAT.md#volumes
void mend_checksums(std::string& file) {
  constexpr std::size_t head_at = 20;
  const std::size_t head_bytes = get_fixed<std::uint32_t>(&file[16]);
  if (head_bytes < 60 || head_at + head_bytes > file.size()) return;
  put_fixed<std::uint64_t>(&file[head_at + 52],
                           XXH3_64bits(&file[head_at + head_bytes], file.size() - head_at - head_bytes));
  put_fixed<std::uint64_t>(&file[8], XXH3_64bits(&file[head_at], head_bytes));
}

void redo(const journal::Volume& volume) {
  std::filesystem::remove_all(scratch() / "restored");
  const auto store =
      state::Store::open({.directory = scratch() / "restored", .map_size = 16U << 20, .sync = false}, {}).value();
  store->redo_effects();
  std::vector<raft::Entry> entries;
  volume.each([&](Index index, const state::EffectRecord& record, std::string_view bytes) {
    // Entries of 0.1.0 have no digest, so their changes reach the commit.
    entries.push_back({record.term,
                       index,
                       raft::EntryType::command,
                       record.time,
                       0,
                       {nullptr, bytes},
                       record.is_converted ? raft::Entry::converted_revision : std::uint16_t{0}});
    return true;
  });
  static_cast<void>(store->apply(entries));
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer calls this name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const std::string sound = sound_volume();
  const std::string input(data, data + size);
  static_cast<void>(detail::decode_event_page(input).map(model::json_lines));
  std::string file = sound;
  for (Decoder in(input); in.remaining() >= 4;) {
    const std::size_t place = in.u16() % (file.size() - 4);
    const std::size_t count = 1 + in.u8() % 4;
    const std::string_view bytes = in.raw(std::min(count, in.remaining()));
    file.replace(place, bytes.size(), bytes);
  }
  mend_checksums(file);
  const auto volume = journal::decode_volume(SharedBytes(file));
  if (!volume && file == sound) std::abort();
  if (!volume) return 0;
  db::EventPageWriter page({}, volume->before.index, 1000);
  page.add(*volume, volume->last.index);
  static_cast<void>(json_lines(detail::decode_event_page(page.finish({1, 1}, true)).value()));
  if (!volume->before.index) redo(*volume);
  return 0;
}
