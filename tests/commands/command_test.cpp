// The registry of commands and their versions.
#include "flotilla/command.hpp"

#include <doctest/doctest.h>

#include "commands/command_label.hpp"

using namespace flotilla;

namespace {

Result<Bytes> nothing(WriteTxn&, const Args&) {
  return Bytes();
}

std::string refusal(const Commands& commands) {
  const auto checked = commands.check();
  return checked ? std::string() : checked.error().message();
}

}  // namespace

TEST_SUITE_BEGIN("base.command");

TEST_CASE("versions of a command are registered beside each other") {
  Commands commands;
  commands.add("a", nothing).add_removing("a", 2, nothing);
  CHECK(commands.size() == 1);
  CHECK(commands.find("a") != nullptr);
  CHECK(commands.find("a", 2) != nullptr);
  CHECK(commands.find("a", 3) == nullptr);
  CHECK_FALSE(commands.removes("a"));
  CHECK(commands.removes("a", 2));
  CHECK(refusal(Commands().add("a", 2, nothing).add(commands)).starts_with("the command 'a@2' is registered twice"));
  Commands all;
  all.add("a", 2, nothing).replace(commands);
  CHECK(all.removes("a", 2));
  CHECK(refusal(all).empty());
}

TEST_CASE("an invalid registration is refused, and the message says what is wrong") {
  CHECK(refusal(Commands().add("", nothing)) == "a command has an empty name");
  CHECK(refusal(Commands().add(std::string(129, 'n'), nothing)).ends_with("has 129 bytes, at most 128 are allowed"));
  CHECK(refusal(Commands().add("a", CommandFn())) == "the command 'a' has no function");
  CHECK(refusal(Commands().add("a", 0, nothing)).find("versions are numbered from 1 to 65535") != std::string::npos);
  CHECK(refusal(Commands().add("a@2", nothing)).find("'a@2' ends like that of a version") != std::string::npos);
  Commands many;
  for (unsigned version = 1; version <= Commands::commands_max + 1; ++version) many.add("a", version, nothing);
  CHECK(refusal(many) == "4097 commands, at most 4096 are allowed");
}

TEST_CASE("a label names a command and its version") {
  const auto parsed = [](std::string_view label) {
    const CommandLabel command = parse_label(label);
    return std::pair(command.name, command.version);
  };
  CHECK(command_label("a", 1) == "a");
  CHECK(command_label("a", 2) == "a@2");
  CHECK(parsed("a") == std::pair<std::string_view, unsigned>("a", 1));
  CHECK(parsed("a@65535") == std::pair<std::string_view, unsigned>("a", 65'535));
  for (const std::string_view name : {"a@", "a@1", "a@02", "a@65536", "a@2x", "a@99999999999"}) {
    CHECK(parsed(name) == std::pair(name, 1u));
  }
}

TEST_SUITE_END();
