// The savepoints of a WriteTxnState (WriteTxn::savepoint()).
//
// A part that fails is undone by opposite writes, which restore the stored pairs exactly. Then both kinds of writes are cut from the
// digest, the effects and the feed. So a member that redoes the entry from its effects gets the same database without them.
#include <cerrno>
#include <new>
#include <ranges>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "engine/runs/entries.hpp"
#include "flotilla/selection.hpp"
#include "state/txn/write_txn_state.hpp"

namespace flotilla::detail {

using state::UndoStep;

void WriteTxnState::remember(UndoStep step) {
  undo_log_.bytes += step.key.size() + step.value.size() + write_overhead_bytes;
  if (undo_log_.bytes <= savepoint_bytes_max) return undo_log_.steps.push_back(std::move(step));
  const Error too_much(
      Errc::command_failed,
      fmt::format("a savepoint would need more than {} MiB to undo its writes. Use smaller ones, or a job",
                  savepoint_bytes_max >> 20));
  set_misuse(too_much);
  throw std::runtime_error(too_much.message());
}

[[gnu::noinline]] void WriteTxnState::remember_pair(MDB_dbi dbi, TableKind kind, const state::PairWrite& write) {
  const auto remember_one = [&](bool removes, std::string_view value) {
    remember({UndoStep::Target::pair, removes, kind, dbi, Bytes(write.key), Bytes(value)});
  };
  if (kind == TableKind::plain) {
    const auto before = get(dbi, write.key);
    if (before || !write.removes) remember_one(!before, before.value_or(""));
  } else if (write.value) {
    if (contains_pair(dbi, write.key, *write.value) == write.removes) remember_one(!write.removes, *write.value);
  } else {
    const int code = pairs().each(dbi, write.key, [&](const KeyValue& pair) {
      return pair.first == write.key && (remember_one(false, pair.second), true);
    });
    if (code != 0) fault(code, "read what a savepoint removes");
  }
}

void WriteTxnState::remember_table(MDB_dbi dbi, TableKind kind) {
  const int code = pairs().each(dbi, {}, [&](const KeyValue& pair) {
    remember({UndoStep::Target::pair, false, kind, dbi, Bytes(pair.first), Bytes(pair.second)});
    return true;
  });
  if (code != 0) fault(code, "read what a savepoint removes");
  const state::runs::Entries* const added = added_entries(dbi);
  if (added == nullptr) return;
  for (const state::runs::Entry& entry : added->all()) {
    if (!entry.key().empty())
      remember({UndoStep::Target::entry, false, kind, dbi, Bytes(entry.key()), Bytes(entry.value())});
  }
}

void WriteTxnState::remember_rows(std::initializer_list<std::optional<std::string>> keys) {
  for (const auto& key : keys) {
    if (!key) continue;
    std::string_view value;
    const int code = rows().get(*key, value);
    if (code != 0 && code != MDB_NOTFOUND) return fault(code, "read what a savepoint replaces");
    remember(
        {.target = UndoStep::Target::row, .removes = code != 0, .key = *key, .value = Bytes(code == 0 ? value : "")});
  }
}

void WriteTxnState::undo(const UndoStep& step) try {
  if (fault_) return;  // the whole batch runs again
  before_write();
  int code = 0;
  switch (step.target) {
    case UndoStep::Target::pair:
      code = write_pair(step.dbi, step.kind, state::PairWrite::of(step.kind, step.removes, {step.key, step.value}));
      kept_.changed(step.dbi, step.key, step.value.size());
      break;
    case UndoStep::Target::row: code = step.removes ? rows().remove(step.key) : rows().put(step.key, step.value); break;
    case UndoStep::Target::entry:
      step.removes ? void(added_entries(step.dbi)->remove(step.key, step.value))
                   : added_entries(step.dbi)->add(step.key, step.value);
      break;
  }
  if (code != 0) fault(code, "undo a savepoint");
} catch (const std::bad_alloc&) {
  fault(ENOMEM, "undo a savepoint");
}

Result<void> WriteTxnState::run_savepoint(WriteTxn& txn, const std::function<Result<void>()>& part) {
  const std::size_t steps = undo_log_.steps.size();
  const std::size_t bytes = undo_log_.bytes;
  const std::size_t created = undo_log_.created.size();
  const std::size_t events = recorder_ == nullptr ? 0 : recorder_->size();
  const std::size_t effects = effects_ == nullptr ? 0 : effects_->size();
  const state::WrittenHash written = written_;
  std::string caveat = findings_.caveat;
  auto outer_check = std::exchange(findings_.deferred_check, nullptr);
  ++undo_log_.depth;

  const auto end = [&](bool keeps) {
    findings_.deferred_check = std::move(outer_check);
    const unsigned depth = std::exchange(undo_log_.depth, 0);  // the opposite writes are not remembered
    if (!keeps) {
      for (; undo_log_.steps.size() > steps; undo_log_.steps.pop_back()) undo(undo_log_.steps.back());
      undo_log_.bytes = bytes;
      written_ = written;
      findings_.caveat = std::move(caveat);
      if (recorder_ != nullptr) recorder_->cut(events);
      if (effects_ != nullptr) effects_->truncate(effects);
      for (const MDB_dbi dbi : undo_log_.created | std::views::drop(created))
        record_effect(state::EffectOp::Kind::create, dbi, {}, {});
    }
    depth == 1 ? void(undo_log_ = {}) : void(undo_log_.depth = depth - 1);
  };
  Result<void> result;
  try {
    result = part();
    if (result && findings_.deferred_check) findings_.deferred_check->check(txn);
  } catch (const model::Rejected& rejected) {
    result = fail(rejected.error());
  } catch (...) {
    end(false);
    throw;
  }
  end(result.has_value());
  throw_fault();
  return result;
}

}  // namespace flotilla::detail
