#include "sql/scans/scan.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "encoding/text.hpp"
#include "flotilla/keys.hpp"
#include "sql/values/notation.hpp"

namespace flotilla::sql {
namespace {

constexpr std::uint64_t pairs_between_checks = 1024;
/// The memory that is charged for a pair in list_, including the vector's spare capacity.
constexpr std::size_t listed_pair_bytes = 2 * sizeof(KeyValue);

/// Returns the least key above all keys whose leading parts are `start`, or nullopt if there is none. `last` is the
/// last of those parts.
std::optional<Bytes> key_above(const Bytes& start, const KeyPart& last) {
  return last.is_last ? start + '\0' : encoding::end_of_prefix(start);
}

}  // namespace

void Scan::open(Run& run, const Plan& plan) {
  run_ = &run;
  plan_ = &plan;
  if (relation_.kind == Relation::Kind::listing) return;
  if (relation_.kind == Relation::Kind::total) {
    pairs_ = open_.emplace(relation_.open(run.txn)).groups(relation_.total);
  } else if (plan.path->index != nullptr) {
    pairs_ = open_.emplace(relation_.open(run.txn)).index(plan.path->index->name);
  } else {
    pairs_ = run.txn.table(relation_.table);
  }
  if (relation_.may_be_dropped && pairs_->empty()) refuse(fmt::format("{} was dropped", relation_.table));
}

void Scan::close() {
  finish();
  range_.reset();
  plan_ = nullptr;
}

void Scan::finish() {
  if (repeated_ != nullptr) std::exchange(repeated_, nullptr)->passed += passed_;
  passed_ = listed_ = 0;
  mode_ = Mode::list;
  next_range_.reset();
  if (!list_.empty()) run_->budget.release(std::exchange(list_, {}).size() * listed_pair_bytes);
}

void Scan::begin(Run& run, const Plan& plan, std::span<sqlite3_value*> arguments) {
  finish();
  if (plan_ != &plan) open(run, plan);
  for (const std::size_t at : plan.tested) filters_[at].reset(relation_.columns[at]);
  at_end_ = false;
  for (std::size_t at = 0; at < arguments.size(); ++at) {
    const Condition& condition = plan.conditions[at];
    if (!condition.narrow(arguments[at], filters_[condition.column->cell])) at_end_ = true;
  }
  if (at_end_) return;

  start_.clear();
  std::size_t fixed = 0;
  for (; fixed < plan.fixed; ++fixed) {
    const KeyPart& part = plan.path->parts[fixed];
    const ValueFilter& filter = filters_[part.column.cell];
    if (!filter.admits_values) {
      if (!part.column.may_be_null()) return void(at_end_ = true);
      part.append_null(start_);
      continue;
    }
    if (!part.column.has_rank() && !filter.equal.is_set) break;  // only SQLite knows which texts equal a number
    part.column.has_rank() ? part.append(filter.least, start_) : part.append(filter.equal.bytes, start_);
  }
  const auto hash = wanted_hash(fixed == plan.fixed);
  filtered_ = hash || fixed < plan.fixed ? plan.tested : plan.filtered;
  skip_to_match(hash ? look_up(*hash) : seek(fixed));
}

bool Scan::seek(std::size_t fixed) {
  const std::vector<KeyPart>& parts = plan_->path->parts;
  if (relation_.kind == Relation::Kind::listing) {
    const auto [rows, is_new] = run_->listings.try_emplace(&relation_);
    if (is_new) rows->second = relation_.list(run_->txn);
    run_->budget.charge(rows->second.size() * listed_pair_bytes);
    for (const Bytes& row : rows->second) list_.emplace_back(row, row);
    return advance_otherwise();
  }
  if (fixed == parts.size() && plan_->path->is_complete) {
    const auto value = pairs_->get(start_);
    if (value) pair_ = {start_, *value};
    return value.has_value();
  }
  if (fixed == plan_->fixed && plan_->seeks_spellings) {
    const ValueFilter& filter = filters_[parts[fixed].column.cell];
    const auto beginnings =
        filter.read_as != nullptr ? filter.read_as->beginnings_of(filter.sought) : std::vector<std::string>();
    if (!beginnings.empty()) return seek_spellings(beginnings);
  }
  if (fixed == plan_->fixed && plan_->is_bounded) return enter_bounded();
  if (fixed == plan_->fixed && plan_->moves_nulls) return enter_around_nulls();
  const bool found = enter(start_, fixed == 0 ? std::nullopt : key_above(start_, parts[fixed - 1]));
  return fixed < plan_->fixed && plan_->is_ordered ? sort_by_later_parts(found) : found;
}

bool Scan::enter(std::string_view low, const std::optional<Bytes>& high) {
  mode_ = Mode::range;
  range_.reset();
  at_ = range_.emplace(plan_->is_backward ? pairs_->range_backward(low, high) : pairs_->range(low, high)).begin();
  if (*at_ == Range::end()) return advance_otherwise();
  pair_ = **at_;
  return true;
}

bool Scan::enter_bounded() {
  const KeyPart& part = plan_->path->parts[plan_->fixed];
  const ValueFilter& filter = filters_[part.column.cell];
  const auto key_of = [&](const auto& value, bool is_above) {
    Bytes key = start_;
    part.append(value, key);
    return is_above ? key_above(key, part) : std::optional(std::move(key));
  };
  if (part.column.has_rank()) return enter(*key_of(filter.least, false), key_of(filter.most, true));
  // The empty text is stored with the key of the text "\0", but sorts below it in SQL. So that upper bound is left to
  // SQLite.
  const bool has_high = filter.high.is_set && !(part.maps_empty && filter.high.bytes == detail::empty_text_key);
  const std::optional<Bytes> low = filter.low.is_set ? key_of(filter.low.bytes, filter.low.is_strict)
                                                     : start_ + (part.column.is_optional ? "\1" : "");
  return low &&
         enter(*low, has_high ? key_of(filter.high.bytes, !filter.high.is_strict) : encoding::end_of_prefix(start_));
}

bool Scan::seek_spellings(const std::vector<std::string>& beginnings) {
  for (const std::string& beginning : beginnings) list_spellings(beginning);
  // One beginning may begin with another, as stored: does with an enumerator named stored.
  std::ranges::sort(list_);
  const auto repeated = std::unique(list_.begin(), list_.end());
  run_->budget.release(static_cast<std::size_t>(list_.end() - repeated) * listed_pair_bytes);
  list_.erase(repeated, list_.end());
  mode_ = Mode::list;
  return advance_otherwise();
}

/// Collects the pairs whose next part has this beginning, and spells the sought value.
void Scan::list_spellings(const std::string& beginning) {
  const Column& column = plan_->path->parts[plan_->fixed].column;
  const ValueFilter& filter = filters_[column.cell];
  const Bytes low = start_ + (column.is_optional ? "\1" : "") + beginning;
  ++passed_;
  if (!enter(low, encoding::end_of_prefix(low))) return;
  const std::vector<std::string> longer = filter.read_as->beginnings_of(filter.sought, beginning);
  if (!longer.empty() && advance()) {
    for (const std::string& one : longer) list_spellings(one);
    return;
  }
  do {
    decoded_ = 0;
    if (filter.read_as->compare_leniently(cell(column.cell).bytes, filter.sought) != 0) continue;
    run_->budget.charge(listed_pair_bytes);
    list_.push_back(pair_);
  } while (longer.empty() && advance());
}

/// Scans two ranges, the keys with NULL and the others, so that the later one comes first.
bool Scan::enter_around_nulls() {
  const KeyPart& part = plan_->path->parts[plan_->fixed];
  Span first{start_, encoding::end_of_prefix(start_)};
  part.column.is_optional ? void(first.low += '\1') : part.append_null(first.low);
  next_range_ = Span{start_, first.low};
  if (plan_->is_backward) std::swap(first, *next_range_);
  return enter(first.low, first.high);
}

/// Collects the matching pairs and sorts them by the parts after the fixed ones. That keeps the order that the plan has
/// promised when a fixed part matches several keys, as for a text that is compared with a number.
bool Scan::sort_by_later_parts(bool found) {
  for (; found; found = advance()) {
    if (!is_admitted()) continue;
    run_->budget.charge(listed_pair_bytes);
    list_.push_back(pair_);
  }
  Cell ignored;
  std::ranges::sort(list_, {}, [&](KeyValue pair) {
    for (const KeyPart& part : std::span(plan_->path->parts).first(plan_->fixed)) part.take(pair.first, ignored);
    const std::string_view later = pair.first;
    if (plan_->moves_nulls) plan_->path->parts[plan_->fixed].take(pair.first, ignored);
    return std::pair(plan_->moves_nulls && ignored.is_null == plan_->path->parts[plan_->fixed].column.is_optional,
                     later);
  });
  if (plan_->is_backward) std::ranges::reverse(list_);
  mode_ = Mode::list;
  return advance_otherwise();
}

std::optional<std::uint64_t> Scan::wanted_hash(bool has_all_fixed) {
  const bool is_one_pair = plan_->fixed == plan_->path->parts.size() && plan_->path->is_complete;
  if (has_all_fixed &&
      (is_one_pair || std::ranges::find_first_of(plan_->filtered, plan_->equal) == plan_->filtered.end()))
    return std::nullopt;
  if (!pairs_ || plan_->moves_nulls || (plan_->is_ordered && !has_all_fixed)) return std::nullopt;
  const auto [repeated, is_new] = run_->repeated.try_emplace(plan_);
  repeated_ = &repeated->second;
  if (is_new) repeated_->size = relation_.size(run_->txn);
  if (repeated_->passed <= repeated_->size) return std::nullopt;
  // A search for the spellings is only a few times slower, so the statement must not fail for lack of memory.
  if (plan_->seeks_spellings && !repeated_->hashed && !run_->budget.can_spare(HashedPairs::bytes_for(repeated_->size)))
    return std::nullopt;
  std::optional<std::uint64_t> hash = 0;
  for (const std::size_t at : plan_->equal) hash = hash ? hash_with(*hash, relation_.columns[at], filters_[at]) : hash;
  return hash;
}

bool Scan::look_up(std::uint64_t hash) {
  if (!repeated_->hashed) {
    HashedPairs& hashed = repeated_->hashed.emplace(pairs_->size(), run_->budget);
    for (bool found = enter({}, std::nullopt); found; found = advance()) {
      decoded_ = 0;
      if (std::ranges::any_of(plan_->equal, [this](std::size_t at) { return cell(at).is_null; })) continue;
      std::uint64_t own = 0;
      for (const std::size_t at : plan_->equal) own = hash_with(own, relation_.columns[at], filters_[at], cells_[at]);
      hashed.add(own, pair_);
    }
    hashed.link();
  }
  mode_ = Mode::hash;
  hash_ = hash;
  hashed_at_ = repeated_->hashed->first(hash);
  return advance_otherwise();
}

[[gnu::always_inline]] inline bool Scan::advance() {
  if (++passed_ % pairs_between_checks == 0) run_->budget.check();
  if (mode_ != Mode::range || ++*at_ == Range::end()) return advance_otherwise();
  pair_ = **at_;
  return true;
}

bool Scan::advance_otherwise() {
  if (next_range_) {
    const Span span = *std::exchange(next_range_, std::nullopt);
    return enter(span.low, span.high);
  }
  if (mode_ == Mode::range) return false;
  const KeyValue* const pair = mode_ == Mode::hash      ? repeated_->hashed->take(hash_, hashed_at_)
                               : listed_ < list_.size() ? &list_[listed_++]
                                                        : nullptr;
  if (pair != nullptr) pair_ = *pair;
  return pair != nullptr;
}

[[gnu::always_inline]] inline bool Scan::is_admitted() {
  decoded_ = 0;
  for (const std::size_t at : filtered_) {
    if (!filters_[at].admits(relation_.columns[at], cell(at))) return false;
  }
  return true;
}

[[gnu::always_inline]] inline void Scan::skip_to_match(bool found) {
  while (found && !is_admitted()) found = advance();
  at_end_ = !found;
}

void Scan::next() {
  skip_to_match(advance());
}

std::string_view Scan::row_key() const {
  const detail::IndexDeclaration* const index = plan_->path->index;
  return index == nullptr ? pair_.first : detail::OpenTable::key_of_entry(pair_, index->is_unique);
}

Bytes Scan::identity() const {
  if (relation_.has_duplicates) return encode_key(pair_);
  return Bytes(relation_.kind == Relation::Kind::index ? pair_.first : row_key());
}

void Scan::decode(Plan::Source source) {
  decoded_ |= source;
  if (source == Plan::from_row && !relation_.row) return decode_total();
  const detail::IndexDeclaration* const index = plan_->path->index;
  const bool fetches = source == Plan::from_row && index != nullptr;
  const std::string_view row = fetches ? open_->row_of_entry(pair_, index->is_unique).second : pair_.second;
  try {
    if (source == Plan::from_row) {
      relation_.row->read(relation_.newest(row, new_row_), plan_->row_cells, &cells_[relation_.key.size()]);
    } else if (source == Plan::from_entry) {
      read_key(plan_->path->entry, pair_.first, cells_.data());
    } else {
      if (relation_.has_old_keys) new_key_ = relation_.declared->was->new_key(row_key());
      read_key({relation_.key.data(), plan_->key_parts}, relation_.has_old_keys ? new_key_ : row_key(), cells_.data());
    }
  } catch (...) {
    const detail::TableDeclaration* const table = relation_.declared;
    if (table == nullptr) throw;
    detail::throw_unreadable(relation_.table, relation_.has_old_keys ? table->was->key_type : table->key_type,
                             row_key());
  }
}

void Scan::decode_total() {
  std::size_t at = relation_.key.size();
  std::vector<std::int64_t> numbers(cells_.size() - at);
  open_->read_total(relation_.total, pair_.second, numbers);
  for (const std::int64_t number : numbers) {
    cells_[at].is_null = false;
    cells_[at].rank = static_cast<std::uint64_t>(number) + relation_.columns[at].zero;
    ++at;
  }
}

}  // namespace flotilla::sql
