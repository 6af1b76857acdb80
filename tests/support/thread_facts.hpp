// What a thread has got from the one that started it.
#pragma once

#include <cfenv>
#include <csignal>
#include <cstddef>
#include <string>

#include <pthread.h>

namespace flotilla::test {

inline std::size_t stack_bytes() {
  pthread_attr_t attributes;
  ::pthread_getattr_np(::pthread_self(), &attributes);
  std::size_t bytes = 0;
  ::pthread_attr_getstacksize(&attributes, &bytes);
  ::pthread_attr_destroy(&attributes);
  return bytes;
}

inline std::string thread_facts() {
  sigset_t blocked;
  ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
  const auto state_of = [&blocked](int signal) { return sigismember(&blocked, signal) == 1 ? "blocked" : "open"; };
  return std::string(stack_bytes() > std::size_t{7} << 20 ? "large" : "small") + " stack, SIGTERM " +
         state_of(SIGTERM) + ", SIGPIPE " + state_of(SIGPIPE) + ", SIGSEGV " + state_of(SIGSEGV) + ", rounds " +
         (std::fegetround() == FE_TONEAREST ? "to nearest" : "otherwise");
}

inline const std::string facts_of_our_threads =
    "large stack, SIGTERM blocked, SIGPIPE blocked, SIGSEGV open, rounds to nearest";

/// While this exists, threads get a stack of this size unless they ask for another. musl never lowers the size.
class DefaultStack {
 public:
  explicit DefaultStack(std::size_t bytes) {
    ::pthread_getattr_default_np(&before_);
    pthread_attr_t wanted;
    ::pthread_attr_init(&wanted);
    ::pthread_attr_setstacksize(&wanted, bytes);
    ::pthread_setattr_default_np(&wanted);
    ::pthread_attr_destroy(&wanted);
  }
  DefaultStack(const DefaultStack&) = delete;
  DefaultStack& operator=(const DefaultStack&) = delete;
  ~DefaultStack() { ::pthread_setattr_default_np(&before_); }

 private:
  pthread_attr_t before_{};
};

/// While this exists, a thread that inherits from the calling one has none of facts_of_our_threads.
class OddHost {
 public:
  OddHost() {
    sigset_t faults;
    sigemptyset(&faults);
    sigaddset(&faults, SIGSEGV);
    ::pthread_sigmask(SIG_SETMASK, &faults, &before_);
    std::fesetround(FE_UPWARD);
  }
  OddHost(const OddHost&) = delete;
  OddHost& operator=(const OddHost&) = delete;
  ~OddHost() {
    std::fesetround(FE_TONEAREST);
    ::pthread_sigmask(SIG_SETMASK, &before_, nullptr);
  }

 private:
  DefaultStack small_{std::size_t{1} << 20};
  sigset_t before_{};
};

}  // namespace flotilla::test
