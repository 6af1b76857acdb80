// Files that may be pipes. The name "-" stands for standard input or output.
#pragma once

#include <cstddef>
#include <cstdio>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "flotilla/error.hpp"

namespace flotilla::cli {

/// Whether the path names a pipe, a device or a standard stream, which can be read or written only once and in order.
bool is_pipe(const std::string& path);

/// If it is a regular file, this takes all permissions from other users.
void make_private(std::FILE* file);

class OpenFile {
 public:
  /// `mode` is that of fopen(). A file for writing is private.
  static Result<OpenFile> open(const std::string& path, const char* mode);

  /// Returns 0 at the end.
  Result<std::size_t> read(std::span<char> bytes) const;
  Result<void> write(std::string_view bytes) const;
  Result<void> sync() const;
  bool is_terminal() const;

 private:
  tl::unexpected<Error> failure(std::string_view what) const;

  std::string name_;
  std::shared_ptr<std::FILE> file_;
};

/// Returns a path under which the input can be read in any order. A pipe is first copied to an unlinked temporary file,
/// which replaces standard input.
Result<std::string> seekable(const std::string& path);

/// Installs signal handlers that remove the file if this program is interrupted. Call it before you create the file: if
/// that exists already, this does nothing.
void remove_if_interrupted(const std::string& file);

}  // namespace flotilla::cli
