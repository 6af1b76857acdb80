// The writes of a WriteTxnState to timers (rows/timers.hpp).
#include <string>
#include <utility>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "flotilla/selection.hpp"
#include "state/rows/failed_timers.hpp"
#include "state/rows/timers.hpp"
#include "state/txn/write_txn_state.hpp"

namespace flotilla::detail {

using Operation = Write::Operation;

Result<std::optional<std::vector<Bytes>>> WriteTxnState::common_arguments(std::string_view command,
                                                                          std::span<const std::string_view> args) {
  if (program_.voters == nullptr) return std::nullopt;
  const auto* const dispute = rules_.is_strict ? program_.voters->dispute(command) : nullptr;
  const auto* const own_dispute = program_.voters->own_dispute(command);
  if (dispute == nullptr && own_dispute == nullptr) return std::nullopt;
  auto common = rules_.pads_timers ? program_.signatures->for_timer(command, args) : std::nullopt;
  if (common && *common) return std::move(**common);
  if (dispute == nullptr) refuse_entry("starts a timer, but in this program, " + own_dispute->why);
  came_too_early();
  return misused(Errc::command_failed, fmt::format("a timer was not started, because between the voters' programs, {}. "
                                                   "Call it again when all voters run the same program",
                                                   dispute->why));
}

Result<void> WriteTxnState::keep_unknown_fields(std::string_view command, std::span<const std::string_view> args) {
  if (findings_.unknown_fields.empty() || catalog_->schema == nullptr) return {};
  for (const encoding::UnknownField& unknown : findings_.unknown_fields) {
    if (!catalog_->schema->has_field(unknown.name) || !program_.signatures->passes_default(command, args, unknown))
      continue;
    return misused(
        Errc::invalid_argument,
        fmt::format("the caller has left out the newer field {} of its arguments, and a later call of {} could "
                    "erase a stored value with the default. Rebuild the caller. In JSON, pass that field",
                    unknown.name, command));
  }
  return {};
}

Result<Bytes> WriteTxnState::schedule(std::uint64_t due, std::string_view command,
                                      std::span<const std::string_view> args, std::string_view tag) {
  if (fault_) return fail(*fault_);
  if (auto kept = keep_unknown_fields(command, args); !kept) return fail(kept.error());
  const auto common = common_arguments(command, args);
  if (!common) return fail(common.error());
  std::vector<std::string_view> views;
  if (*common) args = views = {(*common)->begin(), (*common)->end()};
  const std::string content = state::encode_content(command, args);
  count_write(content.size());
  const auto refuse = [this](std::string_view rule, std::size_t most, std::string_view unit, std::size_t found) {
    return misused(Errc::invalid_argument,
                   fmt::format("a timer was not started: {} {} {}, not {}", rule, most, unit, found));
  };
  if (command.empty() || command.size() > Commands::name_bytes_max)
    return refuse("the name of a command has 1 to", Commands::name_bytes_max, "bytes", command.size());
  if (parse_label(command).version != 1) {
    return misused(Errc::invalid_argument,
                   fmt::format("a timer was not started: name its command without a version, not as '{}'", command));
  }
  if (args.size() > state::args_max) return refuse("a command has at most", state::args_max, "arguments", args.size());
  if (content.size() > timer_bytes_max)
    return refuse("its name and arguments, with their lengths, have at most", timer_bytes_max, "bytes", content.size());
  if (const auto replaced = tag.empty() ? false : cancel_tagged(tag); !replaced) return fail(replaced.error());
  const Bytes id = tag.empty() ? state::timer_key(due, index_, timers_++).substr(state::timer_prefix.size())
                               : state::tagged_timer_id(due, tag);
  if (auto stored = store_timer(id, content); !stored) return fail(stored.error());
  if (recorder_ != nullptr) {  // the hash is for CommandRun::timer_arguments
    recorder_->add(index_, time_, Operation::schedule, command, id,
                   std::to_string(XXH3_64bits(content.data(), content.size())));
  }
  return id;
}

void WriteTxnState::require_command(std::string_view command, std::string_view kind) const {
  if (program_.commands->all().contains(command)) return;
  const std::string what = command == lease_clock_command ? "model::leases" : fmt::format("{} '{}'", kind, command);
  throw model::Rejected::without_data(Errc::invalid_argument, what + " is not registered: pass it to Commands::add()");
}

Result<bool> WriteTxnState::cancel_tagged(std::string_view tag) {
  if (fault_) return fail(*fault_);
  std::string id;
  if (const int code = state::find_tagged_timer(rows(), tag, id); code != 0) return failed(code, "find a timer");
  return id.empty() ? false : cancel(id);
}

Result<bool> WriteTxnState::move_tagged(std::string_view tag, std::uint64_t due) {
  if (fault_) return fail(*fault_);
  std::string id;
  std::string_view stored;
  int code = state::find_tagged_timer(rows(), tag, id);
  if (code == 0 && id.empty()) return false;
  if (code == 0) code = rows().get(state::timer_key(id), stored);
  if (code != 0) return failed(code, "find a timer");
  const std::string content(stored);
  return cancel(id).and_then([&](bool) { return store_timer(state::tagged_timer_id(due, tag), content); }).map([] {
    return true;
  });
}

Result<void> WriteTxnState::store_timer(std::string_view id, std::string_view content) {
  if (undo_log_.is_open()) remember_rows({state::timer_key(id), state::tag_key_of(id)});
  before_write();
  wrote_ = timers_changed_ = true;
  if (const int code = state::put_timer(rows(), id, content); code != 0) return failed(code, "start a timer");
  written_.add(Operation::schedule, 0, {id, content});
  if (effects_ != nullptr) effects_->add(state::EffectOp::Kind::schedule, id, content);
  return {};
}

Result<bool> WriteTxnState::cancel(std::string_view id) {
  if (fault_) return fail(*fault_);
  count_write(id.size());
  const std::string key = state::timer_key(id);
  const state::Rows rows = this->rows();
  std::string_view content;
  if (!key_fits(key)) return false;
  int code = rows.get(key, content);
  if (code == MDB_NOTFOUND) return false;
  if (undo_log_.is_open()) remember_rows({key, state::tag_key_of(id)});
  before_write();
  wrote_ = timers_changed_ = true;
  if (code == 0) code = state::remove_timer(rows, id);
  if (code != 0) return failed(code, "cancel a timer");
  written_.add(Operation::cancel, 0, {id});
  if (effects_ != nullptr) effects_->add(state::EffectOp::Kind::cancel, id);
  if (recorder_ != nullptr) recorder_->add(index_, time_, Operation::cancel, {}, id, {});
  return true;
}

Result<void> WriteTxnState::keep_failed_timer(std::string_view id, std::string_view failure) {
  before_write();
  if (const int code = failed_timer_changes_.note(rows(), id); code != 0) return failed(code, "keep a failed timer");
  large_value_bytes_ += failure.size() >= large_value_bytes_min ? failure.size() : 0;
  if (const int code = state::store_failed_timer(rows(), id, failure); code != 0)
    return failed(code, "keep a failed timer");
  const std::string value = static_cast<char>(state::TimerEnd::failed) + std::string(failure);
  if (effects_ != nullptr) effects_->add(state::EffectOp::Kind::end_timer, id, value);
  return {};
}

Result<void> WriteTxnState::forget_failed_timer(std::string_view id) {
  if (fault_) return fail(*fault_);
  if (undo_log_.is_open()) remember_rows({state::failed_timer_key(id), std::string(state::failed_timers_revision_key)});
  before_write();
  wrote_ = true;
  if (const int code = failed_timer_changes_.note(rows(), id); code != 0) return failed(code, "remove a failed timer");
  if (const int code = state::remove_failed_timer(rows(), id, index_); code != 0)
    return failed(code, "remove a failed timer");
  const auto value = static_cast<char>(state::TimerEnd::forgotten);
  if (effects_ != nullptr) effects_->add(state::EffectOp::Kind::end_timer, id, {&value, 1});
  return {};
}

}  // namespace flotilla::detail
