#include "state/values/payload.hpp"

#include <doctest/doctest.h>

#include "flotilla/command.hpp"
#include "state/support.hpp"

using namespace flotilla::state;

namespace {

std::string encoded(const CallId& call, std::uint64_t acknowledged_below, std::string_view name,
                    std::span<const std::string_view> args) {
  return std::string(encode_command(call, acknowledged_below, name, args).view());
}

}  // namespace

TEST_SUITE_BEGIN("state.payload");

TEST_CASE("an encoded command can be decoded") {
  const std::string long_arg(100'000, 'x');
  const std::vector<std::string_view> args{"", "a", std::string_view("\0z", 2), long_arg};
  const std::string bytes = encoded({7, 9}, 4, "transfer", args);
  CHECK(bytes.size() == encoded_command_bytes("transfer", args));
  const auto command = decode_command(bytes);
  REQUIRE(command);
  CHECK(command->call == CallId{7, 9});
  CHECK(command->acknowledged_below == 4);
  CHECK(command->name == "transfer");
  CHECK(command->args == args);
}

TEST_CASE("an encoded request has its name, and the bytes of its command and arguments") {
  const std::vector<std::string_view> args{"k", "v"};
  const std::string id(request_id_bytes_max, 'r');
  const auto encode = [&](std::string_view name) {
    return std::string(encode_command({7, 9}, 4, "put", args, {name, 5'000'000}).view());
  };
  const std::string bytes = encode(id);
  CHECK(bytes.size() == encoded_command_bytes("put", args, {id, 5'000'000}));
  const auto command = decode_command(bytes);
  REQUIRE(command);
  CHECK(command->request.id == id);
  CHECK(command->request.memory == 5'000'000);
  CHECK(command->args == args);
  CHECK(command->content == encoded({}, 0, "put", args).substr(24));
  CHECK(decode_command(encode("other"))->content == command->content);
  CHECK(decode_command(encoded({7, 9}, 4, "put", args))->request.id.empty());
  for (std::size_t cut = encoded({7, 9}, 4, "put", args).size() + 1; cut < bytes.size(); ++cut) {
    CAPTURE(cut);
    CHECK_FALSE(decode_command(bytes.substr(0, cut)));
  }
  CHECK_FALSE(decode_command(bytes + "x"));
  const std::string without_name = encoded({7, 9}, 4, "put", args) + std::string(4 + 8, '\0');
  CHECK_FALSE(decode_command(without_name));
}

TEST_CASE("a caller travels in a command that no program can register") {
  const std::vector<std::string_view> args{"k"};
  const CallerName caller{"al", 7, true};
  const std::string bytes(encode_command({1, 2}, 1, "put", args, {}, caller).view());
  CHECK(state_test::to_hex(bytes).substr(2 * 24) == "0e000000" + state_test::to_hex("named tokens@2") +
                                                        "03000000"
                                                        "0b000000"
                                                        "01"
                                                        "0700000000000000"
                                                        "616c"
                                                        "03000000707574"
                                                        "010000006b");
  const CommandPayload command = decode_command(bytes).value();
  CHECK((command.name == "put" && command.args == args && command_name(bytes) == "put"));
  CHECK((command.caller.name == "al" && command.caller.id == 7 && command.caller.is_confined));
  for (std::size_t size = 0; size < bytes.size(); ++size) CHECK_FALSE(decode_command(bytes.substr(0, size)));
  CHECK_FALSE(decode_command(encode_command({1, 2}, 1, envelope_name, args).view()));
  const auto nothing = [](flotilla::WriteTxn&, const flotilla::Args&) { return flotilla::Result<flotilla::Bytes>(); };
  CHECK_FALSE(flotilla::Commands().add(std::string(envelope_name), nothing).check());
}

TEST_CASE("payloads have the documented bytes") {
  const std::vector<std::string_view> args{"k", ""};
  CHECK(state_test::to_hex(encoded({0x0102030405060708, 2}, 1, "put", args)) ==
        "0807060504030201"
        "0200000000000000"
        "0100000000000000"
        "03000000707574"
        "02000000"
        "010000006b"
        "00000000");
  CHECK(state_test::to_hex(encode_command({1, 2}, 1, "put", {}, {"r1", 1'000'000}).view()).substr(2 * 24) ==
        "03000000707574"
        "00000000"
        "020000007231"
        "40420f0000000000");
  CHECK(state_test::to_hex(encode_session({flotilla::NodeId{1}, 2, 3, {"cas", "put"}})) ==
        "010000000000000002000000000000000300000000000000"
        "02000000"
        "03000000636173"
        "03000000707574");
}

TEST_CASE("a payload that is cut off or has an extra byte is refused") {
  const std::vector<std::string_view> args{"key", "value"};
  const std::string command = encoded({1, 1}, 1, "put", args);
  const std::string session = encode_session({flotilla::NodeId{1}, 2, 3, {"cas", "put"}});
  for (std::size_t cut = 0; cut < command.size(); ++cut) {
    CAPTURE(cut);
    CHECK_FALSE(decode_command(command.substr(0, cut)));
  }
  for (std::size_t cut = 0; cut < session.size(); ++cut) {
    CAPTURE(cut);
    CHECK_FALSE(decode_session(session.substr(0, cut)));
  }
  CHECK_FALSE(decode_command(command + "x"));
  CHECK_FALSE(decode_session(session + "x"));
  CHECK(decode_command(command));
  CHECK(decode_session(session));
}

TEST_CASE("a session payload is refused unless its command names are valid, sorted and without duplicates") {
  const auto decoded = [](std::vector<std::string> names) {
    return decode_session(encode_session({flotilla::NodeId{1}, 2, 3, std::move(names)}));
  };
  CHECK(decoded({})->commands.empty());
  CHECK(decoded({"a", "b"})->commands == std::vector<std::string>{"a", "b"});
  CHECK_FALSE(decoded({"b", "a"}));
  CHECK_FALSE(decoded({"a", "a"}));
  CHECK_FALSE(decoded({""}));
  CHECK_FALSE(decoded({std::string(129, 'n')}));
  CHECK(decoded({std::string(128, 'n') + "@65535"}));
  std::vector<std::string> many;
  for (int i = 10'000; i < 10'000 + static_cast<int>(flotilla::Commands::commands_max) + 1; ++i)
    many.push_back(std::to_string(i));
  CHECK_FALSE(decoded(many));
  many.pop_back();
  CHECK(decoded(many));
}

TEST_CASE("the name of a command is found without decoding the payload") {
  CHECK(command_name(encoded({1, 2}, 3, "transfer", {})) == "transfer");
  CHECK(command_name("short").empty());
}

TEST_CASE("a command may have a name of 1 to 128 bytes and up to 65,536 arguments") {
  CHECK(decode_command(encoded({}, 0, std::string(128, 'n'), {})));
  CHECK_FALSE(decode_command(encoded({}, 0, std::string(129, 'n'), {})));
  CHECK_FALSE(decode_command(encoded({}, 0, "", {})));
  std::vector<std::string_view> args(65'536);
  CHECK(decode_command(encoded({}, 0, "n", args)));
  args.emplace_back();
  CHECK_FALSE(decode_command(encoded({}, 0, "n", args)));
}

TEST_CASE("an impossible count of arguments is refused before memory is allocated for them") {
  std::string bytes = encoded({}, 0, "n", {});
  for (int i = 1; i <= 4; ++i) bytes[bytes.size() - static_cast<std::size_t>(i)] = static_cast<char>(0xff);
  CHECK_FALSE(decode_command(bytes));
  bytes.replace(bytes.size() - 4, 4, std::string("\x01\x00\x01\x00", 4));  // 65,537
  CHECK_FALSE(decode_command(bytes + std::string(4 * 65'537, '\0')));
}

TEST_SUITE_END();
