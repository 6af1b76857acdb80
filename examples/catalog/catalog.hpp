// A catalogue of Debian packages: an example of an application's own database on top of Flotilla. Programs that are no
// members use it through a client.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/client.hpp"
#include "flotilla/model.hpp"
#include "package.hpp"

namespace catalog {

namespace model = flotilla::model;

/// What identifies a package. In a dpkg status file, these are its name and architecture. The index of an archive may
/// list several versions of a package, so its keys also contain the version.
enum class Identity : std::uint8_t { installed, archive };

/// Returns the key of a record in `packages`: name[:architecture][ version].
std::string record_key(const Package& package, Identity identity);

struct Entry {
  std::string record;
  std::uint64_t revision = 0;  ///< how often the record was written
  std::optional<std::string> section;
  std::vector<std::string> dependencies;  ///< all names in Depends and Pre-Depends, also those of alternatives
};
inline constexpr auto by_section = model::index("by_section", &Entry::section);
inline constexpr auto by_dependency = model::index("by_dependency", &Entry::dependencies);
inline constexpr auto packages = model::table<std::string, Entry>("packages", by_section, by_dependency);

struct Malformed {
  std::string reason;
  static constexpr std::string_view error_name = "malformed";
};

/// Inserts or replaces one record, and returns its key.
inline constexpr flotilla::Command<std::string(Identity, std::string)> upsert_package{"upsert_package"};
/// Returns whether there was a record with this key.
inline constexpr flotilla::Command<bool(std::string)> remove_package{"remove_package"};
/// Returns the keys of all packages that depend on the one with this name.
inline constexpr model::Query<std::vector<std::string>(std::string)> dependents{"dependents"};

flotilla::Commands commands();

/// How often each record was written, by key.
using Revisions = std::map<std::string, std::uint64_t>;
flotilla::Result<Revisions> revisions(flotilla::Client& client);

/// Returns a summary of each member's data, all as of the same entry of the log. Each client talks to one member. Error:
/// invalid_argument, if a member has applied another command in between. Then try again.
flotilla::Result<std::vector<flotilla::Content>> contents(std::span<flotilla::Client> members);

}  // namespace catalog
