#include "redis/lua/machine.hpp"

#include <algorithm>
#include <clocale>
#include <cstring>

#include "redis/lua/library.hpp"

namespace flotilla::redis::lua {
namespace {

constexpr std::size_t cache_bytes_max = std::size_t{32} << 20;
/// Preparation has a limit of its own, so that its outcome does not depend on what ran before it.
constexpr std::uint64_t preparation_steps_max = 50'000'000;

/// Lua compares strings and writes numbers as the locale says, and the application may have chosen any.
class PlainLocale {
 public:
  PlainLocale() : before_(::uselocale(plain())) {}
  PlainLocale(const PlainLocale&) = delete;
  PlainLocale& operator=(const PlainLocale&) = delete;
  ~PlainLocale() { ::uselocale(before_); }

 private:
  static locale_t plain() {
    static const locale_t locale = ::newlocale(LC_ALL_MASK, "C", nullptr);
    return locale;
  }
  locale_t before_;
};

}  // namespace

Machine& Machine::of_this_thread() {
  thread_local Machine machine;
  return machine;
}

Machine& Machine::of(lua_State* state) {
  void* machine = nullptr;
  lua_getallocf(state, &machine);
  return *static_cast<Machine*>(machine);
}

Machine::Machine() {
  state_ = lua_newstate(reallocate, this);
  // Otherwise Lua would end the process.
  lua_atpanic(state_, [](lua_State*) -> int { throw std::runtime_error("the script has broken its interpreter"); });
  open_libraries(state_);
  lua_gc(state_, LUA_GCCOLLECT, 0);
  empty_ = heap_.image();
}

void* Machine::reallocate(void* machine, void* block, std::size_t old_bytes, std::size_t bytes) {
  Machine& self = *static_cast<Machine*>(machine);
  void* fresh = nullptr;
  if (bytes > 0) {
    fresh = self.heap_.allocate(bytes);
    if (fresh == nullptr) exceed_memory();
    self.charge(16 + bytes / copied_per_step);  // this also pays for the collection of garbage
    self.run_->fresh_bytes += bytes;
    if (block != nullptr) std::memcpy(fresh, block, std::min(bytes, old_bytes));
  }
  if (self.state_ != nullptr) {
    self.charge(self.chains_.string_steps(self.state_, fresh));
    self.charge(self.chains_.rehash_steps(self.state_, bytes));
  }
  if (block != nullptr) self.heap_.release(block, old_bytes);
  return fresh;
}

void Machine::count_instructions(lua_State* state, lua_Debug*) {
  Machine& self = of(state);
  constexpr std::uint64_t hook_steps = 3;
  self.charge(self.chains_.string_steps(state, nullptr));
  self.charge(hook_steps +
              static_cast<std::uint64_t>(lua_gethookcount(state)) * instruction_steps(state, self.chains_));
  self.collect_if_due(state);
  self.set_hook(state);
}

/// Lua's collector takes one small step for each new string, however long it is. So long strings would fill the heap.
void Machine::collect_if_due(lua_State* state) {
  if (run_->fresh_bytes < Heap::bytes_max / 8) return;
  run_->fresh_bytes = 0;
  // During a hook, Lua believes that the function's frame ends 20 slots above the top of the stack. After the g() of
  // f(g()), the top is low, so the collector would cut off the other registers, or leave freed objects in them.
  constexpr int registers_max = 256;
  lua_checkstack(state, registers_max);
  lua_gc(state, LUA_GCCOLLECT, 0);
  charge(heap_.size() / copied_per_step);
}

/// While all values are small, one instruction stands for those since the last look. The distance varies, so that a loop
/// cannot hide its expensive part.
void Machine::set_hook(lua_State* state) {
  constexpr std::size_t small_bytes_max = std::size_t{64} << 10;
  run_->sample = run_->sample * 1664525 + 1013904223;
  const int distance = heap_.largest() > small_bytes_max ? 1 : 1 + static_cast<int>(run_->sample >> 26);
  lua_sethook(state, count_instructions, LUA_MASKCOUNT, distance);
}

void Machine::extend_or_stop() {
  if (run_->call != nullptr && run_->steps <= steps_max && run_->call->space.gets_another_ration()) {
    run_->steps_allowed = std::min(run_->steps + ration_steps, steps_max);
    return;
  }
  if (run_->steps > steps_max && run_->call != nullptr) run_->steps_allowed = steps_max;
  throw Exceeded("the script was stopped after " + std::to_string(run_->steps_allowed / 1'000'000) +
                 " million steps. Nothing that it wrote took effect. Split its work into several calls");
}

void Machine::begin(const Heap::Image& image, const Chains& chains, Run& run) {
  run_ = &run;
  heap_.restore(image);
  chains_ = chains;
  charge(image.bytes.size() / copied_per_step);
  set_hook(state_);
}

const Machine::Prepared& Machine::prepared(std::string_view name, std::string_view source, const Work& prepare) {
  if (const auto at = cache_.find(name); at != cache_.end() && at->second.source == source) return at->second;
  preparation_ = Run{.steps_allowed = preparation_steps_max};
  begin(empty_, Chains(), preparation_);
  prepare(state_);
  lua_gc(state_, LUA_GCCOLLECT, 0);
  if (heap_.size() > cache_bytes_max) exceed_memory();
  const std::size_t bytes = heap_.size() + source.size();
  if (cache_bytes_ + bytes > cache_bytes_max) {
    cache_.clear();
    cache_bytes_ = 0;
  }
  cache_bytes_ += bytes;
  return cache_
      .insert_or_assign(std::string(name), Prepared{std::string(source), heap_.image(), preparation_.steps, chains_})
      .first->second;
}

void Machine::execute(std::string_view name, std::string_view source, const Work& prepare, Run& run, const Work& work) {
  const PlainLocale locale;
  run_ = &run;
  charge(0);  // earlier scripts may have used all steps
  try {
    run.source_bytes = source.size();
    const Prepared& script = prepared(name, source, prepare);
    if (run.pays_preparation) run.steps += script.steps;
    begin(script.image, script.chains, run);
    work(state_);
  } catch (...) {
    if (run_ != &run) run.steps += preparation_.steps;  // no member keeps a preparation that has failed
    heap_.shrink();
    throw;
  }
  heap_.shrink();
}

}  // namespace flotilla::redis::lua
