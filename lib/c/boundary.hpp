// What crosses the boundary between C and C++: errors, pointers and bytes.
#pragma once

#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/flotilla.h"

namespace flotilla::c {

/// How often memory ran out in calls of this thread.
unsigned long memory_shortages() noexcept;
/// Whether this is the code of the last error on this thread.
bool is_last_error(int code);

/// The message for a code that a callback returned. It is never that of an error with another code.
const char* message_for(int code) noexcept;

/// Sets the message of this thread to that of the exception that is being handled, and returns its code.
int report_exception() noexcept;

/// Runs the body of a C function, which returns a code or nothing. No exception leaves it.
template <class Body>
int guarded(const Body& body) noexcept {
  try {
    if constexpr (std::is_void_v<decltype(body())>) {
      body();
      return FLOTILLA_OK;
    } else {
      return body();
    }
  } catch (...) {
    return report_exception();
  }
}

int report(const Error& error) noexcept;
int report(const Result<void>& result) noexcept;

/// Throws std::invalid_argument if one of the pointers is null.
void require(const auto&... pointers) {
  if (((pointers == nullptr) || ...)) throw std::invalid_argument("a pointer that this function needs is null");
}

/// Does the same if a size or a count is absurdly large.
void require_plausible(std::size_t size);

std::string_view view_of(flotilla_bytes bytes);
std::vector<std::string_view> views_of(const flotilla_bytes* all, std::size_t count);
flotilla_bytes bytes_of(std::string_view view) noexcept;
const char* or_empty(const char* text) noexcept;
/// Copies the bytes to `buffer`, unless that is null.
void give(std::string_view bytes, flotilla_buffer* buffer);

}  // namespace flotilla::c
