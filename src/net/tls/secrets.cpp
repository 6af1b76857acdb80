#include "net/tls/secrets.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <cctype>
#include <condition_variable>
#include <fstream>
#include <iterator>
#include <mutex>
#include <optional>
#include <tuple>

#include <fmt/format.h>
#include <openssl/rand.h>

#include "base/assert.hpp"
#include "base/file_access.hpp"
#include "base/log_sink.hpp"
#include "base/shortage.hpp"
#include "flotilla/detail/hex.hpp"
#include "flotilla/detail/sha.hpp"
#include "flotilla/detail/thread.hpp"
#include "flotilla/detail/unicode.hpp"
#include "flotilla/detail/value_text.hpp"
#include "net/tls/tls_connection.hpp"

namespace flotilla::net {
namespace {

constexpr std::size_t key_bytes = 32;
constexpr std::size_t name_bytes = 8;
constexpr std::string_view name_salt = "flotilla: name of a secret";

std::string name_of(const std::string& key) {
  const std::string input = std::string(name_salt) + key;
  return detail::hex_of(detail::sha256(input).substr(0, name_bytes));
}

/// Reading a pipe or a device might never end.
Result<void> check_small_file(const std::filesystem::path& path) {
  constexpr std::uintmax_t bytes_max = 1u << 20;
  if (const std::string why = why_unreadable(path); !why.empty()) return fail(Errc::invalid_argument, why);
  std::error_code error;
  const bool small =
      std::filesystem::is_regular_file(path, error) && std::filesystem::file_size(path, error) <= bytes_max;
  if (error) return fail(Errc::invalid_argument, error.message());
  if (!small) return fail(Errc::invalid_argument, "it must be a regular file of at most 1 MiB");
  return {};
}

/// Reads a file that must be secret.
Result<std::string> read_private(const std::filesystem::path& path) {
  if (const auto small = check_small_file(path); !small) return fail(small.error());
  if (const std::string why = why_exposed(path); !why.empty()) return fail(Errc::invalid_argument, why);
  std::ifstream in(path, std::ios::binary);
  std::string text;
  for (char letter = 0; in.get(letter);) text += letter;  // an istreambuf_iterator would throw after a failed read
  if (!in.eof())
    return fail(Errc::invalid_argument, "it cannot be read: " + std::generic_category().message(errno),
                causes_of_errno(errno));
  return text;
}

/// Somebody may give a secret or a key instead of the name of its file. That must not get into a log.
std::string shown(const std::filesystem::path& path) {
  const std::string text = path.string();
  const auto is_digit = [](char letter, bool) { return std::isxdigit(static_cast<unsigned char>(letter)) != 0; };
  const bool has_secret = std::search_n(text.begin(), text.end(), 2 * key_bytes, true, is_digit) != text.end();
  std::error_code error;
  if ((!has_secret && text.find("PRIVATE KEY") == text.npos) || std::filesystem::exists(path, error)) return text;
  return "(not shown, because it seems to be the content instead of the name of a file)";
}

Result<Secrets> read_secrets(const std::filesystem::path& path) {
  auto secrets = read_private(path)
                     .and_then([](const std::string& bytes) { return detail::utf8_text(bytes); })
                     .and_then(parse_secrets);
  if (secrets) return secrets;
  return fail(Errc::invalid_argument,
              fmt::format("the secret of the cluster cannot be used: {}: {}. All members need the same one. If the "
                          "file is lost or wrong, copy "
                          "it from another member. For a new cluster, `flotilla secret FILE` makes one",
                          shown(path), secrets.error().message()),
              secrets.error());
}

Result<std::shared_ptr<ssl_ctx_st>> read_certificates(const CredentialFiles& files) {
  if (const auto key = read_private(files.key); !key && !files.certificate.empty()) {
    return fail(
        Errc::invalid_argument,
        fmt::format("the key of the certificate cannot be used: {}: {}", shown(files.key), key.error().message()),
        key.error());
  }
  for (const auto* path : {&files.certificate, &files.authority}) {
    if (path->empty()) continue;
    if (const auto small = check_small_file(*path); !small)
      return fail(Errc::invalid_argument, fmt::format("{} cannot be used: {}", shown(*path), small.error().message()),
                  small.error());
  }
  return make_tls_context(files);
}

/// Reads the secrets and the certificates independently, so that a broken certificate cannot keep an old secret valid.
/// The part that fails stays as it is in `known`.
std::optional<Error> read_credentials(const CredentialFiles& files, Credentials& known) {
  std::optional<Error> error;
  const auto take = [&error](auto read, auto& into) {
    if (read) into = std::move(*read);
    if (!read && !error) error = read.error();
  };
  if (!files.secrets.empty()) take(read_secrets(files.secrets), known.secrets);
  const bool only_verifies = files.only_dials && files.secrets.empty() && !files.authority.empty();
  if (!files.certificate.empty() || only_verifies) take(read_certificates(files), known.context);
  known.server_names = files.server_names;
  known.accepts_dialled_host = files.accepts_dialled_host;
  known.authority = known.context != nullptr && !files.authority.empty();
  return error;
}

/// Each change of a file's contents or permissions sets its ctime, even if a tool restores the mtime.
using FileVersions = std::vector<std::tuple<ino_t, off_t, mode_t, time_t, long, time_t, long>>;

FileVersions versions_of(const CredentialFiles& files) {
  FileVersions versions;
  for (const auto* path : {&files.secrets, &files.certificate, &files.key, &files.authority}) {
    if (path->empty()) continue;
    struct stat file {};
    if (::stat(path->c_str(), &file) != 0) file = {};
    versions.emplace_back(file.st_ino, file.st_size, file.st_mode, file.st_mtime, file.st_mtim.tv_nsec, file.st_ctime,
                          file.st_ctim.tv_nsec);
  }
  return versions;
}

bool has_expired(const Credentials& credentials) {
  return credentials.context != nullptr && net::has_expired(*credentials.context);
}

/// Returns what is wrong with the certificate; empty if nothing is.
std::string find_flaw(const CredentialFiles& files, const Credentials& credentials) {
  if (has_expired(credentials)) return fmt::format("the certificate in {} has expired", files.certificate.string());
  // With a secret, members need no certificates, so the authority may be one for clients only.
  if (!credentials.authority || credentials.secrets != nullptr || files.certificate.empty()) return {};
  const std::string why = why_peers_refuse(*credentials.context, files.only_dials);
  if (why.empty()) return {};
  return fmt::format("the certificate in {} would be refused by the other members ({})", files.certificate.string(),
                     why);
}

bool is_worse(const CredentialFiles& files, const Credentials& next, const Credentials& last) {
  if (has_expired(next)) return !has_expired(last);
  return !find_flaw(files, next).empty() && find_flaw(files, last).empty();
}

}  // namespace

Result<Secrets> parse_secrets(std::string_view text) {
  auto secrets = std::make_shared<std::vector<Secret>>();
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = text.find('\n');
    const std::string_view line = detail::trimmed(text.substr(0, end));
    text = end == std::string_view::npos ? std::string_view() : text.substr(end + 1);
    if (line.empty() || line.starts_with('#')) continue;
    auto key = detail::bytes_of_hex(line);
    if (!key || key->size() != key_bytes)
      return fail(Errc::invalid_argument, fmt::format("line {} is not a secret of 64 hexadecimal digits", number));
    std::string name = name_of(*key);
    secrets->push_back({std::move(*key), std::move(name)});
  }
  if (secrets->empty()) return fail(Errc::invalid_argument, "it has no secret");
  return Secrets(std::move(secrets));
}

