#include "cli/common/pipes.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdlib>
#include <system_error>

#include <fmt/format.h>

namespace flotilla::cli {

bool is_pipe(const std::string& path) {
  struct stat status {};
  return path == "-" || path == "/dev/stdout" ||
         (::stat(path.c_str(), &status) == 0 && (S_ISFIFO(status.st_mode) || S_ISCHR(status.st_mode)));
}

void make_private(std::FILE* file) {
  struct stat status {};
  if (::fstat(::fileno(file), &status) == 0 && S_ISREG(status.st_mode))
    ::fchmod(::fileno(file), status.st_mode & S_IRWXU);
}

Result<OpenFile> OpenFile::open(const std::string& path, const char* mode) {
  OpenFile opened;
  opened.name_ = path != "-" ? path : *mode == 'r' ? "standard input" : "standard output";
  if (path == "-" || path == "/dev/stdout")
    return opened.file_.reset(*mode == 'r' ? stdin : stdout, [](std::FILE*) {}), opened;
  std::FILE* const file = std::fopen(path.c_str(), mode);
  if (file == nullptr) return opened.failure("opened");
  if (*mode == 'w') make_private(file);
  opened.file_.reset(file, [](std::FILE* own) { std::fclose(own); });
  return opened;
}

tl::unexpected<Error> OpenFile::failure(std::string_view what) const {
  const std::string why = std::generic_category().message(errno);
  return fail(Errc::io_error, fmt::format("{} cannot be {}: {}", name_, what, why));
}

Result<std::size_t> OpenFile::read(std::span<char> bytes) const {
  const std::size_t count = std::fread(bytes.data(), 1, bytes.size(), file_.get());
  return std::ferror(file_.get()) == 0 ? Result<std::size_t>(count) : failure("read");
}

Result<void> OpenFile::write(std::string_view bytes) const {
  const bool is_written =
      std::fwrite(bytes.data(), 1, bytes.size(), file_.get()) == bytes.size() && std::fflush(file_.get()) == 0;
  return is_written ? Result<void>() : failure("written");
}

Result<void> OpenFile::sync() const {
  return ::fsync(::fileno(file_.get())) == 0 ? Result<void>() : failure("written");
}

bool OpenFile::is_terminal() const {
  return ::isatty(::fileno(file_.get())) != 0;
}

Result<std::string> seekable(const std::string& path) {
  struct stat status {};
  if (path != "-" && (::stat(path.c_str(), &status) != 0 || !S_ISFIFO(status.st_mode))) return path;
  const auto pipe = OpenFile::open(path, "re");
  if (!pipe) return fail(pipe.error());
  const char* const variable = std::getenv("TMPDIR");
  const bool is_chosen = variable != nullptr && *variable != '\0';
  // In a container, often only /tmp can be written.
  const char* const directory = is_chosen ? variable : ::access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp";
  std::string name = fmt::format("{}/flotilla-XXXXXX", directory);
  const int descriptor = ::mkstemp(name.data());
  if (descriptor < 0) {
    return fail(Errc::io_error, fmt::format("the input needs a temporary copy, but no file can be created in {}: {}. "
                                            "Set TMPDIR to a directory with room for the whole input",
                                            directory, std::generic_category().message(errno)));
  }
  const auto copy = OpenFile::open(name, "r+e");
  ::unlink(name.c_str());
  std::string buffer(std::size_t{1} << 20, '\0');
  for (Result<std::size_t> count = 1; *count > 0;) {
    if (!(count = pipe->read(buffer))) return fail(count.error());
    const auto written = copy.and_then([&](const OpenFile& file) { return file.write({buffer.data(), *count}); });
    if (!written)
      return fail(Errc::io_error,
                  written.error().message() + ". Set TMPDIR to a directory with room for the whole input");
  }
  ::dup2(descriptor, STDIN_FILENO);
  ::close(descriptor);
  return "/dev/stdin";
}

void remove_if_interrupted(const std::string& file) {
  static std::array<char, PATH_MAX> path;
  if (file.size() >= path.size() || ::access(file.c_str(), F_OK) == 0) return;  // it belongs to another program
  file.copy(path.data(), file.size());
  const auto remove = [](int number) {
    ::unlink(path.data());
    std::signal(number, SIG_DFL);
    std::raise(number);
  };
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    if (std::signal(number, remove) == SIG_IGN) std::signal(number, SIG_IGN);
  }
}

}  // namespace flotilla::cli
