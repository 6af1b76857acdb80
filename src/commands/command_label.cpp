#include "commands/command_label.hpp"

#include <charconv>

#include <fmt/format.h>

namespace flotilla {

std::string command_label(std::string_view name, unsigned version) {
  return version == 1 ? std::string(name) : fmt::format("{}@{}", name, version);
}

std::string command_in_words(std::string_view name) {
  return is_feature_command(name) ? fmt::format("the feature '{}'", name.substr(feature_prefix.size()))
                                  : fmt::format("the command '{}'", name);
}

CommandLabel parse_label(std::string_view label) {
  const std::size_t at = label.rfind('@');
  if (at == std::string_view::npos || at + 1 == label.size() || label[at + 1] == '0') return {label, 1};
  unsigned version = 0;
  const auto [end, code] = std::from_chars(label.data() + at + 1, label.data() + label.size(), version);
  const bool valid =
      code == std::errc() && end == label.data() + label.size() && version >= 2 && version <= Commands::version_max;
  return valid ? CommandLabel{label.substr(0, at), version} : CommandLabel{label, 1};
}

}  // namespace flotilla
