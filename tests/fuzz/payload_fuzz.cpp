// The decoders of log payloads, administration requests and typed arguments get arbitrary bytes.
//
// The input says which decoder to use, and then has its bytes. An accepted value must encode to the same bytes again.
// The shape of a type must accept exactly what its decoder accepts.
#include <array>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "flotilla/typed.hpp"
#include "member/leader/membership.hpp"
#include "raft/configuration.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/payload.hpp"
#include "state/values/shape.hpp"

using namespace flotilla;

namespace {

void check(bool holds) {
  if (!holds) std::abort();
}

/// What is accepted must survive another round, because the shortest encoding of a value is not the only one.
template <class T>
void decode(std::string_view bytes) {
  T value{};
  const bool decodes = decode_value(bytes, value);
  static const state::Shape shape = state::Shape::parse(detail::shape_of<T>()).value();
  check(shape.check(std::array{bytes}).has_value() == decodes);
  if (!decodes) return;
  T again{};
  const Bytes encoded = encode_value(value);
  check(decode_value(encoded, again));
  check(encode_value(again) == encoded);
}

template <class T>
void key(std::string_view bytes) {
  T value{};
  if (decode_key(bytes, value)) check(encode_key(value) == bytes);
}

struct Tree {
  std::string name;
  std::vector<Tree> branches;
  std::optional<std::int32_t> size;
};
struct Named {
  std::string name;
  std::optional<std::map<std::uint16_t, Tree>> trees;
  static constexpr std::array field_names{"name", "trees"};
};

/// The text of a shape, a zero byte, and an argument.
void shape(std::string_view in) {
  const std::size_t end = in.find('\0');
  const auto parsed = state::Shape::parse(in.substr(0, end));
  if (parsed) static_cast<void>(parsed->check(std::array{in.substr(end + 1)}));
}

void change(std::string_view in) {
  const auto change = services::decode_change(in);
  if (!change) return;
  const auto again = services::decode_change(services::encode(*change));
  check(again && *again == *change);
}

void command(std::string_view in) {
  const auto command = state::decode_command(in);
  if (!command) return;
  check(state::encode_command(command->call, command->acknowledged_below, command->name, command->args,
                              command->request, command->caller)
            .view() == in);
  check(state::command_name(in) == command->name);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 1) return 0;
  const std::string_view in(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0] % 13) {
    case 0: change(in); break;
    case 1: command(in); break;
    case 2:
      if (const auto session = state::decode_session(in)) check(state::encode_session(*session) == in);
      break;
    case 3:
      if (const auto row = state::decode_session_row(in)) check(state::encode(*row) == in);
      break;
    case 4:
      if (const auto configuration = raft::decode_configuration(in)) check(raft::encode(*configuration) == in);
      break;
    case 5: decode<std::vector<std::string_view>>(in); break;
    case 6: decode<std::map<std::string, std::vector<std::int64_t>>>(in); break;
    case 7: decode<std::tuple<int, std::string, std::optional<double>>>(in); break;
    case 8: decode<Tree>(in); break;
    case 9: decode<Named>(in); break;
    case 10:
      key<std::tuple<std::string, std::int16_t, std::string>>(in);
      key<std::int64_t>(in);
      key<std::string>(in);
      break;
    case 11: shape(in); break;
    default:
      decode<std::int16_t>(in);
      decode<bool>(in);
      decode<float>(in);
      decode<std::string_view>(in);
  }
  return 0;
}
