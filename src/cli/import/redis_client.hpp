// A plain Redis client, to copy data from other servers.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/error.hpp"

namespace flotilla::cli {

struct RedisReply {
  enum Kind { text, nothing, list, error };
  Kind kind = nothing;
  std::string bytes;  ///< also of a number or an error
  std::vector<RedisReply> elements;

  /// Reads a list of names and values.
  std::map<std::string, std::string> fields() const {
    std::map<std::string, std::string> all;
    for (std::size_t i = 0; i + 1 < elements.size(); i += 2) all[elements[i].bytes] = elements[i + 1].bytes;
    return all;
  }
};

/// Both may be empty.
struct RedisLogin {
  std::string user;
  std::string password;
};

/// Waits at most a minute for each answer. Errors: io_error, invalid_argument.
class RedisClient {
 public:
  using Words = std::vector<std::string>;

  /// `name` is for error messages, such as "the Redis server".
  static Result<RedisClient> connect(std::string name, const std::string& address, const RedisLogin& login);
  RedisClient(RedisClient&& other) noexcept;
  RedisClient& operator=(RedisClient&&) = delete;
  ~RedisClient();

  /// Sends all commands at once, and returns their replies. An error reply is no error of this function.
  Result<std::vector<RedisReply>> ask(const std::vector<Words>& commands);
  /// Sends one command. An error reply is an error.
  Result<RedisReply> ask(const Words& command);

 private:
  RedisClient(std::string name, int descriptor) : name_(std::move(name)), descriptor_(descriptor) {}
  tl::unexpected<Error> lost(const std::string& why) const;
  tl::unexpected<Error> unknown() const;
  Result<void> send(std::string_view bytes);
  Result<void> receive(std::size_t bytes);
  Result<std::string> read_line();
  Result<RedisReply> read(unsigned depth = 0);

  std::string name_;
  int descriptor_;
  std::string in_;
  std::size_t at_ = 0;  ///< what comes before is read
};

}  // namespace flotilla::cli
