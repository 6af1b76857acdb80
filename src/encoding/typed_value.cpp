#include "encoding/typed_value.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "encoding/known_fields.hpp"
#include "encoding/page_cursors.hpp"
#include "encoding/text.hpp"
#include "encoding/value.hpp"
#include "encoding/web_text.hpp"

namespace flotilla::encoding {
namespace {

std::ptrdiff_t significant_digits(std::string_view number) {
  number = number.substr(0, number.find_first_of("eE"));
  const std::size_t first = number.find_first_of("123456789");
  if (first == std::string_view::npos) return 0;
  number = number.substr(first, number.find_last_of("123456789") + 1 - first);
  return std::ssize(number) - std::ranges::count(number, '.');
}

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

/// Each add function encodes one value. If the JSON does not fit the type, it records the reason in `problem_` and returns false. Its
/// callers then put their steps in front of `path_`.
std::string argument_text(const ValueSource& source) {
  return source.parameter.empty() ? fmt::format("argument {}", source.number)
                                  : fmt::format("argument {} ({})", source.number, source.parameter);
}

class JsonEncoder {
 public:
  JsonEncoder(const ValueSource& source, unsigned depth, ValueWriter& out, bool skips_unknown = false)
      : source_(source), skips_unknown_(skips_unknown), depth_(depth), out_(&out) {}

  Result<void> encode(const TypePlace& place, JsonView value) {
    if (add(place.type, place.around, value)) return {};
    if (!source_.subject.empty())
      return fail(Errc::invalid_argument, fmt::format("{}{} {}", source_.subject, path_, problem_));
    return fail(Errc::invalid_argument,
                fmt::format("{} does not fit the type of its parameter. {}{} {}", argument_text(source_),
                            path_.empty() ? "It" : "The value at ", path_, problem_));
  }

 private:
  using Kind = Scalar::Kind;

  bool is_route() const { return source_.sender == Sender::visitor; }
  bool has_stored_numbers() const { return source_.sender == Sender::stored_numbers; }
  /// Whether a field of this type tells `null` from its absence.
  bool keeps_null(const TypeTree& type) const { return !has_stored_numbers() && Scalar(type).type().is_nullable; }
  Result<void> read(const Scalar& scalar, std::string_view text) {
    return encode_text(scalar, text, source_.sender, *out_);
  }

  bool mismatch(std::string problem) {
    problem_ = std::move(problem);
    return false;
  }
  bool mismatch_within(std::string_view step) {
    path_.insert(0, step);
    return false;
  }
  bool succeeded(const Result<void>& done) { return done || mismatch(done.error().message()); }
  bool add_element(const TypeTree& type, const TypesAround* around, JsonView element, std::size_t at) {
    return add(type, around, element) || mismatch_within(fmt::format("[{}]", at));
  }
  bool add_field(const TypeTree& type, const TypesAround* around, JsonView value) {
    const bool fits = keeps_null(type) ? add_nullable({Scalar(type).type(), around}, value) : add(type, around, value);
    return fits || mismatch_within("." + type.field);
  }

  bool add(const TypeTree& declared, const TypesAround* around, JsonView value) {
    if (source_.read_spelling && source_.read_spelling({declared, around, depth_}, value, *out_)) return true;
    const Scalar scalar(declared);
    if (scalar.is_optional() && value.is_null()) return out_->nothing(), true;
    if (scalar.kind() != Kind::none && !(scalar.kind() == Kind::uuid && value.is_array() && !is_route()))
      return add_scalar(scalar, value);
    const TypeTree& type = scalar.type();
    if (type.kind == "outer") {  // a recursive type refers to a structure that encloses it
      const TypesAround* const target = detail::target_of(type, around);
      return target != nullptr ? add(target->type, target->next, value) : mismatch("has a malformed type");
    }
    if (depth_ >= ValueReader::depth_max) return mismatch(fmt::format("is nested more than {} levels deep", depth_));
    JsonView::Fields fields = value.is_object() ? value.fields() : JsonView::Fields();
    if (source_.normalized_name != nullptr && type.has_fields()) respell(fields, type);
    if (skips_unknown_ && type.has_fields())
      std::erase_if(fields, [&](const auto& field) {
        return std::ranges::count(type.parts, field.first, &TypeTree::field) == 0;
      });
    if (const auto twice = std::ranges::adjacent_find(fields, {}, &JsonView::Fields::value_type::first);
        twice != fields.end())
      return mismatch(fmt::format("has the field {} twice", shown_name(twice->first)));
    ++depth_;
    const bool fits = type.has_fields()        ? add_fields({type, around}, value, fields)
                      : type.kind == "map"     ? add_map(type, around, value, fields)
                      : type.kind == "variant" ? add_variant(type, around, value)
                                               : add_list(type, around, value);
    --depth_;
    return fits;
  }

