// The databases of all releases from 1.0 on are converted, also through kills and power losses.
#include <functional>
#include <set>
#include <string>

#include <doctest/doctest.h>

#include "base/random.hpp"
#include "convert/database.hpp"
#include "convert/earlier_content.hpp"
#include "formats/old_set.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/rows/requests.hpp"
#include "state/txn/environment.hpp"
#include "testing/files/faulty_file.hpp"
#include "testing/files/memory_file.hpp"

namespace flotilla::golden::databases {

using files::MemoryFileSystem;

constexpr std::array releases{"1.0.0", "1.0.1", "1.1.0", "1.2.0", "1.3.0"};

/// The database of one directory in the set of a release, on a disk that can lose power.
class Image {
 public:
  Image(const std::string& release, const std::string& name) {
    const std::filesystem::path archive =
        std::filesystem::canonical("/proc/self/exe").parent_path() / (release + ".tar.xz");
    const test::TempDir unpacked;
    REQUIRE(std::system(
                fmt::format("python3 -m tarfile -e '{}' '{}'", archive.string(), unpacked.path().string()).c_str()) ==
            0);
    const std::filesystem::path from = unpacked / name / "state";
    for (const auto& directory : {data, data / "state.1"}) {
      REQUIRE(disk.make_directory(directory));
      REQUIRE(disk.sync_directory(directory.parent_path()));
    }
    // The rest of a data file is unused, and would only make each image slower.
    const auto checkpoint = state::read_checkpoint(from).value();
    pages_file = data / "state.1" / state::pages_path(from, checkpoint.copy).filename();
    disk.set_contents(pages_file, text_of(from / pages_file.filename())
                                      .substr(0, (checkpoint.meta.last_page() + 1) * checkpoint.meta.page_bytes()));
    disk.set_contents(data / "state.1/checkpoint", text_of(from / "checkpoint"));
    REQUIRE(disk.make_link("state.1", data / "state"));
    REQUIRE(disk.sync_directory(data));
    expected = describe();
    REQUIRE(format < state::format_version);
  }

  Result<std::optional<convert::Conversion>> convert(files::FileSystem& files, bool accepts_damage = false) const {
    return convert::convert_database(
        files, {.data_dir = data, .log_sink = [](LogLevel, std::string_view) {}, .accepts_damage = accepts_damage});
  }

  /// What a start would find, in either format. Sets `format`.
  std::string describe() {
    const auto checkpoint = state::read_checkpoint(data / "state", disk).value();
    const auto content =
        convert::read_any_content(*state::open_pages(data / "state", checkpoint, disk).value(), checkpoint.meta);
    if (const auto sound = content.and_then(state::check_pairs); !sound) return sound.error().message();
    format = content->format;
    return fmt::format("checkpoint {} {}, digest {}, hash {}, runs {}", checkpoint.index.value, checkpoint.term.value,
                       content->applied.digest, *content->hash, content->runs.size());
  }

 private:
  const test::TempDir dir_;

 public:
  const std::filesystem::path data = dir_ / "data";
  MemoryFileSystem disk{dir_.path()};
  std::filesystem::path pages_file;
  std::string expected;
  std::uint32_t format = 0;
};

TEST_SUITE_BEGIN("formats.databases");

TEST_CASE("a kill or a power loss at any moment of a conversion leaves the old database or the new one") {
  constexpr std::uint64_t images_per_release = 200;
  for (const char* const release : releases) {
    CAPTURE(std::string_view(release));
    Image image(release, "killed_with_copy");
    const auto original = image.disk.clone();
    // Reads change nothing, so a fault there leaves the same disk as one at the next call that writes.
    std::vector<std::uint64_t> calls;
    for (std::uint64_t call = 0, reads = 0;; ++call, image.disk.become(*original)) {
      files::FaultyFileSystem faulty(image.disk);
      faulty.set_fault({.at = call, .from_then_on = true});
      if (image.convert(faulty) && !faulty.struck()) break;
      if (faulty.struck_call() != "read" || ++reads % 32 == 0) calls.push_back(call);
    }
    REQUIRE(calls.size() > 20);
    std::set<std::uint32_t> formats;
    for (std::uint64_t seed = 0; seed < images_per_release; ++seed) {
      CAPTURE(seed);
      image.disk.become(*original);
      Random random(seed);
      files::FaultyFileSystem faulty(image.disk);
      faulty.set_fault({.at = calls[calls.size() - 1 - seed % calls.size()], .from_then_on = true});
      static_cast<void>(image.convert(faulty));
      if (seed >= calls.size()) image.disk.crash([&] { return !random.one_in(2 + seed % 7); });
      REQUIRE(image.describe() == image.expected);
      formats.insert(image.format);
      REQUIRE(image.convert(image.disk));
      // Unless the kill came first, the link is durable. A start syncs it before it removes the original.
      if (seed >= calls.size()) image.disk.crash([] { return false; });
      REQUIRE(image.describe() == image.expected);
      REQUIRE(image.format == state::format_version);
      REQUIRE(state::Directory::look(image.data, image.disk).value().leftovers.size() == 1);
    }
    CHECK(formats.size() == 2);
  }
}

TEST_CASE("a conversion changes nothing if the disk lacks room, or a value has changed") {
  Image image("1.3.0", "killed_with_copy");
  const std::string pages = image.disk.contents(image.pages_file);
  const auto is_unchanged = [&] {
    return image.disk.list(image.data).value() == std::vector<std::string>{"state", "state.1"} &&
           image.disk.read_link(image.data / "state") == "state.1";
  };
  image.disk.set_capacity(pages.size() * 3 / 2);
  const auto full = image.convert(image.disk);
  CHECK(full.error() == Errc::disk_full);
  CHECK(full.error().message().find("MiB are needed") != std::string::npos);  // so it has not filled the disk first
  CHECK(is_unchanged());
  CHECK((image.disk.contents(image.pages_file) == pages));

  image.disk.set_capacity(3 * pages.size());
  std::string damaged = pages;
  damaged.at(damaged.find("alice70") + 5) ^= 1;
  image.disk.set_contents(image.pages_file, damaged);
  const auto refused = image.convert(image.disk);
  CHECK(refused.error() == Errc::damaged);
  CHECK(refused.error().message().find("--salvage") != std::string::npos);
  CHECK(is_unchanged());
  REQUIRE(image.convert(image.disk, true));
  CHECK(image.describe().starts_with("checkpoint"));
}

TEST_CASE("a conversion keeps the verdict that the data has differed from that of a majority") {
  Image image("1.3.0", "killed_with_copy");
  image.disk.set_contents(state::divergence_marker(image.data / "state.1"), "");
  REQUIRE(image.convert(image.disk));
  CHECK(image.disk.exists(state::divergence_marker(image.data / "state")).value());
}

TEST_SUITE_END();

}  // namespace flotilla::golden::databases
