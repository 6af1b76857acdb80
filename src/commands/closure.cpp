#include "flotilla/detail/closure.hpp"

#include <utility>

#include "flotilla/command.hpp"

namespace flotilla::detail {
namespace {

template <class Txn>
auto bound(Result<Bytes> (*call)(void*, Txn&, const Args&), Closure&& closure) {
  return [call, closure = std::move(closure)](Txn& txn, const Args& args) { return call(closure.get(), txn, args); };
}

}  // namespace

Closure::Closure(const Closure& other)
    : object_(other.copy_or_delete_(other.object_, true)), copy_or_delete_(other.copy_or_delete_) {}

Closure::Closure(Closure&& other) noexcept
    : object_(std::exchange(other.object_, nullptr)), copy_or_delete_(other.copy_or_delete_) {}

Closure::~Closure() {
  copy_or_delete_(object_, false);
}

CommandFn function_of(Result<Bytes> (*call)(void*, WriteTxn&, const Args&), Closure closure) {
  return bound(call, std::move(closure));
}

model::QueryFn function_of(Result<Bytes> (*call)(void*, const ReadTxn&, const Args&), Closure closure) {
  return bound(call, std::move(closure));
}

}  // namespace flotilla::detail
