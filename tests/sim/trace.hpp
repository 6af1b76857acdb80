// A hash of all that simulated members send, and when. Their frames contain the entries and the digests, so two builds with the same
// trace have done the same. The simulators are linked with a fixed build id, because a member logs its own.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/crc32c.hpp"
#include "base/executor.hpp"
#include "base/random.hpp"

namespace flotilla::sim {

class Trace {
 public:
  void add(std::uint64_t number) { hash_ = Random(hash_ ^ number).next(); }
  void sent(Duration now, std::uint64_t socket, std::string_view bytes) {
    add(static_cast<std::uint64_t>(now.count()));
    add(socket);
    add(crc32c(bytes));
  }
  std::uint64_t hash() const { return hash_; }

 private:
  std::uint64_t hash_ = 0;
};

}  // namespace flotilla::sim
