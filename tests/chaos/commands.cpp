#include "commands.hpp"

#include <chrono>
#include <string_view>
#include <thread>

namespace chaos {
namespace {

using flotilla::Args;
using flotilla::Bytes;
using flotilla::Errc;
using flotilla::fail;
using flotilla::Result;
using flotilla::WriteTxn;

std::int64_t number(const std::optional<std::string_view>& value, std::int64_t otherwise = 0) {
  return value ? std::stoll(std::string(*value)) : otherwise;
}

Result<Bytes> write(WriteTxn& txn, const Args& args) {
  txn.table("register").put(args[0], args[1]);
  return "";
}

Result<Bytes> write_later(WriteTxn& txn, const Args& args) {
  txn.schedule_after(std::chrono::milliseconds(100), "write", {args[0], args[1]});
  return "";
}

Result<Bytes> swap(WriteTxn& txn, const Args& args) {
  auto table = txn.table("register");
  const Bytes old(table.get(args[0]).value_or("0"));
  if (old == args[1]) table.put(args[0], args[2]);
  return old;
}

Result<Bytes> append(WriteTxn& txn, const Args& args) {
  auto table = txn.table("list");
  const auto old = table.get(args[0]);
  table.put(args[0], old ? Bytes(*old) + ',' + Bytes(args[1]) : Bytes(args[1]));
  return "";
}

Result<Bytes> add(WriteTxn& txn, const Args& args) {
  auto table = txn.table("counter");
  const std::string sum = std::to_string(number(table.get(args[0])) + 1);
  table.put(args[0], sum);
  return sum;
}

/// Writes first and refuses afterwards, so that a refusal has something to roll back.
Result<Bytes> transfer(WriteTxn& txn, const Args& args) {
  auto table = txn.table("bank");
  const std::int64_t amount = number(args[3]);
  if (amount == refused_amount) return fail(Errc::not_found, "this build refuses that amount");
  const auto change = [&](std::string_view account, std::int64_t by) {
    const std::string key = Bytes(args[0]) + '/' + Bytes(account);
    const std::int64_t left = number(table.get(key), balance_at_first) + by;
    table.put(key, std::to_string(left));
    return left;
  };
  change(args[2], amount);
  if (change(args[1], -amount) < 0) return fail(Errc::not_found, "there is not enough money");
  return std::to_string(balances(txn, Bytes(args[0])));
}

/// Also checks that the time of the log does not go back, and counts the calls of each version.
flotilla::CommandFn versioned(unsigned version, flotilla::CommandFn run) {
  return [version, run = std::move(run)](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    // Commands run one at a time, so with the full delay, the 200 calls of the pipelined client would outlast any deadline.
    const std::int64_t step = args.size() > 0 && args[0].starts_with("pipelined-") ? 20 : 1;
    for (std::int64_t waited = 0; waited < command_delay; waited += step)
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    auto times = txn.table("time");
    const std::int64_t time = txn.time().time_since_epoch().count();
    if (time < number(times.get("last"))) return fail(Errc::command_failed, "the time of the log went back");
    times.put("last", std::to_string(time));
    auto versions = txn.table("version");
    const std::string name = std::to_string(version);
    versions.put(name, std::to_string(number(versions.get(name)) + 1));
    Result<Bytes> result = run(txn, args);
    if (result) result = std::to_string(txn.index().value) + ' ' + *result;
    return result;
  };
}

}  // namespace

flotilla::Commands commands(unsigned newest) {
  flotilla::Commands all;
  for (unsigned version = 1; version <= newest; ++version) {
    all.add("write", version, versioned(version, write));
    all.add("write_later", version, versioned(version, write_later));
    all.add("swap", version, versioned(version, swap));
    all.add("append", version, versioned(version, append));
    all.add("add", version, versioned(version, add));
    all.add("transfer", version, versioned(version, transfer));
  }
  return all;
}

}  // namespace chaos
