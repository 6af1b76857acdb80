#include "state/values/shape.hpp"

#include <algorithm>
#include <cstdint>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "commands/command_label.hpp"
#include "commands/declarations.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/typed.hpp"

namespace flotilla::state {

/// Members store these errors as results, so they must have the bytes that release 1.0.0 gives them.
static std::string quoted_field(std::string_view name) {
  return in_quotes(name, 60, false);
}
namespace {

/// Limits the recursion. Values are nested at most 32 levels deep, and each level can also be optional.
constexpr unsigned shape_depth_max = 128;

bool has_bits(std::uint64_t value, std::size_t bits) {
  return bits >= 64 || value >> bits == 0;
}

bool has_bits(std::int64_t value, std::size_t bits) {
  return has_bits(static_cast<std::uint64_t>(value < 0 ? ~value : value), bits);
}

template <class Wide>
bool is_integer_text(std::string_view text, std::size_t bits) {
  Wide value = 0;
  return detail::integer_of(text, value) && has_bits(value, bits);
}

}  // namespace

class Shape::Parser {
 public:
  Parser(std::string_view text, std::vector<Type>& types) : rest_(text), types_(types) {}
  bool at_end() const { return rest_.empty(); }

  /// Reads one type, and appends its position to `to`.
  bool type(std::vector<std::size_t>& to, unsigned depth) {
    if (rest_.empty() || depth == shape_depth_max) return false;
    Type parsed{.kind = rest_.front()};
    rest_.remove_prefix(1);
    if (parsed.kind == '^') {
      if (!number(parsed.number) || parsed.number >= outer_.size()) return false;
      to.push_back(outer_[outer_.size() - 1 - parsed.number]);
      return true;
    }
    const std::size_t position = types_.size();
    types_.emplace_back();
    if (!parts(parsed, position, depth + 1)) return false;
    types_[position] = std::move(parsed);
    to.push_back(position);
    return true;
  }

 private:
  bool parts(Type& of, std::size_t position, unsigned depth) {
    switch (of.kind) {
      case 'b':
      case 'f':
      case 's': return true;
      case 'i':
      case 'u': return number(of.number);
      case '?':
      case '*': return type(of.parts, depth);
      case 'a': return number(of.number) && type(of.parts, depth);
      case '{':
      case '#': return type(of.parts, depth) && type(of.parts, depth);
      case '(':
      case '<': return fields(of, position, depth);
      case '[': return alternatives(of, depth);
      default: return false;
    }
  }

  bool fields(Type& of, std::size_t position, unsigned depth) {
    outer_.push_back(position);
    while (!rest_.starts_with(of.kind == '(' ? ')' : '>')) {
      if (of.kind == '<') {
        std::size_t size = 0;
        if (!number(size) || size > rest_.size()) return false;
        of.names.emplace_back(rest_.substr(0, size));
        rest_.remove_prefix(size);
      }
      if (!type(of.parts, depth)) return false;
    }
    rest_.remove_prefix(1);
    outer_.pop_back();
    return true;
  }

  bool alternatives(Type& of, unsigned depth) {
    do {
      if (!type(of.parts, depth)) return false;
    } while (!rest_.starts_with(']'));
    rest_.remove_prefix(1);
    return true;
  }

  bool number(std::size_t& value) {
    const std::size_t end = rest_.find(':');
    if (end == std::string_view::npos || !detail::integer_of(rest_.substr(0, end), value)) return false;
    rest_.remove_prefix(end + 1);
    return true;
  }

