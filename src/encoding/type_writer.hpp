#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace flotilla::detail {

/// Builds the text of a type from its words, and puts the commas between them.
class TypeWriter {
 public:
  /// Without `has_notes`, the functions that add a note do nothing.
  explicit TypeWriter(bool has_notes = false, bool has_defaults = false)
      : has_notes_(has_notes), has_defaults_(has_defaults) {}

  bool has_defaults() const { return has_defaults_; }
  /// Writes the name of a field. Its type must follow.
  void field(std::string_view name);
  void word(std::string_view text);
  void word(std::string_view text, long long number);
  void word(std::string_view text, long long numerator, long long denominator);
  /// These add a note to the last word. The signatures come from signature_of_values() and signature_of_type().
  void note(std::string_view text);
  void enumerators(int first, int count, std::string_view signature);
  void alternatives(const std::vector<const char*>& signatures);
  /// Adds a note to the next word.
  void note_next(std::string text) { next_note_ = std::move(text); }
  void open() { text_ += '('; }
  void close() { text_ += ')'; }
  std::string take() { return std::move(text_); }

 private:
  void separate();
  std::string text_;
  std::string next_note_;
  bool has_notes_;
  bool has_defaults_;
};

}  // namespace flotilla::detail
