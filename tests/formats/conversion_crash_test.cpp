// The conversion of a directory of 0.1.0 is interrupted at each of its calls to the file system.
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include "base/random.hpp"
#include "convert/convert.hpp"
#include "convert/earlier_content.hpp"
#include "convert/old_log.hpp"
#include "datadir/conversion.hpp"
#include "formats/old_set.hpp"
#include "log/log.hpp"
#include "state/copies/content.hpp"
#include "testing/files/faulty_file.hpp"
#include "testing/files/memory_file.hpp"

namespace flotilla::golden {
namespace {

using files::FaultyFileSystem;
using files::MemoryFileSystem;
using Survives = MemoryFileSystem::Survives;

/// The directory of a member that was killed. It has a snapshot, several segments, and entries to replay.
class Image {
 public:
  Image() {
    const std::filesystem::path from = recorded("installed");
    const std::filesystem::path database = std::filesystem::read_symlink(from / "state");
    for (const auto& directory : {data, data / "log", data / database}) {
      REQUIRE(disk.make_directory(directory));
      REQUIRE(disk.sync_directory(directory.parent_path()));
    }
    for (const auto& entry : std::filesystem::recursive_directory_iterator(from)) {
      if (!entry.is_regular_file() || entry.path().filename() == "lock.mdb") continue;
      disk.set_contents(data / entry.path().lexically_relative(from), text_of(entry.path()));
    }
    REQUIRE(disk.make_link(database, data / "state"));
    REQUIRE(disk.sync_directory(data));
    expected_ = describe(disk);
    REQUIRE(expected_.starts_with("term "));
  }

  /// Returns the name of the call that the fault has struck. Without one, the conversion must succeed.
  std::optional<std::string_view> convert(MemoryFileSystem& files, const FaultyFileSystem::Fault& fault = {}) const {
    FaultyFileSystem faulty(files);
    faulty.set_fault(fault);
    const auto identity = datadir::read_or_convert_identity(faulty, options_for(data), commands_);
    REQUIRE_MESSAGE((identity || faulty.struck()), (identity ? "" : identity.error().message()));
    return faulty.struck() ? std::optional(faulty.struck_call()) : std::nullopt;
  }
  std::optional<std::string_view> kill_at(MemoryFileSystem& files, std::uint64_t call) const {
    return convert(files, {.at = call, .from_then_on = true});
  }

  bool is_undecided(MemoryFileSystem& files) const {
    const auto old = convert::read_old_identity(files, data).value();
    return old && !old->is_decided;
  }

  bool needs_lmdb(MemoryFileSystem& files) const {
    const auto checkpoint = state::read_checkpoint(data / "state", files).value();
    return convert::earlier_format(*state::open_pages(data / "state", checkpoint, files).value(), checkpoint.meta)
        .value()
        .has_value();
  }

  /// Version 0.1.0 must find its data until the conversion is decided, and the next conversion must find it in any case.
  void check(MemoryFileSystem& files) const {
    if (is_undecided(files)) REQUIRE(describe(files) == expected_);
    convert(files);
    REQUIRE(describe(files) == expected_);
    for (const char* const part : {"log", "state"}) {
      const auto names = files.list(data / part).value();
      for (const std::string& name : names) REQUIRE_FALSE(name.ends_with(".tmp"));
    }
  }

 private:
  /// Everything that a start would read, in the old format or in today's.
  std::string describe(MemoryFileSystem& files) const {
    const bool is_old = is_undecided(files);
    const std::string directory = data / "log";
    const log::LogOptions options = is_old ? convert::old_log_options(directory) : log::LogOptions{directory};
    const auto chain = log::walk(files, options, is_old ? log::SyncedFile::none : log::SyncedFile::required);
    if (!chain) return chain.error().message();
    const auto log = log::Log::read_only(files, options, *chain);
    std::string text = fmt::format("term {}, vote {}, commit {}, entries", chain->hard_state.term.value,
                                   chain->hard_state.voted_for.value, chain->commit_index.value);
    const auto entries = log->read(log->first_index(), 1u << 30).value();
    for (const raft::Entry& entry : entries) {
      text += fmt::format(" {}.{}.{}{}", entry.index.value, entry.term.value, entry.time,
                          entry.is_converted() == is_old ? " with a wrong mark" : "");
    }
    const auto checkpoint = state::read_checkpoint(data / "state", files);
    if (!checkpoint) return checkpoint.error().message();
    const auto pages = state::open_pages(data / "state", *checkpoint, files).value();
    const auto content = convert::read_any_content(*pages, checkpoint->meta);
    if (content && (content->format == state::format_version) == is_old) return "the database has the wrong format";
    if (!content) return content.error().message();
    return text + fmt::format(", checkpoint {} {}, applied {}, hash {}, runs {}", checkpoint->index.value,
                              checkpoint->installed, content->applied.index.value, *content->hash,
                              content->runs.size());
  }

