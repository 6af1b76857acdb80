// The host may have changed how floating-point numbers are rounded, for example by linking with -ffast-math. Commands must
// compute the same on all members.
#pragma once

#include <cfenv>

namespace flotilla {

/// While it exists, this thread has the default floating-point environment.
class DefaultArithmetic {
 public:
  DefaultArithmetic() {
    std::fegetenv(&before_);
    std::fesetenv(FE_DFL_ENV);
  }
  DefaultArithmetic(const DefaultArithmetic&) = delete;
  DefaultArithmetic& operator=(const DefaultArithmetic&) = delete;
  ~DefaultArithmetic() { std::fesetenv(&before_); }

 private:
  std::fenv_t before_;
};

}  // namespace flotilla
