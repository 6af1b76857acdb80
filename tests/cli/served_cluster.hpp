// A cluster of `flotilla serve`, and the program `flotilla` as its operator uses it.
#pragma once

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "member_process.hpp"
#include "support/eventually.hpp"
#include "support/program.hpp"
#include "support/read_whole.hpp"
#include "support/temp_dir.hpp"

namespace flotilla::test {

/// A process of `flotilla` beside the test. The destructor kills it. It also ends with its parent.
class Background {
 public:
  /// `log` receives what it prints.
  Background(std::vector<std::string> words, std::filesystem::path log)
      : words_(std::move(words)), log_(std::move(log)) {
    words_.insert(words_.begin(), flotilla_path());
  }
  Background(const Background&) = delete;
  Background& operator=(const Background&) = delete;
  ~Background() { end(SIGKILL); }

  void start() {
    REQUIRE(process_ < 0);
    std::vector<char*> arguments;
    for (std::string& word : words_) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    const int output = ::open(log_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    REQUIRE(output >= 0);
    const pid_t parent = ::getpid();
    process_ = ::fork();
    if (process_ == 0) {
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      if (::getppid() != parent) ::_exit(126);
      ::dup2(output, STDOUT_FILENO);
      ::dup2(output, STDERR_FILENO);
      ::execv(arguments[0], arguments.data());
      ::_exit(127);
    }
    ::close(output);
    REQUIRE(process_ > 0);
  }
  /// Returns the exit status, or -1 if the signal has ended the process.
  int end(int signal) {
    if (process_ < 0) return -1;
    ::kill(process_, signal);
    int status = 0;
    while (::waitpid(process_, &status, 0) < 0 && errno == EINTR) {
    }
    process_ = -1;
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
  }
  std::string output() const { return read_whole(log_); }
  /// Waits until it has printed this.
  bool prints(const std::string& text) const {
    return eventually([&] { return output().find(text) != std::string::npos; });
  }

 private:
  std::vector<std::string> words_;
  const std::filesystem::path log_;
  pid_t process_ = -1;
};

/// Whether the program has printed this. It breaks long lines and indents the rest, so all spaces count as one.
inline bool has(const Ran& ran, std::string_view text) {
  const auto in_one_line = [](std::string_view lines) {
    std::string line;
    for (const char byte : lines) {
      const bool is_space = byte == ' ' || byte == '\n';
      if (!is_space || !line.ends_with(' ')) line += is_space ? ' ' : byte;
    }
    return line;
  };
  return in_one_line(ran.output).find(in_one_line(text)) != std::string::npos;
}

/// Three members.
class ServedCluster {
 public:
  /// `options`: more words for `flotilla serve`.
  explicit ServedCluster(const std::vector<std::string>& options = {}) {
    const std::string all = addresses_[0] + "," + addresses_[1] + "," + addresses_[2];
    for (std::size_t i = 0; i < 3; ++i) {
      std::vector<std::string> words{"serve", directory(i), "--listen", address(i), "--cluster", all};
      words.insert(words.end(), options.begin(), options.end());
      members_.push_back(std::make_unique<Background>(words, directory(i) + ".log"));
      members_.back()->start();
    }
    shows(0, {"healthy, 3 of 3 voters work, 1 may fail"});
  }
  Background& operator[](std::size_t i) { return *members_[i]; }
  const Address& address(std::size_t i) const { return addresses_[i]; }
  std::string directory(std::size_t i) const { return directory_ / std::to_string(i); }
  void wipe(std::size_t i) { std::filesystem::remove_all(directory(i)); }
  /// A directory for other files.
  const TempDir& files() const { return directory_; }

  /// Runs a verb against one member.
  Ran run(const std::string& verb, const std::string& words = "", std::size_t i = 0) const {
    return flotilla_program(verb + " -c " + addresses_[i] + " " + words);
  }
  /// Waits until `flotilla status` has this exit status and says all of this.
  void shows(int status, const std::vector<std::string>& texts, std::size_t i = 0) const {
    Ran last;
    const bool shown = eventually([&] {
      last = run("status", "", i);
      return last.status == status &&
             std::all_of(texts.begin(), texts.end(), [&](const std::string& text) { return has(last, text); });
    });
    std::string wanted;
    for (const std::string& text : texts) wanted += text + "\n";
    REQUIRE_MESSAGE(shown, "wanted ", status, ": ", wanted, "got ", last.status, ": ", last.output);
  }

 private:
  TempDir directory_;
  const std::vector<Address> addresses_ = catalog::free_loopback_addresses(3).value();
  std::vector<std::unique_ptr<Background>> members_;
};

}  // namespace flotilla::test
