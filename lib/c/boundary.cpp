#include "c/boundary.hpp"

#include <cstring>
#include <new>

#include "flotilla/txn.hpp"

namespace flotilla::c {
namespace {

// This is not a std::string, because functions of atexit() run after the destructors of thread-local objects.
thread_local char last_message[4096];
thread_local int last_code = FLOTILLA_OK;
thread_local unsigned long shortages = 0;

}  // namespace

/// Sums of sizes must not overflow. Nothing that the database stores comes near this limit.
void require_plausible(std::size_t size) {
  if (size < UINT32_MAX) return;
  throw std::invalid_argument("the size or count " + std::to_string(size) + " is too large; was it a negative number?");
}

bool is_last_error(int code) {
  return code == last_code;
}

unsigned long memory_shortages() noexcept {
  return shortages;
}

const char* message_for(int code) noexcept {
  return code == last_code ? last_message : "the callback failed without a message; flotilla_fail() gives it one";
}

int report_exception() noexcept {
  try {
    throw;
  } catch (const std::bad_alloc&) {
    ++shortages;
    return flotilla_fail(FLOTILLA_NO_MEMORY, "this process is out of memory");
  } catch (const ReadError& thrown) {
    return report(thrown.error());
  } catch (const std::invalid_argument& thrown) {
    return flotilla_fail(FLOTILLA_INVALID_ARGUMENT, thrown.what());
  } catch (const std::exception& thrown) {
    return flotilla_fail(FLOTILLA_EXCEPTION, thrown.what());
  }
}

int report(const Error& error) noexcept {
  return flotilla_fail(static_cast<int>(error.errc()), error.message().c_str());
}

int report(const Result<void>& result) noexcept {
  return result ? FLOTILLA_OK : report(result.error());
}

std::string_view view_of(flotilla_bytes bytes) {
  if (bytes.size == 0) return "";
  require(bytes.data);
  require_plausible(bytes.size);
  return {bytes.data, bytes.size};
}

std::vector<std::string_view> views_of(const flotilla_bytes* all, std::size_t count) {
  if (count > 0) require(all);
  require_plausible(count);
  std::vector<std::string_view> views(count);
  for (std::size_t i = 0; i < count; ++i) views[i] = view_of(all[i]);
  return views;
}

flotilla_bytes bytes_of(std::string_view view) noexcept {
  return {or_empty(view.data()), view.size()};
}

const char* or_empty(const char* text) noexcept {
  return text == nullptr ? "" : text;
}

void give(std::string_view bytes, flotilla_buffer* buffer) {
  if (buffer == nullptr) return;
  *buffer = {new char[bytes.size() + 1], bytes.size()};
  buffer->data[bytes.copy(buffer->data, bytes.size())] = '\0';
}

}  // namespace flotilla::c

using namespace flotilla::c;

const char* flotilla_version() {
  return FLOTILLA_VERSION_STRING;
}

flotilla_bytes flotilla_text(const char* text) {
  return bytes_of(or_empty(text));
}

void flotilla_buffer_free(flotilla_buffer* buffer) {
  if (buffer != nullptr) delete[] std::exchange(*buffer, {}).data;
}

const char* flotilla_message() {
  return last_message;
}

const char* flotilla_code_name(int code) {
  switch (code) {
    case FLOTILLA_OK: return "ok";
    case FLOTILLA_NO_MEMORY: return "no_memory";
    case FLOTILLA_EXCEPTION: return "exception";
    case FLOTILLA_STOP_MEMBER: return "stop_member";
    default: return to_string(static_cast<flotilla::Errc>(code)).data();  // the names are literals
  }
}

int flotilla_fail(int code, const char* message) {
  const std::string_view kept = std::string_view(or_empty(message)).substr(0, sizeof(last_message) - 1);
  std::memmove(last_message, kept.data(), kept.size());  // `message` may be the last message itself
  last_message[kept.size()] = '\0';
  last_code = code;
  return code;
}
