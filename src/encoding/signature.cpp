#include "encoding/signature.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <xxhash.h>

#include "encoding/type_writer.hpp"
#include "flotilla/detail/signature_cache.hpp"

namespace flotilla {
namespace {

std::string with_field_name(std::string_view name, std::string_view type) {
  detail::TypeWriter out;
  out.field(name);
  return out.take().append(type);
}

}  // namespace

TypeSignature::TypeSignature(std::string types) : text(std::move(types)), hash(XXH3_64bits(text.data(), text.size())) {}

std::string encoding::parameters_text(const std::vector<std::string>& meanings, const std::vector<std::string>& names) {
  std::vector<std::string> parts = meanings;
  for (std::size_t at = 0; at < parts.size() && at < names.size(); ++at)
    parts[at] = with_field_name(names[at], parts[at]);
  return fmt::format("tuple({})", fmt::join(parts, ","));
}

std::string encoding::function_signature(std::string_view parameters, std::string_view result) {
  return fmt::format("tuple({}{}{})", parameters, result.empty() ? "" : ",", result);
}

std::string encoding::table_signature(std::string_view key, std::string_view layout, std::string_view row) {
  return fmt::format("tuple({},{})", key, with_field_name(layout, row));
}

encoding::SignatureHalves encoding::halves_of(std::string_view signature) {
  const std::size_t begin = signature.find('(') + 1;
  const std::string_view both = signature.substr(begin, signature.size() - begin - 1);
  int depth = 0;
  for (std::size_t at = 0; at < both.size(); ++at) {
    if (both[at] == ',' && depth == 0) return {both.substr(0, at), both.substr(at + 1)};
    depth += both[at] == '(' ? 1 : both[at] == ')' ? -1 : 0;
  }
  return {both, {}};
}

namespace detail {

struct SignatureCache::Known {
  std::vector<std::string> names;
  TypeSignature signature;
  const Known* next = nullptr;

  SharedSignature shared() const { return {SharedSignature(), &signature}; }
};

SharedSignature SignatureCache::add(Known known) {
  // Two threads may add the same one, which does no harm.
  auto* const added = new Known(std::move(known));
  added->next = newest_.load();
  while (!newest_.compare_exchange_weak(added->next, added)) continue;
  return added->shared();
}

SharedSignature SignatureCache::of_function(TypeList parameters, const char* const* names, const TypeInfo& result) {
  const std::span given(names, parameters.size > 0 && names[0] != nullptr ? parameters.size : 0);
  for (const Known* known = newest_.load(std::memory_order_acquire); known != nullptr; known = known->next) {
    if (std::ranges::equal(known->names, given)) return known->shared();
  }
  std::vector<std::string> texts(given.begin(), given.end());
  std::vector<std::string> types;
  for (std::size_t at = 0; at < parameters.size; ++at) types.push_back(signature_text(parameters[at]));
  TypeSignature signature(
      encoding::function_signature(encoding::parameters_text(types, texts), signature_text(result)));
  return add({std::move(texts), std::move(signature)});
}

SharedSignature SignatureCache::of_table(const TypeInfo& key, std::string_view layout, const TypeInfo& row) {
  for (const Known* known = newest_.load(std::memory_order_acquire); known != nullptr; known = known->next) {
    if (known->names.front() == layout) return known->shared();
  }
  return add(
      {{std::string(layout)}, TypeSignature(encoding::table_signature(meaning_text(key), layout, meaning_text(row)))});
}

}  // namespace detail
}  // namespace flotilla
