// Sorted sets. Each member has two elements: one to find its score, and one in the order of scores.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"

namespace flotilla::redis {

class SortedSet {
 public:
  /// A member in the order of scores.
  class Place {
   public:
    explicit Place(Elements::Walk at) : at_(std::move(at)) {}
    bool valid() const { return at_.valid() && at_.name().starts_with('\1'); }
    double score() const { return score_of(at_.name().substr(1)); }
    std::string_view member() const { return text_of_sorted(at_.name().substr(9), at_.value()); }
    void next() { at_.next(); }
    void previous() { at_.previous(); }

   private:
    Elements::Walk at_;
  };

  static constexpr std::string_view by_name{"\0", 1};  ///< what the names of the elements with the scores begin with

  explicit SortedSet(Elements elements) : elements_(std::move(elements)) {}
  SortedSet(const Call& call, std::string_view key) : elements_(call.open(key, Type::sorted_set)) {}
  /// A set that replaces whatever the key has.
  static SortedSet replace(Call& call, std::string_view key);

  std::uint64_t size() const { return elements_.size() / 2; }
  bool empty() const { return elements_.empty(); }
  std::optional<double> score(std::string_view member) const;
  void put(std::string_view member, double score);
  bool remove(std::string_view member);
  void save(std::string_view event) { elements_.save(event); }

  /// The member at this rank. Takes longer the farther it is from both ends.
  Place at(std::uint64_t rank) const;
  /// The first member after `score` and `text`, or at them.
  Place seek(double score, std::string_view text = {}) const;
  /// The last member before the one that seek() finds.
  Place before(double score, std::string_view text = {}) const;
  Place after_all() const { return Place(elements_.before("\2")); }

  const Elements& elements() const { return elements_; }

 private:
  Elements elements_;
};

/// What ZRANGE and its relatives select.
struct Selection {
  enum class By { rank, score, text };
  struct Bound {
    double score = 0;
    std::string text;
    bool excluded = false;
    int infinite = 0;  ///< -1: before all texts, 1: after all
  };

  By by = By::rank;
  bool reverse = false;
  std::int64_t first = 0, last = 0;  ///< ranks
  Bound low, high;
  std::int64_t offset = 0;
  std::int64_t limit = -1;  ///< -1: all

  /// Reads both bounds. With `reverse`, the higher one comes first, except for ranks.
  void read_bounds(const Call& call, std::size_t position);
  void for_each(const SortedSet& set, const std::function<void(const SortedSet::Place&)>& take) const;
};

/// Writes members of a result, with or without scores.
class MemberList {
 public:
  MemberList(Writer& out, bool scores) : out_(out), found_(out.limit()), scores_(scores) {}
  void add(std::string_view member, double score);
  void end();

 private:
  Writer& out_;
  Writer found_;
  const bool scores_;
  std::size_t size_ = 0;
};

}  // namespace flotilla::redis