  const test::TempDir dir_;
  const Commands commands_ = todays_commands();
  std::string expected_;

 public:
  const std::filesystem::path data = dir_ / "data";
  MemoryFileSystem disk{dir_.path()};  ///< with a real directory, which LMDB needs
};

Survives none() {
  return [] { return false; };
}

/// The worst case for steps whose order matters: only one change is lost.
Survives all_but(std::size_t lost) {
  return [lost, asked = std::size_t{0}]() mutable { return asked++ != lost; };
}

Survives some(std::uint64_t seed) {
  return [random = Random(seed)]() mutable { return random.one_in(2); };
}

}  // namespace

TEST_SUITE_BEGIN("formats.conversion");

TEST_CASE("a power loss at any step of a conversion loses nothing") {
  Image image;
  const auto original = image.disk.clone();
  std::uint64_t call = 0;
  for (bool struck = true; struck; ++call) {
    CAPTURE(call);
    image.disk.become(*original);
    struck = image.kill_at(image.disk, call).has_value();
    image.disk.crash(call % 2 == 0 ? some(call) : all_but(1));
    image.check(image.disk);
    image.disk.crash(none());  // a conversion that has returned is durable
    REQUIRE_FALSE(convert::read_old_identity(image.disk, image.data).value());
    image.check(image.disk);
  }
  CHECK(call > 50);
}

TEST_CASE("a decided conversion that is killed, and loses power while it is finished, loses nothing") {
  Image image;
  const auto original = image.disk.clone();
  int cases = 0;
  // A kill before any other call leaves the same disk as a kill before the next one of these.
  const auto changes_disk = [](std::string_view call) {
    return call == "rename" || call == "remove" || call == "write" || call.starts_with("sync");
  };
  for (std::uint64_t first = 0; const auto call = image.kill_at(image.disk, first);
       ++first, image.disk.become(*original)) {
    if (!changes_disk(*call) || image.is_undecided(image.disk)) continue;
    const auto killed = image.disk.clone();
    for (std::uint64_t second = 0;; ++second) {
      CAPTURE(first);
      CAPTURE(second);
      const auto files = killed->clone();
      const auto next = image.kill_at(*files, second);
      // The copy of the database begins here. It needs a real directory, and database_conversion_test.cpp interrupts it.
      if (next == "make directory") break;
      if (next && !changes_disk(*next)) continue;
      for (std::size_t lost = 0; lost < files->unsynced(); ++lost, ++cases) {
        const auto crashed = files->clone();
        crashed->crash(all_but(lost));
        const bool needs_lmdb = image.needs_lmdb(*crashed);
        if (needs_lmdb) image.disk.become(*crashed);
        image.check(needs_lmdb ? image.disk : *crashed);
      }
      if (!next) break;
    }
  }
  CHECK(cases > 100);
}

TEST_CASE("a conversion relies on no name that 0.1.0 has left without a sync") {
  Image image;
  const std::string data_file = image.data / std::filesystem::read_symlink(image.data / "state") / "data.mdb";
  const std::string pages = image.disk.contents(data_file);
  std::string name;
  SUBCASE("the link") {
    name = image.data / "state";
  }
  SUBCASE("the checkpoint") {
    name = image.data / "state/checkpoint";
  }
  REQUIRE(image.disk.rename(name, name + ".new"));
  REQUIRE(image.disk.sync_directory(files::directory_of(name)));
  REQUIRE(image.disk.rename(name + ".new", name));
  const auto original = image.disk.clone();
  for (std::uint64_t call = 0; image.kill_at(image.disk, call); ++call, image.disk.become(*original)) {
    CAPTURE(call);
    for (const Survives& survives : {none(), all_but(0), all_but(1)}) {
      const auto crashed = image.disk.clone();
      crashed->crash(survives);
      if (crashed->exists(name).value()) continue;
      REQUIRE(image.is_undecided(*crashed));
      REQUIRE((crashed->contents(data_file) == pages));
    }
  }
}

TEST_CASE("a conversion on a full disk leaves no files behind, and succeeds once there is room") {
  Image image;
  const auto names = image.disk.list(image.data / "log").value();
  std::uint64_t used = image.disk.contents(image.data / "state/data.mdb").size();
  for (const std::string& name : names) used += image.disk.contents(image.data / "log" / name).size();
  image.disk.set_capacity(used + (100u << 10));
  const auto refused = datadir::read_or_convert_identity(image.disk, options_for(image.data), todays_commands());
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::disk_full);
  CHECK(image.disk.list(image.data / "log").value() == names);
  image.disk.set_capacity(2 * used);
  image.check(image.disk);
}

TEST_SUITE_END();

}  // namespace flotilla::golden
