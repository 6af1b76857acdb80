// A Lua interpreter whose results depend on nothing but the script and its input.
//
// The interpreter lives in a Heap. Each run begins with a copy of that heap as it was right after the script was compiled in
// a new interpreter. So earlier scripts leave nothing behind, and garbage is collected at the same moments on every member.
//
// There are two ways out of a function:
// - A Lua error, which pcall() can catch. Lua raises it with longjmp(), which runs no destructors. So a function that owns
//   a std::string must not call luaL_check...(), lua_call() or metamethods. It throws a Mistake instead.
// - Any other exception: a limit, or a fault of the transaction. It passes through Lua, which is C and cannot catch it. The
//   interpreter is broken then, but the next run begins with a fresh copy anyway.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <lua.hpp>

#include "redis/lua/costs.hpp"
#include "redis/lua/heap.hpp"
#include "redis/table/scripts.hpp"

namespace flotilla::redis::lua {

/// The limit for all scripts of a log entry together. It is part of the format of the log, and so are all costs.
inline constexpr std::uint64_t steps_max = 250'000'000;
/// See Space::ration().
inline constexpr std::uint64_t ration_steps = 1'000'000;

/// Becomes a Lua error when it leaves a Function.
struct Mistake {
  std::string text;
};

/// What a script can change outside the heap. Each run has a new one.
struct Run {
  Call* call = nullptr;  ///< nullptr while the script is being prepared
  bool read_only = false;
  bool pays_preparation = false;  ///< whether or not this member has the script in its cache
  int protocol = 2;
  std::optional<std::uint64_t> random = {};
  std::uint64_t steps = 0;
  std::uint64_t steps_allowed = steps_max;
  std::uint32_t sample = 1;      ///< decides which instructions are looked at
  std::size_t fresh_bytes = 0;   ///< allocated since the last full collection of garbage
  std::size_t source_bytes = 0;  ///< of all code that was compiled
};

/// Thread: each one has its own.
class Machine {
 public:
  using Work = std::function<void(lua_State*)>;

  static Machine& of_this_thread();
  static Machine& of(lua_State* state);

  /// Calls `prepare` in a new interpreter, and then `work`. What `prepare` does must depend only on `name` and `source`,
  /// because its outcome is kept for later calls. Both must raise Lua errors only within lua_pcall().
  void execute(std::string_view name, std::string_view source, const Work& prepare, Run& run, const Work& work);

  Run& run() { return *run_; }
  Chains& chains() { return chains_; }
  std::size_t heap_bytes() const { return heap_.size(); }
  void charge(std::uint64_t steps) {
    run_->steps += steps;
    if (run_->steps > run_->steps_allowed) extend_or_stop();
  }

 private:
  struct Prepared {
    std::string source;
    Heap::Image image;
    std::uint64_t steps = 0;
    Chains chains;
  };

  Machine();
  static void* reallocate(void* machine, void* block, std::size_t old_bytes, std::size_t bytes);
  static void count_instructions(lua_State* state, lua_Debug*);
  void collect_if_due(lua_State* state);
  void set_hook(lua_State* state);
  void begin(const Heap::Image& image, const Chains& chains, Run& run);
  const Prepared& prepared(std::string_view name, std::string_view source, const Work& prepare);
  void extend_or_stop();

  Heap heap_;
  Chains chains_;  ///< of what is in the heap
  Run preparation_;
  Run* run_ = &preparation_;
  lua_State* state_ = nullptr;
  Heap::Image empty_;  ///< has the libraries, but no script
  std::map<std::string, Prepared, std::less<>> cache_;
  std::size_t cache_bytes_ = 0;
};

inline void charge(lua_State* state, std::uint64_t steps) {
  Machine::of(state).charge(steps);
}

/// See Chains::search_steps().
inline void charge_searches(lua_State* state, std::uint64_t searches, std::uint64_t bytes) {
  Machine& machine = Machine::of(state);
  machine.charge(machine.chains().search_steps(searches, bytes));
}

}  // namespace flotilla::redis::lua
