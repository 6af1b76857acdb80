#include "encoding/typed_value.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "encoding/text.hpp"

namespace flotilla::encoding {
namespace {

using detail::TypesAround;
using detail::TypeTree;

/// Quotes a name that a client has sent.
std::string shown_name(std::string_view name) {
  constexpr std::size_t shown_max = 60;
  const Json beginning = std::string(name.substr(0, shown_max));
  return beginning.dump(-1, ' ', false, Json::error_handler_t::ignore) + (name.size() > shown_max ? "..." : "");
}

std::string field_names(const TypeTree& type) {
  std::string names;
  for (const TypeTree& part : type.parts) names += (names.empty() ? "" : ", ") + part.field;
  return names.empty() ? "it has none" : "its fields are " + names;
}

/// Each function writes one value. If that is not of the type, it notes why, and returns false.
class ArgumentEncoder {
 public:
  explicit ArgumentEncoder(const ArgumentSource& source) : source_(source) {}

  Result<Bytes> encode(const TypeTree& type, const Json& value) {
    if (add(type, nullptr, value)) return std::move(written());
    if (!source_.subject.empty())
      return fail(Errc::invalid_argument, fmt::format("{}{} {}", source_.subject, path_, problem_));
    return fail(Errc::invalid_argument,
                fmt::format("argument {} does not fit the type of its parameter. {}{} {}", source_.number,
                            path_.empty() ? "It" : "The value at ", path_, problem_));
  }

 private:
  bool misfit(std::string problem) {
    problem_ = std::move(problem);
    return false;
  }
  bool misfit_within(std::string_view step) {
    path_.insert(0, step);
    return false;
  }
  bool add_element(const TypeTree& type, const TypesAround* around, const Json& list, std::size_t at) {
    return add(type, around, list[at]) || misfit_within(fmt::format("[{}]", at));
  }
  bool add_field(const TypeTree& type, const TypesAround* around, const Json& value) {
    return add(type, around, value) || misfit_within("." + type.field);
  }
  Bytes& written() { return bytes_ += out_.take(); }

  bool add(const TypeTree& type, const TypesAround* around, const Json& value) {
    const std::string_view kind = type.kind;
    if (kind == "optional" && value.is_null()) return out_.nothing(), true;
    if (kind == "optional" || type.is_wrapped_number()) return add(type.parts[0], around, value);
    if (kind == "outer") {
      const TypesAround* const target = detail::target_of(type, around);
      return target != nullptr ? add(target->type, target->next, value) : misfit("has a malformed type");
    }
    if (const std::string* name = source_.document != nullptr ? source_.document->repeated_in(value) : nullptr)
      return misfit(fmt::format("has the field {} twice", shown_name(*name)));
    if (type.is_integer()) return add_integer(type, value);
    if (kind == "text" || kind == "bytes") return add_text(value);
    if (kind == "f") return add_fraction(type, value);
    if (kind == "bool")
      return value.is_boolean() ? (out_.boolean(value.get<bool>()), true) : misfit("must be true or false");
    if (depth_ == ValueReader::depth_max) return misfit(fmt::format("is nested more than {} levels deep", depth_));
    ++depth_;
    const bool fits = type.has_fields()   ? add_fields({type, around}, value)
                      : kind == "map"     ? add_map(type, around, value)
                      : kind == "variant" ? add_variant(type, around, value)
                                          : add_list(type, around, value);
    --depth_;
    return fits;
  }

  bool add_integer(const TypeTree& type, const Json& value) {
    const std::uint64_t largest = type.largest();
    const std::int64_t least = type.least();
    if (value.is_number_unsigned()) {
      if (const auto number = value.get<std::uint64_t>(); number <= largest) return out_.natural(number), true;
    } else if (value.is_number_integer()) {
      const auto number = value.get<std::int64_t>();
      if (number >= least && std::cmp_less_equal(number, largest)) return out_.integer(number), true;
    }
    return misfit(fmt::format("must be an integer from {} to {}", least, largest));
  }

  static std::optional<Bytes> bytes_in(const Json& value) {
    const auto digits = value.size() == 1 ? value.find("base64") : value.end();
    if (digits == value.end() || !digits->is_string()) return std::nullopt;
    return base64_decode(digits->get_ref<const std::string&>());
  }

  bool add_text(const Json& value) {
    if (value.is_string()) return out_.text(value.get_ref<const std::string&>()), true;
    if (const auto bytes = bytes_in(value)) return out_.text(*bytes), true;
    return misfit(value.contains("base64") ? "is no valid base64" : "must be text");
  }

  bool add_fraction(const TypeTree& type, const Json& value) {
    if (!value.is_number()) {
      const auto number = detail::non_finite_of_bytes(bytes_in(value).value_or(""));
      return number ? (out_.number(*number), true) : misfit("must be a number");
    }
    constexpr double rounds_to_infinity = 0x1.ffffffp127;
    if (type.count() == 32 && std::abs(value.get<double>()) >= rounds_to_infinity)
      return misfit("is too large for a number of 32 bits");
    Json::to_msgpack(value, written());  // unlike ValueWriter, it keeps 1.0 apart from 1
    return true;
  }

  bool add_list(const TypeTree& type, const TypesAround* around, const Json& value) {
    if (type.kind == "array" && (!value.is_array() || value.size() != type.count()))
      return misfit(fmt::format("must be a list of length {}", type.count()));
    if (!value.is_array()) return misfit("must be a list");
    out_.list(value.size());
    for (std::size_t at = 0; at < value.size(); ++at) {
      if (!add_element(type.parts[0], around, value, at)) return false;
    }
    return true;
  }