  /// Gives a field the name of the only part that it resembles, unless another part has exactly its name.
  void respell(JsonView::Fields& fields, const TypeTree& type) const {
    for (auto& field : fields) {
      if (std::ranges::count(type.parts, field.first, &TypeTree::field) > 0) continue;
      const auto is_like = [&, wanted = source_.normalized_name(field.first)](const TypeTree& part) {
        return source_.normalized_name(part.field) == wanted;
      };
      if (std::ranges::count_if(type.parts, is_like) == 1)
        field.first = std::ranges::find_if(type.parts, is_like)->field;
    }
    std::ranges::sort(fields, {}, &JsonView::Fields::value_type::first);
  }

  bool add_nullable(const TypesAround& here, JsonView value) {
    if (depth_ >= ValueReader::depth_max) return mismatch(fmt::format("is nested more than {} levels deep", depth_));
    out_->list(1);
    ++depth_;
    const bool fits = add(here.type.parts[0], &here, value);
    --depth_;
    return fits;
  }

  /// Whoever reads a route's answer expects a string, so its clients may not store other bytes in one. A cursor becomes the text
  /// that page() also takes.
  bool add_bytes(const Scalar& scalar, const Bytes& bytes) {
    if (!is_route() || is_utf8(bytes) || scalar.type().is_blob) return out_->text(bytes), true;
    return PageCursors::is_cursor(bytes) ? (out_->text(opaque_text(bytes)), true) : mismatch("must be text in UTF-8");
  }

  bool add_scalar(const Scalar& scalar, JsonView value) {
    const Kind kind = scalar.kind();
    // Letters in base64 are what a web client would mean, and they would be stored as they are.
    if (value.is_string() && is_route() && scalar.type().is_blob) return mismatch(R"(must be {"base64": "..."})");
    if (value.is_string()) return add_string(scalar, value.string());
    if (kind == Kind::boolean && value.is_boolean()) return succeeded(scalar.read(value.raw(), *out_));
    if (value.is_number() && scalar.bits() > 0 && kind != Kind::uuid) return add_number(scalar, value.raw());
    const std::optional<Bytes> bytes = value.bytes();
    if (kind == Kind::text && bytes) return add_bytes(scalar, *bytes);
    if (kind == Kind::text && value.is_object() && value[0].raw() == R"("base64")")
      return mismatch("is no valid base64");
    // Clients send NaN and the infinities in this form, because a text would take their strings too.
    if (kind == Kind::floating && value.is_object() && value.size() == 2 && value[0].raw() == R"("$float")" &&
        value[1].is_string())
      return add_string(scalar, value[1].string());
    const bool may_be_bytes = scalar.is_floating() && has_stored_numbers();
    const auto number = may_be_bytes ? detail::non_finite_of_bytes(bytes.value_or("")) : std::nullopt;
    return number ? (out_->number(*number), true) : mismatch(scalar.expectation());
  }

