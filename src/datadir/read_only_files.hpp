// The real file system without the functions that change it. Parts that only read a data directory use it, so that a
// bug in them cannot damage the directory.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "files/file.hpp"
#include "flotilla/error.hpp"

namespace flotilla::datadir {

class ReadOnlyFiles final : public files::FileSystem {
 public:
  Result<std::unique_ptr<files::File>> open(const std::string& path, Mode) override {
    return files_.open(path, Mode::read);
  }
  Result<std::vector<std::string>> list(const std::string& directory) override { return files_.list(directory); }
  Result<bool> exists(const std::string& path) override { return files_.exists(path); }
  Result<std::string> read_link(const std::string& path) override { return files_.read_link(path); }
  Result<std::uint64_t> free_bytes(const std::string& path) override { return files_.free_bytes(path); }
  Result<void> rename(const std::string& from, const std::string&) override { return refuse(from); }
  Result<void> remove(const std::string& path) override { return refuse(path); }
  Result<void> sync_directory(const std::string& directory) override { return refuse(directory); }
  Result<void> make_directory(const std::string& path) override { return refuse(path); }
  Result<void> make_link(const std::string&, const std::string& path) override { return refuse(path); }

 private:
  static Result<void> refuse(const std::string& path) {
    return fail(Errc::io_error, path + " was not changed, because it may only be read");
  }
  files::FileSystem& files_ = files::posix_file_system();
};

}  // namespace flotilla::datadir
