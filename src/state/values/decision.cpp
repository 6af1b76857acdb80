#include "state/values/decision.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include <xxhash.h>

#include "base/codec.hpp"
#include "commands/command_label.hpp"
#include "flotilla/caller.hpp"

namespace flotilla::state {
namespace {

/// In the number of builds, this bit says that a caller follows them.
constexpr std::uint32_t caller_bit = 1U << 31;

void encode_input(Encoder& out, const CrashingInput& input) {
  out.bytes(input.command).u64(input.hash);
  out.u32(static_cast<std::uint32_t>(input.builds.size()) | (input.caller.empty() ? 0 : caller_bit));
  for (const std::uint64_t build : input.builds) out.u64(build);
  if (!input.caller.empty()) out.bytes(input.caller);
}

CrashingInput decode_input(Decoder& in) {
  CrashingInput input{.command = std::string(in.bytes()), .hash = in.u64(), .builds = {}};
  const std::uint32_t count = in.u32();
  for (std::uint32_t left = count & ~caller_bit; left > 0 && in.ok(); --left) input.builds.push_back(in.u64());
  if ((count & caller_bit) != 0) input.caller = in.bytes();
  return input;
}

std::optional<Decision> decode_decision(std::string_view bytes, Index index, std::uint64_t time) {
  Decoder in(bytes);
  Decision decision;
  decision.kind = static_cast<Decision::Kind>(in.u8());
  decision.is_by_operator = in.u8() == 1;
  decision.entry = Index{in.u64()};
  decision.digest = in.u64();
  decision.member = NodeId{in.u64()};
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
    decision.skipped.push_back({Index{in.u64()}, in.u32()});
  decision.input = decode_input(in);
  decision.index = index;
  decision.time = time;
  const bool is_known = decision.kind >= Decision::Kind::choose && decision.kind <= Decision::Kind::resume;
  if (!in.done() || !is_known || !decision.entry || decision.entry >= index) return std::nullopt;
  return decision;
}

}  // namespace

std::uint64_t hash_of_input(std::string_view command, std::span<const std::string_view> args) {
  std::uint64_t hash = XXH3_64bits(command.data(), command.size());
  for (const std::string_view arg : args) hash = XXH3_64bits_withSeed(arg.data(), arg.size(), hash);
  return hash;
}

std::string encode(const Decision& decision) {
  std::string bytes;
  Encoder out(bytes);
  out.u8(static_cast<std::uint8_t>(decision.kind)).u8(decision.is_by_operator ? 1 : 0);
  out.u64(decision.entry.value).u64(decision.digest).u64(decision.member.value);
  out.u32(static_cast<std::uint32_t>(decision.skipped.size()));
  for (const EntryId& id : decision.skipped) out.u64(id.index.value).u32(id.crc);
  encode_input(out, decision.input);
  return bytes;
}

std::optional<Decision> decision_in(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::noop || entry.payload.empty()) return std::nullopt;
  return decode_decision(entry.payload.view(), entry.index, entry.time);
}

Decided Decided::after(const Decided* before, Decision decision) {
  Decided decided = before == nullptr ? Decided() : *before;
  decided.newest = std::move(decision);
  decided.newest.skipped.clear();
  const CrashingInput& input = decided.newest.input;
  if (decided.newest.kind == Decision::Kind::resume) {
    std::erase(decided.suspended, input.command);
    std::erase_if(decided.inputs, [&](const CrashingInput& known) { return known.command == input.command; });
  } else if (decided.newest.kind == Decision::Kind::suspend) {
    if (!decided.is_suspended_by_operator(input.command)) decided.suspended.push_back(input.command);
  } else if (!input.builds.empty()) {
    std::erase_if(decided.inputs, [&](const CrashingInput& known) { return known.hash == input.hash; });
    if (decided.inputs.size() >= inputs_max) decided.inputs.erase(decided.inputs.begin());
    decided.inputs.push_back(input);
  }
  return decided;
}

bool Decided::suspends(std::string_view command, std::string_view caller,
                       const std::vector<std::uint64_t>& builds) const {
  std::size_t of_application = 0;
  std::size_t of_caller = 0;
  std::set<std::string_view> named;
  for (const CrashingInput& input : inputs) {
    if (input.command != command || !input.has_crashed(builds)) continue;
    if (input.caller == caller) ++of_caller;
    if (input.caller.empty()) {
      ++of_application;
    } else if (input.caller != model::visitor) {
      named.insert(input.caller);
    }
  }
  const bool keeps_crashing = std::max({of_application, of_caller, named.size()}) >= crashes_max;
  return (keeps_crashing || is_suspended_by_operator(command)) && may_suspend(command);
}

bool may_suspend(std::string_view command) {
  return !is_library_command(command) && !is_transaction_command(command);
}

std::string encode(const Decided& decided) {
  std::string bytes;
  Encoder out(bytes);
  out.u64(decided.newest.index.value).u64(decided.newest.time).bytes(encode(decided.newest));
  for (const CrashingInput& input : decided.inputs) encode_input(out, input);
  for (const std::string& command : decided.suspended) encode_input(out, {.command = command, .builds = {}});
  return bytes;
}

std::optional<Decided> decode_decided(std::string_view bytes) {
  Decoder in(bytes);
  const Index index{in.u64()};
  const std::uint64_t time = in.u64();
  auto newest = decode_decision(in.bytes(), index, time);
  if (!newest) return std::nullopt;
  Decided decided{std::move(*newest), {}};
  while (in.ok() && !in.done()) {
    CrashingInput input = decode_input(in);
    input.builds.empty() ? decided.suspended.push_back(std::move(input.command))
                         : decided.inputs.push_back(std::move(input));
  }
  return in.ok() ? std::optional(std::move(decided)) : std::nullopt;
}

}  // namespace flotilla::state