  bool add_variant(const TypeTree& type, const TypesAround* around, const Json& value) {
    const bool is_pair = value.is_array() && value.size() == 2 && value[0].is_number_unsigned();
    const std::uint64_t which = is_pair ? value[0].get<std::uint64_t>() : UINT64_MAX;
    if (which >= type.parts.size())
      return misfit(fmt::format("must be a list of an alternative from 0 to {} and its value", type.parts.size() - 1));
    out_.list(2);
    out_.natural(which);
    return add_element(type.parts[which], around, value, 1);
  }

  bool add_map(const TypeTree& type, const TypesAround* around, const Json& value) {
    if (value.is_array()) return add_pairs(type, around, value);
    const TypeTree& key_type = type.parts[0];
    if (!key_type.is_integer() && key_type.kind != "text" && !(value.is_object() && value.empty()))
      return misfit("must be a list of [key, value]");
    if (!value.is_object()) return misfit("must be an object, or a list of [key, value]");
    out_.map(value.size());
    for (const auto& [key, mapped] : value.get_ref<const Json::object_t&>()) {
      if (!add_name(key_type, key)) return misfit(fmt::format("has the key {}, which {}", shown_name(key), problem_));
      if (!add(type.parts[1], around, mapped)) return misfit_within(fmt::format("[{}]", shown_name(key)));
    }
    return true;
  }

  bool add_name(const TypeTree& type, const std::string& name) {
    if (!type.is_integer()) return out_.text(name), true;
    Json number;
    if (std::uint64_t natural = 0; detail::integer_of(name, natural)) {
      number = natural;
    } else if (std::int64_t integer = 0; detail::integer_of(name, integer)) {
      number = integer;
    }
    if (!source_.has_text_keys) return add_integer(type, number);
    const std::size_t before = written().size();
    if (!add_integer(type, number)) return false;
    written().resize(before);
    return out_.text(name), true;
  }

  bool add_pairs(const TypeTree& type, const TypesAround* around, const Json& pairs) {
    out_.map(pairs.size());
    std::set<Bytes> keys;  // the type does not tell a multimap from a map, which would drop a repeated key
    const auto add_key = [&](const Json& pair) {
      const std::size_t before = written().size();
      if (!add_element(type.parts[0], around, pair, 0)) return false;
      return keys.insert(written().substr(before)).second || misfit("repeats the key of an earlier pair");
    };
    for (std::size_t at = 0; at < pairs.size(); ++at) {
      const Json& pair = pairs[at];
      const bool fits = pair.is_array() && pair.size() == 2
                            ? add_key(pair) && add_element(type.parts[1], around, pair, 1)
                            : misfit("must be [key, value]");
      if (!fits) return misfit_within(fmt::format("[{}]", at));
    }
    return true;
  }

  bool add_fields(const TypesAround& here, const Json& value) {
    const TypeTree& type = here.type;
    if (value.is_object() && type.kind != "tuple") return check_names(type, value) && add_object(here, value);
    std::size_t needed = type.parts.size();
    while (needed > 0 && type.parts[needed - 1].kind == "optional") --needed;
    if (!value.is_array() || value.size() < needed || value.size() > type.parts.size()) {
      const std::string list = fmt::format("a list of its fields ({} in all), in their order", type.parts.size());
      return misfit(type.kind == "tuple" ? "must be " + list
                                         : fmt::format("must be {}, or an object; {}", list, field_names(type)));
    }
    type.kind == "named" ? out_.map(value.size()) : out_.list(value.size());
    for (std::size_t at = 0; at < value.size(); ++at) {
      if (type.kind == "named") out_.text(type.parts[at].field);
      if (!add_element(type.parts[at], &here, value, at)) return false;
    }
    return true;
  }

  bool check_names(const TypeTree& type, const Json& object) {
    for (const auto& field : object.get_ref<const Json::object_t&>()) {
      if (std::ranges::find(type.parts, field.first, &TypeTree::field) == type.parts.end())
        return misfit(fmt::format("has the unknown field {}; {}", shown_name(field.first), field_names(type)));
    }
    for (const TypeTree& part : type.parts) {
      if (part.kind != "optional" && !object.contains(part.field))
        return misfit(fmt::format("lacks the field {}", shown_name(part.field)));
    }
    return true;
  }

  bool add_object(const TypesAround& here, const Json& object) {
    const std::vector<TypeTree>& parts = here.type.parts;
    if (here.type.kind == "named") {
      out_.map(object.size());
      for (const auto& [name, value] : object.get_ref<const Json::object_t&>()) {
        out_.text(name);
        if (!add_field(*std::ranges::find(parts, name, &TypeTree::field), &here, value)) return false;
      }
      return true;
    }
    const Json nothing;
    const auto value_of = [&](const TypeTree& part) -> const Json& {
      const auto found = object.find(part.field);
      return found == object.end() ? nothing : *found;
    };
    // A member whose program lacks the empty fields at the end can then decode it too.
    std::size_t count = parts.size();
    while (count > 0 && parts[count - 1].kind == "optional" && value_of(parts[count - 1]).is_null()) --count;
    out_.list(count);
    for (std::size_t at = 0; at < count; ++at) {
      if (!add_field(parts[at], &here, value_of(parts[at]))) return false;
    }
    return true;
  }

  const ArgumentSource& source_;
  Bytes bytes_;
  ValueWriter out_;  ///< what follows `bytes_`
  unsigned depth_ = 0;
  std::string problem_;  ///< continues a sentence about the value, such as "must be text"
  std::string path_;     ///< of the value within its argument, such as ".items[2]"
};

}  // namespace

Result<Bytes> encode_argument(const detail::TypeTree& type, const Json& value, const ArgumentSource& source) {
  return ArgumentEncoder(source).encode(type, value);
}

}  // namespace flotilla::encoding
