// The write transaction of a batch, as one command after another sees it.
//
// Thread: apply.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/writes.hpp"
#include "flotilla/command.hpp"
#include "flotilla/options.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/write.hpp"
#include "state/access/permissions.hpp"
#include "state/rows/checksums.hpp"
#include "state/rows/failed_timers.hpp"
#include "state/rows/voter_signatures.hpp"
#include "state/txn/environment.hpp"
#include "state/txn/kept_views.hpp"
#include "state/txn/txn_state.hpp"
#include "state/txn/undo_log.hpp"
#include "state/values/digest.hpp"
#include "state/values/effects.hpp"
#include "state/values/entry_rules.hpp"
#include "state/values/event_list.hpp"
#include "state/values/payload.hpp"
#include "state/values/programs.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

/// What the declared tables must still check when a command has succeeded.
struct DeferredCheck {
  virtual ~DeferredCheck() = default;
  /// Throws if the command must fail instead.
  virtual void check(WriteTxn& txn) = 0;
};

}  // namespace flotilla::state

namespace flotilla::detail {

class WriteTxnState final : public TxnState, private state::CommandObserver {
 public:
  /// `txn` must live as long as this.
  WriteTxnState(state::BatchTxn& txn, std::shared_ptr<const state::Catalog> catalog, const state::Environment& env);
  ~WriteTxnState() override;

  bool writable() const noexcept override { return true; }
  MDB_dbi dbi(unsigned handle) const noexcept override;
  state::runs::Entries* added_entries(MDB_dbi dbi) const noexcept override;
  std::string_view keep(unsigned handle, std::string_view key, std::string_view bytes) override;
  bool may_copy(unsigned handle) const noexcept override { return kept_.may_copy(dbi(handle)) && !txn_.is_buffered(); }

  /// The program whose commands run.
  struct Program {
    const Commands* commands = nullptr;
    const LogSink* log_sink = nullptr;
    const state::Programs* voters = nullptr;
    const state::VoterSignatures* signatures = nullptr;
    const std::set<std::string, std::less<>>* features_on = nullptr;
  };
  void serve(const Program& program) noexcept { program_ = program; }
  const Program& program() const noexcept { return program_; }

  /// Begins the command of one entry, which runs on this thread.
  void begin_command(Term term, Index index, std::uint64_t time, const state::EntryRules& rules);
  /// Gives the running command the rights that this caller has now. Fails if they do not include the command. The name must stay
  /// valid until the command ends.
  Result<void> act_for(const state::CallerName& caller, std::string_view command);
  std::string_view caller() const noexcept { return caller_; }
  /// Returns the rights to which the running command is confined, if it is. From then on, the command must check them itself.
  std::optional<model::Rights> take_confinement() { return std::exchange(confinement_, std::nullopt); }
  const state::EntryRules& rules() const noexcept { return rules_; }
  /// Replaces the rules of the running command, before it has done anything.
  void follow(const state::EntryRules& rules) noexcept;

  /// See WriteTxn::has().
  Result<bool> has_feature(std::string_view name);

  struct UnknownFieldUse {
    bool has_removed_value = false;  ///< with its row
    bool has_added_default = false;  ///< in a new row
  };
  /// What the running command has found out about the schema and the programs.
  struct Findings {
    bool is_early = false;
    std::string refusal;
    std::string caveat;
    std::string_view timer;         ///< the id of the one that runs the command
    bool may_use_any_lease = true;  ///< otherwise, only those that the caller has got
    /// The fields that the caller's program lacks in the arguments. Their defaults must not replace a stored value.
    std::span<const encoding::UnknownField> unknown_fields;
    /// What the command has done with such a field, by its table and its name.
    std::map<std::pair<std::string, std::string>, UnknownFieldUse> unknown_field_uses;
    state::TableParts spoiled;
    std::shared_ptr<state::DeferredCheck> deferred_check;
  };
  const Findings& findings() const noexcept { return findings_; }
  Findings& findings() noexcept { return findings_; }
  std::shared_ptr<state::DeferredCheck>& deferred_check() noexcept { return findings_.deferred_check; }
  /// Notes that the command has met something which a migration or the end of an upgrade will change.
  void came_too_early() noexcept { findings_.is_early = true; }
  /// This program cannot give the entry the effect that it has on the voters, so the member treats it like an unknown command.
  /// `why` continues a sentence about the entry.
  [[noreturn]] void refuse_entry(std::string why);
  /// If the command succeeds, a caller on this member gets already_applied with this text instead of its result.
  void set_caveat(std::string text) { findings_.caveat = std::move(text); }
  /// Takes an index out of use if the command succeeds. Until its end, its open tables refer to the present schema.
  void retire_later(std::string_view table, std::string_view index) { findings_.spoiled.emplace(table, index); }
  /// To be called after a command that has succeeded.
  Result<void> retire_indexes();
  /// Likewise. It stores what the command has put into log-structured indexes.
  Result<void> write_runs();
  /// The last entry of this transaction in which a step has failed; 0 if there is none.
  Index failed_step() const noexcept { return failed_step_; }

