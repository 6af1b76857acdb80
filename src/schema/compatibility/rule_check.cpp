#include "schema/compatibility/rule_check.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/random.hpp"
#include "commands/declarations.hpp"
#include "flotilla/detail/open_table.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/rule_keys.hpp"
#include "schema/declared/schema_access.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

/// The scrubber counts each row as this many bytes more than it has, because a lookup may read a page.
constexpr std::uint64_t rule_lookup_bytes = 1024;

/// Multiplies each sum by an odd factor that depends on the group, and adds the products modulo 2^64.
std::uint64_t linear_hash(std::string_view group, const GroupSums& sums) {
  Random factors(detail::hash_of_name(group));
  std::uint64_t hash = 0;
  for (const WideSum sum : sums) hash += (factors.next() | 1) * static_cast<std::uint64_t>(sum);
  return hash;
}

RuleCheck rule_check_in(const ReadTxn& txn, const TableRule& at, const detail::TableDeclaration& table) {
  return {at, *find_rule(table, at.rule.name),
          [other = txn.table(RuleCheck::other_table(at))](std::string_view key) { return other.contains(key); }};
}

}  // namespace

RuleCheck check_rule(const ReadTxn& txn, const TableRule& at, const detail::TableDeclaration& table) {
  RuleCheck check = rule_check_in(txn, at, table);
  if (at.rule.phase == StoredRule::Phase::spoiled) return check;
  for (const auto [key, row] : txn.table(at.name).all()) {
    if (!check.add_row(key, row)) return check;
  }
  if (at.rule.kind != RuleKind::total) return check;
  for (const auto [group, value] : txn.table(RuleCheck::other_table(at)).all()) check.add_group(group, value);
  check.finish();
  return check;
}

std::string RuleCheck::other_table(const TableRule& at) {
  return at.rule.kind == RuleKind::reference ? at.rule.target : index_table(at.name, at.rule.name);
}

void RuleCheck::report(std::string_view what) {
  if (!problem_) problem_ = fmt::format("the total {}.{} {}", at_.name, at_.rule.name, what);
}

std::optional<std::vector<Bytes>> RuleCheck::read_rule_keys(std::string_view key, std::string_view row) {
  try {
    return rule_keys_of(declared_, key, row);
  } catch (const std::exception&) {
    unreadable_ =
        fmt::format("the rule {}.{} cannot be verified: {}", at_.name, at_.rule.name, detail::text_of_exception());
  } catch (...) {
    unreadable_ = fmt::format("the rule {}.{} cannot be verified: its function throws", at_.name, at_.rule.name);
  }
  return std::nullopt;
}

bool RuleCheck::add_row(std::string_view key, std::string_view row) {
  if (problem_ || !at_.table.covers(at_.rule, key)) return !problem_;
  return add_rule_keys(key, read_rule_keys(key, row).value_or(std::vector<Bytes>()));
}

bool RuleCheck::add_rule_keys(std::string_view key, std::span<const Bytes> rule_keys) {
  if (problem_ || !at_.table.covers(at_.rule, key)) return !problem_;
  if (const auto error = at_.first_violation(key, rule_keys, has_)) {
    const std::string_view message = error->what();
    problem_ = message.substr(message.find("the row "));  // without the fields of the typed error
  }
  if (at_.rule.kind != RuleKind::total) return !problem_;
  for (const Bytes& rule_key : rule_keys) {
    const std::string_view group = group_of(at_.rule, rule_key);
    if (!has_(group))
      report("lacks the group that this program computes for the row " + key_text(at_.table.key_type, key));
    row_sums_.assign(1 + at_.rule.sums, 0);
    add_to_sums(row_sums_, rule_key, 1);
    balance_ += linear_hash(group, row_sums_);
  }
  return !problem_;
}

bool RuleCheck::add_group(std::string_view group, std::string_view value) {
  GroupSums sums(1 + at_.rule.sums);
  if (!decode_sums(value, sums) || sums[0] <= 0) report("has a malformed group");
  balance_ -= linear_hash(group, sums);
  return !problem_;
}

void RuleCheck::finish() {
  if (balance_ != 0 && !unreadable_) report("has other counts or sums than this program computes from the rows");
}

std::optional<std::string> verify_rules(const ReadTxn& txn, const StoredSchema& schema,
                                        const detail::Declarations& program) {
  for (const auto& [name, known] : schema.tables()) {
    for (const StoredRule& rule : known->stored.rules()) {
      const detail::TableDeclaration& table = *find_table(program, name);
      if (find_rule(table, rule.name) == nullptr) continue;  // the table is dropped by its name
      const RuleCheck check = check_rule(txn, {name, known->stored, rule}, table);
      if (check.problem() || check.unreadable()) return check.problem() ? check.problem() : check.unreadable();
    }
  }
  return std::nullopt;
}

RuleScrubber::RuleScrubber(const detail::Declarations& program) : program_(program) {
  for (const auto& [name, table] : program.tables) {
    for (const auto& rule : table->rules) left_.emplace(name, rule.name);
  }
}

/// Reads about this many bytes of the rows, and then of the groups of a total. Returns whether the rule is done.
bool RuleScrubber::continue_check(const TableRule& at, std::uint64_t bytes) {
  for (const std::uint64_t end = bytes_ + bytes;; is_at_groups_ = true, from_.clear()) {
    const Table table = txn_->table(is_at_groups_ ? RuleCheck::other_table(at) : std::string(at.name));
    for (const auto [key, value] : table.range(from_)) {
      if (bytes_ > end) return from_ = key, false;
      bytes_ += key.size() + value.size() + rule_lookup_bytes;
      if (!(is_at_groups_ ? check_->add_group(key, value) : check_->add_row(key, value))) return true;
    }
    if (is_at_groups_ || at.rule.kind != RuleKind::total) return check_->finish(), true;
  }
}

RuleScrubber::Step RuleScrubber::step(ReadTxn txn, std::uint64_t bytes) {
  if (left_.empty()) return {.is_last = true};
  if (!txn_) txn_ = std::move(txn);
  const auto& [name, rule_name] = *left_.begin();
  const KnownTable* const known = stored_schema_of(*txn_) == nullptr ? nullptr : stored_schema_of(*txn_)->find(name);
  const StoredRule* const rule = known == nullptr ? nullptr : known->stored.rule(rule_name);
  bool is_done = true;
  std::optional<std::string> problem;
  if (rule != nullptr && rule->phase == StoredRule::Phase::ready) {
    const TableRule at{name, known->stored, *rule};
    if (!check_) check_.emplace(rule_check_in(*txn_, at, *find_table(program_, name)));
    is_done = continue_check(at, bytes);
    if (!is_done && rule->kind == RuleKind::total) return {};
    if (is_done && !txn_->error()) {
      problem = check_->problem();
      if (problem || rule->kind != RuleKind::total) known->doubt_about(*rule) = problem.has_value();
    }
  }
  check_.reset();
  txn_.reset();
  if (is_done) {
    left_.erase(left_.begin());
    is_at_groups_ = false;
    from_.clear();
  }
  return {std::exchange(bytes_, 0), problem, left_.empty()};
}

}  // namespace flotilla::state
