// Edits a statement token by token, so that its parameters keep their order.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "sql/typing/syntax.hpp"

namespace flotilla::sql {

/// Puts the text in quotes of this kind.
inline std::string in_sql_quotes(std::string_view text, char quote) {
  std::string all(1, quote);
  for (const char byte : text) all.append(byte == quote ? 2 : 1, byte);
  return all += quote;
}

class Rewrite {
 public:
  Rewrite(std::string_view text, std::span<const Token> tokens) : text_(text), tokens_(tokens) {}

  /// Returns the original text of the tokens.
  std::string_view source(syntax::Span span) const {
    return text_.substr(tokens_[span.first].begin, tokens_[span.last].end - tokens_[span.first].begin);
  }
  /// A later call encloses an earlier one, so inner expressions must be wrapped first.
  void wrap(syntax::Span span, std::string_view before, std::string_view after) {
    edits_[span.first].before.insert(0, before);
    edits_[span.last].after += after;
  }
  void replace(std::size_t token, std::string text) { edits_[token].replacement = std::move(text); }
  void remove(syntax::Span span) {
    for (std::size_t token = span.first; token <= span.last; ++token) edits_[token] = {.replacement = ""};
  }
  bool has_changed(syntax::Span span) const { return edits_.lower_bound(span.first) != edits_.upper_bound(span.last); }

  std::string text() const {
    std::string all;
    std::size_t copied = 0;
    for (const auto& [at, edit] : edits_) {
      all.append(text_.substr(copied, tokens_[at].begin - copied)).append(" ").append(edit.before);
      all.append(edit.replacement ? *edit.replacement : source({at, at})).append(edit.after).append(" ");
      copied = tokens_[at].end;
    }
    return all.append(text_.substr(copied));
  }

 private:
  struct Edit {
    std::string before = {};
    std::optional<std::string> replacement = {};
    std::string after = {};
  };

  std::string_view text_;
  std::span<const Token> tokens_;
  std::map<std::size_t, Edit> edits_;
};

}  // namespace flotilla::sql
