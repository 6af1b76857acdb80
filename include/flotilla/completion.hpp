// The functions that receive the results of calls which do not wait.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

#include "flotilla/error.hpp"

namespace flotilla {

/// A std::function that takes a Result<T>. It also accepts a function that cannot be copied, such as a lambda that owns a
/// std::unique_ptr or a std::promise. Copies of the completion then share that function.
template <class T>
class CompletionOf : public std::function<void(Result<T>)> {
 public:
  CompletionOf() = default;
  CompletionOf(std::nullptr_t) {}  // NOLINT: meant to be implicit
  template <class F>
  requires(!std::is_same_v<F, CompletionOf> && std::is_invocable_v<F&, Result<T>>)
      CompletionOf(F done)  // NOLINT: meant to be implicit
      : std::function<void(Result<T>)>(copyable(std::move(done))) {}

  /// An empty completion discards the result.
  void operator()(Result<T> result) const {
    if (*this) std::function<void(Result<T>)>::operator()(std::move(result));
  }

 private:
  template <class F>
  static auto copyable(F done) {
    if constexpr (std::is_copy_constructible_v<F>) {
      return done;
    } else {
      return [kept = std::make_shared<F>(std::move(done))](Result<T> result) { (*kept)(std::move(result)); };
    }
  }
};

}  // namespace flotilla
