// The formats of a table's rows. Each edit in the file is a layout, whose old row is derived as in flotilla/model/edits.hpp.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "table_file/types.hpp"

namespace flotilla::table_file {

struct Format {
  TypeTree row;
  std::string layout = {};  ///< the name of the edit that makes this format
  /// The default of the field that the edit adds. For a removed field, the value that rows get while they still store it.
  Bytes filler = {};
  bool is_lossy = false;
};

/// The oldest first. There is at least one.
using Formats = std::vector<Format>;

/// Reads "row" and "edits". Throws a Mistake.
Formats formats_in(const Object& table, detail::NameEdits& name_edits);
void describe_formats(const std::shared_ptr<const Formats>& formats, detail::TableDeclaration& table);
/// Converts a stored row, which begins with the tag of its format. Throws a std::runtime_error if it cannot.
Bytes in_newest_format(const Formats& formats, std::string_view row);

}  // namespace flotilla::table_file
