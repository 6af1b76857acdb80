#include "encoding/value_parts.hpp"

#include "flotilla/encoding.hpp"

namespace flotilla::encoding {
namespace {

/// Reads one value of any type. If that is a list or a map, `parts` gets its elements.
bool split_value(ValueReader& in, std::optional<EncodedParts>* parts) {
  bool flag = false;
  double number = 0;
  std::string_view text;
  if (in.nothing() || in.boolean(flag) || in.number(number) || in.text(text)) return true;
  std::size_t size = 0;
  const bool is_list = in.list(size);
  if (!is_list && !in.map(size)) return false;
  if (!is_list) size *= 2;
  EncodedParts* const elements = parts == nullptr ? nullptr : &parts->emplace();
  if (elements != nullptr) elements->reserve(size);
  for (; size > 0; --size) {
    const std::string_view rest = in.rest();
    if (!split_value(in, nullptr)) return false;
    if (elements != nullptr) elements->push_back(rest.substr(0, rest.size() - in.rest().size()));
  }
  in.leave();
  return true;
}

using FieldVisitor = std::function<void(const detail::TypeTree&, std::string_view)>;

void visit_fields_in(const detail::TypeTree& type, const detail::TypesAround* around, std::string_view value,
                     const FieldVisitor& visit) {
  if (type.kind == "optional") return visit_fields_in(type.parts[0], around, value, visit);
  if (type.kind == "outer") {
    const detail::TypesAround* const target = target_of(type, around);
    if (target != nullptr) visit_fields_in(target->type, target->next, value, visit);
    return;
  }
  const auto parts = type.parts.empty() ? std::nullopt : split_container(value);
  if (!parts) return;
  if (type.has_fields()) {
    const detail::TypesAround here{type, around};
    for (std::size_t at = 0; at < type.parts.size(); ++at) {
      const std::string_view field = encoded_field(type, at, *parts);
      visit(type.parts[at], field.empty() ? encoded_nothing : field);
      visit_fields_in(type.parts[at], &here, field, visit);
    }
  } else if (std::size_t chosen = 0; type.kind == "variant") {
    if (parts->size() == 2 && decode_value(parts->front(), chosen) && chosen < type.parts.size())
      visit_fields_in(type.parts[chosen], around, parts->back(), visit);
  } else {
    for (std::size_t at = 0; at < parts->size(); ++at)
      visit_fields_in(type.parts[at % type.parts.size()], around, (*parts)[at], visit);
  }
}

}  // namespace

std::optional<EncodedParts> split_container(std::string_view value) {
  ValueReader in(value);
  std::optional<EncodedParts> parts;
  if (!split_value(in, &parts) || !in.at_end()) parts.reset();
  return parts;
}

EncodedParts encoded_parts(std::string_view value) {
  return split_container(value).value_or(EncodedParts());
}

std::string_view encoded_field(const detail::TypeTree& type, std::size_t position, const EncodedParts& parts) {
  if (type.kind != "named") return position < parts.size() ? parts[position] : std::string_view();
  for (std::size_t at = 0; at + 1 < parts.size(); at += 2) {
    if (std::string_view name; ValueReader(parts[at]).text(name) && name == type.parts[position].field)
      return parts[at + 1];
  }
  return {};
}

void each_field(const detail::TypeTree& type, std::string_view value, const FieldVisitor& visit) {
  visit_fields_in(type, nullptr, value, visit);
}

}  // namespace flotilla::encoding
