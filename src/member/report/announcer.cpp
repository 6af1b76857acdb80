#include "member/report/announcer.hpp"

#include <chrono>
#include <exception>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/assert.hpp"
#include "base/log_sink.hpp"
#include "base/printable.hpp"
#include "member/driver/driver.hpp"

namespace flotilla::member {
namespace {

/// A handler that hangs must not fill the memory.
constexpr unsigned waiting_max = 1000;

void run(const Options& options, const MemberEvent& event) {
  const auto log = [&](std::string_view what) {
    log_line(options.log_sink, LogLevel::error, "the handler Options::on_event threw an exception: {}", what);
  };
  try {
    options.on_event(event);
  } catch (const std::exception& thrown) {
    log(thrown.what());
  } catch (...) {
    log("something that is not a std::exception");
  }
}

}  // namespace

void Announcer::tell(LogLevel level, MemberEvent event) {
  log_line(options_.log_sink, level, "{}", event.text);
  pass_on(std::move(event));
}

void Announcer::pass_on(MemberEvent event) {
  FLOTILLA_ASSERT_ON(loop_);
  if (!options_.on_event) return;
  if (waiting_.load(std::memory_order_relaxed) >= waiting_max) {
    return handler_is_behind_.write(
        loop_.now(), options_.log_sink, LogLevel::warning,
        "Options::on_event did not receive an event, because it has not handled the {} events before it", waiting_max);
  }
  waiting_.fetch_add(1, std::memory_order_relaxed);
  feed_.post([this, event = std::move(event)] {
    run(options_, event);
    waiting_.fetch_sub(1, std::memory_order_relaxed);
  });
}

void Announcer::leader(const raft::Core& core) {
  const NodeId id = core.leader_id();
  const Term term = id ? core.term() : Term{};
  if (id == leader_ && term == leader_term_) return;
  leader_ = id;
  leader_term_ = term;
  leader_since_ = loop_.now();
  MemberEvent event{.kind = MemberEvent::Kind::leader, .text = {}, .member = id, .term = term};
  if (!id) {
    event.text = fmt::format("this member no longer knows a leader, in term {}", core.term().value);
    return tell(LogLevel::debug, std::move(event));
  }
  if (std::exchange(counted_term_, term) != term) ++leader_changes_;
  const MemberInfo* const known = find_leader(core);
  const std::string address = known == nullptr || known->address.empty() ? "" : " at " + known->address;
  event.text = fmt::format("{}{:016x}{} leads in term {}", id == core.id() ? "this member " : "member ", id.value,
                           address, term.value);
  tell(LogLevel::info, std::move(event));
}

void Announcer::members(const raft::Configuration& now) {
  std::vector<std::string> texts;
  for (const MemberInfo& member : now.members) {
    texts.push_back(fmt::format("{:016x}{}{}{}", member.id.value, member.address.empty() ? "" : " at ", member.address,
                                member.voter ? "" : " (learner)"));
  }
  tell(LogLevel::info, {.kind = MemberEvent::Kind::members,
                        .text = fmt::format("the cluster has {} member{}: {}", texts.size(),
                                            texts.size() == 1 ? "" : "s", fmt::join(texts, ", "))});
}

void Announcer::diverged(const std::optional<Error>& why) {
  if (why && !diverged_) {
    pass_on({.kind = MemberEvent::Kind::diverged, .text = why->message()});
  }
  diverged_ = why.has_value();
}

void Announcer::differed(std::uint64_t count, std::string_view command) {
  if (std::exchange(differences_, count) == count) return;
  pass_on({.kind = MemberEvent::Kind::diverged,
           .text = fmt::format("the command {} has not computed the same on all members", printable(command))});
}

void Announcer::report(Status& status) const {
  using std::chrono::milliseconds;
  status.leader_changes = leader_changes_;
  status.leader_known_for =
      leader_ ? std::chrono::duration_cast<milliseconds>(loop_.now() - leader_since_) : milliseconds(0);
}

}  // namespace flotilla::member
