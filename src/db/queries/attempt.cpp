#include "flotilla/detail/attempt.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include <fmt/format.h>
#include <xxhash.h>

#include "base/printable.hpp"
#include "encoding/error_text.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/detail/open_table.hpp"
#include "flotilla/detail/running_query.hpp"
#include "flotilla/detail/type_tree.hpp"
#include "flotilla/model/tokens.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/schema_access.hpp"
#include "schema/tables/commit.hpp"
#include "schema/tables/read_checks.hpp"
#include "state/access/sign_in_rows.hpp"
#include "state/txn/query_scope.hpp"
#include "state/txn/txn_state.hpp"
#include "state/values/row_errors.hpp"
#include "state/values/shape.hpp"

namespace flotilla::detail {
namespace {

constexpr std::size_t transaction_result_bytes_max = 64 << 10;  // what a request id remembers
/// Far more than the checks can cover. This ends the scan of a large table early.
constexpr std::size_t visited_pairs_max = 250'000;
/// For the label, the request id, the caller and the header of the entry.
constexpr std::size_t entry_reserve_bytes = 2048;
constexpr std::size_t shown_name_bytes_max = 200;

Error too_many_reads(std::string_view table) {
  return {
      Errc::invalid_argument,
      fmt::format("the transaction has read more than {} single rows and ranges, the last ones in {}. A row that an "
                  "index finds counts as one. Read a range of keys or a total, or use several transactions",
                  state::checks_max, table)};
}

/// Limits the function to the codes of a command. Its caller would mistake any other for the outcome of the commit.
Error error_of_function(const Error& error) {
  const bool is_kept = error == Errc::invalid_argument || error == Errc::not_found;
  return {is_kept ? error.errc() : Errc::command_failed, error.message().substr(0, encoding::error_text_bytes_max),
          error};
}

Result<Bytes> ending_of(const std::function<Result<Bytes>()>& function) try {
  return function().map_error(error_of_function);
} catch (const model::Rejected& rejected) {
  return fail(error_of_function(rejected.error()));
} catch (const tl::bad_expected_access<Error>& failed) {
  return fail(error_of_function(failed.error()));
} catch (const std::exception&) {
  return fail(error_of_function(
      {Errc::command_failed, "the transaction threw an exception: " + text_of_exception(), Cause::quotes_data}));
}

/// The program may have appended a field that the stored schema lacks. Other voters may lack it too, and could not read the row.
bool fits_stored_type(const TableDeclaration& declared, const state::StoredFormat& stored, std::string_view row) {
  if (state::find_format(declared, stored.layout)->row_type == stored.row_type) return true;
  take_tag(row);
  return state::Shape::parse(TypeTree::parse(stored.row_type).value().shape()).value().check({&row, 1}).has_value();
}

}  // namespace

struct Attempt::Parts {
  const ReadTxn& txn;
  const Member member;
  const model::Caller caller;
  std::vector<ReadCheck> checks;
  const state::StoredSchema* const schema = state::stored_schema_of(txn);
  std::vector<RowWrite> writes = {};
  std::set<std::pair<std::string, Bytes>> written = {};
  std::size_t written_bytes = 0;
  std::set<std::string, std::less<>> writable = {};  ///< the tables that check_writable() has accepted
  std::optional<Error> denial = {};                  ///< of a write. It counts even if the function has caught it
  std::exception_ptr refusal = {};                   ///< the first one of a write or a late read, which counts too
  Result<Bytes> ending = {};

  Result<void> permit(model::Permission::Kind kind, std::string_view table = {}) const {
    if (caller.name().empty()) return {};
    if (auto refused = state::refuse_transaction(caller.name())) return fail(std::move(*refused));
    const UnnoticedReads unnoticed(txn);
    return caller.check(txn, {kind, table});
  }

  [[noreturn]] void refuse_late_read() {
    const model::Rejected late(
        Errc::invalid_argument,
        "a transaction must read before its first write, because it does not see its own writes. Move this read up");
    if (!refusal) refusal = std::make_exception_ptr(late);
    throw model::Rejected(late);
  }

  /// Once there are writes, this allows only what a loop over an index needs: single rows that were not written.
  void check_late_read(std::string_view table, std::optional<std::string_view> key) {
    if (writes.empty()) return;
    if (!key || schema->find(table) == nullptr || written.contains({std::string(table), Bytes(*key)}))
      refuse_late_read();
  }

