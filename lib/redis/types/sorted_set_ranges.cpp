// Commands for the members between two ranks, scores or texts.
#include <cmath>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "redis/types/sorted_set.hpp"

namespace flotilla::redis {

void MemberList::add(std::string_view member, double score) {
  ++size_;
  if (scores_) found_.pair();
  found_.bulk(member);
  if (scores_) found_.number(score);
}

void MemberList::end() {
  scores_ ? out_.pairs(size_) : out_.array(size_);
  out_.append(found_);
}

namespace {

Selection::Bound score_bound(std::string_view text) {
  Selection::Bound bound;
  bound.excluded = text.starts_with('(');
  std::string_view number = bound.excluded ? text.substr(1) : text;
  if (number.empty()) return bound;  // as Redis: nothing is 0, and spaces before a number are ignored
  while (number.starts_with(' ')) number.remove_prefix(1);
  const auto score = number_of(number);
  if (!score) refuse("ERR min or max is not a float");
  bound.score = *score;
  return bound;
}

Selection::Bound text_bound(std::string_view text) {
  Selection::Bound bound;
  if (text == "-" || text == "+") {
    bound.infinite = text == "-" ? -1 : 1;
  } else if (text.starts_with('(') || text.starts_with('[')) {
    bound.excluded = text[0] == '(';
    bound.text = text.substr(1);
  } else {
    refuse("ERR min or max not valid string range item");
  }
  return bound;
}

/// Whether a text is before (-1), within (0) or after (1) the bounds.
int compare(std::string_view text, const Selection& selection) {
  const Selection::Bound& low = selection.low;
  const Selection::Bound& high = selection.high;
  if (low.infinite > 0 || (low.infinite == 0 && (low.excluded ? text <= low.text : text < low.text))) return -1;
  if (high.infinite < 0 || (high.infinite == 0 && (high.excluded ? text >= high.text : text > high.text))) return 1;
  return 0;
}

int compare(double score, const Selection& selection) {
  const Selection::Bound& low = selection.low;
  const Selection::Bound& high = selection.high;
  if (low.excluded ? score <= low.score : score < low.score) return -1;
  return (high.excluded ? score >= high.score : score > high.score) ? 1 : 0;
}

int compare(const SortedSet::Place& place, const Selection& selection) {
  return selection.by == Selection::By::score ? compare(place.score(), selection) : compare(place.member(), selection);
}

/// The next larger score, so that a search for it ends after all members with `score`.
double next_score(double score) {
  return std::isinf(score) && score > 0 ? score : std::nextafter(score, HUGE_VAL);
}

/// The first place in the direction of the selection, or one shortly before it.
SortedSet::Place begin_of(const SortedSet& set, const Selection& selection) {
  if (selection.by == Selection::By::score) {
    if (!selection.reverse)
      return set.seek(selection.low.excluded ? next_score(selection.low.score) : selection.low.score);
    if (selection.high.excluded) return set.before(selection.high.score);
    return std::isinf(selection.high.score) && selection.high.score > 0 ? set.after_all()
                                                                        : set.before(next_score(selection.high.score));
  }
  // Texts are compared among members with equal scores.
  const double score = set.at(0).score();
  if (!selection.reverse)
    return selection.low.infinite != 0 ? set.at(0) : set.seek(score, sorted_name(selection.low.text));
  if (selection.high.infinite != 0) return set.after_all();
  return set.before(score, sorted_name(selection.high.text) + '\0');
}

}  // namespace

void Selection::read_bounds(const Call& call, std::size_t position) {
  if (by == By::rank) {
    first = call.integer(position);
    last = call.integer(position + 1);
    return;
  }
  const auto read = by == By::score ? score_bound : text_bound;
  low = read(call.args[position + (reverse ? 1 : 0)]);
  high = read(call.args[position + (reverse ? 0 : 1)]);
}

void Selection::for_each(const SortedSet& set, const std::function<void(const SortedSet::Place&)>& take) const {
  if (set.empty()) return;
  if (by == By::rank) {
    const auto [begin, count] = slice(first, last, set.size());
    if (count == 0) return;
    auto place = set.at(reverse ? set.size() - 1 - begin : begin);
    for (std::uint64_t i = 0; i < count; ++i, reverse ? place.previous() : place.next()) take(place);
    return;
  }
  if (offset < 0) return;
  std::int64_t skipped = 0;
  std::int64_t taken = 0;
  for (auto place = begin_of(set, *this); place.valid() && taken != limit; reverse ? place.previous() : place.next()) {
    const int side = compare(place, *this) * (reverse ? -1 : 1);
    if (side > 0) break;
    if (side < 0 || skipped++ < offset) continue;
    take(place);
    ++taken;
  }
}

namespace ranges {
namespace {

struct RangeCommand {
  std::string_view name;
  bool stores = false;
  bool fixed = false;  ///< the name says how to select, so there are fewer options
  Selection selection = {};
};

void range(Call& call, const RangeCommand& command) {
  Selection selection = command.selection;
  const std::size_t key = command.stores ? 1 : 0;
  bool scores = false;
  bool limited = false;
  for (std::size_t i = key + 3; i < call.args.size(); ++i) {
    if (!command.stores && call.at(i, "WITHSCORES")) {
      scores = true;
    } else if (call.at(i, "LIMIT") && i + 2 < call.args.size()) {
      selection.offset = call.integer(i + 1);
      selection.limit = std::max<std::int64_t>(-1, call.integer(i + 2));
      limited = call.integer(i + 2) != -1;
      i += 2;
    } else if (!command.fixed && call.at(i, "REV")) {
      selection.reverse = true;
    } else if (!command.fixed && call.at(i, "BYSCORE")) {
      selection.by = Selection::By::score;
    } else if (!command.fixed && call.at(i, "BYLEX")) {
      selection.by = Selection::By::text;
    } else {
      refuse(syntax_error);
    }
  }
  if (limited && selection.by == Selection::By::rank) {
    refuse("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (scores && selection.by == Selection::By::text) {
    refuse("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  selection.read_bounds(call, key + 1);
  const SortedSet set(call, call.args[key]);
  if (!command.stores) {
    MemberList found(call.out, scores);
    selection.for_each(set, [&](const SortedSet::Place& place) { found.add(place.member(), place.score()); });
    return found.end();
  }
  std::vector<std::pair<std::string, double>> found;
  selection.for_each(set, [&](const SortedSet::Place& place) { found.emplace_back(place.member(), place.score()); });
  SortedSet target = SortedSet::replace(call, call.key());
  for (const auto& [member, score] : found) target.put(member, score);
  target.save(command.name);
  call.out.integer(static_cast<std::int64_t>(found.size()));
}

void count(Call& call, Selection::By by) {
  Selection selection{.by = by};
  selection.read_bounds(call, 1);
  std::int64_t size = 0;
  selection.for_each(SortedSet(call, call.key()), [&](const SortedSet::Place&) { ++size; });
  call.out.integer(size);
}

void remove_range(Call& call, Selection::By by, std::string_view event) {
  Selection selection{.by = by};
  selection.read_bounds(call, 1);
  SortedSet set(call, call.key());
  std::vector<std::string> found;
  selection.for_each(set, [&](const SortedSet::Place& place) { found.emplace_back(place.member()); });
  for (const std::string& member : found) set.remove(member);
  set.save(event);
  call.out.integer(static_cast<std::int64_t>(found.size()));
}

}  // namespace
}  // namespace ranges

void add_sorted_set_ranges(CommandTable& table) {
  using namespace ranges;
  using enum Command::Kind;
  using By = Selection::By;
  const auto fixed = [](std::string_view name, By by, bool reverse) {
    const RangeCommand command{.name = name, .fixed = true, .selection = {.by = by, .reverse = reverse}};
    return [command](Call& call) { range(call, command); };
  };
  table.add({
      {"zrevrange", -4, reads, Traits("read sortedset", key::gets), fixed("zrevrange", By::rank, true)},
      {"zrangebyscore", -4, reads, Traits("read sortedset", key::gets), fixed("zrangebyscore", By::score, false)},
      {"zrevrangebyscore", -4, reads, Traits("read sortedset", key::gets), fixed("zrevrangebyscore", By::score, true)},
      {"zrangebylex", -4, reads, Traits("read sortedset", key::gets), fixed("zrangebylex", By::text, false)},
      {"zrevrangebylex", -4, reads, Traits("read sortedset", key::gets), fixed("zrevrangebylex", By::text, true)},
      {"zrange", -4, reads, Traits("read sortedset", key::gets), [](Call& call) { range(call, {.name = "zrange"}); }},
      {"zrangestore", -5, writes, Traits("write sortedset", key::replaces, key::gets.at(2)),
       [](Call& call) { range(call, {.name = "zrangestore", .stores = true}); }},
      {"zcount", 4, reads, Traits("read sortedset fast", key::gets), [](Call& call) { count(call, By::score); }},
      {"zlexcount", 4, reads, Traits("read sortedset fast", key::gets), [](Call& call) { count(call, By::text); }},
      {"zremrangebyrank", 4, writes, Traits("write sortedset", key::deletes),
       [](Call& call) { remove_range(call, By::rank, "zremrangebyrank"); }, Command::only_removes},
      {"zremrangebyscore", 4, writes, Traits("write sortedset", key::deletes),
       [](Call& call) { remove_range(call, By::score, "zremrangebyscore"); }, Command::only_removes},
      {"zremrangebylex", 4, writes, Traits("write sortedset", key::deletes),
       [](Call& call) { remove_range(call, By::text, "zremrangebylex"); }, Command::only_removes},
  });
}

}  // namespace flotilla::redis
