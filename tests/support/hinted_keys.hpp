// Runs the hint of a command without a database.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "flotilla/command.hpp"

namespace flotilla::test {

/// Returns "TABLE:KEY " for each key.
inline std::string hinted_keys(const Commands& commands, const std::string& name,
                               std::span<const std::string_view> args) {
  struct Listed final : Commands::Keys {
    void add_key(std::string_view table, std::string_view key) override {
      text.append(table).append(":").append(key).append(" ");
    }
    std::string text;
  } keys;
  commands.hints().at(name)(keys, Args(args));
  return keys.text;
}

}  // namespace flotilla::test
