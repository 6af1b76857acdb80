#include "redis/table/call.hpp"

#include <algorithm>
#include <cmath>
#include <set>

#include <fmt/format.h>

#include "redis/resp/text.hpp"

namespace flotilla::redis {
namespace {

/// In collections up to this size, each element is equally likely. In larger ones, a random element is found in one step,
/// but those after a large gap between hashes are more likely.
constexpr std::uint64_t uniform_max = 1024;

}  // namespace

std::optional<Row> Call::find(std::string_view key, Type type) const {
  auto row = space.find(key);
  if (row && row->type != type) refuse("WRONGTYPE Operation against a key holding the wrong kind of value");
  return row;
}

std::int64_t Call::integer(std::size_t position, std::string_view otherwise) const {
  const auto value = integer_of(args[position]);
  if (!value) refuse(otherwise);
  return *value;
}

bool Call::at(std::size_t position, std::string_view word) const {
  return position < args.size() && is(args[position], word);
}

std::string Call::format(const Sum& sum) const {
  if (!sum.text) refuse("ERR increment would produce NaN or Infinity");
  space.spend(sum.text->size() * sum.text->size() / 16);
  return *sum.text;
}

void Call::put_string(std::string_view key, std::string_view bytes, std::int64_t expires,
                      std::string_view event) const {
  space.put(key, Type::string, bytes, expires);
  space.notify(Events::string, event, key);
}

void CommandTable::add(Command command) {
  std::string name = command.name;
  commands_.insert_or_assign(std::move(name), std::move(command));
}

const Command* CommandTable::find(std::string_view name) const {
  const auto at = commands_.find(lower(name));
  return at == commands_.end() ? nullptr : &at->second;
}

bool waits(const Command& command, std::span<const std::string_view> words) {
  if (command.kind == Command::blocks) return true;
  if (!command.name.starts_with("xread") || command.entry != common_entry) return false;
  for (std::size_t i = 1; i < words.size() && !is(words[i], "STREAMS"); i += is(words[i], "GROUP") ? 3 : 1) {
    if (is(words[i], "BLOCK")) return true;
  }
  return false;
}

std::int64_t timeout_of(const Command& command, const Args& args) {
  const auto seconds = number_of(args[command.name.ends_with("mpop") ? 0 : args.size() - 1]);
  if (!seconds || std::isinf(*seconds)) refuse("ERR timeout is not a float or out of range");
  if (*seconds < 0) refuse("ERR timeout is negative");
  if (*seconds > 1e15) refuse("ERR timeout is out of range");
  return static_cast<std::int64_t>(std::ceil(*seconds * 1000));
}

void run(const Command& command, Call& call) {
  const std::size_t begin = call.out.size();
  try {
    if (command.kind == Command::blocks) timeout_of(command, call.args);  // its function does not look at the timeout
    command.run(call);
  } catch (const Refusal& refusal) {
    call.out.cut(begin);
    call.out.error(refusal.text);
  }
}

ScanOptions scan_options(const Call& call, std::size_t first, bool has_type) {
  ScanOptions options;
  const std::string_view cursor = call.args[first];
  const auto value = integer_of(cursor);
  if (!value || *value < 0) refuse("ERR invalid cursor");
  options.cursor = static_cast<std::uint64_t>(*value);
  for (std::size_t i = first + 1; i < call.args.size(); i += 2) {
    if (i + 1 == call.args.size()) refuse(syntax_error);
    if (call.at(i, "MATCH")) {
      options.pattern = call.args[i + 1];
    } else if (call.at(i, "COUNT")) {
      const std::int64_t count = call.integer(i + 1);
      if (count < 1) refuse(syntax_error);
      options.count = static_cast<std::uint64_t>(count);
    } else if (has_type && call.at(i, "TYPE")) {
      options.type = lower(call.args[i + 1]);
    } else {
      refuse(syntax_error);
    }
  }
  return options;
}

/// The cursor is the hash after the last element. All elements with the same hash come together, so none is left out.
void scan_elements(Call& call, const Elements& elements, std::string_view prefix, bool with_values) {
  const ScanOptions options = scan_options(call, 1, false);
  const bool all = elements.size() <= 64;  // like Redis, this returns a small collection at once
  Writer found(call.out.limit());
  std::size_t size = 0;
  std::uint64_t seen = 0;
  std::uint64_t next = 0;
  std::uint64_t hash = 0;
  for (auto at = elements.seek(std::string(prefix) + name_from(options.cursor)); at.valid(); at.next()) {
    const std::string_view name = at.name();
    if (!name.starts_with(prefix)) break;
    const std::string_view hashed = name.substr(prefix.size());
    if (!all && seen >= options.count && hash_of(hashed) != hash) {
      next = hash_of(hashed);
      break;
    }
    hash = hash_of(hashed);
    ++seen;
    const std::string_view text = text_of_hashed(hashed, at.value());
    if (options.pattern && !call.space.matches(*options.pattern, text)) continue;
    found.bulk(text);
    ++size;
    if (!with_values) continue;
    const std::string_view value = value_of_hashed(hashed, at.value());
    found.bulk(prefix.empty() ? std::string(value) : text_of(score_of(value)));
    ++size;
  }
  call.out.array(2);
  call.out.bulk(std::to_string(next));
  call.out.array(size);
  call.out.append(found);
}

std::pair<std::size_t, std::size_t> counted_keys(const Call& call, std::size_t position, std::string_view too_many) {
  constexpr std::string_view wrong = "ERR numkeys should be greater than 0";
  const std::int64_t count = call.integer(position, wrong);
  if (count <= 0) refuse(wrong);
  const auto keys = static_cast<std::uint64_t>(count);
  if (keys > call.args.size() - position - 1) refuse(too_many);
  return {keys, position + 1 + keys};
}

std::uint64_t count_option(const Call& call, std::size_t position) {
  if (position >= call.args.size()) return 1;
  if (!call.at(position, "COUNT") || call.args.size() != position + 2) refuse(syntax_error);
  constexpr std::string_view wrong = "ERR count should be greater than 0";
  const std::int64_t count = call.integer(position + 1, wrong);
  if (count <= 0) refuse(wrong);
  return static_cast<std::uint64_t>(count);
}

std::int64_t limit_option(const Call& call, std::size_t position) {
  constexpr std::string_view wrong = "ERR LIMIT can't be negative";
  std::int64_t limit = 0;
  for (; position < call.args.size(); position += 2) {
    if (!call.at(position, "LIMIT") || position + 1 == call.args.size()) refuse(syntax_error);
    limit = call.integer(position + 1, wrong);
    if (limit < 0) refuse(wrong);
  }
  return limit;
}

std::int64_t random_count(const Call& call, std::size_t position, bool pairs) {
  const std::int64_t count = call.integer(position);
  const std::int64_t most = std::numeric_limits<std::int64_t>::max() / (pairs ? 2 : 1);
  if (count < -most || count > most) refuse("ERR value is out of range");
  // Elements may repeat, so the reply could be larger than the memory.
  constexpr std::int64_t repeated_max = 10'000'000;
  if (count < -repeated_max)
    refuse(fmt::format("ERR value is out of range: at most {} elements at once", repeated_max));
  return count;
}

Elements::Walk random_element(Space& space, const Elements& elements, std::string_view prefix, std::uint64_t size) {
  if (size <= uniform_max) {
    auto at = elements.seek(prefix);
    for (std::uint64_t i = space.random() % size; i > 0; --i) at.next();
    return at;
  }
  // The first element after a random hash would favor those that follow large gaps. So this takes a random place in a random
  // window of hashes, and tries again if that place is empty. A window has two elements on average, and rarely more than six.
  constexpr std::uint64_t hashes = std::uint64_t{1} << 48;
  constexpr std::uint64_t places = 6;
  constexpr int tries_max = 32;
  const std::uint64_t window = 2 * hashes / size;
  for (int tries = 0; tries < tries_max; ++tries) {
    const std::uint64_t end = space.random() % (hashes + window);
    std::uint64_t place = space.random() % places;
    for (auto at = elements.seek(std::string(prefix) + name_from(end - std::min(end, window)));
         at.valid() && at.name().starts_with(prefix) && hash_of(at.name().substr(prefix.size())) < end; at.next()) {
      if (place-- == 0) return at;
    }
  }
  auto at = elements.seek(std::string(prefix) + name_from(space.random() >> 16));
  return at.valid() && at.name().starts_with(prefix) ? std::move(at) : elements.seek(prefix);
}

void remove_elements(Call& call, Type type, std::string_view event) {
  Elements elements = call.open(call.key(), type);
  std::int64_t removed = 0;
  for (std::size_t i = 1; i < call.args.size(); ++i) removed += elements.remove(hashed_name(call.args[i])) ? 1 : 0;
  elements.save(event);
  call.out.integer(removed);
}

void random_elements(Call& call, const Elements& elements, std::string_view prefix, std::uint64_t size,
                     std::int64_t count, bool pairs, const std::function<void(const Elements::Walk&)>& write) {
  const auto begin = [&](std::uint64_t number) { pairs ? call.out.pairs(number) : call.out.array(number); };
  const auto wanted =
      count < 0 ? std::uint64_t{0} - static_cast<std::uint64_t>(count) : static_cast<std::uint64_t>(count);
  if (size == 0 || count == 0) return call.out.array(0);
  if (count < 0) {  // the reply may contain an element more than once
    begin(wanted);
    // The names of a small collection are read once. Otherwise, each element of the reply would need a walk.
    std::vector<std::string> names;
    if (size <= uniform_max && wanted > 2) {
      for (auto at = elements.seek(prefix); names.size() < size; at.next()) names.emplace_back(at.name());
    }
    for (std::uint64_t i = 0; i < wanted; ++i) {
      write(names.empty() ? random_element(call.space, elements, prefix, size)
                          : elements.seek(names[call.space.random() % size]));
    }
    return;
  }
  if (wanted >= size) {
    begin(size);
    auto at = elements.seek(prefix);
    for (std::uint64_t i = 0; i < size; ++i, at.next()) write(at);
    return;
  }
  begin(wanted);
  if (size <= uniform_max ||
      wanted * 3 > size) {  // one walk over all elements, each of which is taken with the right probability
    auto at = elements.seek(prefix);
    for (std::uint64_t left = wanted, rest = size; left > 0; --rest, at.next()) {
      if (call.space.random() % rest >= left) continue;
      write(at);
      --left;
    }
    return;
  }
  std::set<std::string, std::less<>> written;
  while (written.size() < wanted) {
    const auto at = random_element(call.space, elements, prefix, size);
    if (written.emplace(at.name()).second) write(at);
  }
}

std::pair<std::uint64_t, std::uint64_t> slice(std::int64_t first, std::int64_t last, std::uint64_t size) {
  const auto count = static_cast<std::int64_t>(size);
  if (first < 0) first = std::max<std::int64_t>(0, first + count);
  if (last < 0) last += count;
  last = std::min(last, count - 1);
  if (first > last || first >= count) return {0, 0};
  return {static_cast<std::uint64_t>(first), static_cast<std::uint64_t>(last - first + 1)};
}

}  // namespace flotilla::redis
