// What a member tells about itself arrives complete at clients, also of other versions.
#include <doctest/doctest.h>

#include "client/json.hpp"
#include "client/record.hpp"
#include "flotilla/detail/cause.hpp"

using namespace flotilla;
using namespace flotilla::client;

TEST_CASE("a status arrives as it was sent") {
  Status status;
  status.cluster_id = {1, 2};
  status.node_id = {3};
  status.role = Role::leader;
  status.leader = MemberInfo{{3}, "a:1", true, false};
  status.members = {*status.leader, {{4}, "b:2", false, true}};
  status.progress = {{{4}, {7}, true, false, std::chrono::milliseconds(9)}};
  status.refusing = Error(Errc::disk_full, "full", detail::Cause::file_limit);
  status.old_versions = {{"transfer", 2, false}};
  status.typed_commands = {"transfer"};
  status.differing_commands = {{.command = "transfer", .outvoted = 2, .failed = 3}};
  const auto received = decode_record<Status>(encode_record(status));
  REQUIRE(received);
  CHECK(to_json(*received) == to_json(status));
  CHECK(received->members == status.members);
  CHECK(received->typed_commands == status.typed_commands);
  CHECK(to_json(received->differing_commands) == R"([{"command":"transfer","outvoted":2,"failed":3}])");
  CHECK(received->refusing->message() == "full");
  CHECK(detail::cause_of(*received->refusing).has(detail::Cause::file_limit));
}

namespace {

struct AnyField {
  template <class T>
  operator T() const {  // NOLINT: stands for any field
    throw std::logic_error("only the type is used");
  }
};

/// Whether the aggregate has a field after the first `count` ones.
template <class T, std::size_t... count>
constexpr bool has_more_fields(std::index_sequence<count...>) {
  return requires {
    T{(void(count), AnyField())..., AnyField()};
  };
}

template <class T, std::size_t count = 0>
constexpr std::size_t count_fields() {
  if constexpr (has_more_fields<T>(std::make_index_sequence<count>())) return count_fields<T, count + 1>();
  return count;
}

}  // namespace

TEST_CASE_TEMPLATE("fields.hpp lists every field", T, Status, MemberProgress, Metrics) {
  T value;
  std::size_t listed = 0;
  visit_fields(value, [&](const char*, auto&) { ++listed; });
  CHECK(listed == count_fields<T>());
}

TEST_CASE("a cut or unknown record does no harm") {
  const std::string whole = encode_record(Status());
  for (std::size_t size = 0; size < whole.size(); ++size) {
    CHECK(!decode_record<Status>(std::string_view(whole).substr(0, size)));
  }
  std::string other;  // a later version has other fields
  std::string bytes;
  Encoder(other).bytes("field of the future").bytes("?");
  Encoder(bytes).bytes(other);
  CHECK(decode_record<Status>(bytes).has_value());
}

TEST_CASE("JSON keeps text, and escapes only control characters and invalid bytes") {
  CHECK(to_json(std::string("Bücher €")) == "\"Bücher €\"");
  CHECK(to_json(std::string("ü\xfc\x7f\xc2\x9b\xc3")) == R"("ü\u00fc\u007f\u009b\u00c3")");
}

TEST_CASE("JSON has ids as text and names its units") {
  Status status;
  status.node_id = {0xabc};
  status.listen = "a\"\n\xff";
  const std::string json = to_json(status);
  CHECK(json.find(R"("node_id":"0000000000000abc")") != std::string::npos);
  CHECK(json.find(R"("listen":"a\"\u000a\u00ff")") != std::string::npos);
  CHECK(json.find(R"("time_ahead_ms":0)") != std::string::npos);
  CHECK(json.find(R"("leader":null)") != std::string::npos);
}
