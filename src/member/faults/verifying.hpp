// Checks a new build against all rows while the member already votes and stores entries, if its start has left that out.
//
// Invariant: the check is the first task of the apply executor, and a refusal leaves a fault in the store. So a program that
// does not fit applies no entry. The member registers its session only afterwards, because that says what the check has found.
#pragma once

#include <functional>
#include <utility>

#include "base/log_sink.hpp"
#include "datadir/data_dir.hpp"
#include "member/driver/context.hpp"

namespace flotilla::member {

/// Runs `done` on the loop, at once if there is nothing to check. Thread: loop.
inline void verify_rows(const Context& context, std::function<void(const Result<void>&)> done) {
  state::Program& program = context.data_dir.program();
  if (!program.pass().is_pending) return done({});
  log_line(context.options.log_sink, LogLevel::info,
           "this build is new, so it verifies {} rows before it serves. It already votes and stores entries",
           program.pass().rows.load());
  context.platform.apply.post([&program, &loop = context.platform.loop, done = std::move(done)] {
    loop.post([done, fits = program.verify_rows()] { done(fits); });
  });
}

}  // namespace flotilla::member
