#include "cli/common/reference_order.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <system_error>
#include <tuple>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "commands/declarations.hpp"
#include "encoding/typed_json.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::cli {
namespace {

constexpr std::uint64_t deferred_chunk_bytes = 1U << 20;

std::string deferred_rows_directory() {
  const char* const directory = std::getenv("TMPDIR");
  return directory != nullptr && *directory != '\0' ? directory : "/tmp";
}

tl::unexpected<Error> deferred_rows_failure() {
  const std::string why = std::generic_category().message(errno);
  return fail(Errc::io_error,
              fmt::format("rows with references wait in a temporary file in {}, which has failed: {}. Set "
                          "TMPDIR to a directory with room for them",
                          deferred_rows_directory(), why));
}

std::shared_ptr<std::FILE> open_deferred_rows_file() {
  std::string path = deferred_rows_directory() + "/flotilla-export-XXXXXX";
  const int descriptor = ::mkstemp(path.data());
  if (descriptor < 0) return nullptr;
  ::unlink(path.c_str());
  std::FILE* const file = ::fdopen(descriptor, "w+");
  if (file == nullptr) return ::close(descriptor), nullptr;
  return {file, [](std::FILE* open) { std::fclose(open); }};
}

}  // namespace

ReferenceOrder::ReferenceOrder(const std::vector<model::RecordedTable>& tables, std::string_view only) {
  for (const model::RecordedTable& table : tables) {
    const auto matters = [&](const auto& reference) {
      return only.empty() || (table.name() == only && reference.target == only);
    };
    if (std::ranges::any_of(table.references(), matters)) deferred_.emplace(table.name(), DeferredTable{&table});
  }
  for (auto& [name, from] : deferred_) {
    std::vector<const DeferredTable*> visited{&from};
    for (std::size_t at = 0; at < visited.size(); ++at) {
      for (const auto& reference : visited[at]->table->references()) {
        const auto to = deferred_.find(reference.target);
        if (to != deferred_.end() && from.reaches.insert(to->first).second) visited.push_back(&to->second);
      }
    }
  }
  for (auto& [name, from] : deferred_) {
    for (const auto& reference : from.table->references()) {
      const auto to = deferred_.find(reference.target);
      if (to == deferred_.end() || !to->second.reaches.contains(name)) continue;
      if (reference.has_index || reference.is_in_key) {
        links_.emplace(index_table(name, reference.name), Link{&from, &to->second, reference.is_in_key});
      } else {
        unordered_.insert(index_table(name, reference.name));
      }
    }
  }
}

std::vector<std::string> ReferenceOrder::indexes() const {
  std::vector<std::string> names;
  for (const auto& [name, link] : links_) {
    if (!link.is_in_key) names.push_back(name);
  }
  return names;
}

ReferenceOrder::Lines& ReferenceOrder::DeferredTable::lines_of(std::string_view key) {
  if (!is_in_cycle()) return rows[{}];
  const auto value = table->key_type().value_of_key(key);
  const auto in_index = value ? encoding::key_of_value(table->key_type(), *value, false) : std::nullopt;
  return rows[in_index ? in_index->bytes : Bytes(key)];
}

Result<void> ReferenceOrder::add(std::string_view table, KeyValue pair, std::string& text, std::size_t line_start) {
  if (const auto link = links_.find(table); link != links_.end() && !link->second.is_in_key) {
    const std::string_view key = state::row_key_of_entry(false, pair.first, pair.second);
    Lines& target = link->second.to->rows[Bytes(pair.first.substr(0, pair.first.size() - key.size()))];
    link->second.from->lines_of(key).dependencies.push_back(&target);
  }
  const auto deferred = deferred_.find(table);
  if (deferred == deferred_.end()) return {};
  if (!file_) file_ = open_deferred_rows_file();
  const std::size_t bytes = text.size() - line_start;
  if (!file_ || std::fwrite(text.data() + line_start, 1, bytes, file_.get()) != bytes) return deferred_rows_failure();
  text.resize(line_start);
  Lines& lines = deferred->second.lines_of(pair.first);
  if (lines.bytes == 0) lines.offset = file_bytes_;
  lines.bytes += bytes;
  file_bytes_ += bytes;
  return {};
}

