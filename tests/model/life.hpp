// A simulated cluster whose program a test edits.
#pragma once

#include <memory>
#include <string>

#include "model/support.hpp"

namespace flotilla::model_test {

/// Most tests look at what holds before a step, so they begin the steps themselves.
enum class Steps { manual, as_in_options };

inline Options with_steps(Options options, Steps steps) {
  if (steps == Steps::manual) options.auto_migrate = false;
  return options;
}

/// It has migrated its first program.
class Life : public testing::Cluster {
 public:
  explicit Life(const Commands& first, std::size_t members = 1, const Options& options = {},
                Steps steps = Steps::manual, const std::shared_ptr<std::string>& log = std::make_shared<std::string>())
      : Cluster(first, {members, 1, with_steps(options, steps),
                        [log](LogLevel, std::string_view line) { log->append(line) += '\n'; }}),
        log_(log) {
    run_for(std::chrono::seconds(1));
    REQUIRE_OK(migrate(0));
  }

  Result<void> open(const Commands& program, std::size_t member = 0) {
    run_for(std::chrono::milliseconds(200));
    close(member);
    set_program(member, program);
    return start(member).map([this] { run_for(std::chrono::seconds(5)); });
  }
  void upgrade(const Commands& program) {
    for (std::size_t member = 0; member < size(); ++member) REQUIRE_OK(open(program, member));
  }
  /// It stays valid until the next call.
  const ReadTxn& txn(std::size_t member = 0) { return txn_.emplace(read(member).value()); }
  void close(std::size_t member) { txn_.reset(), Cluster::close(member); }
  bool has_logged(std::string_view words) const { return log_->find(words) != std::string::npos; }
  std::string plan() const {
    std::string text;
    for (const Status::Step& step : status(0).steps) text += (text.empty() ? "" : "; ") + step.description();
    return text;
  }

 private:
  std::shared_ptr<std::string> log_;
  std::optional<ReadTxn> txn_;
};

}  // namespace flotilla::model_test
