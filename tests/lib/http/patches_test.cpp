// The difference between two results of a live query.
#include "http/socket/patches.hpp"

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "flotilla/detail/unicode.hpp"

namespace flotilla::http {
namespace {

/// Checks that the patch is right, and returns about its size as JSON.
std::size_t checked_patch_size(const std::string& old, const std::string& wanted) {
  std::string made;
  std::size_t size = 0;
  for (const PatchStep& step : difference(old, wanted)) {
    const std::string copied = old.substr(step.begin, step.end - step.begin);
    REQUIRE((detail::is_utf8(step.text) && detail::is_utf8(copied)));
    made.append(step.text).append(copied);
    size += step.text.size() + 20;
  }
  REQUIRE(made == wanted);
  return size;
}

std::string joined_rows(const std::vector<std::string>& rows) {
  std::string text;
  for (const std::string& row : rows) text += row;
  return text;
}

}  // namespace

TEST_CASE("patches: rows that change, move, come or go cost little more than themselves") {
  std::mt19937 random(1);
  const auto row = [](std::size_t id) {
    return R"({"id":)" + std::to_string(id) + R"(,"title":"The same long title in every row, für 5 €","done":false},)";
  };
  std::vector<std::string> rows;
  while (rows.size() < 2000) rows.push_back(row(rows.size()));
  for (int round = 0; round < 100; ++round) {
    const std::string old = joined_rows(rows);
    const auto any = [&] { return rows.begin() + static_cast<std::ptrdiff_t>(random() % rows.size()); };
    *any() = row(random());
    rows.insert(any(), row(random()));
    rows.erase(any());
    std::iter_swap(any(), any());
    CHECK(checked_patch_size(old, joined_rows(rows)) < 700);
  }
  const std::string same(100'000, '0');
  CHECK(checked_patch_size(same, same.substr(7) + "1" + same.substr(99'990)) < 100);
}

TEST_CASE("patches: any two texts give a patch that is exact, and splits no character") {
  std::mt19937 random(2);
  const std::vector<std::string> letters{"a", "b", "ä", "Ĥ", "€", "₭", "😀", "😁"};
  for (int round = 0; round < 5000; ++round) {
    std::vector<std::string> text(random() % 300);
    for (std::string& letter : text) letter = letters[random() % letters.size()];
    const std::string old = joined_rows(text);
    for (std::size_t edits = text.empty() ? 0 : random() % 6; edits > 0; --edits) {
      const std::size_t at = random() % text.size();
      if (random() % 4 == 0) std::rotate(text.begin(), text.begin() + static_cast<std::ptrdiff_t>(at), text.end());
      text[at] = random() % 4 == 0 ? "" : letters[random() % letters.size()];
    }
    checked_patch_size(old, joined_rows(text));
  }
}

}  // namespace flotilla::http
