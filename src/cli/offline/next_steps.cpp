#include "cli/offline/next_steps.hpp"

#include <fmt/ranges.h>

#include "cli/common/verb.hpp"
#include "datadir/layout.hpp"
#include "repair/restored_access.hpp"

namespace flotilla::cli {

void print_next_steps(const std::string& data_dir) {
  const auto access = repair::RestoredAccess::of(files::posix_file_system(), datadir::state_path(data_dir));
  if (!access) return print(stderr, access.error().message() + "\n");
  if (const auto tokens = access->suspended_tokens(); !tokens.empty()) {
    print(stdout, fmt::format("These tokens may have been revoked since, so they and their sign-ins are suspended: {}\n"
                              "Revoke those that must not work again, and then run\n"
                              "  flotilla token confirm\n",
                              fmt::join(tokens, ", ")));
  }
  if (const auto users = access->disabled_users(); !users.empty()) {
    print(stdout,
          fmt::format("These Redis users are off: {}\n"
                      "`flotilla token confirm` switches on those that were on. Delete the unwanted ones first.\n",
                      fmt::join(users, ", ")));
  }
  if (access->consumers().empty()) return;
  print(stdout,
        "The receivers of consumers may have changes that this data lacks. Rebuild their copies, after you have run\n");
  for (const std::string& name : access->consumers())
    print(stdout, fmt::format("  flotilla consumer reset {}\n", name));
}

}  // namespace flotilla::cli