  std::string_view rest_;
  std::vector<Type>& types_;
  std::vector<std::size_t> outer_;  ///< the tuples and structures that are being read
};

std::optional<Shape> Shape::parse(std::string_view text) {
  Shape shape;
  Parser parser(text, shape.types_);
  while (!parser.at_end()) {
    if (!parser.type(shape.parameters_, 0)) return std::nullopt;
  }
  return shape;
}

Result<void> Shape::check(std::span<const std::string_view> args, std::size_t first) const {
  if (auto count = Args(args).expect(parameters_.size()); !count) return count;
  for (std::size_t i = 0; i < args.size(); ++i) {
    const Fit fit = read_whole(args[i], types_[parameters_[i]]);
    if (fit) continue;
    const Misfit& wrong = fit.error();
    return fail(Errc::invalid_argument,
                fmt::format("argument {} does not fit the type of its parameter. {}{} {}", first + i,
                            wrong.path.empty() ? "It" : "The value at ", wrong.path, wrong.problem),
                wrong.causes);
  }
  return {};
}

Result<void> Shape::check_timer(std::span<const std::string_view> args) const {
  if (check(args)) return {};
  Shape lenient = *this;
  lenient.may_lack_fields_ = true;
  return lenient.check(args);
}

std::optional<std::string> Shape::problem_of(std::string_view value) const {
  const Fit fit = read_whole(value, types_[parameters_.at(0)]);
  if (fit) return std::nullopt;
  return fmt::format("its value {}{}", fit.error().path.empty() ? "" : "at " + fit.error().path + " ",
                     fit.error().problem);
}

Shape::Fit Shape::read_whole(std::string_view value, const Type& type) const {
  ValueReader in(value);
  Fit fit = read(in, type);
  return fit && !in.at_end() ? misfit("must be a single value in the MessagePack format") : fit;
}

Shape::Fit Shape::misfit(std::string problem) {
  return tl::unexpected(Misfit{std::move(problem)});
}

Shape::Fit Shape::within(std::string_view step, Fit wrong) {
  wrong.error().path.insert(0, step);
  return wrong;
}

Shape::Fit Shape::must_be(const Type& type) {
  const std::uint64_t largest = type.number >= 64 ? UINT64_MAX : (std::uint64_t{1} << type.number) - 1;
  switch (type.kind) {
    case 'b': return misfit("must be true or false");
    case 'f': return misfit("must be a number");
    case 's': return tl::unexpected(Misfit{"must be text", {}, detail::Cause::not_text});
    case 'i': return misfit(fmt::format("must be an integer from -{} to {}", largest + 1, largest));
    case 'u': return misfit(fmt::format("must be an integer from 0 to {}", largest));
    case '{':
    case '#': return misfit("must be a map with keys and values of the declared types");
    case '<': return misfit("must be a map of its named fields");
    case '(': return misfit(fmt::format("must be a list of its fields ({} in all), in their order", type.parts.size()));
    case 'a': return misfit(fmt::format("must be a list of length {}", type.number));
    case '[':
      return misfit(fmt::format("must be a list of an alternative from 0 to {} and its value", type.parts.size() - 1));
    default: return misfit("must be a list");
  }
}

Shape::Fit Shape::read(ValueReader& in, const Type& type) const {
  const auto fits_if = [&](bool fits) { return fits ? Fit() : must_be(type); };
  bool truth = false;
  double number = 0;
  std::int64_t integer = 0;
  std::uint64_t natural = 0;
  std::string_view text;
  switch (type.kind) {
    case 'b': return fits_if(in.boolean(truth));
    case 'f': return fits_if(in.number(number));
    case 's': return fits_if(in.text(text));
    case 'i': return fits_if(in.integer(integer) && has_bits(integer, type.number));
    case 'u': return fits_if(in.natural(natural) && has_bits(natural, type.number));
    case '?': return in.nothing() ? Fit() : read(in, types_[type.parts[0]]);
    case '{':
    case '#': return read_map(in, type);
    case '<': return read_named(in, type);
    case '[': return read_variant(in, type);
    default: return read_list(in, type);
  }
}

Shape::Fit Shape::read_map(ValueReader& in, const Type& type) const {
  const Type& key = types_[type.parts[0]];
  const auto read_key = [&] {
    std::string_view text;
    if (type.kind != '#' || !in.text(text)) return read(in, key).has_value();
    return key.kind == 'i' ? is_integer_text<std::int64_t>(text, key.number)
                           : is_integer_text<std::uint64_t>(text, key.number);
  };
  std::size_t size = 0;
  if (!in.map(size)) return must_be(type);
  for (; size > 0; --size) {
    if (!read_key()) return misfit("has a key of the wrong type");
    if (Fit fit = read(in, types_[type.parts[1]]); !fit) return within(".*", std::move(fit));
  }
  in.leave();
  return {};
}

Shape::Fit Shape::read_list(ValueReader& in, const Type& type) const {
  std::size_t size = 0;
  if (!in.list(size) || (type.kind == 'a' && size != type.number)) return must_be(type);
  if (type.kind == '(') {
    if (size > type.parts.size()) return must_be(type);
    const auto is_optional = [this](std::size_t part) { return types_[part].kind == '?'; };
    if (!may_lack_fields_ && !std::ranges::all_of(std::span(type.parts).subspan(size), is_optional))
      return must_be(type);
  }
  for (std::size_t i = 0; i < size; ++i) {
    Fit fit = read(in, types_[type.parts[type.kind == '(' ? i : 0]]);
    if (!fit) return within(fmt::format("[{}]", i), std::move(fit));
  }
  in.leave();
  return {};
}

Shape::Fit Shape::read_variant(ValueReader& in, const Type& type) const {
  std::size_t size = 0;
  std::uint64_t position = 0;
  if (!in.list(size) || size != 2 || !in.natural(position) || position >= type.parts.size()) return must_be(type);
  if (Fit fit = read(in, types_[type.parts[position]]); !fit) return within("[1]", std::move(fit));
  in.leave();
  return {};
}

Shape::Fit Shape::read_named(ValueReader& in, const Type& type) const {
  std::vector<bool> seen(type.names.size());
  std::size_t size = 0;
  if (!in.map(size)) return must_be(type);
  for (; size > 0; --size) {
    std::string_view name;
    if (!in.text(name)) return must_be(type);
    const auto at = static_cast<std::size_t>(std::ranges::find(type.names, name) - type.names.begin());
    if (at == seen.size()) return misfit(fmt::format("has the unknown field {}", quoted_field(name)));
    if (seen[at]) return misfit(fmt::format("has the field {} twice", quoted_field(name)));
    if (Fit fit = read(in, types_[type.parts[at]]); !fit) return within(fmt::format(".{}", name), std::move(fit));
    seen[at] = true;
  }
  in.leave();
  for (std::size_t i = 0; i < seen.size(); ++i) {
    if (!seen[i] && !may_lack_fields_ && types_[type.parts[i]].kind != '?')
      return misfit(fmt::format("lacks the field {}", quoted_field(type.names[i])));
  }
  return {};
}

Shapes shapes_of(const Commands& commands) {
  Shapes shapes;
  for (const auto& [name, versions] : commands.all()) {
    for (const auto& [version, command] : versions) {
      if (command.types) shapes.emplace(command_label(name, version), command.types->shape);
    }
  }
  // This text is no shape, so only the leader's check of a step looks at it.
  if (changes_schema(commands, schema_command))
    shapes.emplace(schema_command, fingerprint_of(detail::Declarations::of(commands)));
  return shapes;
}

Error other_parameters(NodeId voter, std::string_view command) {
  return {Errc::unknown_command,
          fmt::format("member {:016x} declares other parameters for the command '{}' and cannot decode these "
                      "arguments, so the call was not applied. Call it again when all voters run the same program",
                      voter.value, command)};
}

}  // namespace flotilla::state

namespace flotilla::detail {

Error wrong_argument(std::size_t number, std::string_view shape, std::string_view argument) {
  if (const auto parsed = state::Shape::parse(shape)) {
    if (auto checked = parsed->check({&argument, 1}, number); !checked) return checked.error();
  }
  return {Errc::invalid_argument, fmt::format("argument {} does not fit the type of its parameter", number)};
}

Result<Bytes> wrong_arguments(const Args& args, TypeList parameters, std::size_t wrong) {
  if (wrong == 0) return fail(args.expect(parameters.size).error());
  return fail(wrong_argument(wrong, shape_of({&parameters.types[wrong - 1], 1}), args[wrong - 1]));
}

}  // namespace flotilla::detail
