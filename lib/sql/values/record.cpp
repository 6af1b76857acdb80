#include "sql/values/record.hpp"

#include <algorithm>
#include <stdexcept>

namespace flotilla::sql {
namespace {

/// Returns a copy of a recursive type that can stand alone: each reference to an enclosing structure is replaced by a
/// copy of that structure. `depth` counts the structures that have been entered within the type.
TypeTree self_contained(TypeTree type, const detail::TypesAround* around, std::size_t depth = 0) {
  if (type.kind == "outer" && type.count() >= depth) {
    for (std::size_t left = type.count() - depth; left > 0 && around != nullptr; --left) around = around->next;
    if (around == nullptr) throw_type_mismatch();
    TypeTree target = self_contained(around->type, around->next);
    target.field = type.field;
    return target;
  }
  for (TypeTree& part : type.parts) part = self_contained(std::move(part), around, depth + (type.has_fields() ? 1 : 0));
  return type;
}

/// Reads MessagePack. ValueReader is not used, because it can neither skip a value nor return its raw bytes.
struct MsgpackReader {
  enum class Form : std::uint8_t { natural, negative, nothing, real, text, list, map };
  struct Head {
    Form form;
    std::uint64_t number = 0;  ///< a size, or the bits of a number
  };

  [[gnu::always_inline]] const char* take(std::uint64_t count) {
    if (static_cast<std::uint64_t>(end - at) < count) throw_type_mismatch();
    return std::exchange(at, at + count);
  }
  template <class Number>
  [[gnu::always_inline]] Number number() {
    return static_cast<Number>(big_endian<sizeof(Number)>(take(sizeof(Number))));
  }
  static Head with_sign(std::int64_t number) {
    return {number < 0 ? Form::negative : Form::natural, static_cast<std::uint64_t>(number)};
  }

  [[gnu::always_inline]] Head head() {
    const auto first = number<std::uint8_t>();
    if (first < 0x80) return {Form::natural, first};
    if (first < 0xa0) return {first < 0x90 ? Form::map : Form::list, first & 15U};
    if (first < 0xc0) return {Form::text, first & 31U};
    switch (first) {
      case 0xc0: return {Form::nothing};
      case 0xc2:
      case 0xc3: return {Form::natural, first & 1U};
      case 0xc4:
      case 0xd9: return {Form::text, number<std::uint8_t>()};
      case 0xc5:
      case 0xda: return {Form::text, number<std::uint16_t>()};
      case 0xc6:
      case 0xdb: return {Form::text, number<std::uint32_t>()};
      case 0xca:
        return {Form::real, std::bit_cast<std::uint64_t>(double{std::bit_cast<float>(number<std::uint32_t>())})};
      case 0xcb: return {Form::real, number<std::uint64_t>()};
      case 0xcc: return {Form::natural, number<std::uint8_t>()};
      case 0xcd: return {Form::natural, number<std::uint16_t>()};
      case 0xce: return {Form::natural, number<std::uint32_t>()};
      case 0xcf: return {Form::natural, number<std::uint64_t>()};
      case 0xd0: return with_sign(number<std::int8_t>());
      case 0xd1: return with_sign(number<std::int16_t>());
      case 0xd2: return with_sign(number<std::int32_t>());
      case 0xd3: return with_sign(number<std::int64_t>());
      case 0xdc: return {Form::list, number<std::uint16_t>()};
      case 0xdd: return {Form::list, number<std::uint32_t>()};
      case 0xde: return {Form::map, number<std::uint16_t>()};
      case 0xdf: return {Form::map, number<std::uint32_t>()};
      default:
        if (first < 0xe0) throw_type_mismatch();
        return with_sign(static_cast<std::int8_t>(first));
    }
  }

  void skip() {
    for (std::uint64_t left = 1; left > 0; --left) {
      const Head next = head();
      if (next.form == Form::text) take(next.number);
      if (next.form >= Form::list) left += next.form == Form::map ? 2 * next.number : next.number;
    }
  }

  const char* at;
  const char* end;
};

}  // namespace

class Record::RowReader {
  using Form = MsgpackReader::Form;
  using Kind = Column::Kind;

 public:
  RowReader(const Record& record, std::span<const std::uint8_t> wanted, Cell* cells)
      : columns_(record.columns_.data()), wanted_(wanted), cells_(cells) {}

  /// Reads one value, and returns the input that follows it. With `may_stop`, the caller does not need that input, so
  /// reading ends after the last wanted column.
  MsgpackReader read(const Node& node, MsgpackReader in, bool may_stop) const {
    if (node.is_column) return read_column(node.first, in);
    const auto [form, size] = in.head();
    if (form != (node.is_map ? Form::map : Form::list)) throw_type_mismatch();
    if (node.is_map) return read_map(node, size, in);
    std::uint64_t left = size;
    for (const Node& field : node.fields) {
      if (may_stop && field.first >= wanted_.size()) return in;
      if (left == 0) {
        read_missing(field);
      } else {
        in = field.is_column ? read_column(field.first, in) : read(field, in, may_stop);
        --left;
      }
    }
    return left == 0 ? in : skipping(in, left);  // a newer program has added fields
  }