std::string new_secret() {
  std::string key(key_bytes, '\0');
  FLOTILLA_ASSERT(RAND_priv_bytes(reinterpret_cast<unsigned char*>(key.data()), key_bytes) == 1);
  return detail::hex_of(key) + "\n";
}

/// Reads the files whenever they have changed.
class SecretFile::Reader : public std::enable_shared_from_this<Reader> {
 public:
  struct Changes {
    std::optional<Credentials> credentials;
    std::optional<Error> error;  ///< of the newest change
  };

  explicit Reader(CredentialFiles paths) : files(std::move(paths)) {}

  Changes take() {
    std::unique_lock lock(mutex_);
    if (!thread_.joinable()) look(lock);
    return std::exchange(changes_, {});
  }
  void start() {
    const std::lock_guard lock(mutex_);
    if (!thread_.joinable()) thread_ = detail::Thread("flotilla-keys", [self = shared_from_this()] { self->run(); });
  }
  /// Leaves the thread behind if the file system does not let it go.
  void stop() {
    std::unique_lock lock(mutex_);
    if (!thread_.joinable()) return;
    stopping_ = true;
    wake_.notify_all();
    const bool stopped = wake_.wait_for(lock, std::chrono::seconds(1), [this] { return stopped_; });
    stopped ? thread_.join() : thread_.detach();
  }

  const CredentialFiles files;

 private:
  void run() {
    std::unique_lock lock(mutex_);
    while (!wake_.wait_for(lock, std::chrono::milliseconds(250), [this] { return stopping_; })) {
      try {
        look(lock);
      } catch (const std::exception&) {  // a lack of memory or a failed read, so the next round tries again
        if (!lock) lock.lock();
      }
    }
    stopped_ = true;
    wake_.notify_all();
  }
  void look(std::unique_lock<std::mutex>& lock) {
    lock.unlock();
    FileVersions now = versions_of(files);
    if (now == versions_ && failure_.empty()) return lock.lock();
    Credentials read = known_;
    std::optional<Error> error = read_credentials(files, read);
    lock.lock();
    // Some failures, such as a lack of descriptors, end by themselves. So keep trying, but report each one only once.
    const std::string failure = error ? error->message() : "";
    if (std::exchange(failure_, failure) == failure && now == versions_) return;
    if (read.secrets != known_.secrets || read.context != known_.context) changes_.credentials = read;
    changes_.error = std::move(error);
    known_ = std::move(read);
    versions_ = std::move(now);
  }