  /// Ends the command. Cursors, tables and views that it kept can no longer be used.
  void end_command() noexcept;
  /// The memory for copies of what the running command has read.
  std::size_t copied_bytes() const noexcept { return kept_.copied_bytes(); }
  /// Takes back the writes of the command that has ended. If this returns false, the batch must be aborted instead.
  [[nodiscard]] bool undo_command();
  /// The first error that the command caused itself, such as a key that is too long. The command fails with it,
  /// whatever it returns. All members find the same error.
  const std::optional<Error>& misuse() const noexcept { return misuse_; }
  /// A hash of everything that the command has changed. It does not depend on other commands.
  std::uint64_t written() const noexcept { return written_.value(); }
  /// Where the changes of commands are recorded, also if they are undone later; nullptr: nowhere.
  state::EventList* recorder() const noexcept { return recorder_; }
  void record_to(state::EventList* recorder) noexcept { recorder_ = recorder; }
  /// The same for the journal.
  void record_effects_to(state::EffectRecorder* effects) noexcept { effects_ = effects; }
  state::ChecksumChanges& checksums() noexcept { return checksums_; }

  /// To be called before each write of the command, also if that changes nothing. Throws if the command has written too
  /// much. That depends only on what the command did, so all members agree.
  void count_write(std::size_t bytes);
  /// What a write costs besides its key and value, so that a command which writes without end fails after some seconds.
  static constexpr std::size_t write_overhead_bytes = 256;
  std::size_t counted_bytes() const noexcept { return written_bytes_; }
  /// Returns the handle of the table. If the stored schema has the table, each write through that handle fails.
  unsigned open_table(std::string_view name, TableKind kind);
  /// Returns a handle of the same table that may write to it, for those who follow the stored schema.
  static unsigned unguarded(unsigned handle) noexcept;
  /// Creates the table unless it exists.
  Result<void> create(unsigned handle);
  /// Changes what the stored schema says about a table.
  Result<void> store_schema(const std::string& name, state::StoredTable table);
  /// Makes the command fail with this error, whatever it returns.
  void set_misuse(const Error& error);
  Result<void> put(unsigned handle, TableKind kind, std::string_view key, std::string_view value);
  Result<bool> insert(unsigned handle, TableKind kind, std::string_view key, std::string_view value);
  Result<bool> remove(unsigned handle, TableKind kind, std::string_view key);
  Result<bool> remove(unsigned handle, TableKind kind, std::string_view key, std::string_view value);
  Result<void> clear(unsigned handle, TableKind kind);
  /// Returns nullptr unless the program has registered a model::Topic of this name.
  const CommandTypes* types_of_topic(std::string_view topic) const;
  void notify(std::string_view topic, std::string_view message);
  /// Returns the id of the timer. `due` is in log time. One with a `tag` replaces the timer that has it; see rows/timers.hpp.
  Result<Bytes> schedule(std::uint64_t due, std::string_view command, std::span<const std::string_view> args,
                         std::string_view tag = {});
  /// Throws unless the program has this command, because its timer would wait for ever. `kind` is, for example, "the job".
  void require_command(std::string_view command, std::string_view kind) const;
  /// These two return whether a timer has the tag.
  Result<bool> cancel_tagged(std::string_view tag);
  Result<bool> move_tagged(std::string_view tag, std::uint64_t due);
  /// The part of schedule() that writes. `content` is the row.
  Result<void> store_timer(std::string_view id, std::string_view content);
  /// Returns whether the timer existed.
  Result<bool> cancel(std::string_view id);
  /// See WriteTxn::savepoint().
  Result<void> run_savepoint(WriteTxn& txn, const std::function<Result<void>()>& part);
  /// Stores an encoded TimerFailure, and records that as the end of the timer. It needs no running command, and no digest
  /// covers it or the next function.
  Result<void> keep_failed_timer(std::string_view id, std::string_view failure);
  Result<void> forget_failed_timer(std::string_view id);
  state::FailedTimerChanges& failed_timer_changes() noexcept { return failed_timer_changes_; }
  /// Whether this transaction may have changed when the first timer is due.
  bool timers_changed() const noexcept { return timers_changed_; }
  /// Sum of the sizes of the values that were put and need pages of their own.
  std::uint64_t large_value_bytes() const noexcept { return large_value_bytes_; }