  /// A string is accepted for a plain number only where JSON or JavaScript cannot express it: 64-bit integers, NaN and infinities.
  bool add_string(const Scalar& scalar, std::string_view text) {
    const Kind kind = scalar.kind();
    const bool is_coerced = kind == Kind::boolean || (kind == Kind::integer && scalar.bits() < 64) ||
                            (kind == Kind::floating && text.find_first_of("0123456789") != text.npos);
    if (has_stored_numbers() && kind == Kind::enumeration && scalar.bits() == 64 && integer_of_text(text))
      return add_number(scalar, text);
    return is_coerced ? mismatch(scalar.expectation()) : succeeded(read(scalar, text));
  }

  bool add_number(const Scalar& scalar, std::string_view digits) {
    // JavaScript would mean milliseconds whatever the type's unit, and Python counts its enumerators from 1.
    if (!has_stored_numbers() && scalar.type().is_wrapped_number())
      return mismatch(scalar.expectation() + ", in a string. A number would not say its unit");
    if (!has_stored_numbers() && scalar.kind() == Kind::enumeration)
      return mismatch(scalar.expectation() + ", in a string");
    const std::optional<Int128> number = integer_of_text(digits);
    const bool has_exponent = digits.find_first_of("eE") != std::string_view::npos;
    if (!has_stored_numbers() && !scalar.is_floating() && has_exponent &&
        std::abs(floating_of_text(digits).value_or(0)) >= 0x1p53)
      return mismatch("is a floating-point number, so it may have been rounded. Write all of its digits in a string");
    if (scalar.kind() == Kind::decimal) {
      if (!has_stored_numbers() && source_.sender != Sender::correction && !number &&
          significant_digits(digits) > std::numeric_limits<double>::digits10)
        return mismatch("has more digits than a floating-point number keeps. Write all of them in a string");
      // A whole number is ambiguous. If the field used to be a plain integer, old clients and exports mean its smallest units.
      if (number.value_or(0) == 0 || scalar.type().scale == 0U || is_route())
        return succeeded(scalar.read(digits, *out_));
      return mismatch(fmt::format(
          R"(may be an amount or a count of the smallest unit. Write the amount with its decimal point, such as "{}.0")",
          digits));
    }
    if (number && scalar.is_floating() && (digits != "-0" || has_stored_numbers()))
      return *number < 0 ? out_->integer(static_cast<std::int64_t>(*number))
                         : out_->natural(static_cast<std::uint64_t>(*number)),
             true;
    if (number && !scalar.has_meaning(*number) && scalar.kind() == Kind::date)
      return mismatch(
          fmt::format(R"({}. To store this number anyway, write "{}{}")", scalar.expectation(), stored_prefix, digits));
    return succeeded(scalar.read_stored(digits, *out_));
  }

  bool add_list(const TypeTree& type, const TypesAround* around, JsonView value) {
    const std::size_t size = value.size();
    if (type.kind == "array" && (!value.is_array() || size != type.count()))
      return mismatch(fmt::format("must be a list of length {}", type.count()));
    if (!value.is_array()) return mismatch("must be a list");
    out_->list(size);
    JsonView::Items items(value);
    JsonView element;
    for (std::size_t at = 0; items.next(element); ++at) {
      if (!add_element(type.parts[0], around, element, at)) return false;
    }
    return true;
  }

  bool add_variant(const TypeTree& type, const TypesAround* around, JsonView value) {
    std::size_t which = 0;
    if (!value.is_array() || value.size() != 2 || !detail::integer_of(value[0].raw(), which) ||
        which >= type.parts.size())
      return mismatch(
          fmt::format("must be a list of an alternative from 0 to {} and its value", type.parts.size() - 1));
    out_->list(2);
    out_->natural(which);
    return add_element(type.parts[which], around, value[1], 1);
  }

  /// Calls `write`, and collects its output in `bytes` instead of `out_`.
  bool capture(Bytes& bytes, const auto& write) {
    ValueWriter aside;
    ValueWriter* const usual = std::exchange(out_, &aside);
    const bool fits = write();
    out_ = usual;
    bytes = aside.take();
    return fits;
  }

