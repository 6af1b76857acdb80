// A file system whose N-th call fails. For tests and the simulator.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "files/file.hpp"

namespace flotilla::files {

/// Counts every call that can fail, including those of its files: 0, 1, 2, ... LMDB's own calls are not counted.
/// Thread: any, but no other call may run during set_fault().
class FaultyFileSystem final : public FileSystem {
 public:
  struct Fault {
    std::uint64_t at = ~std::uint64_t{0};  ///< the number of the call that fails
    bool from_then_on = false;             ///< all later calls fail, too, as if the process had been killed there
    Errc error = Errc::io_error;           ///< disk_full strikes the first call from there on that takes space
    /// A failing write does half of its bytes. Any other failing call does all of its work.
    bool partly = false;
  };

  /// Requires: `inner` lives longer.
  explicit FaultyFileSystem(FileSystem& inner) : inner_(inner) {}

  /// From now on, counting from 0 again.
  void set_fault(const Fault& fault);
  std::uint64_t calls() const { return calls_; }
  /// Whether the fault struck.
  bool struck() const { return struck_; }
  /// The path of the first call that it struck. Requires: struck(), and no other call is running.
  const std::string& struck_path() const { return struck_path_; }
  /// The name of that call, such as "read".
  std::string_view struck_call() const { return struck_call_; }

  Result<std::unique_ptr<File>> open(const std::string& path, Mode mode) override;
  Result<void> rename(const std::string& from, const std::string& to) override {
    return guard("rename", from, [&] { return inner_.rename(from, to); });
  }
  Result<void> remove(const std::string& path) override {
    return guard("remove", path, [&] { return inner_.remove(path); });
  }
  Result<void> sync_directory(const std::string& directory) override {
    return guard("sync directory", directory, [&] { return inner_.sync_directory(directory); });
  }
  Result<void> make_directory(const std::string& path) override {
    return guard("make directory", path, [&] { return inner_.make_directory(path); });
  }
  Result<void> make_link(const std::string& target, const std::string& path) override {
    return guard("make link", path, [&] { return inner_.make_link(target, path); });
  }
  Result<std::string> read_link(const std::string& path) override {
    return guard("read link", path, [&] { return inner_.read_link(path); });
  }
  Result<std::vector<std::string>> list(const std::string& directory) override {
    return guard("list", directory, [&] { return inner_.list(directory); });
  }
  Result<bool> exists(const std::string& path) override {
    return guard("exists", path, [&] { return inner_.exists(path); });
  }
  Result<std::uint64_t> free_bytes(const std::string& directory) override {
    if (free_bytes_) return *free_bytes_;
    return inner_.free_bytes(directory);  // no fault: a member that does not know the number goes on
  }
  /// Makes free_bytes() return this. Call it before other threads use the object.
  void set_free_bytes(std::uint64_t bytes) { free_bytes_ = bytes; }

 private:
  class Handle;
  enum class Verdict : std::uint8_t { passes, fails, fails_partly };

  Verdict count_call(const char* name, const std::string& path, bool takes_space);
  tl::unexpected<Error> error_of(const char* call, const std::string& path) const;
  template <class Call>
  auto guard(const char* name, const std::string& path, Call call, bool takes_space = false) -> decltype(call()) {
    const Verdict verdict = count_call(name, path, takes_space);
    if (verdict == Verdict::passes) return call();
    if (verdict == Verdict::fails_partly) static_cast<void>(call());
    return error_of(name, path);
  }

  FileSystem& inner_;
  std::optional<std::uint64_t> free_bytes_;
  Fault fault_;
  std::atomic<std::uint64_t> calls_{0};
  std::atomic<bool> struck_{false};
  std::string struck_path_;
  std::string_view struck_call_;
};

}  // namespace flotilla::files
