// Unions, intersections and differences of sorted sets. Ordinary sets count as sorted sets in which all scores are 1.
#include <algorithm>
#include <cmath>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <xxhash.h>

#include "redis/types/sorted_set.hpp"

namespace flotilla::redis {
namespace unions {
namespace {

enum class Operation { any, all, difference };  // ZUNION, ZINTER, ZDIFF
enum class Aggregate { sum, lowest, highest };
/// A member with its hash, which is faster to compare. Sets are stored in this order, too.
using Hashed = std::pair<std::uint64_t, std::string_view>;
using Scores = std::map<Hashed, double>;

/// A set or a sorted set, with its weight.
class Input {
 public:
  Input(Call& call, std::string_view key, double weight) : weight_(weight) {
    if (const auto row = call.space.find(key); row && row->type == Type::set) {
      plain_.emplace(call.space, key, Type::set, row);
    } else {
      sorted_.emplace(call, key);
    }
  }
  std::uint64_t size() const { return plain_ ? plain_->size() : sorted_->size(); }
  std::optional<double> score(std::string_view member) const {
    if (plain_) return plain_->get(hashed_name(member)) ? std::optional(weigh(1)) : std::nullopt;
    const auto found = sorted_->score(member);
    return found ? std::optional(weigh(*found)) : std::nullopt;
  }
  void for_each(auto visit) const {
    if (plain_) {
      for (auto at = plain_->first(); at.valid(); at.next()) visit(text_of_hashed(at.name(), at.value()), weigh(1));
    } else if (!sorted_->empty()) {
      for (auto at = sorted_->at(0); at.valid(); at.next()) visit(at.member(), weigh(at.score()));
    }
  }

 private:
  double weigh(double score) const { return std::isnan(score * weight_) ? 0 : score * weight_; }

