#include "cli/rows/loader.hpp"

#include <algorithm>
#include <array>
#include <thread>

#include <fmt/format.h>
#include <xxhash.h>

#include "base/printable.hpp"
#include "flotilla/detail/value_text.hpp"
#include "flotilla/model/errors.hpp"
#include "flotilla/model/import.hpp"
#include "flotilla/standard.hpp"
#include "state/values/payload.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::cli {
namespace {

constexpr std::size_t batches_in_flight_max = 8;
constexpr std::chrono::seconds import_retry_timeout{30};

/// Whether the same batch would fail again.
bool is_permanent_import_error(const Error& error) {
  constexpr std::array permanent{Errc::invalid_argument, Errc::command_failed,  Errc::not_found, Errc::too_many_tables,
                                 Errc::entry_too_large,  Errc::unknown_command, Errc::map_full,  Errc::disk_full};
  return std::ranges::count(permanent, error.errc()) > 0;
}

tl::unexpected<Error> cannot_resume_import(std::uint64_t rows, std::string_view why) {
  return fail(Errc::invalid_argument,
              fmt::format("an unfinished import with the same first row has stored {} rows, but {}. To begin "
                          "again, add --restart, and --replace if those rows are still there",
                          rows, why));
}

}  // namespace

std::string RowLoader::Position::text() const {
  return rows == 0 ? "" : fmt::format("{} {:016x}", rows, hash);
}

tl::unexpected<Error> RowLoader::at_line(std::uint64_t line, std::string_view why) const {
  return fail(Errc::invalid_argument, fmt::format("{} {}: {}", mode_.unit, line, why));
}

tl::unexpected<Error> RowLoader::duplicate_key_error(const Pending& row) const {
  const model::RecordedTable* const recorded = row.target->recorded;
  const std::string key =
      recorded != nullptr ? json_of_value(recorded->key_type(), row.key).value_or("") : in_quotes(row.key);
  if (row.has_condition) {
    return at_line(
        row.after.line,
        fmt::format("the row {} has changed since this file was made. Remove the line. To overwrite that change, "
                    "remove only its field {}, and add --replace",
                    key, detail::rows::condition_field));
  }
  if (mode_.numbers_rows) {
    return at_line(
        row.after.line,
        fmt::format(
            "the key {} is already in the table {}. To append the rows, give --number-from a number above all its keys",
            key, in_quotes(row.target->table)));
  }
  return at_line(
      row.after.line,
      fmt::format(
          "the key {} is already in the table {}, or in an earlier row. With --replace, only the last one stays{}", key,
          in_quotes(row.target->table), row.target->is_plain() ? ". With --duplicates, a new table keeps all" : ""));
}

Result<void> RowLoader::find_position(const ImportTarget& first) {
  const auto found = client_.get(detail::imports_table, position_key_);
  if (!found) return fail(found.error());
  initial_position_ = found->value_or("");
  if (initial_position_.empty()) return {};
  if (mode_.restarts) return call(first, 0, 0, initial_position_, "").get().map([](const Bytes&) {});
  stored_before_ = detail::read_count(initial_position_.substr(0, initial_position_.find(' '))).value_or(1);
  const auto page = client_.read(first.table, {.count_max = 0});
  return page && !page->more ? cannot_resume_import(stored_before_, "the table is empty now") : Result<void>();
}

Result<ImportTarget> RowLoader::find_target(const detail::rows::Row& row) {
  auto target = ImportTarget::of(client_, kinds_, row.table, row.has_duplicates);
  if (!target || target->command != detail::sequences_import || mode_.only_checks) return target;
  // This call only tests whether the command may be used. It changes nothing, because no import has the position "-".
  if (!client_.command(target->command, {"-", "-", "-", row.table, "replace"}).get()) target->command = "batch";
  return target;
}

/// Whether a batch with only this row fits into a log entry.
Result<void> RowLoader::check_size(const Pending& row) const {
  constexpr std::size_t overhead_max = 4096;
  const ImportTarget& target = *row.target;
  if (target.entry_bytes_max == 0 || row.bytes() + overhead_max <= target.entry_bytes_max) return {};
  const std::deque<Pending> alone{row};
  const std::size_t bytes = state::encoded_command_bytes(
      target.command, arguments(target, alone, 0, 1, Position{row.after.rows - 1}.text(), row.after.text()));
  if (bytes <= target.entry_bytes_max) return {};
  return at_line(
      row.after.line,
      fmt::format("this row needs a command of {} bytes, but the option entry_bytes_max is {}. Raise it on all members",
                  bytes, target.entry_bytes_max));
}

