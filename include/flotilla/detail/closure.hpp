// Owns a copy of a function object of any type. A std::function costs the compiler about twenty functions for each lambda, so the
// templates pass a Closure and a plain function to the library, which makes the std::function. Applications must not use this.
#pragma once

namespace flotilla::detail {

class Closure {
 public:
  /// Takes over `object`, which must come from `new`.
  template <class F>
  explicit Closure(F* object) noexcept : object_(object), copy_or_delete_(&copy_or_delete<F>) {}
  Closure(const Closure& other);
  Closure(Closure&& other) noexcept;
  Closure& operator=(const Closure&) = delete;
  ~Closure();

  void* get() const noexcept { return object_; }

 private:
  template <class F>
  static void* copy_or_delete(void* object, bool copies) {
    if (copies) return new F(*static_cast<const F*>(object));
    delete static_cast<F*>(object);
    return nullptr;
  }

  void* object_;  ///< nullptr if this was moved from
  void* (*copy_or_delete_)(void* object, bool copies);
};

}  // namespace flotilla::detail
