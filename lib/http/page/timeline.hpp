// Merges the events that the members have recorded into one list.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "flotilla/metrics.hpp"
#include "flotilla/types.hpp"

namespace flotilla::http {

class Timeline {
 public:
  /// Replaces what this member has reported before. That stays while the member does not answer.
  void take(const Address& reporter, const std::vector<Metrics::Event>& events, std::int64_t now_ms);
  /// Returns a JSON array with the newest event first.
  std::string to_json() const;

 private:
  struct Dated {
    std::int64_t time_ms = 0;
    Address reporter;
    Metrics::Event event;
  };
  /// Returns each event once, and the oldest first.
  std::vector<Dated> merged() const;

  std::map<Address, std::vector<Dated>> by_reporter_;
};

}  // namespace flotilla::http