  bool add_map(const TypeTree& type, const TypesAround* around, JsonView value, const JsonView::Fields& fields) {
    if (value.is_array()) return add_pairs(type, around, value);
    const Scalar scalar(type.parts[0]);
    const bool needs_pairs = scalar.kind() == Kind::none || (is_route() && scalar.type().is_blob);
    if (needs_pairs && !(value.is_object() && fields.empty())) return mismatch("must be a list of [key, value]");
    if (!value.is_object()) return mismatch("must be an object, or a list of [key, value]");
    out_->map(fields.size());
    std::set<Bytes> keys;
    for (const auto& field : fields) {
      const std::string& name = field.first;
      const bool is_number =
          (scalar.kind() == Kind::integer || (scalar.kind() == Kind::enumeration && has_stored_numbers())) &&
          integer_of_text(name);
      Bytes key;
      const auto write = [&] {
        return is_number ? add(scalar.type(), around, JsonView(name)) : succeeded(read(scalar, name));
      };
      if (!capture(key, write)) return mismatch(fmt::format("has the key {}, which {}", shown_name(name), problem_));
      if (source_.has_text_keys && is_number) {
        out_->text(name);
      } else {
        out_->encoded(key);
      }
      if (scalar.kind() != Kind::text && !type.is_multi && !keys.insert(std::move(key)).second)
        return mismatch(fmt::format("has the key {} in two spellings", shown_name(name)));
      if (!add(type.parts[1], around, field.second)) return mismatch_within(fmt::format("[{}]", shown_name(name)));
    }
    return true;
  }

  bool add_pairs(const TypeTree& type, const TypesAround* around, JsonView pairs) {
    out_->map(pairs.size());
    std::set<Bytes> keys;  // a map would drop a repeated key
    JsonView pair;
    const auto add_key = [&] {
      Bytes key;
      if (!capture(key, [&] { return add_element(type.parts[0], around, pair[0], 0); })) return false;
      out_->encoded(key);
      return type.is_multi || keys.insert(std::move(key)).second || mismatch("repeats the key of an earlier pair");
    };
    JsonView::Items items(pairs);
    for (std::size_t at = 0; items.next(pair); ++at) {
      const bool fits = pair.is_array() && pair.size() == 2
                            ? add_key() && add_element(type.parts[1], around, pair[1], 1)
                            : mismatch("must be [key, value]");
      if (!fits) return mismatch_within(fmt::format("[{}]", at));
    }
    return true;
  }

  bool add_fields(const TypesAround& here, JsonView value, const JsonView::Fields& fields) {
    const TypeTree& type = here.type;
    if (value.is_object() && type.kind != "tuple") return add_object(here, fields);
    if (is_route() && type.kind != "tuple") return mismatch("must be an object; " + field_names(type));
    std::size_t needed = type.parts.size();
    while (needed > 0 && type.parts[needed - 1].kind == "optional") --needed;
    const std::size_t size = value.size();
    if (!value.is_array() || size < needed || size > type.parts.size()) {
      const std::string list = fmt::format("a list of its fields ({} in all), in their order", type.parts.size());
      return mismatch(type.kind == "tuple" ? "must be " + list
                                           : fmt::format("must be {}, or an object; {}", list, field_names(type)));
    }
    type.kind == "named" ? out_->map(size) : out_->list(size);
    JsonView::Items items(value);
    JsonView element;
    for (std::size_t at = 0; items.next(element); ++at) {
      if (type.kind == "named") out_->text(type.parts[at].field);
      if (!add_element(type.parts[at], &here, element, at)) return false;
    }
    return true;
  }

