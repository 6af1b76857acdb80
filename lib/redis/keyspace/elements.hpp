// The elements of a hash, set, sorted set, list or stream.
#pragma once

#include <cstdint>
#include <forward_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "redis/keyspace/space.hpp"

namespace flotilla::redis {

/// The name of a text with more than short_text_max bytes has only its first prefix_bytes, and a hash.
inline constexpr std::size_t short_text_max = 479;
inline constexpr std::size_t prefix_bytes = 448;

/// A sorted map from names to values, both byte strings. A small one is stored in the row of its key. A larger one has a
/// row for each element. Changes to a small one, and the number of elements, are stored by save().
class Elements {
  using Pairs = std::vector<std::pair<std::string_view, std::string_view>>;

 public:
  /// A place among the elements. Do not change a collection while one of its walks is in use.
  class Walk {
   public:
    bool valid() const;
    std::string_view name() const;
    std::string_view value() const;
    void next();
    void previous();

   private:
    friend class Elements;
    Walk(Space& space, const Pairs& small, std::size_t at) : space_(&space), small_(&small), at_(at) { charge(); }
    Walk(Space& space, Cursor cursor, std::string_view id) : space_(&space), cursor_(std::move(cursor)), id_(id) {
      charge();
    }
    void charge() const;

    Space* space_;
    const Pairs* small_ = nullptr;
    std::size_t at_ = 0;  ///< one before the first element is the largest number
    std::optional<Cursor> cursor_;
    std::string id_;
  };

  /// `row`: what the key has; nullopt if there is no such key yet.
  Elements(Space& space, std::string_view key, Type type, const std::optional<Row>& row);
  /// Returns an empty collection. Its save() replaces whatever the key has.
  static Elements replace(Space& space, std::string_view key, Type type);

  std::uint64_t size() const { return large_ ? size_ : small_.size(); }
  bool empty() const { return size() == 0; }
  std::optional<std::string_view> get(std::string_view name) const;
  /// Returns whether it was added. Otherwise its value was replaced.
  bool put(std::string_view name, std::string_view value);
  bool remove(std::string_view name);

  Walk first() const { return seek({}); }
  /// The first element whose name is `name` or greater.
  Walk seek(std::string_view name) const;
  /// The last element whose name is less than `name`.
  Walk before(std::string_view name) const;

  /// Removes the key if there are no elements left. If anything has changed, `event` is its keyspace notification.
  void save(std::string_view event);

 private:
  Pairs::const_iterator place_of(std::string_view name) const;
  std::string_view keep(std::string_view bytes) { return own_.emplace_front(bytes); }
  void enlarge();

  Space* space_;
  std::string key_;
  Type type_;
  std::int64_t expires_ = 0;
  bool replaces_ = false;
  bool changed_ = false;
  bool large_ = false;
  // Of a small collection:
  Pairs small_;
  std::size_t bytes_ = 0;
  std::forward_list<std::string> own_;  ///< names and values that were added
  // Of a large one:
  std::string id_;
  std::uint64_t size_ = 0;
};

/// The name of an element that stands for `text`, such as the field of a hash. Long texts are shortened there, and stand
/// whole before the value. Names are in the order of a hash, so that a number can tell how far a client has read.
std::string hashed_name(std::string_view text);
/// The same, in the order of the texts.
std::string sorted_name(std::string_view text);
/// What is to be stored under the name of `text`.
std::string with_text(std::string_view text, std::string_view value);
std::string_view text_of_hashed(std::string_view name, std::string_view value);
std::string_view text_of_sorted(std::string_view name, std::string_view value);
std::string_view value_of_hashed(std::string_view name, std::string_view value);
/// The first 48 bits of a hashed name.
std::uint64_t hash_of(std::string_view name);
std::string name_from(std::uint64_t hash);

}  // namespace flotilla::redis
