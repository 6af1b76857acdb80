// A hash of the application's tables. It depends on their contents only, not on how these are stored in pages.
#pragma once

#include <cstdint>
#include <memory>
#include <new>
#include <string_view>

#include <xxhash.h>

#include "flotilla/txn.hpp"

namespace flotilla::state {

/// Takes the tables in order of their names. Each table is followed by its pairs, in order of keys and then of values.
class ContentHash {
 public:
  ContentHash() : state_(XXH3_createState()) {
    if (state_ == nullptr) throw std::bad_alloc();
    XXH3_64bits_reset(state_.get());
  }
  void table(std::string_view name, TableKind kind, std::uint64_t pairs) {
    add(name);
    add_number(static_cast<std::uint64_t>(kind));
    add_number(pairs);
  }
  void pair(std::string_view key, std::string_view value) {
    add(key);
    add(value);
  }
  std::uint64_t digest() const { return XXH3_64bits_digest(state_.get()); }

 private:
  struct Free {
    void operator()(XXH3_state_t* state) const noexcept { XXH3_freeState(state); }
  };
  void add_number(std::uint64_t number) { XXH3_64bits_update(state_.get(), &number, sizeof number); }
  // With their lengths, two different contents never result in the same sequence of bytes.
  void add(std::string_view bytes) {
    add_number(bytes.size());
    XXH3_64bits_update(state_.get(), bytes.data(), bytes.size());
  }

  std::unique_ptr<XXH3_state_t, Free> state_;
};

}  // namespace flotilla::state
