#include "commands/row_mapping.hpp"

#include <algorithm>
#include <exception>
#include <new>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "encoding/lost_field.hpp"
#include "encoding/meaning.hpp"
#include "encoding/signature.hpp"

namespace flotilla {
namespace {

using detail::FormatDeclaration;
using detail::tag_of_layout;

std::size_t format_with(const detail::TableDeclaration& table, std::uint32_t tag) {
  const auto found = std::ranges::find_if(
      table.formats, [tag](const FormatDeclaration& format) { return tag_of_layout(format.layout) == tag; });
  if (found == table.formats.end())
    throw std::runtime_error("it is stored in a layout that this program does not declare");
  return found - table.formats.begin();
}

/// The schema calls a row that is only a text "bytes".
std::string_view meaning_of_rows(const FormatDeclaration& format) {
  return format.row_type == "bytes" ? "text" : std::string_view(format.row_meaning);
}

detail::TypeTree tree_of(std::string_view meaning) {
  return detail::TypeTree::parse(meaning).value_or(detail::TypeTree());
}

}  // namespace

Bytes detail::converted_row(const TableDeclaration& table, std::string_view row, std::uint32_t tag) {
  if (table.formats.back().row_type == "bytes") return Bytes(row);  // such a row may look as if it had a tag
  std::size_t format = format_with(table, take_tag(row));
  const std::size_t wanted = format_with(table, tag);
  Bytes value(row);
  for (; format < wanted; ++format) value = table.formats[format + 1].convert(value);
  for (; format > wanted; --format) value = table.formats[format].revert(value);
  return with_tag(tag, std::move(value));
}

TypeSignature signature_of_table(const detail::TableDeclaration& table) {
  const FormatDeclaration& newest = table.formats.back();
  return TypeSignature(encoding::table_signature(table.key_meaning, newest.layout, meaning_of_rows(newest)));
}

RowMapping::RowMapping(std::shared_ptr<const detail::TableDeclaration> table, std::string_view client)
    : table_(std::move(table)), client_(tree_of(client)) {
  if (client_.kind != "tuple" || client_.parts.size() != 2) {
    conflict_ = fmt::format("the types of the table {} are malformed", table_->name);
    return;
  }
  const encoding::MappingRules rules{encoding::MappingRules::Flow::result, &table_->name_edits};
  // Keys are compared by their bytes, so even a wider number would find another row.
  const detail::TypeTree own_key = tree_of(table_->key_meaning);
  conflict_ =
      encoding::TypeMapping(own_key, client_.parts[0], "the keys of " + table_->name, rules).differences().conflict;
  if (!conflict_ && own_key.shape() != client_.parts[0].shape() && !own_key.shape().contains('<'))
    conflict_ = fmt::format("the keys of {} have another type", table_->name);
  const std::string& layout = client_.parts[1].field;
  const auto format = std::ranges::find(table_->formats, layout, &FormatDeclaration::layout);
  if (format == table_->formats.end()) {
    limitation_ = fmt::format("the table {} does not declare the client's layout{}{}", table_->name,
                              layout.empty() ? ", which is its first" : " ", layout);
    return;
  }
  for (const FormatDeclaration& one : table_->formats) formats_.push_back(tree_of(meaning_of_rows(one)));
  format_ = format - table_->formats.begin();
  const encoding::TypeDifferences& found =
      within_layout_.emplace(formats_[format_], client_.parts[1], "the rows of " + table_->name, rules).differences();
  if (!conflict_) conflict_ = found.conflict;
  if (!conflict_ && found.required_addition) conflict_ = *found.required_addition + " exists only for the caller";
  limitation_ = found.narrowing;
  for (std::size_t at = format_ + 1; at < formats_.size() && !limitation_; ++at) compare_layouts(at);
}

void RowMapping::compare_layouts(std::size_t position) {
  const FormatDeclaration& format = table_->formats[position];
  if (format.is_lossy) {
    limitation_ = fmt::format("the layout {} of {} discards data", format.layout, table_->name);
  } else if (!encoding::compare_meanings(formats_[position], formats_[position - 1], {}).narrowed.empty()) {
    limitation_ = fmt::format("the layout {} of {} widens a number", format.layout, table_->name);
  }
}

Result<Bytes> RowMapping::in_layout_of_client(std::string_view row) const try {
  std::string_view written = row;
  const std::uint32_t stored_tag = detail::take_tag(written);
  const std::size_t stored = format_with(*table_, stored_tag);
  Bytes converted = detail::converted_row(*table_, row, tag_of_layout(table_->formats[format_].layout));
  if (stored <= format_) return converted;
  for (std::size_t at = format_ + 1; at <= stored; ++at) {
    // The client would get a default for what is gone.
    if (table_->formats[at].is_lossy)
      return fail(Errc::invalid_argument,
                  fmt::format("the layout {} of {} has discarded data", table_->formats[at].layout, table_->name));
  }
  const Bytes back = detail::converted_row(*table_, converted, stored_tag);
  const auto lost = encoding::lost_field(formats_[stored], formats_[format_], written,
                                         std::string_view(back).substr(detail::tag_bytes));
  if (!lost) return converted;
  return fail(Errc::invalid_argument,
              fmt::format("{} of {} has a value that the earlier layout cannot hold",
                          lost->empty() ? "a row" : "the field " + *lost + " in a row", table_->name));
} catch (const std::bad_alloc&) {
  throw;
} catch (const std::exception&) {  // its text may quote the row
  return fail(Errc::invalid_argument,
              fmt::format("a row of {} cannot be converted to the layout of the caller", table_->name));
}

Result<Bytes> RowMapping::convert(std::string_view row) const {
  if (!within_layout_ || table_->formats.back().row_type == "bytes") return Bytes(row);
  return in_layout_of_client(row).and_then([this](const Bytes& converted) {
    std::string_view value = converted;
    const std::uint32_t tag = detail::take_tag(value);
    return within_layout_->convert(value).map([tag](Bytes own) { return detail::with_tag(tag, std::move(own)); });
  });
}

}  // namespace flotilla