Result<void> RowLoader::check_unseen(const Pending& row) {
  if (mode_.replaces || row.target->has_sequences()) return {};
  const bool is_pair = row.target->command == detail::duplicates_import;
  const Bytes whole = encode_value(std::tuple(row.target->table, row.key, is_pair ? row.value : ""));
  const XXH128_hash_t hash = XXH3_128bits(whole.data(), whole.size());
  constexpr std::size_t kept_bytes = 15;  // the most that a std::string holds without an allocation
  return seen_.emplace(reinterpret_cast<const char*>(&hash), kept_bytes).second ? Result<void>()
                                                                                : duplicate_key_error(row);
}

Result<void> RowLoader::add(detail::rows::Row&& row) {
  auto target = targets_.find(row.table);
  if (target == targets_.end()) {
    const auto found = find_target(row);
    if (!found) return fail(found.error());
    target = targets_.emplace(row.table, *found).first;
  }
  if (const auto fits = target->second.check(row); !fits) return at_line(row.line, fits.error().message());
  read_ = {read_.rows + 1, read_.hash, row.line};
  for (const Bytes* part : {&row.table, &row.key, &row.value})
    read_.hash = XXH3_64bits_withSeed(part->data(), part->size(), read_.hash);
  if (read_.rows == 1) position_key_ = fmt::format("{} {:016x}", row.table, read_.hash);
  Pending pending{&target->second, std::move(row.key), std::move(row.value), read_};
  if (row.expected) {
    pending.has_condition = true;
    pending.overwrites = *row.expected ? Overwrites::expected : Overwrites::nothing;
    pending.expected = row.expected->value_or("");
  } else if (mode_.replaces) {
    pending.overwrites = Overwrites::anything;
  }
  if (auto fits = check_size(pending); !fits) return fits;
  if (mode_.only_checks) return check_unseen(pending);
  if (auto found = read_.rows == 1 ? find_position(target->second) : Result<void>(); !found) return found;
  if (read_.rows == stored_before_ && read_.text() != initial_position_)
    return cannot_resume_import(stored_before_, "they differ from those in this input");
  if (read_.rows == stored_before_) stored_ = read_;
  if (read_.rows <= stored_before_) return {};
  unsent_bytes_ += rows_.emplace_back(std::move(pending)).bytes();
  return send_batches(false);
}

Result<void> RowLoader::finish() {
  return read_.rows < stored_before_ ? cannot_resume_import(stored_before_, "this input has fewer")
                                     : send_batches(true);
}

Result<void> RowLoader::wait_for_batches() {
  while (!in_flight_.empty()) {
    if (auto awaited = await_oldest_batch(); !awaited) return awaited;
  }
  return {};
}

void RowLoader::remove_position() {
  if (stored_.rows > 0) call(targets_.begin()->second, 0, 0, stored_.text(), "").wait();
}

Result<void> RowLoader::send_batches(bool is_last) {
  while (is_last ? !rows_.empty() : unsent_bytes_ > std::max(batch_bytes_, window_bytes_)) {
    if (window_bytes_ > 0 && rows_[std::min(sent_, rows_.size() - 1)].target->recorded != nullptr) {
      if (auto done = in_flight_.empty() ? store_window(is_last) : await_oldest_batch(); !done) return done;
      continue;
    }
    const bool is_busy = in_flight_.size() == batches_in_flight_max ||
                         (!in_flight_.empty() && rows_[sent_ - 1].bytes() > 4 * batch_bytes_);
    if (auto done = is_busy || sent_ == rows_.size() ? await_oldest_batch() : send_batch(); !done) return done;
  }
  return {};
}

