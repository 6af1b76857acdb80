// Jobs do work that is too long for one command, in steps that leave room for other calls. docs/background.md#jobs
//
//   constexpr model::Job<UserId> forget{"forget"};
//   commands.add_removing(forget, model::removal([](WriteTxn& txn, UserId user) { return visits(txn).prefix(user); }));
//   model::start_job(txn, forget(user));  // in a command
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "flotilla/model/reader.hpp"
#include "flotilla/typed.hpp"

namespace flotilla::model {

using JobId = std::int64_t;

/// What one step of a job has done.
struct Progress {
  std::uint64_t rows = 0;  ///< how many it has visited
  bool is_done = false;    ///< the job ends
};

/// What `job(arguments...)` returns.
struct JobCall : CallOf<JobId> {};

/// Starts a job, whose first step runs soon after this command. Throws Rejected unless the job is registered.
JobId start_job(WriteTxn& txn, const JobCall& call);
/// Ends a job between two steps, or forgets one that has failed. Returns whether it existed.
bool cancel_job(WriteTxn& txn, JobId job);

struct JobState {
  std::uint64_t rows_done = 0;
  bool has_failed = false;  ///< Status::jobs has the message
};
/// Returns nullopt once the job is done or cancelled.
std::optional<JobState> find_job(Reader txn, JobId job);

}  // namespace flotilla::model

namespace flotilla::detail {

template <class Txn, class Rows, class... Taken>
constexpr bool takes_references(std::tuple<Txn, Rows, Taken...>* /*parameters*/) {
  return (std::is_lvalue_reference_v<Taken> && ...);
}
/// Whether a step could change a copy of its cursor, so that each step would do the same rows again. Templates are not examined.
template <class F>
constexpr bool may_copy_cursor() {
  if constexpr (HasKnownParameters<F>) return !takes_references(decltype(parameters_of(std::declval<F>()))());
  return false;
}

struct JobTurn {
  model::JobId job = 0;  ///< 0: the running command is no step, but a call that starts the job
  std::size_t rows = 0;  ///< 0: this entry does no work, because it measures the load
};
JobTurn take_job_turn(WriteTxn& txn);
/// Ends the job, or arranges its next turn with this cursor.
void end_job_turn(WriteTxn& txn, const JobTurn& turn, const model::Progress& progress,
                  std::span<const std::string_view> cursor);

}  // namespace flotilla::detail

namespace flotilla::model {

/// The name of a job, with the types of its parameters. It is also a Command, whose call starts the job and returns its id.
///
/// Register it with a function `Progress step(WriteTxn& txn, std::size_t rows_max, P&... cursor)`. That visits about `rows_max` rows,
/// and may change its parameters, which the next step then gets. Each step is a command of its own, and takes effect exactly once. If
/// one throws, the job fails, and is kept like a failed timer.
template <class... P>
class Job : public Command<JobId(P...)> {
  using Base = Command<JobId(P...)>;

 public:
  using Base::Base;

  JobCall operator()(const Passed<P>&... values) const { return {Base::operator()(values...)}; }

  /// For the library.
  template <class F>
  CommandFn function(F step) const {
    constexpr bool fits = std::is_invocable_r_v<Progress, const F&, WriteTxn&, std::size_t, P&...>;
    static_assert(fits,
                  "the function of a Job takes a WriteTxn&, a std::size_t for the most rows to visit, and the declared "
                  "parameters, returns a model::Progress, and is not mutable");
    if constexpr (fits) {
      static_assert(!detail::may_copy_cursor<F>(),
                    "a step takes the parameters of its Job by reference: as `T&` if the next step is to get their new "
                    "values, and otherwise as `const T&`");
      return Base::function([job = *this, step = std::move(step)](WriteTxn& txn, P&... cursor) -> JobId {
        const detail::JobTurn turn = detail::take_job_turn(txn);
        if (turn.job == 0) return start_job(txn, job(cursor...));
        const Progress progress = turn.rows == 0 ? Progress() : step(txn, turn.rows, cursor...);
        detail::end_job_turn(txn, turn, progress, Base::arguments(cursor...));
        return turn.job;
      });
    } else {
      return {};  // so that the assertion is the only error
    }
  }
};

/// Returns the function of a job that removes a selection. `select` takes a WriteTxn& and the job's parameters, and returns the selection.
/// The job ends when that is empty, so it also removes the rows that join it meanwhile.
template <class F>
auto removal(F select) {
  return [select = std::move(select)](WriteTxn& txn, std::size_t rows_max, const auto&... args) -> Progress {
    const auto rows = select(txn, args...);
    const std::size_t removed = rows.remove_first(rows_max);
    return {removed, rows.empty()};
  };
}

}  // namespace flotilla::model
