// TypeMapping::convert().
#include <algorithm>
#include <cmath>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "encoding/type_mapping.hpp"
#include "encoding/value_parts.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::encoding {

/// Writes one value. If a function returns false, `problem` says why.
class TypeMapping::Converter {
 public:
  /// The structures and tuples around a node, the innermost first.
  struct Around {
    const Node& node;
    const Around* next;
  };

  Converter(const TypeMapping& mapping, UnknownFields* unknown) : mapping_(mapping), unknown_(unknown) {}

  bool write(const Node& node, const Around* around, std::string_view value) {
    if (node.is_plain) return out.encoded(value), true;
    if (value == encoded_nothing) return node.is_optional ? (out.nothing(), true) : refuse(node, "is empty");
    if (node.to->kind == "outer") {
      for (std::size_t left = node.to->count(); left > 0 && around != nullptr; --left) around = around->next;
      return around != nullptr ? write(around->node, around->next, value) : is_malformed(node);
    }
    if (node.to->is_integer()) return write_integer(node, value);
    if (node.to->kind == "f") return write_floating(node, value);
    if (node.parts.empty() && !node.to->has_fields()) return out.encoded(value), true;
    const auto parts = split_container(value);
    if (!parts) return is_malformed(node);
    if (node.to->has_fields()) return write_fields({node, around}, *parts);
    return node.to->kind == "variant" ? write_variant(node, around, *parts) : write_elements(node, around, *parts);
  }

  ValueWriter out;
  std::string problem;

 private:
  /// A small value can grow by many defaults. This is four times the limit of a result.
  static constexpr std::size_t added_bytes_max = std::size_t{16} << 20;

  bool refuse(const Node& node, std::string_view why) {
    problem = fmt::format("{} {}", mapping_.place(node.path), why);
    return false;
  }
  bool is_malformed(const Node& node) { return refuse(node, "is not of the type that was declared"); }

  bool write_integer(const Node& node, std::string_view value) {
    std::int64_t number = 0;
    std::uint64_t large = 0;
    const bool is_small = decode_value(value, number);
    // JSON callers send the keys of a map as texts. The program's own decoding checks those.
    if (!is_small && !decode_value(value, large)) return out.encoded(value), true;
    if (is_small && node.unknown_numbers.contains(number))
      return refuse(node,
                    fmt::format("has the enumerator {}, which exists on only one side", node.from->names.at(number)));
    const bool fits = is_small ? number >= node.to->least() && std::cmp_less_equal(number, node.to->largest())
                               : large <= node.to->largest();
    if (!fits) return refuse(node, fmt::format("has a number that does not fit {}{}", node.to->kind, node.to->number));
    return out.encoded(value), true;
  }

  bool write_floating(const Node& node, std::string_view value) {
    double number = 0;
    if (!decode_value(value, number)) return is_malformed(node);
    if (node.to->count() == 64) return out.number(number), true;
    const auto narrow = static_cast<float>(number);
    if (!std::isnan(number) && static_cast<double>(narrow) != number)
      return refuse(node, "has a number that does not fit f32");
    return out.number(narrow), true;
  }

  bool write_variant(const Node& node, const Around* around, const EncodedParts& parts) {
    std::size_t chosen = 0;
    if (parts.size() != 2 || !decode_value(parts[0], chosen)) return is_malformed(node);
    if (chosen >= node.parts.size()) return refuse(node, "has an alternative that exists on only one side");
    out.list(2);
    out.natural(chosen);
    return write(node.parts[chosen], around, parts[1]);
  }

  bool write_elements(const Node& node, const Around* around, const EncodedParts& parts) {
    const std::size_t width = node.parts.size();  // a map has two parts for each element
    if (parts.size() % width != 0) return is_malformed(node);
    node.to->kind == "map" ? out.map(parts.size() / 2) : out.list(parts.size());
    for (std::size_t at = 0; at < parts.size(); ++at) {
      if (!write(node.parts[at % width], around, parts[at])) return false;
    }
    return true;
  }

  /// Returns no bytes if the source lacks the field, so that it needs its default.
  static std::string_view source_of(const Node& structure, const Node& field, const EncodedParts& parts) {
    if (field.from == nullptr) return {};
    const std::string_view value = encoded_field(*structure.from, field.source, parts);
    return value.empty() && structure.from->parts[field.source].kind == "optional" ? encoded_nothing : value;
  }

  bool drops_only_defaults(const Node& node, const EncodedParts& parts) {
    for (const Dropped& dropped : node.dropped) {
      const std::string_view value = encoded_field(*node.from, dropped.position, parts);
      if (value.empty() || value == dropped.initial) continue;
      problem = mapping_.place(dropped.path) + " is set, but exists only for the caller";
      return false;
    }
    return true;
  }

  bool write_fields(const Around& here, const EncodedParts& parts) {
    const Node& node = here.node;
    if (parts.size() > node.from->parts.size() * (node.from->kind == "named" ? 2 : 1)) return is_malformed(node);
    if (mapping_.flow_ == MappingRules::Flow::argument && !drops_only_defaults(node, parts)) return false;
    // As in encode_value(), a structure leaves out the empty optionals at its end.
    std::size_t count = node.parts.size();
    const auto is_left_out = [&](const Node& field) {
      return field.is_optional && (field.from == nullptr || source_of(node, field, parts) == encoded_nothing);
    };
    while (count > 0 && node.to->kind != "tuple" && is_left_out(node.parts[count - 1])) --count;
    const bool is_named = node.to->kind == "named";
    is_named ? out.map(count) : out.list(count);
    for (std::size_t at = 0; at < node.parts.size(); ++at) {
      const Node& field = node.parts[at];
      const std::string_view value = source_of(node, field, parts);
      if (value.empty() && !take_default(field, node.to->parts[at].field)) return false;
      if (at >= count) continue;
      if (is_named) out.text(node.to->parts[at].field);
      if (value.empty()) {
        out.encoded(field.initial.value_or(Bytes()));
      } else if (!write(field, &here, value)) {
        return false;
      }
    }
    return true;
  }

  bool take_default(const Node& field, const std::string& name) {
    if (field.from != nullptr && mapping_.flow_ != MappingRules::Flow::padding) return is_malformed(field);
    if (!field.initial) return refuse(field, "is new, and has no default");
    added_bytes_ += field.initial->size() + name.size();
    if (added_bytes_ > added_bytes_max) return refuse(field, "would make the value too large");
    const auto is_noted = [&](const UnknownField& one) { return one.name == name && one.initial == *field.initial; };
    if (unknown_ != nullptr && std::ranges::none_of(*unknown_, is_noted)) unknown_->push_back({name, *field.initial});
    return true;
  }

  const TypeMapping& mapping_;
  UnknownFields* const unknown_;
  std::size_t added_bytes_ = 0;
};

Result<Bytes> TypeMapping::convert(std::string_view value, UnknownFields* unknown) const {
  FLOTILLA_ASSERT(!differences_.conflict);
  if (is_identity_) return Bytes(value);
  Converter converter(*this, unknown);
  if (!converter.write(root_, nullptr, value)) return fail(Errc::invalid_argument, std::move(converter.problem));
  return converter.out.take();
}

}  // namespace flotilla::encoding