/// Raises one sequence to its imported value with the standard command `batch`. That serves a program without
/// importable tables, which lacks the command for sequences, and a token that may not use that command.
Result<void> RowLoader::raise_sequence_with_batch() {
  const Pending& row = rows_.front();
  const std::string& table = row.target->table;
  const auto found = client_.get(table, row.key);
  if (!found) return fail(found.error());
  const std::string from = stored_.text(), to = row.after.text(), stored = found->value_or(encode_value(0));
  std::vector<std::string_view> args = arguments(*row.target, rows_, 0, 0, from, to);
  if (std::int64_t last = 0, wanted = 0;
      decode_value(stored, last) && decode_value(row.value, wanted) && wanted > last) {
    *found ? args.insert(args.begin(), {"equals", table, row.key, stored})
           : args.insert(args.begin(), {"absent", table, row.key});
    args.insert(args.end(), {"put", table, row.key, row.value});
  }
  const Result<BatchResult> result = decode_batch(client_.command(row.target->command, args).get());
  if (result && result->done) return confirm(1), mark_all_unsent(), Result<void>();
  if (result)
    return reread_position(Error(Errc::overloaded, "the sequence, or another import of these rows, keeps moving"));
  if (!is_permanent_import_error(result.error())) return reread_position(result.error());
  return at_line(row.after.line, fmt::format("sequences need the command {} on all voters, or else `batch`: {}",
                                             detail::sequences_import, result.error().message()));
}

Result<void> RowLoader::send_batch() {
  const ImportTarget& target = *rows_[sent_].target;
  if (target.has_sequences() && target.is_plain())
    return in_flight_.empty() ? raise_sequence_with_batch() : await_oldest_batch();
  std::size_t end = sent_ + 1;
  std::size_t bytes = rows_[sent_].bytes();
  const Overwrites overwrites = rows_[sent_].overwrites;
  while (end < rows_.size() && rows_[end].target == &target && rows_[end].overwrites == overwrites &&
         bytes + rows_[end].bytes() <= batch_bytes_)
    bytes += rows_[end++].bytes();
  if (auto distinct =
          target.is_plain() && overwrites != Overwrites::anything ? check_distinct(sent_, end - sent_) : Result<void>();
      !distinct)
    return distinct;
  in_flight_.push_back(
      {end - sent_, call(target, sent_, end - sent_, (sent_ == 0 ? stored_ : rows_[sent_ - 1].after).text(),
                         rows_[end - 1].after.text())});
  sent_ = end;
  unsent_bytes_ -= bytes;
  return {};
}

/// Checks that no key occurs twice in these rows. The conditions of `batch` cannot detect that, because they see only
/// the rows that existed before the batch.
Result<void> RowLoader::check_distinct(std::size_t first, std::size_t count) const {
  std::vector<std::pair<std::uint64_t, std::size_t>> hashes;
  for (std::size_t at = first; at < first + count; ++at) hashes.emplace_back(std::hash<Bytes>()(rows_[at].key), at);
  const auto key_of = [this](const auto& one) { return std::tie(one.first, rows_[one.second].key, one.second); };
  std::ranges::sort(hashes, [&](const auto& left, const auto& right) {
    return left.first != right.first ? left.first < right.first : key_of(left) < key_of(right);
  });
  std::size_t repeated = SIZE_MAX;
  for (std::size_t at = 1; at < count; ++at) {
    if (hashes[at].first == hashes[at - 1].first && rows_[hashes[at].second].key == rows_[hashes[at - 1].second].key)
      repeated = std::min(repeated, hashes[at].second);
  }
  return repeated == SIZE_MAX ? Result<void>() : duplicate_key_error(rows_[repeated]);
}

/// Returns the arguments of a batch that stores `count` rows, and moves the position from `from` to `to`. With either
/// kind of command, condition 0 checks the position, and condition N checks the key of row N.
std::vector<std::string_view> RowLoader::arguments(const ImportTarget& target, const std::deque<Pending>& rows,
                                                   std::size_t first, std::size_t count, std::string_view from,
                                                   std::string_view to) const {
  std::vector<std::string_view> args;
  args.reserve(7 * count + 8);
  const auto add = [&args](const auto&... parts) { (args.emplace_back(parts), ...); };
  const Overwrites overwrites = count == 0 ? Overwrites::nothing : rows[first].overwrites;
  if (target.is_plain()) {
    from.empty() ? add("absent", detail::imports_table, position_key_)
                 : add("equals", detail::imports_table, position_key_, from);
    for (std::size_t at = first; at < first + count; ++at) {
      if (overwrites == Overwrites::nothing) add("absent", target.table, rows[at].key);
      if (overwrites == Overwrites::expected) add("equals", target.table, rows[at].key, rows[at].expected);
    }
    for (std::size_t at = first; at < first + count; ++at) add("put", target.table, rows[at].key, rows[at].value);
    to.empty() ? add("remove", detail::imports_table, position_key_)
               : add("put", detail::imports_table, position_key_, to);
  } else {
    add(position_key_, from, to, target.table,
        overwrites == Overwrites::nothing    ? "insert"
        : overwrites == Overwrites::anything ? "replace"
                                             : "swap");
    for (std::size_t at = first; at < first + count; ++at) {
      add(rows[at].key, rows[at].value);
      if (overwrites == Overwrites::expected) add(rows[at].expected);
    }
  }
  return args;
}

