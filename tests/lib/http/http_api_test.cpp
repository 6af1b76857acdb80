// The description of all requests, compared with what the server does.
#include <fstream>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "flotilla/model/tokens.hpp"
#include "http/request/text.hpp"
#include "lib/http_server.hpp"
#include "lib/json_schema.hpp"
#include "support/program.hpp"

using namespace flotilla;
using namespace flotilla::test;

namespace {

struct Example {
  std::string target;
  std::string body;
  int status = 200;
};

/// One request for each operation of the document, in the order of their paths and methods. `own`: the member itself.
std::map<std::string, Example> examples(const std::string& own) {
  const std::string other = R"({"id":"00000000000000ab","address":"127.0.0.1:1","voter":false})";
  const std::string unknown = R"({"id":"00000000000000cd","address":"127.0.0.1:2"})";
  return {
      {"schema", {"/schema"}},
      {"list_tables", {"/tables"}},
      {"list_rows", {"/tables/t"}},
      {"put_value", {"/tables/t/k", "1", 204}},
      {"get_value", {"/tables/t/k"}},
      {"remove_value", {"/tables/t/gone", "", 404}},
      {"batch", {"/batch", R"([{"op":"absent","table":"t","key":"k"}])", 412}},
      {"read_in_transaction", {"/batch/read", R"({"table":"t"})", 400}},
      {"commit_transaction", {"/batch/commit", "{}", 400}},
      {"describe", {"/commands"}},
      {"openapi", {"/openapi.json"}},
      {"call_command", {"/commands/noop"}},
      {"call_query", {"/queries/none", "", 404}},
      {"get_query", {"/queries/none", "", 404}},
      {"run_sql", {"/sql", R"({"sql":"SELECT 1"})", 501}},
      {"open_live_socket", {"/live", "", 426}},
      {"list_members", {"/members"}},
      {"add_member", {"/members", other, 204}},
      {"change_members", {"/members", "[" + own + "]", 204}},
      {"remove_member", {"/members/00000000000000ab", "", 204}},
      {"promote_member", {"/members/00000000000000ab/promote", "", 400}},
      {"replace_member", {"/members/00000000000000ab/replace", unknown, 400}},
      {"transfer_leadership", {"/transfer", "", 400}},
      {"list_consumers", {"/consumers"}},
      {"create_consumer", {"/consumers/c", "", 400}},
      {"remove_consumer", {"/consumers/c", "", 501}},
      {"reset_consumer", {"/consumers/c/reset", "", 501}},
      {"read_events", {"/consumers/c/events", "", 404}},
      {"acknowledge_events", {"/consumers/c/acknowledge?position=1", "", 404}},
      {"issue_sign_in", {"/sign-ins", R"({"user":"ann","seconds":60,"issuer":"web"})"}},
      {"end_sign_ins", {"/sign-ins/ann?issuer=web", "", 204}},
      {"end_sign_in", {"/sign-in", "", 400}},
      {"backup", {"/backup"}},
      {"status", {"/status"}},
      {"metrics", {"/metrics"}},
      {"healthz", {"/healthz"}},
      {"readyz", {"/readyz"}},
      {"command_add", {"/commands/add", "[30, -12]"}},
      {"command_order", {"/commands/order", R"([{"item":"\u00fc","count":2,"price":null},["urgent"]])"}},
      {"command_nothing", {"/commands/nothing"}},
      {"command_two", {"/commands/two"}},
      {"command_put", {"/commands/put", R"(["t","k",{"base64":"/w=="}])"}},
  };
}

/// What the document says about an answer with this status.
Json description_of(const Json& document, const Json& operation, int status) {
  const Json& responses = operation["responses"];
  const std::string code = std::to_string(status);
  const Json& response = responses[responses.contains(code) ? code : "default"];
  if (!response.contains("$ref")) return response;
  return document.at(Json::json_pointer(response["$ref"].get<std::string>().substr(1)));
}

/// Returns how the answer differs from its description, or an empty string.
std::string answer_error(const Json& document, const Json& operation, const std::string& answer) {
  const Json content = description_of(document, operation, status_of(answer)).value("content", Json::object());
  const std::string body = joined_body_of(answer);
  if (content.empty()) return body.empty() ? "" : "a body that is not described";
  const std::string type = header_of(answer, "Content-Type").substr(0, header_of(answer, "Content-Type").find(';'));
  if (!content.contains(type)) return "an answer of the type " + type;
  return type == "application/json" ? schema_error(document, content[type]["schema"], Json::parse(body)) : "";
}

}  // namespace

TEST_CASE("each request that the member describes exists, and has the answer that it describes") {
  HttpServer server({}, 64U << 20, standard_commands().add(model::tokens));
  REQUIRE(model::create_token(server.db(), "web", {}));
  REQUIRE(server.db().command("put", {"t", "k", "v"}).get().has_value());
  const Json document = Json::parse(body_of(server.ask("GET", "/openapi.json")));
  CHECK(document["openapi"] == "3.1.0");
  CHECK(document["paths"]["/commands/add"]["post"]["requestBody"]["required"] == true);
  const Json id = Json::parse(body_of(server.ask("GET", "/members")))[0]["id"];
  const auto all = examples(Json({{"id", id}, {"address", server.address()}}).dump());
  std::size_t asked = 0;
  for (const auto& [path, methods] : document["paths"].items()) {
    for (const auto& [method, operation] : methods.items()) {
      if (method == "parameters" || method == "x-right") continue;
      const std::string name = operation["operationId"];
      CAPTURE(name);
      const auto found = all.find(name);
      REQUIRE((found != all.end() || name.starts_with("command_")));
      const Example example = found != all.end() ? found->second : Example{path, "[]", 0};
      std::string upper = method;
      for (char& letter : upper) letter = static_cast<char>(letter - 'a' + 'A');
      const std::string condition =
          name == "change_members" ? "If-Match: " + header_of(server.ask("GET", "/members"), "ETag") + "\r\n" : "";
      const std::string answer = server.ask(upper, example.target, example.body, condition);
      if (example.status != 0) CHECK(status_of(answer) == example.status);
      CHECK(status_of(answer) != 405);
      CHECK(answer_error(document, operation, answer) == "");
      ++asked;
    }
  }
  CHECK(asked > all.size());
}

