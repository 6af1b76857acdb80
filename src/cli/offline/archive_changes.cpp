#include "cli/offline/archive_changes.hpp"

#include <algorithm>
#include <deque>
#include <memory>
#include <tuple>
#include <utility>
#include <vector>

#include "base/codec.hpp"
#include "base/printable.hpp"
#include "cli/common/bytes.hpp"
#include "cli/common/report.hpp"
#include "cli/common/verb.hpp"
#include "cli/offline/archive_reader.hpp"
#include "cli/offline/old_rows.hpp"
#include "flotilla/model/recorded.hpp"
#include "state/rows/failed_timers.hpp"

namespace flotilla::cli {
namespace {

/// Gives the types that an event's table had when the event happened. It caches them for the last table.
class EventTypes {
 public:
  /// Returns nullopt unless the table was a declared one.
  const std::optional<model::RecordedTable>& of(const model::DurableEvent& event) {
    if (event.table == name_ && event.schema == schema_) return table_;
    name_ = event.table;
    schema_ = event.schema;
    const auto made = model::RecordedTable::make(name_, schema_);
    table_ = made ? std::optional(*made) : std::nullopt;
    return table_;
  }

  std::string text(const model::DurableEvent& event, std::size_t bytes_max) {
    const auto& table = of(event);
    const bool puts = event.operation == Write::Operation::put;
    if (!table || (!puts && event.operation != Write::Operation::remove))
      return write_text(event.operation, event.table, event.key, event.value, bytes_max);
    const model::JsonRow row = table->json(event.key, puts ? std::optional(event.value) : std::nullopt);
    return fmt::format("{}: {} {}{}", in_quotes(event.table, bytes_max), puts ? "put" : "remove",
                       without_controls(row.key),
                       puts ? " = " + cut_json(without_controls(row.value), bytes_max, event.value.size()) : "");
  }

 private:
  std::string name_;
  std::string schema_;
  std::optional<model::RecordedTable> table_;
};

class ChangeSearch {
 public:
  ChangeSearch(const ArchiveReader& reader, const ChangeArguments& args, Index from)
      : reader_(reader),
        args_(args),
        from_(std::max(from, reader.first_since(args.since.value_or(LogTime())))),
        to_(std::min(Index{args.to.value_or(UINT64_MAX)}, reader.last())) {}

  Result<void> print_all() {
    return each_event(from_, to_, [this](const model::DurableEvent& event, const model::StoredRange* keys) {
      if (keys != nullptr) print(stdout, line_of(event));
      return Result<void>();
    });
  }

  /// Prints the changes of the last `count` entries that match. It searches backwards in growing steps, because an
  /// archive may cover many days.
  Result<void> print_last(std::uint64_t count) {
    std::deque<std::string> entries;
    Index end = to_;
    for (std::uint64_t step = 1024; end >= from_ && entries.size() <= count; step *= 4) {
      const Index begin{end.value - std::min(step, end - from_)};
      const auto found = last_entries(begin, end, count + 1 - entries.size());
      if (!found) return fail(found.error());
      entries.insert(entries.begin(), found->begin(), found->end());
      end = begin.previous();
    }
    const bool has_more = entries.size() > count;
    if (has_more) entries.pop_front();
    for (const std::string& lines : entries) print(stdout, lines);
    if (has_more) print(stderr, "Earlier changes are not shown. Use --since, --from or a higher --last.\n");
    return {};
  }

