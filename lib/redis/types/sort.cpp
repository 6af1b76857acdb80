// SORT. Texts are compared byte by byte, because members may have different locales.
#include <algorithm>
#include <tuple>

#include "redis/types/list.hpp"
#include "redis/types/sorted_set.hpp"

namespace flotilla::redis {
namespace sorting {
namespace {

struct SortOptions {
  std::optional<std::string_view> by, target;
  std::vector<std::string_view> gets;
  bool sorts = true, descends = false, as_texts = false;
  std::uint64_t offset = 0, count = UINT64_MAX;
};

SortOptions options_of(const Call& call, bool may_store) {
  SortOptions options;
  for (std::size_t i = 1; i < call.args.size(); ++i) {
    if (call.at(i, "ASC") || call.at(i, "DESC")) {
      options.descends = call.at(i, "DESC");
    } else if (call.at(i, "ALPHA")) {
      options.as_texts = true;
    } else if (call.option(i, "LIMIT", 2)) {
      options.offset = std::max<std::int64_t>(0, call.integer(++i));
      options.count = static_cast<std::uint64_t>(call.integer(++i));  // a negative one means all
    } else if (may_store && call.option(i, "STORE")) {
      options.target = call.args[++i];
    } else if (call.option(i, "BY")) {
      options.by = call.args[++i];
      options.sorts = options.sorts && options.by->find('*') != std::string_view::npos;
    } else if (call.option(i, "GET")) {
      options.gets.push_back(call.args[++i]);
    } else {
      refuse(syntax_error);
    }
  }
  if (options.gets.empty()) options.gets.emplace_back("#");
  return options;
}

/// Returns what a pattern such as "#", "weight_*" or "user:*->age" stands for.
std::optional<std::string_view> look_up(Call& call, std::string_view pattern, std::string_view element) {
  call.space.spend(pattern.size() + element.size());
  if (pattern == "#") return element;
  const std::size_t star = pattern.find('*');
  if (star == std::string_view::npos) return std::nullopt;
  const std::size_t arrow = pattern.substr(0, pattern.size() - 1).find("->", star);
  const bool in_hash = arrow != std::string_view::npos;
  const std::string key = std::string(pattern.substr(0, arrow)).replace(star, 1, element);
  const auto row = call.space.find(key);
  if (!row || row->type != (in_hash ? Type::hash : Type::string)) return std::nullopt;
  if (!in_hash) return row->payload;
  const std::string name = hashed_name(pattern.substr(arrow + 2));
  const auto stored = Elements(call.space, key, Type::hash, row).get(name);
  return stored ? std::optional(value_of_hashed(name, *stored)) : std::nullopt;
}

std::vector<std::string_view> elements_in(Call& call, Type type) {
  std::vector<std::string_view> all;
  if (type == Type::sorted_set) {
    const SortedSet set(call, call.key());
    for (auto at = set.at(0); at.valid(); at.next()) all.push_back(at.member());
    return all;
  }
  const Elements elements = call.open(call.key(), type == Type::set ? type : Type::list);
  for (auto at = elements.first(); at.valid(); at.next()) {
    all.push_back(type == Type::set ? text_of_hashed(at.name(), at.value()) : at.value());
  }
  return all;
}

double weight_of(std::string_view text) {
  if (text.empty()) return 0;
  const auto weight = number_of(text.substr(std::min(text.find_first_not_of(' '), text.size())));
  if (!weight) refuse("ERR One or more scores can't be converted into double");
  return *weight;
}

/// Elements with the same weight are in the order of their own bytes, so the result does not depend on the algorithm.
void sort_by_weights(Call& call, std::vector<std::string_view>& all, const SortOptions& options) {
  std::vector<std::tuple<double, std::string_view, std::string_view>> weighed;
  weighed.reserve(all.size());
  for (const std::string_view element : all) {
    const auto by = look_up(call, options.by.value_or("#"), element);
    const std::string_view text = by.value_or("");
    weighed.emplace_back(options.as_texts ? (by ? 1 : 0) : weight_of(text), options.as_texts ? text : "", element);
  }
  std::sort(weighed.begin(), weighed.end());
  for (std::size_t i = 0; i < all.size(); ++i) all[i] = std::get<2>(weighed[i]);
}

void store(Call& call, std::span<const std::string_view> elements, const SortOptions& options) {
  List target(Elements::replace(call.space, *options.target, Type::list));
  for (const std::string_view element : elements) {
    for (const std::string_view pattern : options.gets)
      target.push(End::right, look_up(call, pattern, element).value_or(""));
  }
  target.save("sortstore");
  call.out.integer(std::ssize(target));
}

void sort_key(Call& call, bool may_store) {
  const SortOptions options = options_of(call, may_store);
  const auto row = call.space.find(call.key());
  const Type type = row ? row->type : Type::list;
  std::vector<std::string_view> all = elements_in(call, type);
  if (options.sorts) {
    sort_by_weights(call, all, options);
  } else if (type == Type::set) {  // a set has no order to keep
    sort_by_weights(call, all, {.as_texts = true});
  }
  if (options.descends) std::reverse(all.begin(), all.end());
  auto wanted = std::span(all).subspan(std::min(options.offset, all.size()));
  wanted = wanted.first(std::min(options.count, wanted.size()));
  call.space.spend(128 * wanted.size() * options.gets.size());  // a result that is far too large is not begun
  if (options.target) return store(call, wanted, options);
  call.out.array(wanted.size() * options.gets.size());
  for (const std::string_view element : wanted) {
    for (const std::string_view pattern : options.gets) {
      const auto value = look_up(call, pattern, element);
      value ? call.out.bulk(*value) : call.out.null();
    }
  }
}

}  // namespace
}  // namespace sorting

void add_sort(CommandTable& table) {
  using enum Command::Kind;
  table.add({
      {"sort", -2, writes, Traits("write set sortedset list dangerous", key::gets, key::replaces.stored_from(2)),
       [](Call& call) { sorting::sort_key(call, true); }},
      {"sort_ro", -2, reads, Traits("read set sortedset list dangerous", key::gets),
       [](Call& call) { sorting::sort_key(call, false); }},
  });
}

}  // namespace flotilla::redis
