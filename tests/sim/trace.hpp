// A hash of what simulated members send, and when, so two builds with the same trace have done the same. Frames count
// only with their sizes, because the pages of a snapshot contain unused bytes that differ from run to run. The simulators
// add checksums of entries or digests. They are linked with a fixed build id, because a member logs its own.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/executor.hpp"
#include "base/random.hpp"

namespace flotilla::sim {

class Trace {
 public:
  void add(std::uint64_t number) { hash_ = Random(hash_ ^ number).next(); }
  void sent(Duration now, std::uint64_t socket, std::string_view bytes) {
    add(static_cast<std::uint64_t>(now.count()));
    add(socket);
    add(bytes.size());
  }
  std::uint64_t hash() const { return hash_; }

 private:
  std::uint64_t hash_ = 0;
};

}  // namespace flotilla::sim
