// Commands that look through all keys.
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include <xxhash.h>

#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"

namespace flotilla::redis {
namespace scans {
namespace {

/// What a pattern begins with before its first special character.
std::string_view literal_beginning(std::string_view pattern) {
  return pattern.substr(0, pattern.find_first_of("*?[\\"));
}

void list_keys(Call& call) {
  const std::string_view pattern = call.args[0];
  const std::string_view beginning = literal_beginning(pattern);
  const std::size_t begin = call.out.size();
  std::size_t size = 0;
  // Names of rows begin with at least this much of their keys.
  for (auto [name, stored] : call.space.rows().prefix(beginning.substr(0, 400))) {
    call.space.pass(stored);
    if (call.space.has_expired(Space::decode(stored))) continue;
    const std::string_view key = Space::key_of(name, stored);
    if (!call.space.matches(pattern, key)) continue;
    call.out.bulk(key);
    ++size;
  }
  call.out.insert_array(begin, size);
}

// --- SCAN
//
// Keys are sorted, and clients expect a number below 2^53 as the cursor. So the cursor is a hash of the last key that
// was returned. A member remembers to which key it belongs. After a restart, or on another member, it looks for the key
// with this hash. If there is none any more, the scan begins again: clients may see a key twice, but miss none.

std::uint64_t cursor_of(std::string_view name) {
  return (XXH3_64bits(name.data(), name.size()) >> 16) | 1;  // not 0, which means the beginning and the end
}

class Places {
 public:
  void remember(std::uint64_t cursor, std::string_view name) {
    const std::lock_guard lock(mutex_);
    if (!names_.insert_or_assign(cursor, std::string(name)).second) return;
    order_.push_back(cursor);
    if (order_.size() <= places_max) return;
    names_.erase(order_.front());
    order_.pop_front();
  }
  std::string find(std::uint64_t cursor) const {
    const std::lock_guard lock(mutex_);
    const auto at = names_.find(cursor);
    return at == names_.end() ? std::string() : at->second;
  }

 private:
  static constexpr std::size_t places_max = 10'000;
  mutable std::mutex mutex_;
  std::map<std::uint64_t, std::string> names_;
  std::deque<std::uint64_t> order_;
};

std::string find_name(Space& space, std::uint64_t cursor) {
  for (auto [name, stored] : space.rows().all()) {
    space.pass(stored);
    if (cursor_of(name) == cursor) return std::string(name);
  }
  return {};
}

void scan(Call& call, Places& places) {
  const ScanOptions options = scan_options(call, 0, true);
  const Table& rows = call.space.rows();
  std::string from;
  if (options.cursor != 0) {
    if (call.read != nullptr) from = places.find(options.cursor);  // a command must not depend on this member
    if (call.context != nullptr && cursor_of(call.context->scanned) == options.cursor) from = call.context->scanned;
    if (from.empty()) from = find_name(call.space, options.cursor);
  }
  Writer found(call.out.limit());
  std::size_t size = 0;
  std::uint64_t next = 0;
  std::uint64_t seen = 0;
  Cursor at = rows.cursor();
  bool more = from.empty() ? at.first() : at.seek(from);
  if (more && !from.empty() && at.key() == from) more = at.next();
  for (; more; more = at.next()) {
    if (seen++ == options.count) {
      at.previous();
      next = cursor_of(at.key());
      if (call.context != nullptr) call.context->scanned = at.key();
      if (call.read != nullptr) places.remember(next, at.key());
      break;
    }
    call.space.pass(at.value());
    const Row row = Space::decode(at.value());
    if (call.space.has_expired(row) || (!options.type.empty() && name_of(row.type) != options.type)) continue;
    const std::string_view key = Space::key_of(at.key(), at.value());
    if (options.pattern && !call.space.matches(*options.pattern, key)) continue;
    found.bulk(key);
    ++size;
  }
  call.out.array(2);
  call.out.bulk(std::to_string(next));
  call.out.array(size);
  call.out.append(found);
}

// --- RANDOMKEY

/// A random place between the first and the last name.
std::string random_name(Space& space, std::string_view first, std::string_view last) {
  std::size_t same = 0;
  while (same < first.size() && same < last.size() && first[same] == last[same]) ++same;
  const auto byte = [same](std::string_view name) {
    return same < name.size() ? static_cast<unsigned char>(name[same]) : 0u;
  };
  const unsigned low = byte(first);
  const unsigned high = std::max(low, byte(last));
  return std::string(first.substr(0, same)) + static_cast<char>(low + space.random() % (high - low + 1)) +
         sortable(space.random());
}

void random_key(Call& call) {
  const Table& rows = call.space.rows();
  constexpr std::uint64_t uniform_max = 1000;
  const std::uint64_t size = rows.size();
  for (int tries = 0; tries < 100 && size > 0; ++tries) {
    Cursor at = rows.cursor();
    at.first();
    if (size <= uniform_max) {
      for (std::uint64_t i = call.space.random() % size; i > 0; --i, at.next()) call.space.pass(at.value());
    } else {
      Cursor last = rows.cursor();
      last.last();
      const std::string name = random_name(call.space, at.key(), last.key());
      if (!at.seek(name)) at.last();
    }
    call.space.pass(at.value());
    if (call.space.has_expired(Space::decode(at.value()))) continue;
    return call.out.bulk(Space::key_of(at.key(), at.value()));
  }
  call.out.null();
}

}  // namespace
}  // namespace scans

void add_scans(CommandTable& table) {
  using namespace scans;
  using enum Command::Kind;
  const auto places = std::make_shared<Places>();
  table.add({
      {"keys", 2, reads, Traits("keyspace read dangerous"), list_keys},
      {"scan", -2, reads, Traits("keyspace read"), [places](Call& call) { scan(call, *places); }},
      {"randomkey", 1, reads, Traits("keyspace read"), random_key},
  });
}

}  // namespace flotilla::redis