TEST_CASE("typed commands are described by the types of their parameters and results") {
  HttpServer server;
  const Json document = Json::parse(body_of(server.ask("GET", "/commands")));
  const Json& add = document["paths"]["/commands/add"]["post"];
  const Json& arguments = add["requestBody"]["content"]["application/json"]["schema"];
  CHECK(schema_error(document, arguments, Json::array({1, 2})) == "");
  CHECK(schema_error(document, arguments, Json::array({1})) != "");
  CHECK(schema_error(document, arguments, Json::array({1, true})) != "");
  const Json& order = document["paths"]["/commands/order"]["post"];
  const Json& fields = order["requestBody"]["content"]["application/json"]["schema"]["prefixItems"][0]["properties"];
  CHECK(fields["item"] == Json({{"$ref", "#/components/schemas/Text"}}));
  CHECK(fields["count"] == Json({{"type", "integer"}, {"minimum", 0}, {"maximum", 65535}}));
}

TEST_CASE("a typed command gets numbers, structures and bytes as they were written, and never misreads a number") {
  HttpServer server;
  CHECK(has(server.ask("POST", "/commands/add", "[30, 12]"), R"({"result":42})"));
  CHECK(has(server.ask("POST", "/commands/add", "[9007199254740993, 0]"), R"({"result":"9007199254740993"})"));
  CHECK(has(server.ask("POST", "/commands/add", R"(["9007199254740993", 0])"), R"({"result":"9007199254740993"})"));
  CHECK(status_of(server.ask("POST", "/commands/add", R"(["5.5", 12])")) == 400);
  CHECK(status_of(server.ask("POST", "/commands/add?types", "[30, 12]")) == 400);
  CHECK(
      has(server.ask("POST", "/commands/order", R"([{"item":{"base64":"/w=="},"count":3,"price":1.5},["urgent","x"]])"),
          R"({"result":[{"item":{"base64":"/w=="},"count":3,"price":1.5},{"urgent":true,"x":false}]})"));
  CHECK(has(server.ask("POST", "/commands/nothing"), R"({"result":null})"));
  const std::string deep = std::string(1'000'000, '[') + std::string(1'000'000, ']');
  CHECK(status_of(server.ask("POST", "/commands/put", deep)) == 400);
  CHECK(status_of(server.ask("POST", "/commands/add", deep)) == 400);
}

TEST_CASE("`flotilla call` encodes arguments as the command needs them") {
  HttpServer server;
  const auto call = [&](const std::string& words) {
    return flotilla_program("call -c " + server.address() + " " + words);
  };
  CHECK(call("add 30 -12").output == "18\n");
  CHECK(call("order '{\"item\":\"tea\",\"count\":2}' '[]'").output ==
        "[{\"item\":\"tea\",\"count\":2,\"price\":null},{}]\n");
  CHECK(call("add five 5").status == 1);
  CHECK(call("nothing").output.empty());
  CHECK(call("cas t k 5").output == "5\n");
}

TEST_CASE("without the standard commands, a write does not say that the key is missing") {
  HttpServer server({}, 1u << 20, Commands());
  CHECK(status_of(server.ask("DELETE", "/tables/t/k")) == 501);
  CHECK(status_of(server.ask("DELETE", "/tables/t/k", "", "If-Match: *\r\n")) == 501);
  CHECK(has(server.ask("PUT", "/tables/t/k", "v"), "standard_commands()"));
  CHECK(status_of(server.ask("POST", "/commands/put", "[]")) == 404);
  CHECK(header_of(server.ask("POST", "/commands/put", "[]"), "Flotilla-Error") == "unknown_command");
  CHECK(header_of(server.ask("GET", "/tables/t/k"), "Flotilla-Error") == "not_found");
}

TEST_CASE("each kind of change reaches a watcher as the documented event") {
  Commands commands = standard_commands();
  commands.add("all_kinds", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    WriteTable table = txn.duplicates_table("t");
    table.put("k", "\"\n");
    table.put("k", "\xff");
    table.remove("k", "\xff");
    table.put("other", "v");
    table.remove("k");
    table.clear();
    return Bytes();
  });
  HttpServer server({}, 64u << 20, commands);
  bool changed = false;
  const std::string heard = server.listen("/tables/t?watch", "", [&](const std::string& text) {
    if (has(text, "event: complete") && !std::exchange(changed, true))
      REQUIRE(server.db().command("all_kinds", {}).get().has_value());
    return has(text, "event: clear") && text.ends_with("\n\n\r\n");
  });
  CHECK(has(heard, "event: put\ndata: {\"key\":\"k\",\"value\":\"\\\"\\u000a\"}\n\n"));
  CHECK(has(heard, "event: remove_pair\ndata: {\"key\":\"k\",\"value\":{\"base64\":\"/w==\"}}\n\n"));
  CHECK(has(heard, "event: remove\ndata: {\"key\":\"k\"}\n\n"));
  CHECK(has(heard, "event: clear\nid: "));
  CHECK(has(heard.substr(heard.rfind("event: ")), "\ndata: {}\n\n"));
}
