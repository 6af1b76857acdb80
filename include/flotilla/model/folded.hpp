// Makes a part of an index ignore the case of letters, in rows and in lookups alike.
//
//   constexpr auto by_email = model::unique("by_email", model::folded(&User::email));
//   users(txn).by(by_email, "Alice@Example.com")
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "flotilla/model/index.hpp"

namespace flotilla::detail {

/// Applies the simple case folding of Unicode 14. Bytes that are not valid UTF-8 stay as they are.
std::string fold_case(std::string_view text);

/// A text that was folded when it was converted to this type.
struct FoldedText {
  using is_text_in_keys = void;

  FoldedText() = default;
  template <class Text>
  requires std::is_convertible_v<const Text&, std::string_view> FoldedText(const Text& given)  // NOLINT: implicit
      : text(fold_case(given)) {}

  std::string text;
};

template <>
struct Conversion<FoldedText> {
  /// In a key, this has the bytes of a text. The name of its field tells tools to fold what they look up.
  struct Stored {
    std::string case_folded;
  };
  static Stored to(const FoldedText& folded) { return {folded.text}; }
  static FoldedText from(const Stored& stored) { return stored.case_folded; }
};

template <class F>
struct FoldedPart {
  using folds_case = void;

  F part;

  template <class K, class V>
  auto operator()(const K& key, const V& row) const {
    const auto& given = index_part(part, key, row);
    using Given = std::remove_cvref_t<decltype(given)>;
    if constexpr (HasManyKeys<Given>) {
      static_assert(IsText<typename Given::value_type>,
                    "folded() takes a text, or an optional or a container of texts");
      if constexpr (IsOptional<Given>) {
        return given ? std::optional<FoldedText>(*given) : std::nullopt;
      } else {
        return std::vector<FoldedText>(given.begin(), given.end());
      }
    } else {
      static_assert(IsText<Given>, "folded() takes a text, or an optional or a container of texts");
      return FoldedText(given);
    }
  }
};

}  // namespace flotilla::detail

namespace flotilla::model {

/// `part` is a field or a function. Each letter is folded on its own, so "É" equals "é", but "ß" differs from "ss".
template <class F>
constexpr auto folded(F part) {
  return detail::FoldedPart<F>{part};
}

}  // namespace flotilla::model
