// Runs the background check at the pace of Options::check_bytes_per_second. Healing acts on the damage that it finds.
#pragma once

#include <cstdint>
#include <memory>

#include "base/rare_line.hpp"
#include "flotilla/status.hpp"
#include "member/driver/context.hpp"

namespace flotilla::state {
class PacedCheck;
class PacedIndexCheck;
}  // namespace flotilla::state

namespace flotilla::member {

/// Thread: loop. It outlives the tasks of all executors.
class Patrol {
 public:
  explicit Patrol(const Context& context);

  void tick();
  void stop();
  bool is_idle() const { return !is_checking_; }
  void report(Status& status) const;

 private:
  void compare_indexes(std::uint64_t bytes, Duration begun);
  void stepped(const Result<std::uint64_t>& bytes, bool is_last, Duration begun);

  const Context& context_;
  std::shared_ptr<state::PacedCheck> check_;  ///< a step that runs shares it
  std::shared_ptr<state::PacedIndexCheck>
      indexes_;  ///< only after the pages, because LMDB follows damaged ones anywhere
  bool is_checking_ = false;
  Duration next_at_;
  std::uint64_t checks_ = 0;
  std::uint64_t bytes_ = 0;
  RareLine failures_;
};

}  // namespace flotilla::member
