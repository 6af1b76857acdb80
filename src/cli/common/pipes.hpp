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

/// Whether it is read or written only once, from its beginning.
bool is_pipe(const std::string& path);

class OpenFile {
 public:
  /// `mode` is that of fopen().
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

/// Returns a path under which the input can be read in any order. A pipe is copied to a nameless file, which becomes standard input.
Result<std::string> seekable(const std::string& path);

/// Makes a signal that ends this program remove the file, unless it exists already.
void remove_if_interrupted(const std::string& file);

}  // namespace flotilla::cli
