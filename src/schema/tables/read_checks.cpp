#include "schema/tables/read_checks.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>
#include <openssl/sha.h>

#include "base/printable.hpp"
#include "flotilla/model/errors.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

// OpenSSL's newer functions depend on the host's configuration, and so could fail on some members. These only compute.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
class PairDigest {
 public:
  static constexpr std::size_t bytes = 16;

  PairDigest() { SHA256_Init(&state_); }
  void add(std::string_view key, std::string_view value) {
    const std::array sizes{static_cast<std::uint32_t>(key.size()), static_cast<std::uint32_t>(value.size())};
    SHA256_Update(&state_, sizes.data(), sizeof sizes);
    SHA256_Update(&state_, key.data(), key.size());
    SHA256_Update(&state_, value.data(), value.size());
  }
  Bytes finish() {
    std::array<unsigned char, SHA256_DIGEST_LENGTH> whole{};
    SHA256_Final(whole.data(), &state_);
    return {whole.begin(), whole.begin() + bytes};
  }

 private:
  SHA256_CTX state_{};
};
#pragma GCC diagnostic pop

bool is_one_key(const detail::ReadCheck& check) {
  return check.high && check.high->empty();
}

std::pair<std::uint64_t, Bytes> weight_and_digest(const detail::ReadCheck& keys, const Table& table,
                                                  std::uint64_t weight_max) {
  PairDigest digest;
  std::uint64_t weight = 0;
  const auto add = [&](std::string_view key, std::string_view value) {
    weight += pair_weight + key.size() + value.size();
    if (weight <= weight_max) digest.add(key, value);
    return weight <= weight_max;
  };
  if (!is_one_key(keys)) {
    for (const auto [key, value] : table.range(keys.low, keys.high)) {
      if (!add(key, value)) break;
    }
  } else if (const auto value = table.get(keys.low)) {
    add(keys.low, *value);
  }
  return {weight, digest.finish()};
}

/// A bound may have only the first parts of a key, and in an index it ends with the key of a row.
std::string bound_text(std::string_view key_type, std::string_view bound) {
  for (std::size_t size = bound.size(); size > 0; --size) {
    const std::string_view start = bound.substr(0, size);
    if (std::string text = key_text(key_type, start); text != in_quotes(start)) return text;
  }
  return in_quotes(bound);
}

Error conflict(const std::string& what, Index index) {
  const Bytes fields = encode_value(detail::Conflict{what, index.value});
  static_cast<void>(&detail::is_error_type_registered<detail::Conflict>);
  return detail::typed_error(detail::Conflict::error_name, fields, what + " has changed since the transaction read it");
}

}  // namespace

const KnownTable* owning_table(const StoredSchema* schema, std::string_view table) {
  const std::string* const owner = schema == nullptr ? nullptr : schema->owner_of(table);
  return owner == nullptr ? nullptr : schema->find(*owner);
}

std::uint64_t schema_hash(const StoredSchema* schema, std::string_view table) {
  const KnownTable* const owner = owning_table(schema, table);
  return owner == nullptr ? 0 : owner->hash;
}

void measure(detail::ReadCheck& check, const Table& table, std::uint64_t weight_max) {
  std::tie(check.weight, check.digest) = weight_and_digest(check, table, weight_max);
}

std::string keys_text(const StoredSchema* schema, const detail::ReadCheck& check) {
  const std::string table = printable(check.table);
  std::string_view key_type;
  if (const KnownTable* const owner = owning_table(schema, check.table)) {
    key_type = owner->stored.key_type;
    if (owner == schema->find(check.table) && is_one_key(check))
      return fmt::format("the row {} of {}", key_text(key_type, check.low), table);
    for (std::size_t at = 0; at < owner->index_tables.size(); ++at) {
      if (owner->index_tables[at] == check.table) key_type = owner->stored.indexes[at].key_type;
    }
    for (std::size_t at = 0; at < owner->rule_tables.size(); ++at) {
      if (owner->rule_tables[at] == check.table) key_type = owner->stored.rules()[at].key_type;
    }
  }
  if (check.low.empty()) return (check.high ? "the beginning of " : "the whole of ") + table;
  if (is_one_key(check) && key_type.empty()) return table;
  return fmt::format("the {} {} of {}", is_one_key(check) ? "key" : "range from", bound_text(key_type, check.low),
                     table);
}

bool are_valid(std::span<const detail::ReadCheck> checks) {
  std::uint64_t left = checked_weight_max;
  return checks.size() <= checks_max && std::ranges::all_of(checks, [&left](const detail::ReadCheck& check) {
           if (check.weight > left) return false;
           left -= check.weight;
           return !check.table.empty() && check.table.size() <= table_name_bytes_max &&
                  check.low.size() <= 2 * key_bytes_max && check.digest.size() == PairDigest::bytes;
         });
}

Result<void> compare(model::Reader txn, const StoredSchema* schema, Index index,
                     std::span<const detail::ReadCheck> checks,
                     const std::function<Result<void>(std::string_view)>& may_read) {
  std::optional<Table> table;
  for (std::size_t at = 0; at < checks.size(); ++at) {
    const detail::ReadCheck& check = checks[at];
    // An index that was dropped stays empty, and so does the old name of a table. Their digests would hide new rows.
    if (check.schema != schema_hash(schema, check.table)) return fail(schema_conflict(check.table, index));
    if (at == 0 || check.table != checks[at - 1].table) {
      if (auto allowed = may_read(check.table); !allowed) return allowed;
      table = txn.table(check.table);
    }
    const auto [weight, digest] = weight_and_digest(check, *table, check.weight);
    if (weight != check.weight || digest != check.digest) return fail(conflict(keys_text(schema, check), index));
  }
  return {};
}

Error schema_conflict(std::string_view table, Index index) {
  return conflict("the schema of " + printable(table), index);
}

}  // namespace flotilla::state
