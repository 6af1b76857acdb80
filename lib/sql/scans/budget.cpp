#include "sql/scans/budget.hpp"

#include <algorithm>
#include <new>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>
#include <sqlite3.h>

#include "flotilla/detail/running_query.hpp"
#include "flotilla/selection.hpp"

namespace flotilla::sql {
namespace {

thread_local Budget* budget_of_thread = nullptr;
sqlite3_mem_methods inner_allocator;

}  // namespace

struct Budget::Allocator {
  static bool is_installed() {
    static const bool has_succeeded = [] {
      if (sqlite3_config(SQLITE_CONFIG_GETMALLOC, &inner_allocator) != SQLITE_OK) return false;
      sqlite3_mem_methods counting = inner_allocator;
      counting.xMalloc = [](int bytes) { return resize(nullptr, bytes); };
      counting.xRealloc = resize;
      counting.xFree = [](void* block) {
        if (budget_of_thread != nullptr) budget_of_thread->bytes_left_ += inner_allocator.xSize(block);
        inner_allocator.xFree(block);
      };
      return sqlite3_config(SQLITE_CONFIG_MALLOC, &counting) == SQLITE_OK;
    }();
    return has_succeeded;
  }

  static void* resize(void* old, int bytes) {
    Budget* const budget = budget_of_thread;
    const int before = budget == nullptr || old == nullptr ? 0 : inner_allocator.xSize(old);
    if (budget != nullptr && bytes - before > budget->bytes_left_) {
      budget->lacks_memory_ = true;
      return nullptr;
    }
    void* const block = old == nullptr ? inner_allocator.xMalloc(bytes) : inner_allocator.xRealloc(old, bytes);
    if (budget != nullptr && block != nullptr) budget->bytes_left_ -= inner_allocator.xSize(block) - before;
    return block;
  }
};

Budget::Budget(const ReadTxn& txn, const Limits& limits)
    : txn_(txn),
      limits_(limits),
      outer_(std::exchange(budget_of_thread, this)),
      bytes_left_(static_cast<std::int64_t>(std::min<std::uint64_t>(limits.memory_bytes, INT64_MAX / 2))) {}

Budget::~Budget() {
  budget_of_thread = outer_;
}

void Budget::install() {
  Allocator::is_installed();
}

void Budget::check() {
  if (has_failed() || detail::RunningQuery(txn_).is_over()) throw std::runtime_error("the statement was interrupted");
  const auto now = std::chrono::steady_clock::now();
  const std::int64_t shared = Allocator::is_installed() ? 0 : sqlite3_memory_used();
  if (!begun_) {
    begun_ = now;
    shared_bytes_ = shared;
  }
  if (shared - shared_bytes_ > bytes_left_) throw std::bad_alloc();
  if (std::chrono::floor<std::chrono::milliseconds>(now - *begun_) < limits_.time) return;
  throw std::runtime_error(
      fmt::format("the statement has run for longer than the limit of {} ms. Select fewer rows by a key or an index",
                  limits_.time.count()));
}

void Budget::charge(std::size_t bytes) {
  bytes_left_ -= static_cast<std::int64_t>(bytes);
  if (bytes_left_ < 0) throw std::bad_alloc();
}

void Budget::note_exception() noexcept try {
  if (has_failed()) return;
  try {
    throw;
  } catch (const model::Rejected& rejected) {
    failure_ = rejected.error();
  } catch (const std::bad_alloc&) {
    throw;
  } catch (const std::exception& thrown) {
    failure_ = Error(Errc::command_failed, thrown.what());
  } catch (...) {
    failure_ = Error(Errc::command_failed, "a function of the program threw an unknown exception");
  }
} catch (const std::bad_alloc&) {
  lacks_memory_ = true;
}

Error Budget::failure() const {
  if (failure_) return *failure_;
  return {
      Errc::command_failed,
      fmt::format("the statement needs more memory than the limit of {} MiB. Select fewer rows, or declare an index "
                  "for what it sorts, groups or joins by",
                  limits_.memory_bytes >> 20)};
}

}  // namespace flotilla::sql
