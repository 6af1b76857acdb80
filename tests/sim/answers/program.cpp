#include "program.hpp"

#include <chrono>
#include <sstream>

#include <fmt/format.h>

#include "base/random.hpp"

namespace flotilla::sim::answers {
namespace {

constexpr std::string_view last_table = "last";
/// In microseconds. It is so coarse that some members read the same time and others do not.
constexpr std::uint64_t clock_resolution = 2000;

bool crashes(const Call& call, unsigned build, std::size_t machine) {
  return call.mistake == Mistake::crashes_all || (call.mistake == Mistake::crashes_build && call.victims == build) ||
         (call.mistake == Mistake::crashes_some && (call.victims >> machine) % 2 == 1);
}

}  // namespace

std::vector<std::string> Call::arguments() const {
  return {std::to_string(id), std::to_string(static_cast<unsigned>(mistake)), std::to_string(victims)};
}

Call Call::of(const Args& args) {
  const auto number = [&](std::size_t at) { return std::stoull(std::string(args[at])); };
  return {number(0), static_cast<Mistake>(number(1)), number(2)};
}

std::string Link::text() const {
  return fmt::format("{} {} {}", call, length, hash);
}

Link Link::of(std::string_view text) {
  Link link;
  std::istringstream(std::string(text)) >> link.call >> link.length >> link.hash;
  return link;
}

Commands program(unsigned build, testing::Machine& machine, std::size_t number, const Hooks& hooks) {
  Commands commands;
  commands.add(std::string(ring_later), [](WriteTxn& txn, const Args& args) {
    return txn.schedule_after(std::chrono::milliseconds(100), "ring", {args[0]});
  });
  commands.add("ring", [hooks](WriteTxn& txn, const Args& args) {
    hooks.begins();
    return txn.table(ring_later).put(args[0], "").map([] { return Bytes(); });
  });
  commands.add(std::string(command_name),
               [build, &machine, number, hooks](WriteTxn& txn, const Args& args) -> Result<Bytes> {
                 hooks.begins();
                 const Call call = Call::of(args);
                 if (call.mistake == Mistake::slow_some && (call.victims >> number) % 2 == 1)
                   machine.take_time(std::chrono::milliseconds(1U << call.id % 12));
                 const Link before = Link::of(txn.table(last_table).get("link").value_or(""));
                 std::uint64_t input = call.id;
                 if (call.mistake == Mistake::edited_write) input += build;
                 if (call.mistake == Mistake::clock) input += machine.wall_clock() / clock_resolution;
                 const std::string link = Link{call.id, before.length + 1, Random(before.hash + input).next()}.text();
                 txn.table(links_table).put(std::to_string(call.id), link);
                 if (crashes(call, build, number)) machine.crash();
                 if (call.mistake == Mistake::hangs_some && (call.victims >> number) % 2 == 1) {
                   hooks.hangs();
                   machine.hang();
                 }
                 if (call.mistake == Mistake::edited_check && call.victims == build)
                   return fail(Errc::command_failed, "refused");
                 txn.table(last_table).put("link", link);
                 return call.mistake == Mistake::edited_result ? fmt::format("{} of build {}", link, build) : link;
               });
  return commands;
}

Link last_link(const ReadTxn& txn) {
  return Link::of(txn.table(last_table).get("link").value_or(""));
}

std::optional<Link> link_of(const ReadTxn& txn, std::uint64_t call) {
  const auto text = txn.table(links_table).get(std::to_string(call));
  return text ? std::optional(Link::of(*text)) : std::nullopt;
}

bool has_each_call_once(const ReadTxn& txn) {
  return txn.table(links_table).size() == last_link(txn).length;
}

}  // namespace flotilla::sim::answers