  std::optional<Elements> plain_;
  std::optional<SortedSet> sorted_;
  double weight_;
};

double aggregate(double left, double right, Aggregate how) {
  if (how == Aggregate::lowest) return std::min(left, right);
  if (how == Aggregate::highest) return std::max(left, right);
  const double sum = left + right;
  return std::isnan(sum) ? 0 : sum;  // of both infinities
}

struct Inputs {
  std::size_t first = 0;  ///< position of the first key
  std::size_t keys = 0;
  std::vector<double> weights;
  Aggregate how = Aggregate::sum;
  bool scores = false;
};

Inputs read_inputs(const Call& call, Operation operation, bool stores, std::string_view command) {
  const std::size_t position = stores ? 1 : 0;
  const std::int64_t count = call.integer(position);
  if (count < 1) refuse(fmt::format("ERR at least 1 input key is needed for '{}' command", command));
  Inputs inputs{.first = position + 1, .keys = static_cast<std::size_t>(count)};
  if (inputs.keys > call.args.size() - inputs.first) refuse(syntax_error);
  inputs.weights.assign(inputs.keys, 1);
  for (std::size_t i = inputs.first + inputs.keys; i < call.args.size(); ++i) {
    if (operation != Operation::difference && call.at(i, "WEIGHTS") && i + inputs.keys < call.args.size()) {
      for (double& weight : inputs.weights) {
        const auto value = number_of(call.args[++i]);
        if (!value) refuse("ERR weight value is not a float");
        weight = *value;
      }
    } else if (operation != Operation::difference && call.at(i, "AGGREGATE") && i + 1 < call.args.size()) {
      ++i;
      if (!call.at(i, "SUM") && !call.at(i, "MIN") && !call.at(i, "MAX")) refuse(syntax_error);
      inputs.how = call.at(i, "SUM") ? Aggregate::sum : call.at(i, "MIN") ? Aggregate::lowest : Aggregate::highest;
    } else if (!stores && call.at(i, "WITHSCORES")) {
      inputs.scores = true;
    } else {
      refuse(syntax_error);
    }
  }
  return inputs;
}

Scores combine(Call& call, const Inputs& inputs, Operation operation) {
  const auto open = [&](std::size_t i) { return Input(call, call.args[inputs.first + i], inputs.weights[i]); };
  // Like Redis, this begins with the smallest input. The order decides the last digit of a sum.
  std::vector<std::pair<std::uint64_t, std::size_t>> order;
  for (std::size_t i = 0; i < inputs.keys; ++i) order.emplace_back(open(i).size(), i);
  if (operation != Operation::difference) std::sort(order.begin(), order.end());
  Scores result;
  for (const auto& [size, i] : order) {
    const Input input = open(i);
    const Operation now = i == order.front().second ? Operation::any : operation;
    if (now != Operation::any && result.size() <= size) {  // always true for an intersection
      for (auto at = result.begin(); at != result.end();) {
        call.space.spend(at->first.second.size());  // for its hash
        const auto score = input.score(at->first.second);
        if (score) at->second = aggregate(at->second, *score, inputs.how);
        at = score.has_value() == (now == Operation::all) ? std::next(at) : result.erase(at);
      }
      continue;
    }
    input.for_each([&](std::string_view text, double score) {
      call.space.spend(128);  // for the search in the result
      const Hashed member(XXH3_64bits(text.data(), text.size()), text);
      if (now == Operation::difference) {
        result.erase(member);
      } else if (const auto [at, is_new] = result.try_emplace(member, score); !is_new) {
        at->second = aggregate(at->second, score, inputs.how);
      }
    });
  }
  return result;
}

void combined(Call& call, Operation operation, std::string_view command) {
  const Inputs inputs = read_inputs(call, operation, false, command);
  const Scores result = combine(call, inputs, operation);
  std::vector<std::pair<double, std::string_view>> sorted;
  for (const auto& [member, score] : result) sorted.emplace_back(score, member.second);
  std::sort(sorted.begin(), sorted.end());
  MemberList list(call.out, inputs.scores);
  for (const auto& [score, member] : sorted) list.add(member, score);
  list.end();
}

void store_combined(Call& call, Operation operation, std::string_view command) {
  const Inputs inputs = read_inputs(call, operation, true, command);
  const Scores result = combine(call, inputs, operation);
  SortedSet target = SortedSet::replace(call, call.key());
  for (const auto& [member, score] : result) target.put(member.second, score);
  target.save(command);
  call.out.integer(static_cast<std::int64_t>(result.size()));
}

void count_common(Call& call) {
  if (const auto wanted = integer_of(call.args[0]); wanted && *wanted < 1)
    refuse("ERR at least 1 input key is needed for 'zintercard' command");
  const auto [keys, end] = counted_keys(call, 0);
  const std::int64_t limit = limit_option(call, end);
  const Inputs inputs{.first = 1, .keys = keys, .weights = std::vector<double>(keys, 1)};
  const auto size = static_cast<std::int64_t>(combine(call, inputs, Operation::all).size());
  call.out.integer(limit == 0 ? size : std::min(size, limit));
}

}  // namespace
}  // namespace unions

void add_sorted_set_unions(CommandTable& table) {
  using namespace unions;
  using enum Command::Kind;
  using enum Operation;
  table.add({
      {"zunion", -3, reads, Traits("read sortedset", key::gets.counted_at(1)),
       [](Call& call) { combined(call, any, "zunion"); }},
      {"zinter", -3, reads, Traits("read sortedset", key::gets.counted_at(1)),
       [](Call& call) { combined(call, all, "zinter"); }},
      {"zdiff", -3, reads, Traits("read sortedset", key::gets.counted_at(1)),
       [](Call& call) { combined(call, difference, "zdiff"); }},
      {"zunionstore", -4, writes, Traits("write sortedset", key::replaces, key::gets.counted_at(2)),
       [](Call& call) { store_combined(call, any, "zunionstore"); }},
      {"zinterstore", -4, writes, Traits("write sortedset", key::replaces, key::gets.counted_at(2)),
       [](Call& call) { store_combined(call, all, "zinterstore"); }},
      {"zdiffstore", -4, writes, Traits("write sortedset", key::replaces, key::gets.counted_at(2)),
       [](Call& call) { store_combined(call, difference, "zdiffstore"); }},
      {"zintercard", -3, reads, Traits("read sortedset", key::gets.counted_at(1)), count_common},
  });
}

}  // namespace flotilla::redis
