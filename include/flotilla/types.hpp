// Small value types: bytes, addresses, terms, log indexes, and the ids of members and clusters.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//
//   auto db = flotilla::DB::open(options, {}).value();
//   flotilla::Index reached = db.barrier().get().value();  // on any member, read(reached) sees at least as much
//   std::cout << "reached: " << (reached >= flotilla::Index{1}) << "\n";
#pragma once

#if __cplusplus < 202002L
#error \
    "Flotilla needs C++20: compile with -std=c++20, or in CMake with target_compile_features(TARGET PUBLIC cxx_std_20)"
#endif

#include <compare>
#include <cstdint>
#include <functional>
#include <iosfwd>
#include <optional>
#include <string>
#include <string_view>

namespace flotilla {

/// Owned bytes. The library does not interpret keys, values, arguments and results; they may contain zero bytes.
using Bytes = std::string;

/// "host:port", with an IPv6 host in brackets. A member keeps its NodeId when its address changes.
using Address = std::string;

/// A Raft term: a numbered period with at most one leader. Each election begins a new one. The first term is 1; 0 means
/// that no election has taken place yet.
struct Term {
  std::uint64_t value = 0;

  friend constexpr auto operator<=>(const Term&, const Term&) = default;
  constexpr explicit operator bool() const { return value != 0; }
  constexpr Term next() const { return Term{value + 1}; }
};

/// A position in the Raft log. The first entry has index 1; 0 is the position before it.
struct Index {
  std::uint64_t value = 0;

  friend constexpr auto operator<=>(const Index&, const Index&) = default;
  constexpr explicit operator bool() const { return value != 0; }
  constexpr Index next() const { return Index{value + 1}; }
  /// Requires: *this is not 0.
  constexpr Index previous() const { return Index{value - 1}; }
  constexpr Index& operator++() {
    ++value;
    return *this;
  }
  friend constexpr Index operator+(Index index, std::uint64_t count) { return Index{index.value + count}; }
  /// The number of entries after `right`, up to and including `left`. Requires: left >= right.
  friend constexpr std::uint64_t operator-(Index left, Index right) { return left.value - right.value; }
};

/// The id of a member. It is drawn at random when a member starts with an empty directory, and is stored there. It is
/// never 0. It is never used for another directory: a member that starts again with an empty directory gets a new id.
struct NodeId {
  std::uint64_t value = 0;

  friend constexpr auto operator<=>(const NodeId&, const NodeId&) = default;
  constexpr explicit operator bool() const { return value != 0; }
};

/// The id as `flotilla members` shows it: 16 hexadecimal digits.
std::string to_string(NodeId id);
std::ostream& operator<<(std::ostream& out, NodeId id);
std::ostream& operator<<(std::ostream& out, Index index);
std::ostream& operator<<(std::ostream& out, Term term);

/// The id of a cluster. It is drawn at random when the cluster is bootstrapped. Members store it and check it when they
/// connect to each other.
struct ClusterId {
  std::uint64_t high = 0;
  std::uint64_t low = 0;

  friend constexpr auto operator<=>(const ClusterId&, const ClusterId&) = default;
  constexpr explicit operator bool() const { return high != 0 || low != 0; }

  /// Returns 32 hexadecimal digits, as `flotilla status` shows them.
  std::string text() const;
  /// The reverse of text(), in either case. Returns nullopt for anything else.
  static std::optional<ClusterId> parse(std::string_view text);
};

}  // namespace flotilla

template <>
struct std::hash<flotilla::NodeId> {
  std::size_t operator()(flotilla::NodeId id) const noexcept { return std::hash<std::uint64_t>{}(id.value); }
};
