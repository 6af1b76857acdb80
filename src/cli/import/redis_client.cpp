#include "cli/import/redis_client.hpp"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstring>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "net/wire/address.hpp"

namespace flotilla::cli {
namespace {

std::string system_error() {
  return std::strerror(errno);  // NOLINT: only this thread uses it
}

}  // namespace

RedisClient::RedisClient(RedisClient&& other) noexcept
    : name_(std::move(other.name_)),
      descriptor_(std::exchange(other.descriptor_, -1)),
      in_(std::move(other.in_)),
      at_(other.at_) {}

RedisClient::~RedisClient() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

tl::unexpected<Error> RedisClient::lost(const std::string& why) const {
  return fail(Errc::io_error, fmt::format("the connection to {} was lost{}{}", name_, why.empty() ? "" : ": ", why));
}

tl::unexpected<Error> RedisClient::unknown() const {
  return fail(Errc::invalid_argument, fmt::format("{} does not speak the Redis protocol", name_));
}

Result<RedisClient> RedisClient::connect(std::string name, const std::string& address, const RedisLogin& login) {
  const auto parts = net::parse_address(address);
  if (!parts) return fail(parts.error());
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(parts->host.c_str(), std::to_string(parts->port).c_str(), &wanted, &found) != 0)
    return fail(Errc::not_found, fmt::format("the host of {} is not known", address));
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> all(found, &::freeaddrinfo);
  std::string why;
  // All addresses get a short try first, so that a silent one does not hold up the others for a minute.
  constexpr timeval haste{.tv_sec = 0, .tv_usec = 500'000};
  constexpr timeval patience{.tv_sec = 60, .tv_usec = 0};
  std::vector<std::pair<const addrinfo*, timeval>> tries;
  for (const timeval time : {haste, patience}) {
    for (const addrinfo* one = found; one != nullptr; one = one->ai_next) tries.emplace_back(one, time);
  }
  for (const auto& [one, time] : tries) {
    RedisClient client(fmt::format("{} at {}", name, address),
                       ::socket(one->ai_family, one->ai_socktype | SOCK_CLOEXEC, 0));
    ::setsockopt(client.descriptor_, SOL_SOCKET, SO_SNDTIMEO, &time, sizeof time);
    if (::connect(client.descriptor_, one->ai_addr, one->ai_addrlen) != 0) {
      why = system_error();
      continue;
    }
    ::setsockopt(client.descriptor_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    ::setsockopt(client.descriptor_, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    if (!login.user.empty() || !login.password.empty()) {
      const Words sign_in =
          login.user.empty() ? Words{"AUTH", login.password} : Words{"AUTH", login.user, login.password};
      if (const auto signed_in = client.ask(sign_in); !signed_in) return fail(signed_in.error());
    }
    return client;
  }
  return fail(Errc::io_error, fmt::format("{} at {} does not answer: {}", name, address, why));
}

Result<void> RedisClient::send(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = ::send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) continue;  // the process was suspended
    if (sent <= 0) return lost(system_error());
    bytes.remove_prefix(static_cast<std::size_t>(sent));
  }
  return {};
}

/// Waits until `bytes` are there that were not read yet.
Result<void> RedisClient::receive(std::size_t bytes) {
  char part[65536];
  while (in_.size() - at_ < bytes) {
    const ssize_t got = ::recv(descriptor_, part, sizeof part, 0);
    if (got < 0 && errno == EINTR) continue;
    if (got <= 0) return lost(got < 0 ? system_error() : "");
    in_.append(part, static_cast<std::size_t>(got));
  }
  return {};
}

Result<std::string> RedisClient::read_line() {
  std::size_t end = 0;
  while ((end = in_.find("\r\n", at_)) == std::string::npos) {
    constexpr std::size_t line_bytes_max = 1u << 20;
    if (in_.size() - at_ > line_bytes_max) return unknown();
    if (const auto more = receive(in_.size() - at_ + 1); !more) return fail(more.error());
  }
  std::string line = in_.substr(at_, end - at_);
  at_ = end + 2;
  return line;
}

Result<RedisReply> RedisClient::read(unsigned depth) {
  constexpr unsigned depth_max = 32;  // the reply to XINFO has the most levels, fewer than ten
  if (depth > depth_max) return unknown();
  const auto line = read_line();
  if (!line) return fail(line.error());
  if (line->empty()) return unknown();
  const std::string rest = line->substr(1);
  if ((*line)[0] == '+' || (*line)[0] == ':') return RedisReply{.kind = RedisReply::text, .bytes = rest};
  if ((*line)[0] == '-') return RedisReply{.kind = RedisReply::error, .bytes = rest};
  long size = 0;
  const auto number = std::from_chars(rest.data(), rest.data() + rest.size(), size);
  if (number.ec != std::errc() || ((*line)[0] != '$' && (*line)[0] != '*')) return unknown();
  if (size < 0) return RedisReply();
  const auto count = static_cast<std::size_t>(size);
  if ((*line)[0] == '$') {
    if (const auto more = receive(count + 2); !more) return fail(more.error());
    RedisReply reply{.kind = RedisReply::text, .bytes = in_.substr(at_, count)};
    at_ += count + 2;
    return reply;
  }
  RedisReply reply{.kind = RedisReply::list};
  for (std::size_t i = 0; i < count; ++i) {
    auto element = read(depth + 1);
    if (!element) return element;
    reply.elements.push_back(std::move(*element));
  }
  return reply;
}

Result<std::vector<RedisReply>> RedisClient::ask(const std::vector<Words>& commands) {
  std::string text;
  for (const Words& words : commands) {
    text += fmt::format("*{}\r\n", words.size());
    for (const std::string& word : words) text.append(fmt::format("${}\r\n", word.size())).append(word).append("\r\n");
  }
  if (const auto sent = send(text); !sent) return fail(sent.error());
  std::vector<RedisReply> replies;
  for (std::size_t i = 0; i < commands.size(); ++i) {
    auto reply = read();
    if (!reply) return fail(reply.error());
    replies.push_back(std::move(*reply));
  }
  in_.erase(0, std::exchange(at_, 0));
  return replies;
}

Result<RedisReply> RedisClient::ask(const Words& command) {
  auto replies = ask(std::vector<Words>{command});
  if (!replies) return fail(replies.error());
  if (replies->front().kind != RedisReply::error) return std::move(replies->front());
  return fail(Errc::command_failed, fmt::format("{} answers to {}: {}", name_, command[0], replies->front().bytes));
}

}  // namespace flotilla::cli
