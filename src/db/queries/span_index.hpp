// Finds the owners of the spans that contain a key. The time for that does not grow with the number of spans elsewhere.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>

#include "state/values/read_set.hpp"

namespace flotilla::db {

/// Files each span under the bytes with which all of its keys begin. A span must stay where it is until it is removed.
template <class Owner>
class SpanIndex {
 public:
  void add(const state::KeySpan& span, Owner& owner) {
    Table& table = tables_[span.table];
    const std::string_view prefix = prefix_of(span);
    table.spans.emplace(prefix, Entry{&span, &owner});
    ++table.prefix_sizes[prefix.size()];
  }
  void remove(const state::KeySpan& span) {
    const auto at = tables_.find(span.table);
    Table& table = at->second;
    const std::string_view prefix = prefix_of(span);
    const auto [first, last] = table.spans.equal_range(prefix);
    table.spans.erase(std::find_if(first, last, [&span](const auto& one) { return one.second.span == &span; }));
    if (--table.prefix_sizes[prefix.size()] == 0) table.prefix_sizes.erase(prefix.size());
    if (table.spans.empty()) tables_.erase(at);
  }

  /// These call `found` with the owner of each span that contains the key, or any key of the table.
  template <class F>
  void find(std::string_view table, std::string_view key, F found) const {
    const auto at = tables_.find(table);
    if (at == tables_.end()) return;
    for (const auto& [size, count] : at->second.prefix_sizes) {
      if (size > key.size()) return;
      for (auto [one, last] = at->second.spans.equal_range(key.substr(0, size)); one != last; ++one) {
        if (one->second.span->contains(key)) found(*one->second.owner);
      }
    }
  }
  template <class F>
  void find_all(std::string_view table, F found) const {
    const auto at = tables_.find(table);
    if (at == tables_.end()) return;
    for (const auto& [prefix, entry] : at->second.spans) found(*entry.owner);
  }

 private:
  struct Entry {
    const state::KeySpan* span;
    Owner* owner;
  };
  struct Table {
    std::unordered_multimap<std::string_view, Entry> spans;
    std::map<std::size_t, std::size_t> prefix_sizes;  ///< with the number of their spans
  };

  static std::string_view prefix_of(const state::KeySpan& span) {
    if (!span.high) return {};
    const std::string_view low = span.low;
    const std::string_view high = *span.high;
    const auto same =
        static_cast<std::size_t>(std::mismatch(low.begin(), low.end(), high.begin(), high.end()).first - low.begin());
    // All keys from "ab" up to "ac" begin with "ab".
    const bool is_next = same < low.size() && high.size() == same + 1 && high[same] == static_cast<char>(low[same] + 1);
    return low.substr(0, same + (is_next ? 1 : 0));
  }

  std::map<std::string, Table, std::less<>> tables_;
};

}  // namespace flotilla::db