  /// Prints the rows as they were before the selected changes. It restores the table as of the entry before the first
  /// of them, and then applies all of the table's events to that copy, up to the end of the archive.
  Result<void> print_old_rows(const std::string& archive) {
    std::unique_ptr<OldRows> rows;
    bool is_converted = false;
    const auto follow = [&](const model::DurableEvent& event, const model::StoredRange* keys) -> Result<void> {
      if (!rows && keys == nullptr) return {};
      if (!rows) {
        auto opened = OldRows::open(
            {.archive = archive, .cluster = reader_.cluster(), .index = event.index.previous(), .branch = args_.branch},
            args_.table);
        if (!opened) return fail(opened.error());
        rows = std::move(*opened);
      }
      if (keys != nullptr) return rows->undo(event, *keys, types_.of(event));
      rows->apply(event);
      return {};
    };
    auto read = each_event(from_, to_, follow);
    if (!read || !rows || !gaps_.empty()) return read;  // after a gap, a row may be outdated
    const auto compare = [&](const model::EventPage& page, LogTime) {
      for (const model::DurableEvent& event : page.events) {
        is_converted = is_converted || !rows->fit(types_.of(event));
        if (event.index > searched_) rows->apply(event);
      }
      return !is_converted;
    };
    const auto gaps = reader_.each_page({.tables = {args_.table}}, rows->last_undone(), reader_.last(), compare);
    if (!gaps.empty() && !args_.include_changed) {
      return fail(Errc::damaged, fmt::format("the archive cannot show whether the rows have changed since, because {}. "
                                             "To print them anyway, add --include-changed",
                                             gaps.front()));
    }
    if (is_converted) {
      print(
          stderr,
          "warning: a later migration changed the table's types. Convert these rows before you import them, and check "
          "yourself whether they have changed since\n");
    }
    return rows->print_kept(args_.include_changed || is_converted);
  }

  const std::vector<std::string>& gaps() const { return gaps_; }
  /// Whether the table has changed at all in the entries that were read.
  bool has_seen_events() const { return has_seen_events_; }

 private:
  /// `keys` is nullptr if the options leave the event out.
  using Visit = std::function<Result<void>(const model::DurableEvent&, const model::StoredRange* keys)>;

  Result<model::StoredRange> keys_for(const model::DurableEvent& event) {
    if (!args_.key) return model::StoredRange();
    if (const auto& table = types_.of(event)) return table->select(*args_.key);
    return model::StoredRange{.low = *args_.key, .high = *args_.key + '\0'};
  }

  bool is_wanted(const model::DurableEvent& event, const model::StoredRange& keys) const {
    using Operation = Write::Operation;
    if (event.time < args_.since.value_or(LogTime::min()) || event.time > args_.until.value_or(LogTime::max()))
      return false;
    if (args_.removals && (event.operation == Operation::put || event.operation == Operation::notify)) return false;
    return event.operation == Operation::clear || keys.contains(event.key);
  }

  Result<void> each_event(Index from, Index to, const Visit& visit) {
    model::Interest interest;
    if (!args_.table.empty()) interest.tables = {args_.table};
    Result<void> done;
    const auto gaps = reader_.each_page(interest, from, to, [&](const model::EventPage& page, LogTime time) {
      for (const model::DurableEvent& event : page.events) {
        has_seen_events_ = true;
        const auto keys = keys_for(event);
        done = keys ? visit(event, is_wanted(event, *keys) ? &*keys : nullptr) : fail(keys.error());
        if (!done) return false;
      }
      searched_ = page.index;
      return time <= args_.until.value_or(LogTime::max()) && std::ferror(stdout) == 0;
    });
    gaps_.insert(gaps_.end(), gaps.begin(), gaps.end());
    return done;
  }

  Result<std::deque<std::string>> last_entries(Index from, Index to, std::uint64_t count) {
    std::deque<std::string> entries;
    Index newest;
    const auto add = [&](const model::DurableEvent& event, const model::StoredRange* keys) -> Result<void> {
      if (keys == nullptr) return {};
      if (std::exchange(newest, event.index) != event.index) entries.emplace_back();
      entries.back() += line_of(event);
      if (entries.size() > count) entries.pop_front();
      return {};
    };
    return each_event(from, to, add).map([&] { return std::move(entries); });
  }

  std::string line_of(const model::DurableEvent& event) {
    if (args_.json) return without_controls(model::json_lines({.events = {event}}));
    return fmt::format("{:>10}  {}  {}\n", event.index.value, exact_time_text(event.time),
                       types_.text(event, shown_bytes_max));
  }

