#include "state/txn/write_txn_state.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <ctime>
#include <limits>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "commands/command_label.hpp"
#include "commands/declarations.hpp"
#include "flotilla/command.hpp"
#include "flotilla/detail/running_entry.hpp"
#include "state/access/token_rows.hpp"
#include "state/rows/rows.hpp"
#include "state/values/payload.hpp"

namespace flotilla::detail {

using Operation = Write::Operation;

namespace {

// Handles that are not those of LMDB, which are small numbers (below handles_max).
constexpr unsigned missing_bit = 1u << 31;  ///< the other bits are a position in missing_
constexpr unsigned guarded_bit = 1u << 30;  ///< with the bits of any other handle: it must not write
constexpr unsigned refused = std::numeric_limits<unsigned>::max();  ///< the table cannot be opened in this way

/// Number of commands that this process has begun.
std::atomic<std::uint64_t> commands_begun = 0;

Error other_kind(std::string_view name, TableKind kind) {
  return {Errc::invalid_argument,
          kind == TableKind::plain
              ? fmt::format("table {} is plain, but was opened as a table with duplicates", name)
              : fmt::format("table {} has sorted duplicates, but was opened as a plain table", name)};
}

}  // namespace

WriteTxnState::WriteTxnState(state::BatchTxn& txn, std::shared_ptr<const state::Catalog> catalog,
                             const state::Environment& env)
    : TxnState(std::move(catalog)), txn_(txn), env_(env), kept_(env.page_bytes(), env.map()) {
  FLOTILLA_ASSERT(catalog_ != nullptr);
  read_from(txn, env);
  set_throwing(true);
}

WriteTxnState::~WriteTxnState() {
  detach_cursors();
}

MDB_dbi WriteTxnState::dbi(unsigned handle) const noexcept {
  if (handle == refused) return 0;
  handle = unguarded(handle) & ~runs_bit;
  if ((handle & missing_bit) == 0) return handle;
  const std::size_t position = handle & ~missing_bit;
  return position < missing_.size() ? missing_[position].dbi : 0;
}

/// The copies are not the command's own memory, and differ between members. So they never decide its result.
std::string_view WriteTxnState::keep(unsigned handle, std::string_view key, std::string_view bytes) {
  if (txn_.is_buffered()) return bytes;
  try {
    return kept_.keep(dbi(handle), key, bytes);
  } catch (const std::bad_alloc&) {
    // The command runs again: in a smaller batch, or else when there is more memory.
    fault(kept_.shares_batch() ? MDB_TXN_FULL : ENOMEM,
          fmt::format("copy what the command of entry {} reads", index_.value));
    throw;
  }
}

void WriteTxnState::begin_command(Term term, Index index, std::uint64_t time, const state::EntryRules& rules) {
  FLOTILLA_ASSERT(missing_.empty());
  FLOTILLA_ASSERT(!undo_log_.is_open());
  FLOTILLA_ASSERT(!fault_);
  misuse_.reset();
  if (!added_.empty()) added_.clear();
  findings_ = {};
  caller_ = {};
  confinement_.reset();
  spares_tokens_ = false;
  wrote_ = false;
  has_staged_ = false;
  txn_.begin_command(*this);
  checksums_.begin_command();
  pairs().begin_command();
  written_ = {};
  written_bytes_ = 0;
  reads() = {};
  timers_ = 0;
  term_ = term;
  index_ = index;
  time_ = time;
  follow(rules);
  running_command = {++commands_begun, this, &misuse_};
}

void WriteTxnState::follow(const state::EntryRules& rules) noexcept {
  rules_ = rules;
  // Other databases, and this one after a restore, have the same terms and indexes.
  const std::uint64_t of_term = Random(term_.value).next();
  random_ = Random((rules.seeds_random_with_time ? Random(of_term ^ time_).next() : of_term) ^ index_.value);
}

state::EntryRules rules_in_force() noexcept {
  return running_command.state == nullptr ? state::EntryRules() : running_command.state->rules();
}

bool refuses_unordered_elements() noexcept {
  return rules_in_force().refuses_unordered_elements;
}

Result<void> WriteTxnState::act_for(const state::CallerName& caller, std::string_view command) {
  const auto tokens = catalog_->find(state::tokens_table);
  const auto row_of = [this, table = tokens == catalog_->end() ? 0 : tokens->second.dbi](std::string_view key) {
    return get(table, key);
  };
  auto token = state::token_of(caller, row_of, LogTime(std::chrono::microseconds(time_)));
  if (!token) return fail(token.error());
  caller_ = caller.name;
  spares_tokens_ = !is_tokens_command(command);
  if (command == tokens_command) return {};  // see permit_token_change()
  if (is_holders_command(command)) {         // each lease knows who may use it
    findings_.may_use_any_lease =
        state::permit(caller_, token->rights, {model::Permission::Kind::command, command}, nullptr).has_value();
    return {};
  }
  if (!caller.is_confined)
    return state::permit(caller_, token->rights, {model::Permission::Kind::command, command}, nullptr);
  confinement_ = std::move(token->rights);
  return {};
}

Result<void> WriteTxnState::permit(model::Permission::Kind use, std::string_view table) const {
  if (confinement_) return state::permit(caller_, *confinement_, {use, table}, catalog_->schema.get());
  const bool is_spared = spares_tokens_ && use == model::Permission::Kind::write && table == state::tokens_table;
  return is_spared ? state::permit(caller_, {}, {use, table}, nullptr) : Result<void>();
}

void WriteTxnState::end_command() noexcept {
  running_command = {};
  detach_cursors();
  missing_.clear();
  missing_positions_.clear();
  kept_.end_command();
}

bool WriteTxnState::undo_command() {
  if (!wrote_) return true;
  checksums_.undo();
  return !has_staged_ && txn_.undo();
}

void WriteTxnState::changed(Operation operation, MDB_dbi dbi, std::string_view key, std::string_view value,
                            const state::HashedPair& hashed) {
  kept_.changed(dbi, key, operation == Operation::put ? value.size() : 0);
  written_.add(operation, table_hashes_[dbi], hashed);
  record_effect(static_cast<state::EffectOp::Kind>(operation), dbi, key, value);
  if (recorder_ != nullptr) recorder_->add(index_, time_, operation, opened_[dbi]->first, key, value);
}

void WriteTxnState::record_effect(state::EffectOp::Kind kind, MDB_dbi dbi, std::string_view key,
                                  std::string_view value) noexcept {
  if (effects_ == nullptr) return;
  effects_->select(opened_[dbi]->first, opened_[dbi]->second.kind);
  effects_->add(kind, key, value);
}

int WriteTxnState::write_checksums() const {
  if (const int code = txn_.apply_queued_puts(); code != 0) return code;
  return checksums_.write(rows(), *catalog_);
}

const CommandTypes* WriteTxnState::types_of_topic(std::string_view topic) const {
  if (program_.commands == nullptr) return nullptr;
  const auto& queries = Declarations::of(*program_.commands).queries;
  const auto first = queries.lower_bound(topic_prefix);
  if (first == queries.end() || !first->first.starts_with(topic_prefix)) return nullptr;
  const auto query = queries.find(query_of_topic(topic));
  if (query == queries.end()) return nullptr;
  const std::optional<CommandTypes>& types = query->second->types;
  return types ? &*types : nullptr;
}

void WriteTxnState::notify(std::string_view topic, std::string_view message) {
  count_write(topic.size() + message.size());
  written_.add(Operation::notify, state::WrittenHash::table(topic, TableKind::plain), {{}, message});
  if (effects_ != nullptr) {
    effects_->select(topic, TableKind::plain);
    effects_->add(state::EffectOp::Kind::notify, {}, message);
  }
  if (recorder_ != nullptr) recorder_->add(index_, time_, Operation::notify, topic, {}, message);
}

void WriteTxnState::refuse_entry(std::string why) {
  findings_.refusal = std::move(why);
  throw StopMember(findings_.refusal);
}

Result<bool> WriteTxnState::has_feature(std::string_view name) {
  if (program_.features_on->contains(name)) return true;
  if (program_.voters->own().feature(name) != nullptr) return false;
  return misused(Errc::invalid_argument,
                 fmt::format("the feature '{}' is not registered: pass it to Commands::add()", name));
}

std::uint64_t WriteTxnState::random() noexcept {
  return random_.next();
}

void WriteTxnState::count_write(std::size_t bytes) {
  written_bytes_ += bytes + write_overhead_bytes;
  if (written_bytes_ <= command_write_bytes_max || !rules_.limits_writes) return;
  set_misuse({Errc::command_failed,
              fmt::format("the command wrote more than {} MiB; look for a loop that inserts ahead of itself, or divide "
                          "the work among several commands",
                          command_write_bytes_max >> 20)});
  throw std::runtime_error(misuse_->message());
}

void WriteTxnState::set_misuse(const Error& error) {
  if (!misuse_) misuse_ = error;
}

tl::unexpected<Error> WriteTxnState::misused(Errc code, std::string message) {
  Error error(code, std::move(message));
  set_misuse(error);
  return fail(std::move(error));
}

[[gnu::noinline]] tl::unexpected<Error> WriteTxnState::failed(int code, std::string_view doing) {
  fault(code, doing);
  return fail(*fault_);
}

unsigned WriteTxnState::refuse(const Error& why) {
  if (query() != nullptr) report_opened(refused, {});
  set_misuse(why);
  return refused;
}

unsigned WriteTxnState::open_table(std::string_view name, TableKind kind) {
  const bool may_write = caller_.empty() || permit(model::Permission::Kind::write, name);
  if (!may_write && !permit(model::Permission::Kind::read, name))
    return refuse(permit(model::Permission::Kind::write, name).error());
  const state::StoredSchema* const schema = catalog_->schema.get();
  const bool has_moved = schema != nullptr && schema->moved_to(name) != nullptr && rules_.remembers_moves;
  const unsigned handle = open_any_table(name, kind);
  if (query() != nullptr) report_opened(handle, name);
  return handle | (may_write && !has_moved ? 0 : guarded_bit);
}

/// TableAccess may change the flags of a handle, so each form gets the name.
void WriteTxnState::report_opened(unsigned handle, std::string_view name) {
  if (dbi(handle) == 0) query()->opened(0, name);
  for (const unsigned flags : {0U, guarded_bit, runs_bit, guarded_bit | runs_bit})
    query()->opened((handle & ~(guarded_bit | runs_bit)) | flags, name);
}

unsigned WriteTxnState::unguarded(unsigned handle) noexcept {
  return handle == refused ? refused : handle & ~guarded_bit;
}

Result<void> WriteTxnState::create(unsigned handle) {
  return check(handle, "k").and_then([&] { return ensure(handle).map([](MDB_dbi) {}); });
}

// The catalog is copied, because read transactions share it, and because this batch may abort.
state::Catalog& WriteTxnState::staged() {
  has_staged_ = true;
  cached_handles_ = {};
  if (staged_ == nullptr) catalog_ = staged_ = std::make_shared<state::Catalog>(*catalog_);
  read_from(txn_, env_);
  return *staged_;
}

Result<void> WriteTxnState::store_schema(const std::string& name, state::StoredTable table) {
  if (fault_) return fail(*fault_);
  const std::string key = std::string(state::schema_prefix) + name;
  const std::string row = encode(table);
  before_write();
  wrote_ = true;
  const state::Rows rows = this->rows();
  const state::StoredSchema* const before = catalog_->schema.get();
  const state::KnownTable* const known = before == nullptr ? nullptr : before->find(name);
  if (known == nullptr || !known->stored.equals_except_step(table)) readers_need_catalog_ = true;
  if (table.failure && !table.step) failed_step_ = index_;
  auto schema = std::make_shared<state::StoredSchema>(before == nullptr ? state::StoredSchema() : *before);
  schema->set(name, std::move(table));
  if (const int code = rows.put(key, row); code != 0) return failed(code, "store the schema");
  written_.add(Operation::put, 0, {key, row});
  if (effects_ != nullptr) effects_->add(state::EffectOp::Kind::schema, name, row);
  staged().schema = std::move(schema);
  return {};
}

Result<void> WriteTxnState::retire_indexes() {
  while (!findings_.spoiled.empty() && catalog_->schema) {
    const auto [name, index] = findings_.spoiled.extract(findings_.spoiled.begin()).value();
    const state::KnownTable* const known = catalog_->schema->find(name);
    state::StoredTable table = known == nullptr ? state::StoredTable() : known->stored;
    if (!table.retire(index)) continue;
    if (table.is_moving()) retire_later(table.step->name, index);
    state::SchemaNotes notes = catalog_->schema->notes();
    notes.retired.insert(index_table(name, index));
    if (auto stored = store_schema(name, std::move(table)); !stored) return stored;
    if (auto stored = store_schema(std::string(notes.row_name), notes.as_row()); !stored) return stored;
  }
  return {};
}

/// Commands open their tables again and again, and each write opens its indexes. So this caches what the catalog says.
unsigned WriteTxnState::open_any_table(std::string_view name, TableKind kind) {
  const std::uint64_t hash = state::WrittenHash::table(name, kind);
  CachedHandle& cached = cached_handles_[hash % cached_handles_.size()];
  if (cached.table != nullptr && cached.table->first == name && cached.table->second.kind == kind) return cached.handle;
  const state::StoredSchema* const schema = catalog_->schema.get();
  const bool is_guarded = schema != nullptr && schema->owner_of(name) != nullptr;
  const unsigned flags = is_guarded ? guarded_bit : 0;
  const auto at = catalog_->find(name);
  if (at == catalog_->end()) return open_missing_table(name, kind) | flags;
  if (at->second.kind != kind) return refuse(other_kind(name, at->second.kind));
  table_hashes_.at(at->second.dbi) = hash;
  opened_.at(at->second.dbi) = &*at;
  cached = {&*at, at->second.dbi | flags | (schema != nullptr && schema->has_runs(name) ? runs_bit : 0)};
  return cached.handle;
}

unsigned WriteTxnState::open_missing_table(std::string_view name, TableKind kind) {
  if (!state::is_table_name(name)) {
    return refuse({Errc::invalid_argument,
                   fmt::format("a table name has 1 to {} bytes, none of them zero, and does not begin with \"__\"",
                               table_name_bytes_max)});
  }
  auto at = missing_positions_.find(name);
  if (at == missing_positions_.end()) {
    missing_.push_back({std::string(name), kind, 0});
    at = missing_positions_.emplace(name, static_cast<unsigned>(missing_.size() - 1)).first;
  }
  const TableKind first_kind = missing_[at->second].kind;
  return first_kind == kind ? missing_bit | at->second : refuse(other_kind(name, first_kind));
}

std::string_view WriteTxnState::name_of(unsigned handle) const {
  if ((handle & missing_bit) != 0) return missing_.at(handle & ~missing_bit).name;
  const auto at = std::find_if(catalog_->begin(), catalog_->end(),
                               [handle](const auto& table) { return table.second.dbi == (handle & ~runs_bit); });
  FLOTILLA_ASSERT(at != catalog_->end());
  return at->first;
}

Result<void> WriteTxnState::check(unsigned handle, std::string_view key) {
  if (fault_) return fail(*fault_);
  if (handle == refused) {
    FLOTILLA_ASSERT(misuse_);
    return fail(*misuse_);
  }
  if ((handle & guarded_bit) != 0) {
    const std::string_view name = name_of(unguarded(handle));
    if (auto allowed = permit(model::Permission::Kind::write, name); !allowed)
      return set_misuse(allowed.error()), allowed;
    if (const std::string* const moved = catalog_->schema->moved_to(name))
      return misused(Errc::invalid_argument, state::moved_text(name, *moved));
    return misused(
        Errc::invalid_argument,
        fmt::format("table {} belongs to the stored schema, so only a command that uses the declaration of {} "
                    "can write to it",
                    name, *catalog_->schema->owner_of(name)));
  }
  if (key_fits(key)) return {};
  return misused(Errc::invalid_argument, fmt::format("a key in table {} has 1 to {} bytes, not {}", name_of(handle),
                                                     key_bytes_max, key.size()));
}

bool WriteTxnState::is_allowed(unsigned handle, TableKind kind, std::string_view key,
                               std::string_view value) const noexcept {
  static_assert((refused & guarded_bit) != 0);
  return !fault_ && (handle & guarded_bit) == 0 && key_fits(key) &&
         (kind == TableKind::plain ? value.size() <= value_bytes_max : duplicate_fits(value));
}

[[gnu::noinline]] Result<void> WriteTxnState::check(unsigned handle, TableKind kind, std::string_view key,
                                                    std::string_view value) {
  if (is_allowed(handle, kind, key, value)) return {};
  if (auto checked = check(handle, key); !checked) return checked;
  if (kind == TableKind::sorted_duplicates) {
    return misused(Errc::invalid_argument,
                   fmt::format("a value in table {}, which has sorted duplicates, has 1 to {} bytes, not {}",
                               name_of(handle), duplicate_bytes_max, value.size()));
  }
  return misused(Errc::invalid_argument, fmt::format("a value in table {} has at most {} bytes, not {}",
                                                     name_of(handle), value_bytes_max, value.size()));
}

Result<MDB_dbi> WriteTxnState::ensure(unsigned handle) {
  const MDB_dbi known = dbi(handle);
  if (known != 0) return known;
  const std::size_t position = handle & ~missing_bit;
  FLOTILLA_ASSERT((handle & missing_bit) != 0 && position < missing_.size());
  return make_table(missing_[position]);
}

[[gnu::noinline]] Result<MDB_dbi> WriteTxnState::make_table(Missing& missing) {
  FLOTILLA_ASSERT(missing.dbi == 0);
  FLOTILLA_ASSERT(!catalog_->contains(missing.name));
  if (catalog_->size() >= tables_max) {
    return misused(Errc::too_many_tables,
                   fmt::format("table {} was not created, because the database already has {} tables", missing.name,
                               catalog_->size()));
  }
  before_write();
  wrote_ = true;
  MDB_dbi dbi = 0;
  MDB_txn* txn = nullptr;
  if (const int code = txn_.in_lmdb(txn); code != 0) return failed(code, "make a table");
  if (const int code = state::create_table(txn, missing.name, missing.kind, dbi); code != 0) {
    return failed(code, "make a table");
  }
  if (const int code = rows().put(state::table_key(missing.name), encode(state::TableRow{missing.kind})); code != 0) {
    return failed(code, "record a table");
  }
  readers_need_catalog_ = true;
  opened_.at(dbi) = &staged().add(missing.name, {dbi, missing.kind, mdb_txn_id(txn)});
  record_effect(state::EffectOp::Kind::create, dbi, {}, {});
  if (undo_log_.is_open()) undo_log_.created.push_back(dbi);
  missing.dbi = dbi;
  table_hashes_.at(dbi) = state::WrittenHash::table(missing.name, missing.kind);
  return dbi;
}

void WriteTxnState::replaces(MDB_dbi dbi, std::string_view key, std::string_view value) {
  if (catalog_->is_mirror(dbi)) return;
  checksums_.remove(dbi, key,
                    catalog_->has_duplicates(dbi) ? state::checksum_of({key, value})
                                                  : state::share_of(key, state::stored_checksum(value)));
}

/// Only the puts of plain tables are queued.
void WriteTxnState::replaced_earlier(MDB_dbi dbi, std::string_view key, std::string_view value) {
  checksums_.remove_earlier(dbi, key, state::share_of(key, state::stored_checksum(value)));
}

void WriteTxnState::detoured(MDB_dbi dbi, std::string_view key, std::size_t value_bytes) {
  kept_.before_write();
  kept_.changed(dbi, key, value_bytes);
}

int WriteTxnState::write_pair(MDB_dbi dbi, TableKind kind, state::PairWrite write) {
  if (undo_log_.is_open()) [[unlikely]]
    remember_pair(dbi, kind, write);
  if (write.removes) return kind == TableKind::plain ? txn_.write(dbi, kind, write, this) : write_mirrored(dbi, write);
  const state::PairChecksum checksum(write.key, *write.value);
  checksums_.add(dbi, write.key, state::share_of(write.key, checksum.number()));
  if (kind != TableKind::plain) return write_mirrored(dbi, write);
  write.suffix = checksum.bytes();
  return txn_.write(dbi, kind, write, this);
}

[[gnu::noinline]] int WriteTxnState::write_mirrored(MDB_dbi dbi, const state::PairWrite& write) {
  constexpr TableKind kind = TableKind::sorted_duplicates;
  if (const int code = txn_.write(dbi, kind, write, this); code != 0) return code;
  before_write();
  return txn_.write(state::mirror_of(dbi), kind, write, this);
}

// Most of the calls within this function would take longer than their work. What is rare is marked as `noinline`.
[[gnu::flatten]] Result<void> WriteTxnState::put(unsigned handle, TableKind kind, std::string_view key,
                                                 std::string_view value) {
  if (!is_allowed(handle, kind, key, value)) return check(handle, kind, key, value);
  const auto dbi = ensure(handle);
  if (!dbi) return fail(dbi.error());
  before_write();
  wrote_ = true;
  if ((handle & runs_bit) != 0) return add_entry(*dbi, key, value), Result<void>();
  const bool is_large = value.size() >= large_value_bytes_min;
  const auto write = [&] { return write_pair(*dbi, kind, {false, key, value}); };
  const int code = is_large && !txn_.is_buffered() ? env_.page_searches().measure(value.size(), write) : write();
  if (code != 0) return failed(code, "put");
  if (is_large) large_value_bytes_ += value.size();
  changed(Operation::put, *dbi, key, value, {key, value});
  return {};
}

Result<bool> WriteTxnState::insert(unsigned handle, TableKind kind, std::string_view key, std::string_view value) {
  if (auto checked = check(handle, kind, key, value); !checked) return fail(checked.error());
  if (query() != nullptr) query()->read_key(handle, key);
  const bool duplicates = kind == TableKind::sorted_duplicates;
  // Looked up first, because an insert that changes nothing must not count as a write.
  const MDB_dbi known = dbi(handle);
  const bool there = duplicates ? contains_pair(known, key, value) : get_in(handle, key).has_value();
  if (fault_) return fail(*fault_);
  if (there) return false;
  if (auto put_done = put(handle, kind, key, value); !put_done) return fail(put_done.error());
  return true;
}

Result<bool> WriteTxnState::remove(unsigned handle, TableKind kind, std::string_view key) {
  if (auto checked = check(handle, key); !checked) return fail(checked.error());
  if (query() != nullptr) query()->read_key(handle, key);
  const MDB_dbi known = dbi(handle);
  if (known == 0) return false;
  if ((handle & runs_bit) != 0) return remove_entry(known, key, std::nullopt);
  // The result says that the key has existed, so the pair is verified like any other that is read.
  return get(known, key) ? remove_found(known, kind, key, std::nullopt) : none_removed();
}

Result<bool> WriteTxnState::remove(unsigned handle, TableKind kind, std::string_view key, std::string_view value) {
  if (auto checked = check(handle, kind, key, value); !checked) return fail(checked.error());
  if (query() != nullptr) query()->read_key(handle, key);
  const MDB_dbi known = dbi(handle);
  if (known == 0) return false;
  if ((handle & runs_bit) != 0) return remove_entry(known, key, value);
  // In a plain table, LMDB would remove the key whatever its value is.
  if (kind == TableKind::plain)
    return get(known, key) == value ? remove_found(known, kind, key, std::nullopt) : none_removed();
  return contains_pair(known, key, value) ? remove_found(known, kind, key, value) : none_removed();
}

Result<bool> WriteTxnState::remove_found(MDB_dbi dbi, TableKind kind, std::string_view key,
                                         std::optional<std::string_view> duplicate) {
  before_write();
  wrote_ = true;
  if (const int code = write_pair(dbi, kind, {true, key, duplicate}); code != 0) return failed(code, "remove");
  const std::string_view value = duplicate.value_or("");
  changed(duplicate ? Operation::remove_pair : Operation::remove, dbi, key, value, {key, value});
  return true;
}

Result<void> WriteTxnState::clear(unsigned handle, TableKind kind) {
  constexpr std::string_view any_key = "k";
  if (auto checked = check(handle, any_key); !checked) return checked;
  const MDB_dbi known = dbi(handle);
  if (known == 0 || size_of(handle) == 0) {
    if (fault_) return fail(*fault_);
    // The checksum of an empty table is always 0, so this needs no undo if the command fails.
    if (known != 0) checksums_.clear(known);
    return {};
  }
  if (undo_log_.is_open()) remember_table(known, kind);
  before_write();
  wrote_ = true;
  forget_entries(known);
  int code = txn_.clear(known, kind);
  if (code == 0 && kind != TableKind::plain) code = txn_.clear(state::mirror_of(known), kind);
  if (code != 0) return failed(code, "clear a table");
  checksums_.clear(known);
  changed(Operation::clear, known, {}, {}, {});
  return {};
}

}  // namespace flotilla::detail
