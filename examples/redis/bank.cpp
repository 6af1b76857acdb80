// A replicated bank for Redis clients of any language. examples/README.md shows how to use it.
#include <charconv>
#include <climits>
#include <csignal>
#include <iostream>
#include <string>

#include <flotilla/flotilla.hpp>
#include <flotilla/redis.hpp>

namespace redis = flotilla::redis;

namespace {

/// Returns -1 unless all of `text` is a number.
long number(std::string_view text) {
  long value = -1;
  const char* const end = text.data() + text.size();
  return std::from_chars(text.data(), end, value).ptr == end ? value : -1;
}

redis::Reply transfer(flotilla::WriteTxn& txn, const flotilla::Args& args) {
  flotilla::WriteTable accounts = txn.table("accounts");
  const long cents = number(args[2]);
  const long from = number(accounts.get(args[0]).value_or("0"));
  const long to = number(accounts.get(args[1]).value_or("0"));
  if (cents <= 0) return redis::Reply::error("ERR the amount must be a positive integer");
  if (from < cents) return redis::Reply::error("NOFUNDS " + std::string(args[0]) + " has only " + std::to_string(from));
  if (args[0] == args[1]) return redis::Reply::status("OK");
  if (cents > LONG_MAX - to) return redis::Reply::error("ERR the balance would be too large");
  accounts.put(args[0], std::to_string(from - cents));
  accounts.put(args[1], std::to_string(to + cents));
  return redis::Reply::status("OK");
}

}  // namespace

int main(int count, char** words) {
  if (count < 3) return std::cerr << "usage: redis_bank DIR ADDRESS [ADDRESS OF EACH MEMBER...]\n", 64;
  sigset_t end;  // for sigwait() below, so all threads block it
  sigemptyset(&end);
  sigaddset(&end, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &end, nullptr);
  redis::Commands commands = redis::data_types();
  commands.write("transfer", 3, transfer);
  commands.write("deposit", 2, [](flotilla::WriteTxn& txn, const flotilla::Args& args) {
    const long cents = number(args[1]);
    const long balance = number(txn.table("accounts").get(args[0]).value_or("0"));
    if (cents <= 0) return redis::Reply::error("ERR the amount must be a positive integer");
    if (cents > LONG_MAX - balance) return redis::Reply::error("ERR the balance would be too large");
    txn.table("accounts").put(args[0], std::to_string(balance + cents));
    return redis::Reply::integer(balance + cents);
  });
  commands.read("balance", 1, [](const redis::View& view, const flotilla::Args& args) {
    return redis::Reply::integer(number(view.table("accounts").get(args[0]).value_or("0")));
  });
  flotilla::Options options{.data_dir = words[1], .listen = words[2], .cluster = {words + 3, words + count}};
  if (count == 3) options.cluster = {words[2]};
  auto db = flotilla::DB::open(options, commands.for_database());
  if (!db) return std::cerr << db.error().message() << "\n", 1;
  if (auto served = redis::serve(*db, commands); !served) return std::cerr << served.error().message() << "\n", 1;
  std::cout << "serving Redis clients at " << db->status().listen << std::endl;
  int signal = 0;
  sigwait(&end, &signal);
}