  bool add_object(const TypesAround& here, const JsonView::Fields& fields) {
    const std::vector<TypeTree>& parts = here.type.parts;
    std::vector<std::optional<JsonView>> values(parts.size());
    for (const auto& [name, value] : fields) {
      const auto part = std::ranges::find(parts, name, &TypeTree::field);
      if (part == parts.end())
        return mismatch(fmt::format("has the unknown field {}; {}", shown_name(name), field_names(here.type)));
      values[part - parts.begin()] = value;
    }
    // Empty optionals at the end are left out, so that a member whose program lacks those fields can decode the value too.
    std::size_t count = 0;
    for (std::size_t at = 0; at < parts.size(); ++at) {
      const bool is_needed = parts[at].kind != "optional";
      if (is_needed && !values[at]) return mismatch(fmt::format("lacks the field {}", shown_name(parts[at].field)));
      if (is_needed || (values[at] && (!values[at]->is_null() || keeps_null(parts[at])))) count = at + 1;
    }
    if (here.type.kind == "named") {
      out_->map(fields.size());
      return std::ranges::all_of(fields, [&](const auto& field) {
        return out_->text(field.first),
               add_field(*std::ranges::find(parts, field.first, &TypeTree::field), &here, field.second);
      });
    }
    out_->list(count);
    for (std::size_t at = 0; at < count; ++at) {
      if (!values[at] && keeps_null(parts[at])) {
        out_->nothing();
      } else if (!add_field(parts[at], &here, values[at].value_or(JsonView()))) {
        return false;
      }
    }
    return true;
  }

  const ValueSource& source_;
  const bool skips_unknown_;
  unsigned depth_;
  ValueWriter* out_;
  std::string problem_;  ///< continues a sentence about the value, such as "must be text"
  std::string path_;     ///< of the value within its argument, such as ".items[2]"
};

}  // namespace

Result<void> encode_json(const TypePlace& place, JsonView value, const ValueSource& source, ValueWriter& out) {
  return JsonEncoder(source, place.depth, out).encode(place, value);
}

Result<Bytes> encode_json(const detail::TypeTree& type, JsonView value, const ValueSource& source) {
  ValueWriter out;
  return encode_json({type}, value, source, out).map([&] { return out.take(); });
}

Result<Bytes> encode_known_fields(const detail::TypeTree& type, JsonView value, const ValueSource& source) {
  ValueWriter out;
  return JsonEncoder(source, 0, out, true).encode({type}, value).map([&] { return out.take(); });
}

Result<void> encode_text(const Scalar& scalar, std::string_view text, Sender sender, ValueWriter& out) {
  const bool may_be_stored = sender == Sender::correction || sender == Sender::stored_numbers;
  if (!may_be_stored && scalar.kind() != Scalar::Kind::text && text.starts_with(stored_prefix))
    return fail(Errc::invalid_argument, scalar.expectation());
  return scalar.read(text, out);
}

Result<Bytes> encode_word(const detail::TypeTree& type, std::string_view word, const ValueSource& source) {
  const Scalar scalar(type);
  const auto parsed = JsonView::parse(word);
  bool is_json = parsed.has_value();
  if (scalar.kind() == Scalar::Kind::text) {
    is_json = parsed && (parsed->is_string() || (parsed->is_null() && scalar.is_optional()) ||
                         (parsed->is_object() && parsed->size() == 2 && (*parsed)[0].string() == "base64"));
  } else if (!parsed && (word.starts_with('[') || word.starts_with('{'))) {
    const std::string subject =
        source.subject.empty() ? argument_text(source) + "," : fmt::format("{} must be JSON:", source.subject);
    return fail(Errc::invalid_argument, fmt::format("{} {}", subject, parsed.error().message()), parsed.error());
  } else if (scalar.kind() == Scalar::Kind::uuid || scalar.kind() == Scalar::Kind::enumeration) {
    is_json = parsed && !parsed->is_number();
  }
  return is_json ? encode_json(type, *parsed, source) : encode_json(type, JsonView(json(word)), source);
}

bool has_scalar(const detail::TypeTree& type, bool (*is_wanted)(const Scalar&)) {
  return is_wanted(Scalar(type)) ||
         std::ranges::any_of(type.parts, [&](const TypeTree& part) { return has_scalar(part, is_wanted); });
}

}  // namespace flotilla::encoding