std::future<Result<Bytes>> RowLoader::call(const ImportTarget& target, std::size_t first, std::size_t count,
                                           std::string_view from, std::string_view to) {
  return client_.command(target.command, arguments(target, rows_, first, count, from, to));
}

void RowLoader::confirm(std::size_t rows) {
  stored_ = rows_[rows - 1].after;
  rows_.erase(rows_.begin(), rows_.begin() + static_cast<std::ptrdiff_t>(rows));
  staged_ -= std::min(staged_, rows);
  retry_deadline_.reset();
  is_uncertain_ = false;
}

/// Waits for the batches in flight and ignores their results, so that all unconfirmed rows are sent again.
void RowLoader::mark_all_unsent() {
  for (const SentBatch& batch : std::exchange(in_flight_, {})) batch.result.wait();
  sent_ = unsent_bytes_ = 0;
  for (const Pending& row : rows_) unsent_bytes_ += row.bytes();
}

Result<void> RowLoader::await_oldest_batch() {
  const std::size_t count = in_flight_.front().rows;
  const Result<BatchResult> result = decode_batch(in_flight_.front().result.get());
  in_flight_.pop_front();
  if (result && result->done) return sent_ -= count, confirm(count), Result<void>();
  mark_all_unsent();
  const auto dangling = result ? std::nullopt : model::error_as<model::Dangling>(result.error());
  if (dangling && may_be_in_cycle(*dangling) && rows_.front().target->recorded != nullptr) {
    missing_target_ = explain_refusal(result, count).error();
    window_bytes_ = batch_bytes_;
    return {};
  }
  // Halving the batches either makes them fit into an entry, or finds the row that causes the error.
  const bool may_be_row =
      !result && (result.error() == Errc::entry_too_large || result.error() == Errc::invalid_argument);
  if (count > 1 && may_be_row) return batch_bytes_ /= 2, Result<void>();
  return explain_refusal(result, count);
}

/// Returns the error for the first `count` rows, which were not confirmed. Returns none if they should be sent again.
Result<void> RowLoader::explain_refusal(const Result<BatchResult>& result, std::size_t count) {
  const auto refused = result ? detail::RefusedRow{result->failed_step, ""}
                              : model::error_as<detail::RefusedRow>(result.error()).value_or(detail::RefusedRow());
  if (refused.number >= 1 && refused.number <= count)
    return refused.why.empty() ? duplicate_key_error(rows_[refused.number - 1])
                               : at_line(rows_[refused.number - 1].after.line, refused.why);
  if (result) return reread_position(Error(Errc::overloaded, "another import of these rows is running"));
  if (!is_permanent_import_error(result.error())) return reread_position(result.error());
  if (const auto dangling = model::error_as<model::Dangling>(result.error())) {
    const std::string why = result.error().message() + ". Import that row first";
    for (std::size_t at = count; at-- > 0;) {
      if (rows_[at].target->table == dangling->table && state::key_value_text(rows_[at].key) == dangling->key)
        return at_line(rows_[at].after.line, why);
    }
    return fail(Errc::invalid_argument, why);
  }
  return at_line(rows_.front().after.line, result.error().message());
}

/// After an unknown outcome, this reads the stored position to learn which batches have taken effect. It fails with
/// `why` once no batch has been confirmed for import_retry_timeout.
Result<void> RowLoader::reread_position(const Error& why) {
  const auto now = std::chrono::steady_clock::now();
  is_uncertain_ = true;
  if (now > retry_deadline_.emplace(retry_deadline_.value_or(now + import_retry_timeout))) return fail(why);
  std::this_thread::sleep_for(std::chrono::milliseconds(200));
  const auto found = client_.get(detail::imports_table, position_key_);
  if (!found || found->value_or("") == stored_.text()) return {};
  const auto last = std::ranges::find(rows_, found->value_or(""), [](const Pending& row) { return row.after.text(); });
  if (last == rows_.end()) return fail(Errc::overloaded, "another import of these rows has run meanwhile");
  confirm(static_cast<std::size_t>(last - rows_.begin()) + 1);
  mark_all_unsent();
  return {};
}

}  // namespace flotilla::cli