 private:
  bool is_wanted(std::size_t column) const { return column < wanted_.size() && wanted_[column] != 0; }

  static MsgpackReader skipping(MsgpackReader in, std::uint64_t values) {
    for (; values > 0; --values) in.skip();
    return in;
  }

  /// Handles a field that an older program has not stored. Only an optional one may be missing.
  void read_missing(const Node& field) const {
    if (!field.is_column || !columns_[field.first].is_optional) throw_type_mismatch();
    if (is_wanted(field.first)) cells_[field.first].is_null = true;
  }

  MsgpackReader read_map(const Node& node, std::uint64_t size, MsgpackReader in) const {
    std::string is_present(node.fields.size(), 0);
    for (; size > 0; --size) {
      const auto [form, length] = in.head();
      if (form != Form::text) throw_type_mismatch();
      const auto field = std::ranges::find(node.fields, std::string_view(in.take(length), length), &Node::name);
      in = field == node.fields.end() ? skipping(in, 1) : read(*field, in, false);
      if (field != node.fields.end()) is_present[field - node.fields.begin()] = 1;
    }
    for (std::size_t at = 0; at < node.fields.size(); ++at) {
      if (is_present[at] == 0) read_missing(node.fields[at]);
    }
    return in;
  }

  /// Scans spend most of their time here, so integers and texts are read inline.
  [[gnu::always_inline]] MsgpackReader read_column(std::size_t at, const MsgpackReader before) const {
    MsgpackReader in = before;
    const auto [form, number] = in.head();
    const char* const text = form == Form::text ? in.take(number) : nullptr;
    if (!is_wanted(at)) return form < Form::list ? in : skipping(before, 1);
    const Column& column = columns_[at];
    Cell& cell = cells_[at];
    cell.is_null = false;
    if (form <= Form::negative && column.has_rank() && column.kind != Kind::real) {
      // A rank sorts as its value does. `zero` is the rank of 0, so a negative number wraps around to a smaller one.
      cell.rank = number + column.zero;
      if (cell.rank > column.rank_max || (cell.rank < column.zero) != (form == Form::negative)) throw_type_mismatch();
    } else if (form == Form::text && (column.kind == Kind::text || column.type.is_blob)) {
      cell.bytes = {text, number};
    } else {
      return read_other(column, cell, before);
    }
    return in;
  }

  static MsgpackReader read_other(const Column& column, Cell& cell, const MsgpackReader before) {
    MsgpackReader in = before;
    const auto [form, number] = in.head();
    if (form == Form::nothing && column.is_optional) {
      cell.is_null = true;
    } else if (column.kind == Kind::json) {
      in = skipping(before, 1);
      cell.bytes = {before.at, in.at};
      cell.is_encoded = true;
    } else if (column.kind == Kind::real && (form <= Form::negative || form == Form::real)) {
      const double real = form == Form::real      ? std::bit_cast<double>(number)
                          : form == Form::natural ? static_cast<double>(number)
                                                  : static_cast<double>(static_cast<std::int64_t>(number));
      cell.is_null = std::isnan(real);
      cell.rank = column.rank_of(real);
    } else if (form == Form::list && column.type.kind == "array" && number == column.width) {
      cell.storage.resize(column.width);
      for (char& byte : cell.storage) {
        const MsgpackReader::Head element = in.head();
        if (element.form != Form::natural || element.number > UINT8_MAX) throw_type_mismatch();
        byte = static_cast<char>(element.number);
      }
      cell.bytes = cell.storage;
    } else {
      throw_type_mismatch();
    }
    return in;
  }

  const Column* columns_;
  std::span<const std::uint8_t> wanted_;
  Cell* cells_;
};

Record::Record(const TypeTree& type, const std::string& whole, bool flattens)
    : root_(flatten(type, nullptr, whole, flattens)), is_raw_(type.kind == "bytes") {}

Record::Node Record::flatten(const TypeTree& type, const detail::TypesAround* around, const std::string& name,
                             bool flattens) {
  Node node{type.field, columns_.size(), 0, !flattens || Column::is_one_value(type), type.kind == "named"};
  if (node.is_column) {
    columns_.emplace_back(name, self_contained(type, around)).cell = node.first;
  } else {
    const detail::TypesAround here{type, around};
    for (const TypeTree& part : type.parts) {
      std::string own = around == nullptr && !part.field.empty() ? "" : name + "_";
      own += part.field.empty() ? std::to_string(node.fields.size() + 1) : part.field;
      node.fields.push_back(flatten(part, &here, own, true));
    }
  }
  node.end = columns_.size();
  return node;
}

std::span<const Column> Record::columns_of(std::size_t field) const {
  const Node& node = root_.fields.at(field);
  return std::span(columns_).subspan(node.first, node.end - node.first);
}

void Record::read(std::string_view row, std::span<const std::uint8_t> wanted, Cell* cells) const {
  if (!is_raw_)
    return static_cast<void>(RowReader(*this, wanted, cells).read(root_, {row.data(), row.data() + row.size()}, true));
  cells->is_null = false;
  cells->bytes = row;
}

void throw_type_mismatch() {
  throw std::runtime_error("it is not of the declared type");
}

}  // namespace flotilla::sql