  Result<void> add_checks(state::ReadSet reads) {
    if (!reads.overflowed.empty()) return fail(too_many_reads(reads.overflowed));
    if (reads.is_incomplete && ending)
      return fail(Errc::invalid_argument, "a transaction cannot list tables or timers");
    std::uint64_t weight_left = state::checked_weight_max;
    std::set<std::tuple<std::string, Bytes, std::optional<Bytes>>> known;
    for (const ReadCheck& check : checks) {
      weight_left -= check.weight;
      if (!reads.spans.empty()) known.emplace(check.table, check.low, check.high);
    }
    for (state::KeySpan& span : reads.spans) {
      if (span.high && span.high->size() == span.low.size() + 1 && *span.high == span.low + '\0') span.high->clear();
      if (!known.empty() && known.contains({span.table, span.low, span.high})) continue;
      ReadCheck check{span.table, state::schema_hash(schema, span.table), span.low.substr(0, key_bytes_max + 1),
                      span.high};
      if (check.schema == 0 && state::find_table(member.program, check.table) == nullptr) {
        return fail(Errc::invalid_argument,
                    fmt::format("a transaction reads only declared tables, but {} is none", in_quotes(check.table)));
      }
      if (checks.size() == state::checks_max) return fail(too_many_reads(check.table));
      state::measure(check, txn.table(check.table), weight_left);
      if (check.weight > weight_left) return fail(too_much_read(check));
      weight_left -= check.weight;
      checks.push_back(std::move(check));
    }
    return {};
  }

  Error too_much_read(const ReadCheck& check) const {
    const bool is_whole = check.low.empty() && !check.high;
    return {
        Errc::invalid_argument,
        fmt::format("the transaction depends on more than 1 MiB of rows, which it exceeds with {}. {}",
                    state::keys_text(schema, check),
                    is_whole ? "A count of all rows and a search without an index depend on each row. Use a total, an "
                               "index or a command"
                             : "Read a total, or use several transactions or a command")};
  }