  Index index() const noexcept { return index_; }
  Term term() const noexcept { return term_; }
  /// The digest of the entry before index(). Only observers of commands need it.
  std::uint64_t digest_before() const noexcept { return digest_before_; }
  void set_digest_before(std::uint64_t digest) noexcept { digest_before_ = digest; }
  std::uint64_t time() const noexcept { return time_; }
  std::uint64_t random() noexcept;

  /// Records the checksums of the tables that this transaction has changed. To be called once, before the commit.
  /// Returns LMDB's code.
  int write_checksums() const;
  /// Whether this transaction has changed the catalog, and whether readers must not see the commit with the old one.
  bool changed_catalog() const noexcept { return staged_ != nullptr; }
  bool readers_need_catalog() const noexcept { return readers_need_catalog_; }
  /// All tables as they will be after the commit.
  std::shared_ptr<const state::Catalog> staged_catalog() const noexcept { return catalog_; }

 private:
  static constexpr std::size_t large_value_bytes_min = state::buffer::PageSearches::large_value_bytes_min;

  struct Missing {
    std::string name;
    TableKind kind;
    MDB_dbi dbi;  ///< 0 until a write creates the table
  };
  struct CachedHandle {
    const state::Catalog::value_type* table = nullptr;
    unsigned handle = 0;
  };
  unsigned open_any_table(std::string_view name, TableKind kind);
  unsigned open_missing_table(std::string_view name, TableKind kind);
  void report_opened(unsigned handle, std::string_view name);
  /// Whether the caller lets the running command use this table.
  Result<void> permit(model::Permission::Kind use, std::string_view table) const;
  state::Catalog& staged();
  /// Fails if a timer would carry the default of a stored field that the caller does not know. Its command could not tell that from a value.
  Result<void> keep_unknown_fields(std::string_view command, std::span<const std::string_view> args);
  /// Fails if the members would not all store the arguments of a timer in the same way. Returns them if they need converting for that.
  Result<std::optional<std::vector<Bytes>>> common_arguments(std::string_view command,
                                                             std::span<const std::string_view> args);
  /// Returns the handle of a table that cannot be used: each write to it fails.
  unsigned refuse(const Error& why);
  /// For error messages. Takes time in proportion to the number of tables.
  std::string_view name_of(unsigned handle) const;
  Result<void> check(unsigned handle, std::string_view key);
  bool is_allowed(unsigned handle, TableKind kind, std::string_view key, std::string_view value) const noexcept;
  /// Returns why the pair is not allowed.
  Result<void> check(unsigned handle, TableKind kind, std::string_view key, std::string_view value);
  Result<MDB_dbi> ensure(unsigned handle);
  /// All writes to the application's tables go through this. It keeps their checksums and mirrors, and returns LMDB's code.
  int write_pair(MDB_dbi dbi, TableKind kind, state::PairWrite write);
  int write_mirrored(MDB_dbi dbi, const state::PairWrite& write);
  /// Removes the key, or only one of its duplicates. Requires: that exists.
  Result<bool> remove_found(MDB_dbi dbi, TableKind kind, std::string_view key,
                            std::optional<std::string_view> duplicate);
  /// The result of a removal whose search has found nothing.
  Result<bool> none_removed() const { return fault_ ? Result<bool>(fail(*fault_)) : false; }
  /// For log-structured indexes. An entry that is added must not exist.
  void add_entry(MDB_dbi dbi, std::string_view key, std::string_view value);
  Result<bool> remove_entry(MDB_dbi dbi, std::string_view key, std::optional<std::string_view> value);
  void forget_entries(MDB_dbi dbi);
  state::runs::RunSet runs_of(MDB_dbi dbi);
  Result<MDB_dbi> make_table(Missing& missing);
  /// To be called after each write that has changed something.
  void changed(Write::Operation operation, MDB_dbi dbi, std::string_view key, std::string_view value,
               const state::HashedPair& hashed);
  void record_effect(state::EffectOp::Kind kind, MDB_dbi dbi, std::string_view key, std::string_view value) noexcept;
  void replaces(MDB_dbi dbi, std::string_view key, std::string_view value) override;
  void replaced_earlier(MDB_dbi dbi, std::string_view key, std::string_view value) override;
  void detoured(MDB_dbi dbi, std::string_view key, std::size_t value_bytes) override;
  // Within a savepoint, these note how to undo a write that is about to happen.
  void remember(state::UndoStep step);
  void remember_pair(MDB_dbi dbi, TableKind kind, const state::PairWrite& write);
  void remember_table(MDB_dbi dbi, TableKind kind);
  void remember_rows(std::initializer_list<std::optional<std::string>> keys);
  void undo(const state::UndoStep& step);
  tl::unexpected<Error> misused(Errc code, std::string message);
  tl::unexpected<Error> failed(int code, std::string_view doing);
  /// To be called before each call of LMDB that may write.
  void before_write() noexcept {
    close_cursors();
    kept_.before_write();
  }

