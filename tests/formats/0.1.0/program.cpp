// A program for version 0.1.0. It uses what later versions have renamed, deleted or changed, and prints what it sees.
// sets/0.1.0.tar.xz has what it printed with 0.1.0. The part before the contradictions needs no FLOTILLA_API=0.
//
//   program EMPTY_DIRECTORY
#include <netinet/in.h>
#include <sys/socket.h>

#include <chrono>
#include <future>
#include <iostream>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <flotilla/flotilla.hpp>
#include <flotilla/standard.hpp>
#include <flotilla/typed.hpp>

namespace {

using namespace flotilla;
using namespace std::chrono_literals;

template <class... T>
void say(std::string_view what, const T&... values) {
  std::cout << what << ":";
  ((std::cout << " " << values), ...) << "\n";
}

template <class T>
int code_of(const Result<T>& result) {
  return result ? 0 : result.error().code().value();
}

struct Order {
  std::string customer;
  std::vector<int> cents;
  std::optional<std::string> note;
  MSGPACK_DEFINE(customer, cents, note)
};

Result<Order> place(WriteTxn& txn, std::string_view id, Order order) {
  txn.table("orders").put(id, order.customer);
  order.note = "placed";
  return order;
}

void names(const std::filesystem::path& directory) {
  say("not founded", DB::open({.data_dir = directory, .listen = "127.0.0.1:0"}, {}).error() == Errc::not_founded);
  Commands commands = standard_commands();
  add_typed(commands, "place", place);
  add_typed(commands, "nothing", [](WriteTxn&, std::uint8_t) -> Result<void> { return {}; });
  DB db = DB::open({.data_dir = directory, .listen = "127.0.0.1:0", .found = true, .join = {}}, commands).value();

  const Result<Bytes> placed = db.command("place", typed::arguments("1", Order{"alice", {5, 700}, {}})).get();
  const Order order = typed::result<Order>(placed).value();
  say("typed", order.customer, order.cents.at(1), order.note.value(), placed->size());
  say("another result", code_of(typed::result<int>(*placed)), typed::elements_max);
  for (const int number : {255, 256}) {
    const typed::Arguments arguments = typed::arguments(number);
    say("argument", code_of(typed::result<void>(db.command("nothing", arguments.views()).get())));
  }

  while (db.status().members.front().address.empty()) std::this_thread::sleep_for(1ms);
  const std::optional<Member> leader = db.leader();
  const std::vector<Member> members = db.status().members;
  say("members", members.size(), leader == members.front(), code_of(db.change_members(members).get()));

  StandardDB tables(db);
  const Result<bool> inserted = tables.put_if_absent("orders", "2", "bob");
  const Result<bool> again(tables.put_if_absent("orders", "2", "carol"));
  const auto removed = tables.remove("orders", "3");
  say("flags", *inserted, *again, !removed, *removed, removed.value_or(true), !tables.put_if_absent("", "k", "v"));

  const std::string_view none = "none";
  say("temporaries", db.read()->table("orders").get("1").value(), *db.read().value().table("orders").get("2"),
      (*db.read()).table("orders").get("3").value_or(none), db.read()->table("orders").size(),
      db.read()->tables().front(), db.read()->index() > Index{1}, db.read()->error().has_value());
  const ReadTxn txn = db.read().value();
  say("comparisons", db.read()->table("orders").get("1") == "alice",
      db.read()->table("orders").get("3") == std::nullopt,
      db.read()->table("orders").get("3") == txn.table("orders").get("4"),
      txn.table("orders").get("4") != db.read()->table("orders").get("3"),
      db.read()->table("orders").get("3") == db.read()->table("orders").get("4"),
      db.read()->table("orders").get("1") != txn.table("orders").get("2"));
  say("first", (*txn.table("orders").all().begin()).second, txn.table("empty").all().begin() == std::default_sentinel);
}

#ifndef WITHOUT_CONTRADICTIONS

Result<Bytes> write(WriteTxn& txn, const Args& args) {
  WriteTable table = txn.table("t");
  const auto inserted = table.insert(args[0], "v");
  if (!inserted) return fail(Errc::no_leader, "seen: " + std::to_string(code_of(inserted)));
  if (auto ok = table.remove("missing"); !ok) return fail(ok.error());
  if (auto ok = table.remove(args[0], "other"); !ok || *ok) return "wrong";
  auto done = table.put("k", "v").and_then([&] { return txn.table("empty").clear(); });
  if (args.size() > 1) done = fail(Errc::overloaded, "too many");
  if (!done) return fail(done.error());
  return *inserted ? "new" : "old";
}

void commands(const std::filesystem::path& directory) {
  Commands all = standard_commands();
  all.add("write", write).add("write@2", write).add("write", write);
  all.add("throw", [](WriteTxn&, const Args&) -> Result<Bytes> { throw std::runtime_error("thrown"); });
  const CommandFn& listed = all.all().at("write");
  say("registry", listed != nullptr, all.replaced().contains("write"), all.find("write@2") != nullptr);

  Options options{.data_dir = directory};
  DB db = DB::open(options, all).value();
  const auto text = [](const Result<Bytes>& result) { return result ? *result : result.error().message(); };
  for (const std::string_view key : {"a", "a", ""}) {
    const Result<Bytes> result = db.command("write@2", {key}).get();
    say("write", code_of(result), text(result));
  }
  say("its own code", code_of(db.command("write", {"b", "c"}).get()));
  say("exception", text(db.command("throw", {}).get()));

  StandardDB tables(db);
  tables.put("redis:mine", "k", "v");
  if (const auto removed = tables.compare_and_remove("redis:mine", "k", "v")) say("redis", *removed);
  say("not allowed", code_of(tables.put("__t", "k", "v")), code_of(tables.put_if_absent("__t", "k", "v")),
      code_of(tables.compare_and_swap("t", "", std::nullopt, "v")), code_of(tables.remove("__t", "k")),
      code_of(tables.compare_and_remove("__t", "k", "v")));
  say("conditions", bool(tables.remove("t", "missing")), bool(decode_flag(db.command("remove", {"t", "a"}).get())));
  say("read", db.read().and_then([&](const ReadTxn& txn) { return db.read(txn.index()); }).has_value());
  db.close();

  options.state_bytes_max = 1;
  db = DB::open(options, all).value();
  while (!db.status().refusing) std::this_thread::sleep_for(1ms);
  say("full", db.status().refusing->code().value(), code_of(db.command("put", {"t", "k", "v"}).get()));
}

void streams() {
  StreamMux mux = StreamMux::open({.listen = "127.0.0.1:0"}).value();
  std::vector<Stream> served;
  std::set<std::thread::id> threads;
  mux.service(0x80, [&, count = 0](Stream stream) mutable {
    threads.insert(std::this_thread::get_id());
    served.emplace_back(std::move(stream)).async_write(std::to_string(++count), [](const Result<void>&) {});
  });
  std::vector<Stream> clients;
  for (int client = 0; client < 3; ++client) {
    say("stream", clients.emplace_back(mux.dial(mux.address(), 0x80).value()).read_exactly(1).value());
  }
  say("threads", threads.size());

  const int deaf = ::socket(AF_INET, SOCK_STREAM, 0);  // it keeps its port, but does not listen
  sockaddr_in bound{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  socklen_t length = sizeof bound;
  auto* const name = reinterpret_cast<sockaddr*>(&bound);
  if (::bind(deaf, name, length) != 0 || ::getsockname(deaf, name, &length) != 0) throw std::runtime_error("bind");
  const Address address = "127.0.0.1:" + std::to_string(ntohs(bound.sin_port));
  std::promise<int> dialled;
  mux.async_dial(address, 0x80, 5s, [&](const Result<Stream>& stream) { dialled.set_value(code_of(stream)); });
  say("nothing listens", code_of(mux.dial(address, 0x80)), dialled.get_future().get());
  mux.close();
}

#endif

}  // namespace

int main(int, char** words) {
  const std::filesystem::path directory = words[1];
  names(directory / "names");
#ifndef WITHOUT_CONTRADICTIONS
  std::cout << "contradictions\n";
  commands(directory / "commands");
  streams();
#endif
}
