// What the work of Lua costs, in steps. A step is about the time of one simple instruction.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

struct lua_State;

namespace flotilla::redis::lua {

/// So many bytes can be copied in one step, and so many can be looked at one by one.
inline constexpr std::size_t copied_per_step = 32;
inline constexpr std::size_t scanned_per_step = 2;
/// The cost of turning a number into text.
inline constexpr std::uint64_t number_steps = 60;

/// Watches the chains in Lua's hash tables, which a script can make long on purpose. New strings and tables that grow pay
/// for the chains that they walk. Other searches cannot be seen, so they pay for a part of the longest chain so far.
class Chains {
 public:
  /// Returns the cost of what has happened to the table of all strings. To be called whenever memory is allocated or
  /// released. `fresh`: the block that Lua gets next, or nullptr.
  std::uint64_t string_steps(lua_State* state, const void* fresh);
  /// If Lua asks for so many bytes to rebuild a large table, returns what that will cost.
  std::uint64_t rehash_steps(lua_State* state, std::size_t bytes);
  /// Returns the cost of searches that cannot be seen. `bytes`: of the strings that they look for.
  std::uint64_t search_steps(std::uint64_t searches, std::uint64_t bytes = 0) const {
    return longest_ / 16 * 2 * (searches + bytes / compared_per_step);
  }
  void note(std::uint64_t length) { longest_ = length > longest_ ? length : longest_; }

 private:
  static constexpr std::size_t compared_per_step = 256;
  std::uint64_t longest_ = 0;
  // As of the last call of string_steps():
  const void* fresh_ = nullptr;
  std::uint32_t strings_ = 0;
  std::uint32_t buckets_ = 0;
};

/// Returns the cost of the instruction that runs next. Only a hook may call this.
std::uint64_t instruction_steps(lua_State* state, Chains& chains);
/// Returns the cost of compiling `source`.
std::uint64_t compile_steps(std::string_view source);

// `table` and `key` are positions on the stack. These functions return 0 if there is no table.

/// Returns the cost of visiting all pairs. It includes the places of pairs that were removed.
std::uint64_t walk_steps(lua_State* state, int table);
/// Returns the cost of finding a key.
std::uint64_t lookup_steps(lua_State* state, int table, int key);
/// Returns the cost of finding the pair after a key.
std::uint64_t next_steps(lua_State* state, int table, int key);

}  // namespace flotilla::redis::lua
