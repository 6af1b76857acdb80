// Ends long work on a file early, by making its next read fail.
#pragma once

#include <functional>
#include <utility>

#include "files/file.hpp"

namespace flotilla::files {

/// Returns true when nobody needs the result any more. It runs on the thread that does the work. An empty one never cancels.
using Cancelled = std::function<bool()>;

/// Reads fail with `stopped` after the work was cancelled. `file` must outlive this object.
class CancellableFile final : public File {
 public:
  CancellableFile(File& file, Cancelled cancelled) : file_(file), cancelled_(std::move(cancelled)) {}

  Result<std::string> read_at(std::uint64_t offset, std::size_t count) override {
    if (cancelled_ && cancelled_()) return fail(Errc::stopped, "the copy is no longer needed");
    return file_.read_at(offset, count);
  }
  Result<void> write_at(std::uint64_t offset, const iovec* parts, int count) override {
    return file_.write_at(offset, parts, count);
  }
  Result<void> sync() override { return file_.sync(); }
  Result<std::uint64_t> size() override { return file_.size(); }
  Result<void> allocate(std::uint64_t bytes) override { return file_.allocate(bytes); }
  int descriptor() const override { return file_.descriptor(); }

 private:
  File& file_;
  const Cancelled cancelled_;
};

}  // namespace flotilla::files
