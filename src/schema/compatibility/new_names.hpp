// Decides what a new name in an old position means. Only an edit can say that, so the errors print the lines to add.
#pragma once

#include <string>
#include <string_view>

#include "encoding/meaning.hpp"
#include "flotilla/detail/declaration.hpp"
#include "state/values/programs.hpp"

namespace flotilla::state {

using NewName = encoding::MeaningChange::NewName;

bool is_rename(const detail::NameEdits& edits, const NewName& name);
/// Also accepts the way back from a rename that `writer` has declared.
bool is_rename(const detail::NameEdits& edits, const ProgramNotes& writer, const NewName& name);
bool is_replacement(const detail::NameEdits& edits, const NewName& name);

/// Returns an edit as it is written in the program or the table file. `verb` is "renamed" or "replaced".
std::string name_edit_text(const detail::TableDeclaration& table, std::string_view verb, std::string_view from,
                           std::string_view to);
/// Returns a phrase such as "add `EDITS` to the parts of the table".
std::string phrase_to_add(const detail::TableDeclaration& table, std::string_view edits);
/// Returns the sentence that must precede advice which an older program must not follow.
std::string_view unless_migrated(const detail::TableDeclaration& table);

/// Returns a clause that says what has changed.
std::string change_text(const NewName& name);
std::string advice_on_name(const detail::TableDeclaration& table, const NewName& name);
/// For an enumerator or an alternative that a row has.
std::string advice_on_stored_name(const detail::TableDeclaration& table, const NewName& name);
std::string advice_on_parameter(const NewName& name);

}  // namespace flotilla::state