  Result<void> check_sizes() const {
    if (ending->size() > transaction_result_bytes_max && !writes.empty()) {
      return fail(
          Errc::invalid_argument,
          fmt::format("the result of the transaction has {} bytes, but the limit is 64 KiB. Return a key instead",
                      ending->size()));
    }
    std::size_t bytes = entry_reserve_bytes + written_bytes + ending->size();
    for (const ReadCheck& check : checks)
      bytes += state::pair_weight + check.table.size() + check.low.size() + (check.high ? check.high->size() : 0);
    if (writes.empty() || bytes <= member.entry_bytes_max) return {};
    return fail(Errc::invalid_argument,
                fmt::format("the transaction has {} bytes with its {} writes, the last one to {}, but "
                            "Options::entry_bytes_max is {}. Use several transactions, or `flotilla import`",
                            bytes, writes.size(), writes.back().table, member.entry_bytes_max));
  }
};

Attempt::Attempt(const ReadTxn& txn, const Member& member, model::Caller caller, std::vector<ReadCheck> earlier)
    : parts_(new Parts{txn, member, std::move(caller), std::move(earlier)}) {}

Attempt::~Attempt() = default;

Result<void> Attempt::compare() const {
  const Parts& parts = *parts_;
  if (auto allowed = parts.permit(model::Permission::Kind::nothing); !allowed) return allowed;
  if (!state::are_valid(parts.checks)) return fail(invalid_basis());
  const auto may_read = [&parts](std::string_view table) { return parts.permit(model::Permission::Kind::read, table); };
  const Result<void> same = state::compare(parts.txn, parts.schema, parts.txn.index(), parts.checks, may_read);
  return parts.txn.error() ? fail(*parts.txn.error()) : same;
}

Result<void> Attempt::run(const std::function<Result<Bytes>()>& function, const StopReason& stop_reason) {
  Parts& parts = *parts_;
  if (auto allowed = parts.permit(model::Permission::Kind::nothing); !allowed) return allowed;
  if (!state::are_valid(parts.checks)) return fail(invalid_basis());
  std::optional<Error> stopped;
  std::optional<QueryScope> scope;
  const auto must_stop = [&]() -> std::optional<Error> {
    if (scope->read_count() > visited_pairs_max)
      return Error(Errc::invalid_argument, "the transaction has read the same rows too often. Use an index");
    return stopped = stop_reason ? stop_reason() : std::nullopt;
  };
  scope.emplace(parts.txn, parts.caller.name(), must_stop, true);
  scope->before_read = [&parts](std::string_view table, auto key) { parts.check_late_read(table, key); };
  parts.ending = ending_of([&] {
    const ThrowingReads throwing(ReadTxnState::of(parts.txn));
    return function();
  });
  if (parts.refusal && parts.ending)
    parts.ending = ending_of([&parts]() -> Result<Bytes> { std::rethrow_exception(parts.refusal); });
  state::ReadSet reads = scope->take_reads();
  if (scope->interruption()) parts.ending = fail(*scope->interruption());
  scope.reset();

  if (stopped) return fail(*stopped);
  if (parts.denial) return fail(*parts.denial);
  if (!parts.ending && model::is_denied(parts.ending.error())) return fail(parts.ending.error());
  for (std::size_t at = 0; at < reads.spans.size(); ++at) {
    if (at > 0 && reads.spans[at].table == reads.spans[at - 1].table) continue;
    if (auto allowed = parts.permit(model::Permission::Kind::read, reads.spans[at].table); !allowed) return allowed;
  }
  Result<void> fits = parts.add_checks(std::move(reads));
  if (fits && parts.ending) fits = parts.check_sizes();
  if (!fits) parts.ending = fail(fits.error());
  if (!parts.ending) parts.writes.clear();
  return parts.txn.error() ? fail(*parts.txn.error()) : Result<void>();
}

const ReadTxn& Attempt::snapshot() const {
  if (!parts_->writes.empty()) parts_->refuse_late_read();
  return parts_->txn;
}

void Attempt::fail_with(std::exception_ptr refusal) noexcept {
  if (!parts_->refusal) parts_->refusal = std::move(refusal);
}

const ReadTxn& Attempt::snapshot_for_schema() const noexcept {
  return parts_->txn;
}

void Attempt::check_writable(std::string_view table) {
  Parts& parts = *parts_;
  if (parts.writable.contains(table)) return;
  if (const auto allowed = parts.permit(model::Permission::Kind::write, table); !allowed) {
    parts.denial = allowed.error();
    throw model::Rejected(Errc::invalid_argument, allowed.error().message());
  }
  if (!parts.member.program.writable.contains(table)) {
    throw model::Rejected(
        Errc::invalid_argument,
        fmt::format("transactions cannot write to {}. The program must declare that table, and pass it to "
                    "model::writable(). Otherwise, use a command",
                    in_quotes(table)));
  }
  const state::KnownTable* const known = state::owning_table(parts.schema, table);
  if (known == nullptr || parts.schema->is_being_filled(table)) refuse_until_migrated(table);
  parts.writable.emplace(table);
}

void Attempt::write(RowWrite write) {
  Parts& parts = *parts_;
  check_writable(write.table);
  const state::KnownTable& known = *parts.schema->find(write.table);
  const TableDeclaration& declared = *state::find_table(parts.member.program, write.table);
  if (write.row && !fits_stored_type(declared, known.stored.format, *write.row)) refuse_until_migrated(write.table);
  if (!parts.written.emplace(write.table, write.key).second) {
    throw model::Rejected(
        Errc::invalid_argument,
        fmt::format("the transaction writes the row {} of {} twice, so it would lose the first change. "
                    "Write each row once",
                    state::key_text(known.stored.key_type, write.key), write.table));
  }
  write.schema = known.hash;
  constexpr std::size_t encoding_bytes_max = 24;
  parts.written_bytes +=
      encoding_bytes_max + write.table.size() + write.key.size() + (write.row ? write.row->size() : 0);
  parts.writes.push_back(std::move(write));
}

const Result<Bytes>& Attempt::ending() const noexcept {
  return parts_->ending;
}

const std::vector<ReadCheck>& Attempt::checks() const noexcept {
  return parts_->checks;
}

bool Attempt::has_writes() const noexcept {
  return !parts_->writes.empty();
}

Commit Attempt::commit(std::string_view name, std::string_view arguments) const {
  const Bytes whole = encode_value(name).append(arguments);
  const XXH128_hash_t hash = XXH3_128bits(whole.data(), whole.size());
  const std::string label =
      fmt::format("{} {:016x}{:016x}", name.substr(0, shown_name_bytes_max), hash.high64, hash.low64);
  return state::commit_call(label, parts_->checks, parts_->writes, parts_->ending);
}

void refuse_until_migrated(std::string_view table) {
  throw state::not_ready_error(
      table, {},
      fmt::format(
          "the stored schema does not have the table {} as this program declares it. Call DB::migrate(), or run "
          "`flotilla migrate`",
          table));
}

Error invalid_basis() {
  return {Errc::invalid_argument, "`basis` takes the value that the last read of this attempt has returned"};
}

}  // namespace flotilla::detail
