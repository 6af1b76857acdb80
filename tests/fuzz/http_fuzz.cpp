// What the HTTP server reads itself, after Beast has split a request: targets, headers, and bodies in JSON.
//
// The first byte of the input says what the rest is.
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>

#include "encoding/value.hpp"
#include "flotilla/call_json.hpp"
#include "fuzz/seeds.hpp"
#include "fuzz/wire.hpp"
#include "http/exchange/routes.hpp"
#include "http/request/admission.hpp"
#include "http/request/input.hpp"
#include "http/request/origins.hpp"
#include "http/request/text.hpp"

using namespace flotilla;
using test::check;

namespace {

std::string escaped(std::string_view text) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string all;
  for (const unsigned char byte : text) all += {'%', digits[byte >> 4], digits[byte & 15]};
  return all;
}

/// A target means the same if all of its parts are escaped.
void target(std::string_view text) {
  const auto parsed = http::parse_target(text);
  if (!parsed) return;
  std::string written =
      '/' + escaped(parsed->first) + '/' + escaped(parsed->second) + '/' + escaped(parsed->rest) + '?';
  for (const auto& [name, value] : parsed->query) written += escaped(name) + '=' + escaped(value) + '&';
  const http::Target again = http::parse_target(written).value();
  check(again.first == parsed->first && again.second == parsed->second && again.rest == parsed->rest);
  check(again.query == parsed->query);
  if (http::find_route("GET", again).is_open) check(again.first == "healthz" || again.first == "readyz");
}

/// The value of a header or of a parameter.
void value(std::string_view text) {
  if (const auto number = http::parse_number(text)) check(text.ends_with(std::to_string(*number)));
  if (const auto id = http::parse_node_id(text)) check(id->value != 0);
  if (const auto position = http::parse_id(text)) check(http::parse_id(http::id_of(*position)) == position);
  if (const auto bytes = encoding::base64_decode(text))
    check(encoding::base64_decode(encoding::base64(*bytes)) == bytes);
  if (const auto end = encoding::end_of_prefix(std::string(text))) check(*end > std::string(text) + '\xff');
  if (const auto origin = http::normal_origin(text)) check(http::normal_origin(*origin).value() == *origin);
  if (http::has_tag(text, "\"a\"", http::Compare::strong)) check(http::has_tag(text, "\"a\"", http::Compare::weak));
  check(json_arguments('[' + http::json(text) + ']', false).value().at(0) == text);
}

/// A request is admitted only with a token, under a known name, and from no web page of another host unless it is listed.
void header(std::string_view text) {
  http::beast::request_parser<http::beast::empty_body> parser;
  boost::system::error_code error;
  parser.put(boost::asio::const_buffer(text.data(), text.size()), error);
  if (error || !parser.is_header_done()) return;
  const auto& request = parser.get();
  const auto field = [&](const char* name) { return std::string(request[name]); };
  using As = http::Admission::As;
  HttpOptions options{.token = "", .hosts = {"db.example"}, .origins = {"https://shop.example"}};
  const bool is_listed = field("Origin") == options.origins[0];
  check(http::admit(request, false, {"a stranger"}, options).as != As::application);
  if (is_listed) check(http::admit(request, false, {}, options).as != As::application);
  options.token = "token";
  const http::Admission admission = http::admit(request, false, {"a stranger"}, options);
  check(admission.objection.has_value() == (admission.as == As::stranger));
  if (admission.objection) return;

  using boost::beast::iequals;
  const std::string host = field("Host");
  const std::string name = host.substr(0, host.find(':'));
  const bool is_address = name.starts_with('[') || name.find_first_not_of("0123456789.") == std::string::npos;
  check(admission.as == As::preflight || is_address || iequals(name, "localhost") || iequals(name, "db.example"));
  const std::string origin = field("Origin");
  check(is_listed || origin.empty() || iequals(origin.substr(origin.find("://")), "://" + host));
  check(is_listed || field("Sec-Fetch-Site") != "cross-site" || field("Sec-Fetch-Dest") == "document");
  if (admission.as == As::preflight) return check(is_listed && request.method() == http::beast::verb::options);
  const std::string authorization = field("Authorization");
  const std::string proof = authorization.substr(authorization.find_first_not_of(' ', authorization.find(' ')));
  const std::string token = admission.as == As::holder ? admission.named_token : options.token;
  check(proof == token || (!is_listed && encoding::base64_decode(proof).value().ends_with(':' + token)));
}

void call(std::string_view body) {
  if (auto document = encoding::Document::from_json(body)) check(document->root() == encoding::Json::parse(body));
  const auto typed = json_arguments(body, true);
  check(typed.has_value() == json_arguments(body, false).has_value());
  if (!typed) return;
  for (const Bytes& argument : *typed) check(encoding::Document::from_msgpack(argument).has_value());
}

void batch(std::string_view body) {
  const auto steps = http::parse_batch(body);
  if (steps) check(steps->args.size() >= 3 * encoding::Json::parse(body).size());
}

void members(std::string_view body) {
  if (const auto one = http::parse_member(body)) check(one->id.value != 0);
  if (const auto all = http::parse_members(body)) check(all->size() == encoding::Json::parse(body).size());
}

}  // namespace

extern "C" int LLVMFuzzerInitialize(int* count, char*** words) {
  const std::string nested =
      R"(["a\u00e9\ud83d\ude00\"",-1,2.5e9,18446744073709551615,null,true,{"a":[{"base64":"/w=="}],"b":{}}])";
  const std::string member = R"({"id":"00000000000000ab","address":"a:1","voter":false})";
  return test::write_seeds(
      *count, *words,
      {"t/tables/t/a%20key/b?limit=3&prefix=a+%ff&watch", "v18446744073709551615",
       "hGET / HTTP/1.1\r\nHost: db.example:1\r\nOrigin: http://DB.example:1\r\nAuthorization: Bearer token\r\n\r\n",
       "hPUT / HTTP/1.1\r\nHost: [::1]\r\nTransfer-Encoding: chunked\r\nAuthorization: Basic dTp0b2tlbg==\r\n\r\n",
       "hGET /healthz HTTP/1.0\r\nSec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: document\r\n\r\n",
       "hOPTIONS / HTTP/1.1\r\nHost: [::1]\r\nOrigin: https://shop.example\r\nAuthorization: Bearer token\r\n\r\n",
       "vHTTPS://Shop.example:443/", "vdXNlcjp0b2tlbg==", R"(vW/"a", "a")", "v0123456789abcdef0123456789abcdef-42-ff",
       "v\xf0\x9f\x98\x80\xe2\x82\xac", 'c' + nested, 'w' + nested, 'c' + std::string(16, '[') + std::string(16, ']'),
       'm' + member, "m[" + member + ']', 'r' + typed_argument(nested),
       R"(b[{"op":"put","table":"t","key":{"base64":"AA"},"value":"v"},{"op":"absent","table":"t","key":"k"}])",
       R"(b[{"op":"no_match","table":"t","key":"k","etag":"*"},{"op":"remove","table":"t","key":"k"}])"});
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 1) return 0;
  const std::string_view in(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0]) {
    case 't': target(in); break;
    case 'h': header(in); break;
    case 'v': value(in); break;
    case 'b': batch(in); break;
    case 'm': members(in); break;
    case 'w': check(encoding::Document::from_msgpack(typed_argument(in)).has_value()); break;
    case 'r': check(encoding::Json::accept(json_result(Bytes(in), true))); break;
    default: call(in);
  }
  return 0;
}
