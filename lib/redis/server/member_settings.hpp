// The settings of CONFIG that belong to one member. keyspace/settings.hpp has those of the cluster.
#pragma once

#include <map>
#include <mutex>
#include <span>
#include <string>
#include <string_view>

namespace flotilla::redis {

class Server;

/// Thread: any.
class MemberSettings {
 public:
  using Values = std::map<std::string, std::string>;

  /// Gives the parts of the server their initial values.
  explicit MemberSettings(Server& server);

  Values all() const;
  /// Reads the words of CONFIG SET, and returns what this member must change. Refuses unless all settings would hold.
  Values check(std::span<const std::string_view> pairs) const;
  void set(const Values& checked);

 private:
  Server& server_;
  mutable std::mutex mutex_;
  Values values_;
};

}  // namespace flotilla::redis