/// Computes the depth and the cycle of `first` and of the rows that it depends on, with Tarjan's algorithm for strongly
/// connected components. It consumes their dependencies, and is not recursive, because a chain of rows can be long.
void ReferenceOrder::find_depth(Lines& first) {
  if (first.visit != 0) return;
  std::vector<Lines*> open;  // the visited rows whose cycle may have further ones
  for (std::vector<Lines*> path{&first}; !path.empty();) {
    Lines& row = *path.back();
    if (row.visit == 0) {
      row.visit = row.earliest = ++visits_;
      open.push_back(&row);
    }
    if (!row.dependencies.empty()) {
      Lines* const target = row.dependencies.back();
      if (target->visit == 0) {
        path.push_back(target);
        continue;
      }
      if (target->cycle == nullptr) row.earliest = std::min(row.earliest, target->earliest);
      row.depth = std::max(row.depth, target->cycle == nullptr ? target->depth : target->depth + 1);
      row.dependencies.pop_back();
      continue;
    }
    path.pop_back();
    for (; row.earliest == row.visit && row.cycle == nullptr; open.pop_back()) {
      open.back()->cycle = &row;
      open.back()->depth = row.depth;
    }
  }
}

std::vector<const ReferenceOrder::Lines*> ReferenceOrder::in_order() {
  for (const auto& [name, link] : links_) {
    if (!link.is_in_key) continue;
    for (auto& [key, row] : link.from->rows) {
      auto target = link.to->rows.upper_bound(key);
      if (target != link.to->rows.begin() && key.starts_with((--target)->first))
        row.dependencies.push_back(&target->second);
    }
  }
  std::vector<std::tuple<std::size_t, std::size_t, std::uint64_t, std::uint64_t, const Lines*>> sort_keys;
  for (auto& [name, deferred] : deferred_) {
    // The rank counts a table and all that it reaches. So it is higher than the rank of each target outside the table's
    // cycle, and equal within a cycle.
    const std::size_t rank = deferred.reaches.size() + (deferred.is_in_cycle() ? 0 : 1);
    for (auto& [key, row] : deferred.rows) {
      find_depth(row);
      sort_keys.emplace_back(rank, row.depth, row.cycle->offset, row.offset, &row);
    }
  }
  std::ranges::sort(sort_keys);
  std::vector<const Lines*> ordered;
  for (const auto& sort_key : sort_keys) ordered.push_back(std::get<const Lines*>(sort_key));
  return ordered;
}

Result<void> ReferenceOrder::finish(std::string& text, const std::function<Result<void>()>& flush) {
  if (!file_) return {};
  if (std::fflush(file_.get()) != 0) return deferred_rows_failure();
  for (const Lines* const lines : in_order()) {
    for (std::uint64_t done = 0; done < lines->bytes; done += deferred_chunk_bytes) {
      const std::size_t bytes = std::min(lines->bytes - done, deferred_chunk_bytes), start = text.size();
      text.resize(start + bytes);
      const ssize_t read =
          ::pread(::fileno(file_.get()), text.data() + start, bytes, static_cast<off_t>(lines->offset + done));
      if (std::cmp_not_equal(read, bytes)) return deferred_rows_failure();
      if (text.size() < deferred_chunk_bytes) continue;
      // Only whole lines are flushed, because the output for a terminal would escape the bytes of a split character.
      std::string unfinished = text.substr(text.rfind('\n') + 1);
      text.resize(text.size() - unfinished.size());
      if (auto flushed = flush(); !flushed) return flushed;
      text = std::move(unfinished);
    }
  }
  return flush();
}

std::string ReferenceOrder::warning() const {
  if (unordered_.empty()) return {};
  return fmt::format(
      "The rows could not be ordered by {}, for lack of an index. An import may have to store them all in one "
      "command.\n",
      fmt::join(unordered_, " and "));
}

}  // namespace flotilla::cli