  state::BatchTxn& txn_;
  const state::Environment& env_;
  state::EventList* recorder_ = nullptr;
  state::EffectRecorder* effects_ = nullptr;
  state::KeptViews kept_;
  state::ChecksumChanges checksums_;
  std::shared_ptr<state::Catalog> staged_;  ///< the same as catalog_ once this transaction has changed it
  bool readers_need_catalog_ = false;
  Index failed_step_;
  Program program_;
  bool timers_changed_ = false;
  state::FailedTimerChanges failed_timer_changes_;
  std::uint64_t large_value_bytes_ = 0;
  std::array<std::uint64_t, state::handles_max> table_hashes_;  ///< of the tables that commands have opened, by handle
  /// The same tables. They point into `staged_`, or into the catalog that the database has until the commit.
  std::array<const state::Catalog::value_type*, state::handles_max> opened_;
  /// Indexed by the hash of a table's name. Each change of the catalog clears them.
  std::array<CachedHandle, 128> cached_handles_;
  // All of the running command:
  std::vector<Missing> missing_;
  std::map<std::string, unsigned, std::less<>> missing_positions_;
  std::map<MDB_dbi, std::shared_ptr<state::runs::Entries>> added_;
  std::optional<Error> misuse_;
  Findings findings_;
  state::UndoLog undo_log_;
  std::string_view caller_;
  std::optional<model::Rights> confinement_;  ///< see CallerName::is_confined
  bool spares_tokens_ = false;  ///< it must not write to their table, or a token could give itself more rights
  bool wrote_ = false;
  bool has_staged_ = false;  ///< it has changed the catalog
  state::WrittenHash written_;
  std::size_t written_bytes_ = 0;  ///< see count_write()
  std::uint64_t timers_ = 0;       ///< number of timers that the command has started
  state::EntryRules rules_;
  Term term_;
  Index index_;
  std::uint64_t digest_before_ = 0;
  std::uint64_t time_ = 0;
  Random random_{0};
};

/// The rules of the command that runs on this thread. Outside of a command, all of them hold.
state::EntryRules rules_in_force() noexcept;

}  // namespace flotilla::detail
