#include <algorithm>
#include <cmath>
#include <stdexcept>
#include <string>

#include <fmt/format.h>

#include "flotilla/detail/running_entry.hpp"
#include "redis/types/sorted_set.hpp"

namespace flotilla::redis {
namespace {

std::string place_name(double score, std::string_view text) {
  return '\1' + sortable(score) + std::string(text);
}

/// Throws if only a hash would decide the order of the new member and another one. It throws no Refusal, because what the
/// command has written so far must be undone.
void check_order(const SortedSet& set, std::string_view member, double score) {
  if (member.size() <= prefix_bytes || !detail::refuses_unordered_elements()) return;
  const std::string_view prefix = member.substr(0, prefix_bytes);
  const SortedSet::Place other = set.seek(score, std::string(prefix) + '\0');
  if (!other.valid() || other.score() != score || !other.member().starts_with(prefix)) return;
  if (std::max(member.size(), other.member().size()) <= short_text_max) return;
  throw std::length_error(
      fmt::format("two elements of a sorted set with the same score cannot be ordered if they share "
                  "their first {} bytes, and one has more than {}",
                  prefix_bytes, short_text_max));
}

}  // namespace

SortedSet SortedSet::replace(Call& call, std::string_view key) {
  return SortedSet(Elements::replace(call.space, key, Type::sorted_set));
}

std::optional<double> SortedSet::score(std::string_view member) const {
  const std::string name = hashed_name(member);
  const auto stored = elements_.get(std::string(by_name) + name);
  return stored ? std::optional(score_of(value_of_hashed(name, *stored))) : std::nullopt;
}

void SortedSet::put(std::string_view member, double score) {
  const auto before = this->score(member);
  if (before == score) return;
  check_order(*this, member, score);
  if (before) elements_.remove(place_name(*before, sorted_name(member)));
  elements_.put(std::string(by_name) + hashed_name(member), with_text(member, sortable(score)));
  elements_.put(place_name(score, sorted_name(member)), with_text(member, {}));
}

bool SortedSet::remove(std::string_view member) {
  const auto before = score(member);
  if (!before) return false;
  elements_.remove(place_name(*before, sorted_name(member)));
  return elements_.remove(std::string(by_name) + hashed_name(member));
}

SortedSet::Place SortedSet::at(std::uint64_t rank) const {
  if (rank < size() / 2) {
    Place place(elements_.seek("\1"));
    for (; rank > 0; --rank) place.next();
    return place;
  }
  Place place = after_all();
  for (std::uint64_t i = size() - 1; i > rank; --i) place.previous();
  return place;
}

SortedSet::Place SortedSet::seek(double score, std::string_view text) const {
  return Place(elements_.seek(place_name(score, text)));
}

SortedSet::Place SortedSet::before(double score, std::string_view text) const {
  return Place(elements_.before(place_name(score, text)));
}

namespace sorted_sets {
namespace {

struct AddOptions {
  bool only_new = false, only_old = false, only_greater = false, only_less = false, counts_changes = false;
  bool increments = false;
};

/// Returns the new score; nullopt if the options forbid the change.
std::optional<double> add_one(SortedSet& set, std::string_view member, double score, const AddOptions& options,
                              std::int64_t& added, std::int64_t& changed) {
  const auto before = set.score(member);
  if (before ? options.only_new : options.only_old) return std::nullopt;
  if (options.increments && before) score += *before;
  if (std::isnan(score)) refuse("ERR resulting score is not a number (NaN)");
  if (before && ((options.only_greater && score <= *before) || (options.only_less && score >= *before)))
    return std::nullopt;
  if (!before) {
    ++added;
  } else if (score != *before) {
    ++changed;
  }
  set.put(member, score);
  return score;
}

void add(Call& call) {
  AddOptions options;
  std::size_t first = 1;
  for (; first < call.args.size(); ++first) {
    if (call.at(first, "NX")) {
      options.only_new = true;
    } else if (call.at(first, "XX")) {
      options.only_old = true;
    } else if (call.at(first, "GT")) {
      options.only_greater = true;
    } else if (call.at(first, "LT")) {
      options.only_less = true;
    } else if (call.at(first, "CH")) {
      options.counts_changes = true;
    } else if (call.at(first, "INCR")) {
      options.increments = true;
    } else {
      break;
    }
  }
  const std::size_t words = call.args.size() - first;
  if (words == 0 || words % 2 != 0) refuse(syntax_error);
  if (options.only_new && options.only_old) refuse("ERR XX and NX options at the same time are not compatible");
  if ((options.only_greater && options.only_less) || (options.only_new && (options.only_greater || options.only_less)))
    refuse("ERR GT, LT, and/or NX options at the same time are not compatible");
  if (options.increments && words > 2) refuse("ERR INCR option supports a single increment-element pair");
  std::vector<double> scores;
  for (std::size_t i = first; i < call.args.size(); i += 2) {
    const auto score = number_of(call.args[i]);
    if (!score) refuse(not_a_number);
    scores.push_back(*score);
  }
  SortedSet set(call, call.key());
  std::int64_t added = 0;
  std::int64_t changed = 0;
  std::optional<double> last;
  for (std::size_t i = 0; i < scores.size(); ++i) {
    last = add_one(set, call.args[first + 2 * i + 1], scores[i], options, added, changed);
  }
  set.save(options.increments ? "zincr" : "zadd");
  if (!options.increments) return call.out.integer(added + (options.counts_changes ? changed : 0));
  last ? call.out.number(*last) : call.out.null();
}

void increment(Call& call) {
  const auto change = number_of(call.args[1]);
  if (!change) refuse(not_a_number);
  SortedSet set(call, call.key());
  std::int64_t ignored = 0;
  const auto score = add_one(set, call.args[2], *change, AddOptions{.increments = true}, ignored, ignored);
  set.save("zincr");
  call.out.number(*score);
}

void remove(Call& call) {
  SortedSet set(call, call.key());
  std::int64_t removed = 0;
  for (std::size_t i = 1; i < call.args.size(); ++i) removed += set.remove(call.args[i]) ? 1 : 0;
  set.save("zrem");
  call.out.integer(removed);
}

void scores(Call& call, bool many) {
  const SortedSet set(call, call.key());
  if (many) call.out.array(call.args.size() - 1);
  for (std::size_t i = 1; i < call.args.size(); ++i) {
    const auto score = set.score(call.args[i]);
    score ? call.out.number(*score) : call.out.null();
  }
}

void rank(Call& call, bool reverse) {
  const SortedSet set(call, call.key());
  const auto score = set.score(call.args[1]);
  if (!score) return call.out.null();
  // Walks in both directions, until it reaches the nearer end.
  auto down = set.before(*score, sorted_name(call.args[1]));
  auto up = set.seek(*score, sorted_name(call.args[1]));
  std::int64_t steps = 0;
  for (up.next(); down.valid() && up.valid(); down.previous(), up.next()) ++steps;
  call.out.integer(down.valid() == reverse ? steps : static_cast<std::int64_t>(set.size()) - 1 - steps);
}

// --- Taking the first or the last members

enum class From { lowest, highest };

std::string_view event_of(From from) {
  return from == From::lowest ? "zpopmin" : "zpopmax";
}

std::pair<std::string, double> take(SortedSet& set, From from) {
  std::pair<std::string, double> taken;
  {
    const auto place = from == From::lowest ? set.at(0) : set.after_all();
    taken = {std::string(place.member()), place.score()};
  }
  set.remove(taken.first);
  return taken;
}

void pop(Call& call, From from) {
  if (call.args.size() > 2) refuse(syntax_error);
  const bool many = call.args.size() == 2;
  constexpr std::string_view wrong = "ERR value is out of range, must be positive";
  const std::int64_t count = many ? call.integer(1, wrong) : 1;
  if (count < 0) refuse(wrong);
  SortedSet set(call, call.key());
  const std::uint64_t taken = std::min(set.size(), static_cast<std::uint64_t>(count));
  many ? call.out.pairs(taken) : call.out.array(taken * 2);
  for (std::uint64_t i = 0; i < taken; ++i) {
    const auto [member, score] = take(set, from);
    if (many) call.out.pair();
    call.out.bulk(member);
    call.out.number(score);
  }
  set.save(event_of(from));
}

void wait_and_pop(Call& call, From from) {
  for (std::size_t i = 0; i + 1 < call.args.size(); ++i) {
    SortedSet set(call, call.args[i]);
    if (set.empty()) continue;
    const auto [member, score] = take(set, from);
    call.out.array(3);
    call.out.bulk(call.args[i]);
    call.out.bulk(member);
    call.out.number(score);
    return set.save(event_of(from));
  }
  call.out.null_array();
}

/// `numkeys key... MIN|MAX [COUNT n]` from `position` on.
void pop_many(Call& call, std::size_t position) {
  const auto [keys, after] = counted_keys(call, position);
  if (!call.at(after, "MIN") && !call.at(after, "MAX")) refuse(syntax_error);
  const From from = call.at(after, "MIN") ? From::lowest : From::highest;
  const std::uint64_t count = count_option(call, after + 1);
  for (std::size_t i = position + 1; i <= position + keys; ++i) {
    SortedSet set(call, call.args[i]);
    if (set.empty()) continue;
    const std::uint64_t taken = std::min(count, set.size());
    call.out.array(2);
    call.out.bulk(call.args[i]);
    call.out.array(taken);
    for (std::uint64_t n = 0; n < taken; ++n) {
      const auto [member, score] = take(set, from);
      call.out.array(2);
      call.out.bulk(member);
      call.out.number(score);
    }
    return set.save(event_of(from));
  }
  call.out.null_array();
}

void random_members(Call& call) {
  if (call.args.size() > 3 || (call.args.size() == 3 && !call.at(2, "WITHSCORES"))) refuse(syntax_error);
  const bool with_scores = call.args.size() == 3;
  const std::int64_t count = call.args.size() > 1 ? random_count(call, 1, with_scores) : 1;
  const SortedSet set(call, call.key());
  const auto member = [](const Elements::Walk& at) { return text_of_hashed(at.name().substr(1), at.value()); };
  if (call.args.size() == 1) {
    if (set.empty()) return call.out.null();
    return call.out.bulk(member(random_element(call.space, set.elements(), SortedSet::by_name, set.size())));
  }
  random_elements(call, set.elements(), SortedSet::by_name, set.size(), count, with_scores,
                  [&](const Elements::Walk& at) {
                    if (with_scores) call.out.pair();
                    call.out.bulk(member(at));
                    if (with_scores) call.out.number(score_of(value_of_hashed(at.name().substr(1), at.value())));
                  });
}

}  // namespace
}  // namespace sorted_sets

void add_sorted_sets(CommandTable& table) {
  using namespace sorted_sets;
  using enum Command::Kind;
  table.add({
      {"zadd", -4, writes, Traits("write sortedset fast", key::updates), add},
      {"zincrby", 4, writes, Traits("write sortedset fast", key::exchanges), increment},
      {"zrem", -3, writes, Traits("write sortedset fast", key::deletes), remove, Command::only_removes},
      {"zcard", 2, peeks, Traits("read sortedset fast", key::looks),
       [](Call& call) { call.out.integer(static_cast<std::int64_t>(SortedSet(call, call.key()).size())); }},
      {"zscore", 3, peeks, Traits("read sortedset fast", key::gets), [](Call& call) { scores(call, false); }},
      {"zmscore", -3, peeks, Traits("read sortedset fast", key::gets), [](Call& call) { scores(call, true); }},
      {"zrank", 3, reads, Traits("read sortedset fast", key::gets), [](Call& call) { rank(call, false); }},
      {"zrevrank", 3, reads, Traits("read sortedset fast", key::gets), [](Call& call) { rank(call, true); }},
      {"zpopmin", -2, writes, Traits("write sortedset fast", key::takes), [](Call& call) { pop(call, From::lowest); },
       Command::only_removes},
      {"zpopmax", -2, writes, Traits("write sortedset fast", key::takes), [](Call& call) { pop(call, From::highest); },
       Command::only_removes},
      {"zmpop", -4, writes, Traits("write sortedset", key::takes.counted_at(1)), [](Call& call) { pop_many(call, 0); },
       Command::only_removes},
      {"bzpopmin", -3, blocks, Traits("write sortedset fast blocking", key::takes.between(1, -2)),
       [](Call& call) { wait_and_pop(call, From::lowest); }, Command::only_removes},
      {"bzpopmax", -3, blocks, Traits("write sortedset fast blocking", key::takes.between(1, -2)),
       [](Call& call) { wait_and_pop(call, From::highest); }, Command::only_removes},
      {"bzmpop", -5, blocks, Traits("write sortedset blocking", key::takes.counted_at(2)),
       [](Call& call) { pop_many(call, 1); }, Command::only_removes},
      {"zrandmember", -2, reads, Traits("read sortedset", key::gets), random_members},
      {"zscan", -3, reads, Traits("read sortedset", key::gets),
       [](Call& call) { scan_elements(call, SortedSet(call, call.key()).elements(), SortedSet::by_name, true); }},
  });
}

}  // namespace flotilla::redis
