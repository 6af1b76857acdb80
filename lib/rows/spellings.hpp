// Rewrites numbers and dates as people spell them into the forms that encoding::Scalar reads. The text of a Misfit continues a
// sentence about the cell.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace flotilla::detail::rows {

/// Whether this is a number such as -12.5, or without `has_point` such as -12.
bool is_plain_number(std::string_view text, bool has_point);
/// `mark_of` gets the digits with their separators, and returns the decimal mark.
std::string plain_number(std::string_view text, const std::function<char(std::string_view)>& mark_of);
/// `order` is that of --dates.
std::string in_iso_order(std::string_view text, std::string_view order);

}  // namespace flotilla::detail::rows
