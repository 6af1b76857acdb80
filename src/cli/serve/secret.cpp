#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include <fmt/format.h>

#include "cli/common/verb.hpp"
#include "net/tls/secrets.hpp"

namespace flotilla::cli {
namespace {

constexpr auto secret_details =
    R"(Only you can read the new file. Copy it to all members, and set Options::secret_file to it, or start them with
`flotilla serve --secret FILE`. Whoever has the secret can read and change all data.

To replace the secret of a running cluster, without a restart:
  1. Make a new one: flotilla secret new.secret
  2. On all members, append its line to the file that they use.
  3. On all members, make it the first line of that file.
  4. On all members, remove the old line.

Members notice a changed file within a second, and log a warning if they cannot use it. Connections that were made
with the old secret stay open. If somebody else knows it, follow "The secret has leaked" in docs/troubleshooting.md.

Exit status: 0 done; 1 the file exists or cannot be written; 64 wrong usage.)";

struct SecretWords {
  std::string file;
};

int run_secret(const SecretWords& words) {
  const std::string& path = words.file;
  const auto failed = [&] {
    return refuse(Error(Errc::io_error, fmt::format("{} was not made: {}", path, std::strerror(errno))));
  };
  const int file = ::open(path.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600);
  if (file < 0) return failed();
  const std::string text = net::new_secret();
  const bool written =
      ::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size()) && ::fsync(file) == 0;
  const int code = written ? 0 : failed();
  ::close(file);
  if (!written) ::unlink(path.c_str());
  return code;
}

}  // namespace

void add_secret(Program& program) {
  auto [verb, words] = program.add<SecretWords>(
      "secret", "make the secret with which the members of a cluster recognise each other", secret_details, run_secret);
  add_path(verb, "FILE", words.file, "the new file");
}

}  // namespace flotilla::cli
