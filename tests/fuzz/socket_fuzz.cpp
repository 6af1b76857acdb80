// The messages that a client sends to /live, and the patches between two results.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "encoding/json_view.hpp"
#include "fuzz/seeds.hpp"
#include "fuzz/wire.hpp"
#include "http/request/text.hpp"
#include "http/socket/live_request.hpp"
#include "http/socket/patches.hpp"

using namespace flotilla;
using test::check;

namespace {

void check_message(std::string_view text) {
  using Kind = http::LiveRequest::Kind;
  bool is_list = false;
  const auto requests = http::parse_live_requests(text, is_list);
  if (!requests) return;
  check(!http::parse_live_hello(text));
  check(is_list ? !requests->empty() : requests->size() == 1);
  for (const http::LiveRequest& request : *requests) {
    const bool is_write = request.kind == Kind::command || request.kind == Kind::commit;
    check(is_write ? !request.once : request.request_id.empty());
    check(request.kind == Kind::stop || encoding::JsonView::parse(request.body).has_value());
  }
}

void check_patch(std::string_view old, std::string_view wanted) {
  std::string made;
  for (const http::PatchStep& step : http::difference(old, wanted)) {
    check(step.begin <= step.end && step.end <= old.size());
    check(!http::is_utf8(wanted) || http::is_utf8(step.text));
    made.append(step.text).append(old.substr(step.begin, step.end - step.begin));
  }
  check(made == wanted);
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer chooses the name.
extern "C" int LLVMFuzzerInitialize(int* count, char*** words) {
  const std::string row = "a row that is longer than two blocks, and has an ä and a € among its letters";
  return test::write_seeds(
      *count, *words,
      {R"({"token":"flt_a","protocol":2})", R"({"id":1,"stop":true})",
       R"({"id":2,"command":"put","args":["t",{"a":1}],"request_id":"r","with_type":true})",
       R"({"id":3,"query":"q","args":[],"at_least":7})",
       R"({"id":4,"sql":"SELECT ?","args":[1],"once":true,"consistency":"at_least:7","timeout_ms":9})",
       "1" + row + "2|3" + row + "4"});
}

// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view in(reinterpret_cast<const char*>(data), size);
  check_message(in);
  const std::size_t middle = std::min(in.find('|'), size);
  check_patch(in.substr(0, middle), in.substr(middle));
  return 0;
}
