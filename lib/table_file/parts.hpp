// The indexes, references and totals of a table file. They compute the keys that flotilla/model/index.hpp and rules.hpp do.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "flotilla/detail/declaration.hpp"
#include "table_file/formats.hpp"

namespace flotilla::table_file {

/// A table that a reference may name.
struct Target {
  TypeTree key;
  bool is_leaving = false;  ///< it is dropped, or this is its old name
};
using Targets = std::map<std::string, Target, std::less<>>;

/// Adds the parts to a table that has its name and its formats, and is among the targets. Throws a Mistake.
void describe_parts(const Object& parts, const std::shared_ptr<const Formats>& formats, const Targets& targets,
                    detail::TableDeclaration& table);

}  // namespace flotilla::table_file
