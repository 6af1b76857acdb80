// The commands that write to the tables of a file. They take the arguments of model::import_into() and model::correctable().
#pragma once

#include <memory>

#include "flotilla/command.hpp"
#include "flotilla/detail/declaration.hpp"
#include "table_file/formats.hpp"

namespace flotilla::table_file {

/// Lets transactions, imports and corrections write to the table.
void add_row_commands(Commands& commands, const detail::TableDeclaration& declared,
                      const std::shared_ptr<const Formats>& formats);

}  // namespace flotilla::table_file
