#include "schema/declared/rule_keys.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

/// An amount in a rule key is a sign byte and 64 bits.
constexpr std::size_t amount_bytes = 9;

Bytes encode_sums(const GroupSums& sums, const GroupWitness& witness) {
  ValueWriter out;
  out.list(2 * sums.size() + 2);
  for (const WideSum sum : sums) {
    out.integer(static_cast<std::int64_t>(sum >> 64));
    out.integer(static_cast<std::int64_t>(sum));
  }
  out.text(witness.key);
  out.text(witness.amounts);
  return out.take();
}

}  // namespace

StoredRule stored_form(const detail::RuleDeclaration& rule) {
  return {.name = rule.name,
          .kind = rule.kind,
          .key_type = rule.key_type,
          .target = rule.target,
          .cascades = rule.cascades,
          .place = rule.place,
          .sums = static_cast<std::uint32_t>(rule.sums.size())};
}

std::vector<Bytes> rule_keys_of(const detail::RuleDeclaration& rule, std::string_view key, std::string_view row) {
  std::vector<Bytes> rule_keys;
  rule.add_rule_keys(key, row, rule_keys);
  std::ranges::sort(rule_keys);
  rule_keys.erase(std::unique(rule_keys.begin(), rule_keys.end()), rule_keys.end());
  return rule_keys;
}

model::Rejected TableRule::error(std::string_view key, std::string_view rule_key) const {
  const std::string row = key_text(table.key_type, key);
  if (rule.kind == RuleKind::check) return violated_error(name, rule.name, row);
  if (rule.kind == RuleKind::reference)
    return dangling_error(name, rule.name, row, rule.target,
                          rule_key.empty() ? R"("\x00")" : key_text(rule.key_type, rule_key));
  return {Errc::invalid_argument,
          fmt::format("the row {} of {} has a group of {} bytes in the total {}, but at most {} are allowed", row, name,
                      group_of(rule, rule_key).size(), rule.name, key_bytes_max)};
}

bool TableRule::allows(std::string_view rule_key) const {
  return rule.kind == RuleKind::total ? group_of(rule, rule_key).size() <= key_bytes_max : rule.kind != RuleKind::check;
}

std::optional<model::Rejected> TableRule::first_violation(
    std::string_view key, std::span<const Bytes> rule_keys,
    const std::function<bool(std::string_view)>& has_target) const {
  for (const Bytes& rule_key : rule_keys) {
    if (!allows(rule_key) || (rule.kind == RuleKind::reference && !has_target(rule_key))) return error(key, rule_key);
  }
  return std::nullopt;
}

std::string_view group_of(const StoredRule& total, std::string_view rule_key) {
  return rule_key.substr(0, rule_key.size() - total.sums * amount_bytes);
}

void add_to_sums(GroupSums& sums, std::string_view rule_key, int sign) {
  KeyReader in(rule_key.substr(rule_key.size() - (sums.size() - 1) * amount_bytes));
  sums[0] += sign;
  std::uint64_t is_negative = 0, bits = 0;
  for (std::size_t at = 1; in.number(is_negative, 1) && in.number(bits, 8); ++at)
    sums[at] += sign * (WideSum{bits} - (WideSum{is_negative} << 64));
}

bool decode_sums(std::string_view value, GroupSums& sums, GroupWitness* witness) {
  ValueReader in(value);
  if (std::size_t size = 0; !in.list(size) || size != 2 * sums.size() + 2) return false;
  for (WideSum& sum : sums) {
    std::int64_t high = 0, low = 0;
    if (!in.integer(high) || !in.integer(low)) return false;
    sum = WideSum{high} << 64 | static_cast<std::uint64_t>(low);
  }
  return witness == nullptr || (in.text(witness->key) && in.text(witness->amounts));
}

bool change_total(WriteTable groups, const StoredRule& total, std::string_view key, std::span<const Bytes> before,
                  std::span<const Bytes> after) {
  // Walks through both lists in the order of their groups, so that each group is written at most once.
  while (!before.empty() || !after.empty()) {
    const bool begins_before = after.empty() || (!before.empty() && before[0] < after[0]);
    const std::string_view group = group_of(total, (begins_before ? before : after)[0]);
    const auto take = [&](std::span<const Bytes>& rule_keys) {
      if (rule_keys.empty() || group_of(total, rule_keys[0]) != group) return std::string_view();
      return std::string_view(std::exchange(rule_keys, rule_keys.subspan(1))[0]);
    };
    const std::string_view old = take(before), added = take(after);
    if (old == added) continue;
    GroupSums sums(1 + total.sums);
    GroupWitness witness;
    if (const auto value = groups.get(group); value && !decode_sums(*value, sums, &witness)) return false;
    if (witness.key == key) witness = {};
    if (added.find_first_not_of('\0', group.size()) != std::string_view::npos)
      witness = {key, added.substr(group.size())};
    if (!old.empty()) add_to_sums(sums, old, -1);
    // Without rows, all sums must be 0. Anything else means that the row had added other amounts, or none.
    if (sums[0] <= 0 && std::ranges::any_of(sums, [](WideSum sum) { return sum != 0; })) return false;
    if (!added.empty()) add_to_sums(sums, added, 1);
    sums[0] == 0 ? void(groups.remove(group)) : void(groups.put(group, encode_sums(sums, witness)));
  }
  return true;
}

}  // namespace flotilla::state