  const ArchiveReader& reader_;
  const ChangeArguments& args_;
  const Index from_;
  const Index to_;
  Index searched_;  ///< the last entry that each_event() has read
  EventTypes types_;
  std::vector<std::string> gaps_;
  bool has_seen_events_ = false;
};

/// Adds a line for each operation of an effect that is not an event, such as starting a timer. Returns the tables and
/// topics of the operations that are events.
model::Interest add_effect_lines(Lines& lines, std::string_view ops, std::size_t bytes_max) {
  using Kind = state::EffectOp::Kind;
  model::Interest used;
  for (state::EffectOp op; state::take_op(ops, op);) {
    const auto key = [&] { return in_quotes(op.key, bytes_max); };
    switch (op.kind) {
      case Kind::request: lines.add("request id", "{}", key()); break;
      case Kind::end_timer:
        lines.add(op.value.starts_with(static_cast<char>(state::TimerEnd::forgotten)) ? "failed timer" : "timer", "{}",
                  key());
        break;
      case Kind::schedule:
        lines.add("starts", "the timer {} of the command {}", key(), in_quotes(Decoder(op.value).bytes()));
        break;
      case Kind::cancel: lines.add("cancels", "the timer {}", key()); break;
      case Kind::schema: lines.add("schema", "it changes that of {}", key()); break;
      case Kind::configuration: lines.add("kind", "a change of the members"); break;
      case Kind::session: lines.add("kind", "a member has started"); break;
      default: break;
    }
    std::vector<std::string>& names = op.kind == Kind::notify ? used.topics : used.tables;
    if (op.kind <= Kind::notify && (names.empty() || names.back() != op.table)) names.emplace_back(op.table);
  }
  return used;
}

void print_archive_range(const ArchiveReader& reader) {
  print(stderr, reader.last()
                    ? fmt::format("The archive has the entries {} to {}.\n", reader.first().value, reader.last().value)
                    : "The archive has no entries yet.\n");
}

}  // namespace

int log_archive(const std::string& archive, const ChangeArguments& args, std::optional<std::uint64_t> from,
                std::optional<std::uint64_t> last) {
  if (args.table.empty() && (args.key || args.old_rows)) return refuse({Errc::invalid_argument, "--table is empty"});
  const auto reader = ArchiveReader::open(archive, args.cluster, args.branch);
  if (!reader) return refuse(reader.error());
  ChangeSearch search(*reader, args, Index{from.value_or(1)});
  const auto done = args.old_rows                   ? search.print_old_rows(archive)
                    : !last && (from || args.since) ? search.print_all()
                                                    : search.print_last(last.value_or(100));
  if (!done) return refuse(done.error());
  for (const std::string& gap : search.gaps()) refuse({Errc::damaged, gap});
  if (!args.table.empty() && !search.has_seen_events())
    print(stderr, fmt::format("None of the searched entries changes a table named {}.\n", in_quotes(args.table)));
  print_archive_range(*reader);
  if (args.since && reader->first() > Index{1} && reader->first_since(*args.since) == reader->first())
    print(stderr, "warning: the archive may begin later than --since, and lacks the changes before its first entry\n");
  return search.gaps().empty() ? Exit::done : Exit::refused;
}

int explain_archived(const std::string& archive, const ClusterId& cluster, Index entry, std::size_t bytes_max) {
  const auto reader = ArchiveReader::open(archive, cluster);
  if (!reader) return refuse(reader.error());
  const auto found = reader->find(entry);
  if (!found) {
    refuse(found.error());
    print_archive_range(*reader);
    return Exit::refused;
  }
  state::EffectRecord record;
  found->volume.each([&](Index index, const state::EffectRecord& one, std::string_view) {
    record = one;
    return index < entry;
  });
  Lines lines;
  lines.add("entry", "{} (term {})", entry.value, record.term.value);
  lines.add("time", "{}", exact_time_text(LogTime(std::chrono::microseconds(record.time))));
  if (record.code != 0) lines.add("error", "{}", category().message(record.code));
  const model::EventPage page = events_in(found->volume, add_effect_lines(lines, record.ops, bytes_max), entry, entry);
  if (page.events.empty()) lines.add("writes", "none");
  EventTypes types;
  for (const model::DurableEvent& event : page.events)
    lines.add(event.number == 0 ? "writes" : "", "{}", types.text(event, bytes_max));
  print(stdout, lines.take());
  return Exit::done;
}

}  // namespace flotilla::cli
