// Collects and checks the tables and queries that a program declares (flotilla/detail/declaration.hpp).
#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "flotilla/command.hpp"
#include "flotilla/detail/declaration.hpp"

namespace flotilla {

/// The name of the table that holds an index.
std::string index_table(std::string_view table, std::string_view index);

/// These four never fail. They record the first invalid declaration in Declarations::wrong, and Commands::check() reports it.
void add_table(detail::Declarations& to, std::shared_ptr<const detail::TableDeclaration> table);
void add_query(detail::Declarations& to, const std::string& name,
               std::shared_ptr<const detail::QueryDeclaration> query);
void add_issuer(detail::Declarations& to, const std::string& name, const Bytes& rights);
void add_all(detail::Declarations& to, const detail::Declarations& other);
/// Returns the names of the tables, indexes and totals that exist after a complete migration.
std::set<std::string> names_needed_by(const detail::Declarations& declarations);
/// Returns a message about the first invalid or contradictory declaration; empty if there is none.
std::string find_wrong(const detail::Declarations& declarations);

/// Returns the declaration for the origin of a table, which is the old table that model::was() names. It has the old name and keys.
detail::TableDeclaration origin_of(detail::TableDeclaration table);
/// Returns the names of the sequences that are not dropped.
std::set<std::string> sequences_of(const detail::Declarations& declarations);

/// A short text that differs if two programs declare their tables differently.
std::string fingerprint_of(const detail::Declarations& declarations);

/// Whether this is the name of a command that the library has registered for the program's tables.
bool changes_schema(const Commands& commands, std::string_view name);

/// Whether the library has registered this command for tables, transactions, sequences, tokens or consumers. Lists of commands leave these out.
bool is_hidden(const Commands& commands, std::string_view name);

}  // namespace flotilla