  // These belong to the thread that looks:
  FileVersions versions_;
  std::string failure_;  ///< of the last read; empty if it succeeded
  Credentials known_;
  std::mutex mutex_;
  std::condition_variable wake_;
  // Guarded by mutex_:
  detail::Thread thread_;
  Changes changes_;
  bool stopping_ = false;
  bool stopped_ = false;
};

SecretFile::SecretFile(const CredentialFiles& files, LogSink log_sink)
    : reader_(std::make_shared<Reader>(files)), log_sink_(std::move(log_sink)) {}

SecretFile::~SecretFile() {
  reader_->stop();
}

Result<std::shared_ptr<SecretFile>> SecretFile::open(const CredentialFiles& files, LogSink log_sink) {
  std::shared_ptr<SecretFile> file(new SecretFile(files, std::move(log_sink)));
  const Reader::Changes first = file->reader_->take();
  if (first.error) return fail(*first.error);
  file->adopt(first.credentials.value_or(Credentials()));
  file->warn_of_expiry();
  if (const std::string flaw = find_flaw(files, file->credentials_);
      !flaw.empty() && !has_expired(file->credentials_)) {
    log_line(file->log_sink_, LogLevel::warning, "port: {}", flaw);
  }
  return file;
}

void SecretFile::watch() {
  reader_->start();
}

Credentials SecretFile::current() {
  const std::lock_guard lock(mutex_);
  Reader::Changes changes = reader_->take();
  if (changes.credentials || changes.error) held_back_.reset();
  if (changes.credentials && is_worse(reader_->files, *changes.credentials, credentials_)) {
    held_back_ = changes.credentials;
    changes.credentials->context = credentials_.context;
    changes.error = Error(Errc::invalid_argument, find_flaw(reader_->files, *held_back_));
  } else if (may_use_held_back()) {
    changes.credentials = std::exchange(held_back_, std::nullopt);
  }
  if (changes.credentials || changes.error) {
    const std::lock_guard problem_lock(problem_mutex_);
    problem_ = changes.error;
  }
  if (changes.credentials) {
    adopt(*changes.credentials);
    log_line(log_sink_, LogLevel::info, "port: the files with secrets and certificates were read again");
    next_warning_ = {};
  }
  if (changes.error) {
    log_line(log_sink_, LogLevel::warning,
             "port: {}. This member goes on with what it had before, until its next start", changes.error->message());
  }
  warn_of_expiry();
  return credentials_;
}

/// The new certificate may have reached its first day, or the old one its last.
bool SecretFile::may_use_held_back() {
  if (!held_back_) return false;
  const auto now = std::chrono::steady_clock::now();
  if (now < next_check_) return false;
  next_check_ = now + std::chrono::seconds(1);
  return !is_worse(reader_->files, *held_back_, credentials_);
}

std::optional<Error> SecretFile::problem() const {
  const std::lock_guard lock(problem_mutex_);
  return problem_;
}

void SecretFile::adopt(const Credentials& credentials) {
  credentials_ = credentials;
  auto expiries = credentials.context == nullptr ? std::vector<Expiry>() : expiries_of(*credentials.context);
  std::ranges::stable_sort(expiries, {}, &Expiry::end);
  const std::lock_guard lock(problem_mutex_);
  expiries_ = std::move(expiries);
}

std::string SecretFile::expiring(std::chrono::system_clock::time_point time) const {
  const auto now = std::chrono::ceil<std::chrono::seconds>(time);
  const std::lock_guard lock(problem_mutex_);
  const auto first = std::ranges::find_if(expiries_, [now](const Expiry& one) { return now > one.warning; });
  if (first == expiries_.end()) return {};
  const auto hours = std::chrono::ceil<std::chrono::hours>(first->end - now).count();
  return fmt::format("{}the certificate {} {}", first->of_issuer ? "the authority that signed " : "",
                     reader_->files.certificate.string(),
                     now > first->end ? "has expired"
                     : hours <= 1     ? "expires within an hour"
                     : hours < 48     ? fmt::format("expires within {} hours", hours)
                                      : fmt::format("expires in {} days", hours / 24));
}

void SecretFile::warn_of_expiry() {
  const auto now = std::chrono::steady_clock::now();
  if (now < next_warning_) return;
  const std::string warning = expiring(std::chrono::system_clock::now());
  if (warning.empty()) return;
  next_warning_ = now + std::chrono::hours(24);
  log_line(log_sink_, LogLevel::warning,
           "port: {}. Renew it as docs/troubleshooting.md describes, which needs no restart. Members refuse an expired "
           "certificate",
           warning);
}

}  // namespace flotilla::net
