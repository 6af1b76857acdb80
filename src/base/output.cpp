#include "base/output.hpp"

#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/detached.hpp"

namespace flotilla {
namespace {

constexpr std::size_t waiting_bytes_max = 1u << 20;
constexpr std::chrono::milliseconds line_patience{50};
constexpr std::chrono::seconds final_patience{3};

class Output {
 public:
  /// Is never destroyed, because its thread may still be blocked when the program ends.
  static Output& of(std::FILE* file) {
    static Output* const outputs[] = {new Output(STDOUT_FILENO), new Output(STDERR_FILENO)};
    return *outputs[file == stdout ? 0 : 1];
  }
  void print(std::string_view text) {
    std::unique_lock lock(mutex_);
    waiting_.size() < waiting_bytes_max ? void(waiting_ += text) : void(++dropped_);
    busy_ = true;
    changed_.notify_all();
    if (!stuck_) stuck_ = !changed_.wait_for(lock, line_patience, [this] { return !busy_; });
  }
  void finish() {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, final_patience, [this] { return !busy_; });
  }

 private:
  explicit Output(int descriptor) : descriptor_(descriptor) {
    run_detached([this] { run(); });
  }
  [[noreturn]] void run() {
    for (std::unique_lock lock(mutex_);;) {
      changed_.wait(lock, [this] { return busy_; });
      std::string text = std::exchange(waiting_, {});
      if (const std::size_t dropped = std::exchange(dropped_, 0)) {
        text += fmt::format("Lines that were dropped, because this output was blocked: {}\n", dropped);
      }
      lock.unlock();
      write_all(text);
      lock.lock();
      if (waiting_.empty()) busy_ = stuck_ = false;
      changed_.notify_all();
    }
  }
  void write_all(std::string_view text) const {
    while (!text.empty()) {
      const ssize_t written = ::write(descriptor_, text.data(), text.size());
      if (written < 0 && errno != EINTR) return;
      if (written > 0) text.remove_prefix(static_cast<std::size_t>(written));
    }
  }

  const int descriptor_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::string waiting_;
  std::size_t dropped_ = 0;
  bool busy_ = false;   ///< something is not written yet
  bool stuck_ = false;  ///< a caller has waited in vain, so the next ones do not wait
};

}  // namespace

void print_without_blocking(std::FILE* to, std::string_view text) {
  Output::of(to).print(text);
}

void finish_printing() {
  for (std::FILE* const file : {stdout, stderr}) finish_printing(file);
}

void finish_printing(std::FILE* to) {
  Output::of(to).finish();
}

}  // namespace flotilla
