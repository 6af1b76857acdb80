// Offsets, merged selections, and indexes that ignore case.
#include <set>

#include "flotilla/model/recorded.hpp"
#include "support.hpp"

namespace flotilla::model_test::feeds {
namespace {

struct Article {
  std::string author;
  int day = 0;
  std::vector<std::string> tags = {};
  std::optional<std::string> slug = {};
};
constexpr auto by_author = model::index("by_author", &Article::author, &Article::day);
constexpr auto one_a_day = model::unique("one_a_day", model::folded(&Article::author), &Article::day);
constexpr auto by_tag = model::index("by_tag", model::folded(&Article::tags));
constexpr auto by_slug = model::unique("by_slug", model::folded(&Article::slug));
constexpr auto articles = model::table<int, Article>("articles", by_author, one_a_day, by_tag, by_slug);
using Ids = std::vector<int>;

struct Blog : Workbench {
  const std::vector<std::string> authors{"ann", "bob", "nobody", "ann"};

  Blog() : Workbench(articles) {
    REQUIRE_OK(run([](WriteTxn& txn) {
      articles(txn).put(1, {"bob", 2, {"C++", "Raft"}, "Émile"});
      articles(txn).put(2, {"ann", 2, {"raft", "RAFT"}});
      articles(txn).put(3, {"anna", 1, {"c++"}});
      articles(txn).put(4, {"ann", 1});
      articles(txn).put(5, {"bob", 3});
    }));
  }
};

Ids page_by_page(const auto& selection) {
  Ids ids;
  Bytes next;
  do {
    const auto page = selection.keys().page(1, next);
    ids.insert(ids.end(), page.rows.begin(), page.rows.end());
    next = page.next;
  } while (!next.empty() && ids.size() < 10);
  return ids;
}

TEST_CASE_FIXTURE(Blog, "skip() leaves out the first rows, and only on the first page") {
  const ReadTxn txn = read();
  CHECK(keys_of(articles(txn).all().skip(0)) == Ids{1, 2, 3, 4, 5});
  CHECK(page_by_page(articles(txn).all().skip(2)) == Ids{3, 4, 5});
  CHECK(page_by_page(articles(txn).by(by_author).backward().skip(3)) == Ids{2, 4});
  CHECK(keys_of(articles(txn).all().skip(3).backward()) == Ids{5, 4});
  CHECK(articles(txn).all().skip(5).empty());
  CHECK(articles(txn).all_backward().skip(SIZE_MAX).count() == 0);
}

TEST_CASE_FIXTURE(Blog, "by_any() merges groups in the order of the later parts, and then of the keys") {
  const ReadTxn txn = read();
  const auto check = [](const auto& feed) {
    CHECK(keys_of(feed) == Ids{4, 1, 2, 5});
    CHECK(page_by_page(feed) == Ids{4, 1, 2, 5});
    CHECK(page_by_page(feed.backward()) == Ids{5, 2, 1, 4});
    CHECK(keys_of(feed.skip(2)) == Ids{2, 5});
    CHECK(keys_of(feed.from(2).below(3)) == Ids{1, 2});
    CHECK(feed.above(1).through(2).count() == 2);
    CHECK(feed.last().value().first == 5);
    CHECK(feed.skip(4).empty());
    CHECK_THROWS_AS(feed.backward().page(1, feed.page(1).next), model::Rejected);
    CHECK_THROWS_AS(feed.page(1, "x"), model::Rejected);
  };
  check(articles(txn).by_any(by_author, authors));
  check(articles(txn).by_any(one_a_day, authors));
  const auto page = articles(txn).by_any(by_author, authors).backward().skip(1).page(20);
  CHECK(page.rows.size() == 3);
  CHECK(keys_of(articles(txn).by_any(by_tag, std::array{"raft", "c++"})) == Ids{1, 2, 3});
  CHECK(keys_of(articles(txn).by_any(by_author, std::array{std::pair("bob", 3), std::pair("ann", 1)})) == Ids{4, 5});
  CHECK(articles(txn).by_any(by_author, std::set<std::string>()).empty());
}

TEST_CASE_FIXTURE(Blog, "a loop over by_any() sees what it writes ahead of itself") {
  Ids seen;
  REQUIRE_OK(run([&](WriteTxn& txn) {
    seen.clear();
    for (const auto& [id, article] : articles(txn).by_any(by_author, authors)) {
      seen.push_back(id);
      if (id == 4) articles(txn).remove(1), articles(txn).put(6, {"nobody", 2});
      if (id == 2) articles(txn).remove(2);
    }
  }));
  CHECK(seen == Ids{4, 2, 6, 5});
}

TEST_CASE_FIXTURE(Blog, "a folded index ignores case in rows, lookups and bounds, also for tools") {
  CHECK_SAYS(run([](WriteTxn& txn) { articles(txn).put(6, {"cy", 1, {}, "éMILE"}); }), "duplicate");
  const ReadTxn txn = read();
  CHECK(articles(txn).by(by_slug, "ÉMILE").first().value().second.slug == "Émile");
  CHECK(keys_of(articles(txn).by(by_tag, std::string("RaFt"))) == Ids{1, 2});
  CHECK(keys_of(articles(txn).by(one_a_day).starting_with("AN")) == Ids{4, 2, 3});
  CHECK(keys_of(articles(txn).by(one_a_day).from(std::string_view("BOB"), 3)) == Ids{5});
  const model::RecordedTable table = model::recorded_tables(txn).value().at(0);
  for (const auto& [index, key] :
       {std::pair("by_slug", "ÉMILE"), {"one_a_day", "ANNA"}, {"one_a_day", R"(["BOB", 2])"}}) {
    const model::StoredRange range = table.select(key, index).value();
    CHECK(detail::Ranges::count(txn.table(range.table).range(range.low, range.high)) == 1);
  }
}

TEST_CASE("folding keeps its results") {
  CHECK(detail::fold_case("@AZ[ ÀÞ× ĀāĂ ΣςЖ ẞß İı \u212a Ⱥ 𐐀") == "@az[ àþ× āāă σσж ßß İı k ⱥ 𐐨");
  CHECK(detail::fold_case("\xc3Z\xff") == "\xc3z\xff");
}

}  // namespace
}  // namespace flotilla::model_test::feeds
