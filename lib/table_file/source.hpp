// Reads the JSON of a table file, so that each mistake knows its place in the text.
#pragma once

#include <initializer_list>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "encoding/json_view.hpp"

namespace flotilla::table_file {

using encoding::JsonView;

struct Mistake : std::runtime_error {
  Mistake(JsonView where, const std::string& what) : std::runtime_error(what), place(where.raw().data()) {}
  const char* place;  ///< points into the text of the file
};

/// Replaces each comment by spaces, so that everything else keeps its line.
std::string without_comments(std::string text);
/// Quotes a name from the file for a message.
std::string quoted_name(std::string_view name);

// These throw a Mistake if the value is of another kind. `what` names it, as in "a field".
std::string text_in(JsonView value, std::string_view what);
std::vector<JsonView> list_in(JsonView value, std::string_view what);

/// The members of a JSON object, in the order of the file. No name occurs twice.
class Object {
 public:
  struct Member {
    std::string name;
    JsonView label;  ///< the name in the text
    JsonView value;
  };

  Object(JsonView object, std::string what);

  JsonView json() const { return json_; }
  const std::vector<Member>& members() const { return members_; }
  /// Refuses all other names, because a misspelled one would silently leave out a constraint.
  void allow_only(std::initializer_list<std::string_view> names) const;
  std::optional<JsonView> find(std::string_view name) const;
  JsonView at(std::string_view name) const;
  /// Returns false if the member is absent.
  bool flag(std::string_view name) const;

 private:
  JsonView json_;
  std::string what_;
  std::vector<Member> members_;
};

}  // namespace flotilla::table_file
