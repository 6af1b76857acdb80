#include "cli/offline/redis_entry.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace flotilla::cli {
namespace {

std::string in_upper_case(std::string_view text) {
  std::string upper(text);
  for (char& letter : upper) {
    if (letter >= 'a' && letter <= 'z') letter = static_cast<char>(letter - 'a' + 'A');
  }
  return upper;
}

/// Takes a count or length. Neither can exceed the number of bytes that follow it.
std::optional<std::size_t> take_size(std::string_view& in) {
  if (in.size() < 4) return std::nullopt;
  std::size_t size = 0;
  for (const char byte : in.substr(0, 4)) size = size << 8 | static_cast<unsigned char>(byte);
  in.remove_prefix(4);
  return size <= in.size() ? std::optional(size) : std::nullopt;
}

std::optional<RedisEntry::Command> take_command(std::string_view& in) {
  std::vector<std::string_view> words;
  for (std::size_t left = take_size(in).value_or(0); left > 0; --left) {
    const auto size = take_size(in);
    if (!size) return std::nullopt;
    words.push_back(in.substr(0, *size));
    in.remove_prefix(*size);
  }
  const auto is_visible = [](char byte) { return byte > ' ' && byte <= '~'; };
  if (words.empty() || !std::all_of(words[0].begin(), words[0].end(), is_visible)) return std::nullopt;
  return RedisEntry::Command{in_upper_case(words[0]), {words.begin() + 1, words.end()}};
}

}  // namespace

bool RedisEntry::Command::is(std::string_view other) const {
  return name == in_upper_case(other);
}

std::optional<RedisEntry> decode_redis_entry(std::string_view name, std::span<const std::string_view> args) {
  const bool is_redis =
      name == "redis" || name == "redis_scripts" || name == "redis_remove" || name.starts_with("redis:");
  if (!is_redis || args.size() < 2 || args[1].empty()) return std::nullopt;
  RedisEntry entry{args[0].substr(0, args[0].find_first_not_of("0123456789")), {}};
  for (std::string_view in = args[1]; !in.empty();) {
    auto command = take_command(in);
    if (!command) return std::nullopt;
    entry.commands.push_back(std::move(*command));
  }
  return entry;
}

}  // namespace flotilla::cli
