// The JSON and the parameters of routes.
#include <set>

#include <fmt/format.h>

#include "flotilla/call_json.hpp"
#include "flotilla/model/blob.hpp"
#include "flotilla/model/decimal.hpp"
#include "flotilla/model/patch.hpp"
#include "flotilla/model/uuid.hpp"
#include "lib/http/web_site.hpp"

namespace flotilla::test::web_json {
namespace {

enum class Size : std::uint16_t { small, large };
struct Place {
  std::string city;
};
struct Form {
  std::optional<std::string> text;
  std::optional<model::Blob> photo;
  std::optional<model::Decimal<2>> price;
  std::optional<std::chrono::sys_seconds> due;
  std::optional<std::chrono::seconds> wait;
  std::optional<std::chrono::year_month_day> day;
  std::optional<Size> size;
  std::optional<double> weight;
  std::optional<Place> place;
  std::optional<model::Uuid> id;
};
struct Change {
  model::Patch<int> order;
  model::Patch<std::string> title;
};

constexpr Command<Change(Change)> echo_change{"echo_change"};
constexpr Command<void(Form)> submit{"submit"};

constexpr auto by_shelf = model::index("by_shelf", &Place::city);
constexpr auto books = model::table<std::int64_t, Place>("books", by_shelf);
constexpr auto words = model::table<std::string, int>("words");
constexpr Command<void()> fill{"fill"};
struct Listing {
  std::vector<std::string> items;
  Bytes next;
};
constexpr model::Query<Listing(std::string, Bytes)> list{"list", "prefix", "next"};
constexpr Command<void(std::string)> add_word{"add_word"};
constexpr model::Query<model::Page<std::string, int>(Bytes)> word_page{"word_page"};

const model::Issuer users{"users", model::Rights{.commands = {"*"}, .queries = {"*"}}};

Listing run_list(model::Reader txn, const std::string& source, const Bytes& next) {
  const auto listing_of = [&next](const auto& keys) {
    const auto page = keys.page(1, next);
    Listing listing{{}, page.next};
    for (const auto& key : page.rows) listing.items.push_back(fmt::format("{}", key));
    return listing;
  };
  if (source == "table") return listing_of(books(txn).all().keys());
  if (source == "index") return listing_of(books(txn).by(by_shelf, "a").backward().keys());
  if (source == "merged") return listing_of(books(txn).by_any(by_shelf, std::vector<std::string>{"a", "b"}).keys());
  return listing_of(words(txn).all().keys());
}

Commands program() {
  Commands all;
  all.add(books, words, users).add(list, run_list).add(submit, [](WriteTxn&, const Form&) {});
  all.add(echo_change, [](WriteTxn&, const Change& change) { return change; });
  all.add(add_word, [](WriteTxn& txn, const std::string& word) { words(txn).put(word, 1); });
  all.add(word_page, [](model::Reader txn, const Bytes& next) { return words(txn).all().page(1, next); });
  return all.add(fill, [](WriteTxn& txn) {
    for (const char* shelf : {"a", "a", "b", "a"}) books(txn).append({shelf});
    for (const char* word : {"a", "~b64~YQ", "~z"}) words(txn).put(word, 1);  // the second looks like the cursor "a"
  });
}

web::Routes routes_of() {
  using web::Request;
  web::Routes routes;
  routes.allow_visitors(echo_change, list, word_page);
  routes.put("/api/form", web::anyone, [](Request& request) { return request.body<Form>(); });
  routes.patch("/api/change", web::anyone, [](Request& request) {
    const Change change = request.call(echo_change(request.body<Change>()));
    return std::pair(change, change.order && !change.order->value);
  });
  routes.get("/api/bytes", web::anyone, [](Request&) { return std::map<std::string, std::string>{{"k", "\xff"}}; });
  routes.get("/api/search", web::anyone, [](Request& request) {
    return std::tuple(request.parameter<std::vector<std::string>>("tag"),
                      request.parameter<std::set<Size>>("size", {Size::large}), request.parameter<int>("limit", 20),
                      request.parameter<std::optional<LogTime>>("since"));
  });
  routes.get("/api/list/{source}", web::anyone, [](Request& request) {
    return request.query(list(request.path("source"), request.parameter<Bytes>("next", "")));
  });
  routes.get("/api/words", web::anyone,
             [](Request& request) { return request.query(word_page(request.parameter<Bytes>("next", ""))); });
  routes.post("/api/list/{source}", web::anyone,
              [](Request& request) { return request.query(list(request.path("source"), request.body<Bytes>())); });
  return routes;
}

std::string put_field(WebSite& site, std::string_view field) {
  return site.brief("PUT", "/api/form", fmt::format("{{{}}}", field));
}

/// Returns the JSON of the cursor in a Listing.
std::string cursor_in(const std::string& answer) {
  const std::size_t begin = answer.find(R"("next":)") + 7;
  return answer.substr(begin, answer.size() - begin - 1);
}

std::string percent_encoded(std::string_view text) {
  std::string encoded;
  for (const char byte : text) encoded += fmt::format("%{:02x}", static_cast<unsigned char>(byte));
  return encoded;
}

/// Does with a cursor what a page would do: it parses a string, and passes an object on as JSON.
std::string as_parameter(const std::string& cursor) {
  if (!cursor.starts_with('"')) return percent_encoded(cursor);
  std::string text;
  REQUIRE(decode_value(typed_argument(cursor), text));
  return percent_encoded(text);
}

/// Returns the items of all pages.
std::string all_pages(WebSite& site, const std::string& source, bool is_in_body = false) {
  std::string items;
  std::string cursor = R"("")";
  for (int page = 0; page < 10 && (page == 0 || cursor != R"("")"); ++page) {
    const std::string answer = is_in_body ? site.brief("POST", "/api/list/" + source, cursor)
                                          : site.brief("GET", "/api/list/" + source + "?next=" + as_parameter(cursor));
    REQUIRE_MESSAGE(answer.starts_with("200"), answer);
    items += answer.substr(answer.find('[') + 1, answer.find(']') - answer.find('[') - 1);
    cursor = cursor_in(answer);
  }
  return items;
}

TEST_CASE("a route refuses numbers without a unit, and the spellings of operators") {
  WebSite site(routes_of(), program());
  for (const char* field :
       {R"("text":{"base64":"/w=="})", R"("due":1798738200000)", R"("due":"stored:5")", R"("wait":90)",
        R"("day":20261231)", R"("day":"stored:20260231")", R"("size":1)", R"("size":"stored:9")", R"("photo":"/wA=")",
        R"("weight":{"base64":"f/AAAAAAAAA="})", R"("place":["Oslo"])", R"("id":[1,2,3,4,5,6,7,8,9,0,1,2,3,4,5,6])"}) {
    CAPTURE(field);
    const std::string name(field + 1, std::string_view(field).find('"', 1) - 1);
    expect_answer(put_field(site, field), "400", "body." + name + " must be");
  }
  expect_answer(put_field(site, R"("due":"2026-12-31T17:30:00.637Z")"), "400", "more precise");
}

TEST_CASE("a route returns each value as it has taken it") {
  WebSite site(routes_of(), program());
  for (const char* field :
       {R"("text":"~b64~_w")", R"("photo":{"base64":"YQ=="})", R"("price":"12.50")", R"("wait":"PT1M30S")",
        R"("day":"2026-12-31")", R"("size":"large")", R"("size":"300")", R"("weight":"NaN")"})
    expect_answer(put_field(site, field), "200", field);
  expect_answer(put_field(site, R"("price":12)"), "200", R"("price":"12.00")");
  CHECK(site.brief("GET", "/api/bytes") == R"(200 {"k":{"base64":"/w=="}})");
}

TEST_CASE("beside routes, a sign-in cannot store bytes in a string through a command either") {
  WebSite site(routes_of(), program(), {.http = {.token = "root"}});
  const auto call = [&](const std::string& token, std::string_view body) {
    return site.brief("POST", "/commands/submit", body, shop::bearer(token));
  };
  const std::string ann = site.sign_in(users, "ann");
  expect_answer(call(ann, R"({"place":{"city":{"base64":"/w=="}}})"), "400");
  expect_answer(call(ann, R"({"photo":{"base64":"/w=="},"text":"é"})"), "200");
  expect_answer(call("root", R"({"text":{"base64":"/w=="}})"), "200");
}

TEST_CASE("a Patch tells null from an absent field, in a route and in a command") {
  WebSite site(routes_of(), program(), {.http = {.token = "root"}});
  const auto patch = [&](const std::string& body) { return site.brief("PATCH", "/api/change", body); };
  CHECK(patch("{}") == "200 [{},false]");
  CHECK(patch(R"({"order":null})") == R"(200 [{"order":null},true])");
  CHECK(patch(R"({"title":null})") == R"(200 [{"title":null},false])");
  CHECK(patch(R"({"order":3,"title":"a"})") == R"(200 [{"order":3,"title":"a"},false])");
  expect_answer(patch(R"({"order":[3]})"), "400", "body.order must be an integer");
  for (const std::string body : {"{}", R"({"order":null})", R"({"title":"a"})"})
    expect_answer(site.brief("POST", "/commands/echo_change", body, shop::bearer("root")), "200",
                  R"("result":)" + body);
}

TEST_CASE("the error for an enumeration offers only what is accepted") {
  WebSite site(routes_of(), program());
  for (const char* field : {R"("size":1)", R"("size":"huge")", R"("size":"stored:1")", R"("size":true)"})
    expect_answer(put_field(site, field), "400", R"(body.size must be one of small, large)");
}

TEST_CASE("a malformed token is not taken for a missing one") {
  WebSite site(routes_of(), program());
  const std::string ann = site.sign_in(users, "ann");
  for (const std::string& token : {"Bearer " + ann, fmt::format(R"({{"token":"{}"}})", ann)})
    expect_answer(site.brief("POST", "/commands/fill", "[]", shop::bearer(token)), "401", "does not know the token");
  expect_answer(site.brief("POST", "/commands/fill", "[]"), "401", "needs a token");
}

TEST_CASE("the cursor of a Page with text keys needs no escaping in a URL") {
  WebSite site(routes_of(), program());
  REQUIRE(site.db().migrate());
  const std::vector<std::string> keys{"a", "c a", "c#", "c%41", "c&d", "c+a", "c+b", "d", "~b64~YQ", "é"};
  for (const std::string& key : keys) REQUIRE(site.db().call(add_word(key)));
  std::string next;
  for (const std::string& key : keys) {
    const std::string answer = site.brief("GET", "/api/words?next=" + next);
    REQUIRE_MESSAGE(answer.starts_with(fmt::format(R"(200 {{"rows":[["{}",1]])", key)), answer);
    REQUIRE(decode_value(typed_argument(cursor_in(answer)), next));
  }
  CHECK(next.empty());
}

TEST_CASE("repeated parameters fill a container, and an empty number is absent") {
  WebSite site(routes_of(), program());
  const auto search = [&](const std::string& query) { return site.brief("GET", "/api/search" + query); };
  CHECK(search("") == R"(200 [[],["large"],20,null])");
  CHECK(search("?tag=a&size=small&tag=[b]&limit=&tag=a&since=") == R"(200 [["a","[b]","a"],["small"],20,null])");
  expect_answer(search("?size=small&size=huge"), "400", "the parameter `size` must be one of");
  expect_answer(search("?tag=%ff"), "400", "UTF-8");
  expect_answer(search("?limit=1&limit=2"), "400", "more than once");
  expect_answer(search("?since=1798738200000"), "400", "`since` must be");
}

TEST_CASE("each kind of cursor returns through a URL") {
  WebSite site(routes_of(), program());
  REQUIRE(site.db().migrate());
  REQUIRE(site.db().call(fill()));
  CHECK(all_pages(site, "table") == R"("1""2""3""4")");
  CHECK(all_pages(site, "table", true) == R"("1""2""3""4")");
  CHECK(all_pages(site, "index") == R"("4""2""1")");
  CHECK(all_pages(site, "merged") == R"("1""2""3""4")");
  CHECK(all_pages(site, "texts") == R"("a""~b64~YQ""~z")");
  const std::string cursor = cursor_in(site.brief("GET", "/api/list/index"));
  CHECK(cursor.starts_with(R"("~b64~)"));
  expect_answer(site.brief("GET", "/api/list/table?next=" + as_parameter(cursor)), "400", "Begin again");

  // URLSearchParams replaces each byte from 0x80 in a cursor of the TypeScript client.
  const Listing first = site.db().query(list("index", "")).value();
  std::string damaged;
  for (const char byte : first.next)
    damaged += static_cast<unsigned char>(byte) < 0x80 ? std::string(1, byte) : "\uFFFD";
  expect_answer(site.brief("GET", "/api/list/index?next=" + percent_encoded(damaged)), "400", "Begin again");
}

}  // namespace
}  // namespace flotilla::test::web_json
