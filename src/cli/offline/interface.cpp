// `flotilla interface`: records what clients may call, and compares a new build with such records.
#include "flotilla/model/interface.hpp"

#include <sstream>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/verb.hpp"

namespace flotilla::cli {
namespace {

constexpr const char* interface_details =
    R"(Without a file, this prints the commands, queries and tables of the program, with their types. Keep that output
for each release from which clients are built:

  myapp interface > interfaces/1.4.json

With files, it says which of those clients this build would refuse, and why. The exit status is then 1. It needs no
member, so a test can run it before each deployment:

  myapp interface interfaces/*.json)";

struct InterfaceWords {
  std::vector<std::string> files;
};

/// Returns whether the program serves all clients of this file.
bool check_interface_file(const std::string& path, const Commands& commands) {
  const auto fits =
      read_small_file(path).and_then([&](const std::string& text) { return model::check_interface(commands, text); });
  if (fits) {
    print(stdout, fmt::format("{}: its clients keep working\n", printable(path)));
  } else if (fits.error() != Errc::version_unsupported) {
    refuse(Error(fits.error().errc(), fmt::format("{}: {}", path, fits.error().message())));
  } else {
    print(stdout, fmt::format("{}: this build would refuse its clients\n", printable(path)));
    std::istringstream lines(fits.error().message());
    for (std::string line; std::getline(lines, line);) print(stdout, fmt::format("  {}\n", printable(line)));
  }
  return fits.has_value();
}

int run_interface(const InterfaceWords& words, const Commands& commands) {
  if (const auto valid = commands.check(); !valid) return refuse(valid.error());
  if (words.files.empty()) print(stdout, model::interface_of(commands));
  bool all_fit = true;
  for (const std::string& path : words.files) all_fit = check_interface_file(path, commands) && all_fit;
  return all_fit ? Exit::done : Exit::refused;
}

}  // namespace

void add_interface(Program& program) {
  auto [verb, words] = program.add<InterfaceWords>(
      "interface", "record what clients may call, or find the clients that this build would break", interface_details,
      [&program](const InterfaceWords& given) { return run_interface(given, program.commands); });
  verb.add_option("FILE", words.files, "the recorded interface of an earlier release");
  program.add_tables_option(verb);
}

}  // namespace flotilla::cli
