#include "state/txn/span_hash.hpp"

#include "state/values/digest.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

std::optional<std::uint64_t> hash_of_spans(detail::TxnState& txn, std::span<const KeySpan> spans) {
  // A command may depend on a large table without reading it, for example through its size.
  constexpr std::size_t bytes_max = std::size_t{1} << 20;
  constexpr std::size_t bytes_per_pair = 256;
  const Catalog& catalog = txn.catalog();
  WrittenHash hash;
  std::size_t bytes = 0;
  for (const KeySpan& span : spans) {
    const auto table = catalog.find(span.table);
    if (table == catalog.end()) continue;
    if (catalog.schema && catalog.schema->has_runs(span.table)) return std::nullopt;
    const std::uint64_t name = WrittenHash::table(span.table, table->second.kind);
    const auto add = [&](const KeyValue& pair) {
      if (pair.first < span.low) return true;
      if (!span.contains(pair.first)) return false;
      bytes += bytes_per_pair + pair.second.size();
      if (bytes <= bytes_max) hash.add(Write::Operation::put, name, {pair.first, pair.second});
      return bytes <= bytes_max;
    };
    const int code = txn.pairs().each(table->second.dbi, std::string_view(span.low).substr(0, key_bytes_max), add);
    if (code != 0 || bytes > bytes_max) return std::nullopt;
  }
  return hash.value();
}

}  // namespace flotilla::state
