// What a member uses to prove who it is: the secret of the cluster, which is 32 random bytes that all its members have,
// or a certificate.
#pragma once

#include <chrono>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/options.hpp"

struct ssl_ctx_st;

namespace flotilla::net {

struct Secret {
  std::string key;
  std::string name;  ///< made from the key, but public: tells the other side which secret this one uses
};

/// The first secret is used for connections that this member dials. It accepts connections with any of them, so that a
/// cluster can change its secret one member at a time.
using Secrets = std::shared_ptr<const std::vector<Secret>>;

/// Reads secrets from text: one in each line, as 64 hexadecimal digits. Ignores empty lines and those that begin with
/// "#". Error: invalid_argument.
Result<Secrets> parse_secrets(std::string_view text);
/// A new random secret as a line of text.
std::string new_secret();

struct Credentials {
  Secrets secrets;                             ///< nullptr: none
  std::shared_ptr<ssl_ctx_st> context;         ///< with the certificate, if there is one
  bool authority = false;                      ///< a certificate that the authority has signed is as good as the secret
  std::vector<std::string> server_names = {};  ///< see ClientOptions
  bool accepts_dialled_host = false;           ///< a dial puts its own host in front of `server_names`

  /// Whether members must prove who they are.
  bool required() const { return secrets != nullptr || authority; }
};

/// When a certificate expires, and from when the operator is warned.
struct Expiry {
  std::chrono::sys_seconds warning;
  std::chrono::sys_seconds end;
  bool of_issuer = false;  ///< it is not the context's own certificate, but one that signed it
};

/// The files named in Options. An empty path means that there is no such file.
struct CredentialFiles {
  std::filesystem::path secrets;
  std::filesystem::path certificate;
  std::filesystem::path key;
  std::filesystem::path authority;
  bool only_dials = false;  ///< the certificate need not be valid for a server, and may be missing beside an authority
  std::vector<std::string> server_names = {};
  bool accepts_dialled_host = false;
};

/// Refuses files with secrets and keys that other users can read. Thread: any, because the two loops of a Client share one.
class SecretFile {
 public:
  /// Reads the files. Error: invalid_argument, with the path and what to do.
  static Result<std::shared_ptr<SecretFile>> open(const CredentialFiles& files, LogSink log_sink = {});
  static Result<std::shared_ptr<SecretFile>> open(const std::filesystem::path& secrets) {
    return open(CredentialFiles{secrets, {}, {}, {}});
  }
  ~SecretFile();
  /// From now on, a thread of its own looks for changes four times a second, and current() no longer touches the files.
  /// So a file system that stalls cannot stop the loop. Thread: any.
  void watch();
  /// Reads the files again if they have changed. If that fails, logs a warning, and what they said before still counts.
  /// Also warns of a certificate that expires soon.
  Credentials current();
  /// Returns why the files could not be used when they last changed. Thread: any, even in the log sink.
  std::optional<Error> problem() const;
  /// Returns Status::expiring_certificate for this time. Thread: any, even in the log sink.
  std::string expiring(std::chrono::system_clock::time_point time) const;

 private:
  class Reader;
  SecretFile(const CredentialFiles& files, LogSink log_sink);
  void adopt(const Credentials& credentials);
  bool may_use_held_back();
  void warn_of_expiry();

  const std::shared_ptr<Reader> reader_;  ///< shared, because a thread that is stuck outlives this object
  const LogSink log_sink_;
  mutable std::mutex problem_mutex_;
  std::optional<Error> problem_;
  std::vector<Expiry> expiries_;  ///< the earliest first; also guarded by problem_mutex_
  std::mutex mutex_;              ///< guards the rest
  std::chrono::steady_clock::time_point next_warning_{};
  Credentials credentials_;
  std::optional<Credentials> held_back_;  ///< newer, but with a certificate that is not valid
  std::chrono::steady_clock::time_point next_check_{};
};

}  // namespace flotilla::net
