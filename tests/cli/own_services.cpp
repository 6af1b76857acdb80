// A program with a service of its own, for services_test.py. With the arguments `own DIR ADDRESS`, it has its own main().
// Otherwise it uses run_command_line(), and the variable START may make the start of its service fail.
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <stdexcept>

#include "flotilla/flotilla.hpp"
#include "flotilla/routes.hpp"

namespace {

using namespace flotilla;

Commands commands() {
  return Commands()
      .add("say \"no\"\\", [](WriteTxn&, const Args&) -> Result<Bytes> { return fail(Errc::command_failed, "no"); })
      .add("refuse", [](WriteTxn&, const Args& args) -> Result<Bytes> {
        return fail(Errc::command_failed, std::string(args[0]));
      });
}

/// Sends back the first bytes of a client.
void greet(Stream stream) {
  const auto client = std::make_shared<Stream>(std::move(stream));
  client->async_read(100, [client](const Result<Bytes>& bytes) {
    client->async_write("hello " + bytes.value_or(""), [client](const Result<void>&) { client->finish_writing(); });
  });
}

int run_own_main(Options options) {
  sigset_t end;
  sigemptyset(&end);
  sigaddset(&end, SIGINT);
  sigaddset(&end, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &end, nullptr);  // before any thread starts
  const timespec moment{.tv_sec = 0, .tv_nsec = 100'000'000};
  const auto is_ended = [&] { return sigtimedwait(&end, nullptr, &moment) > 0; };

  options.hold_early_connections = true;
  DB db = DB::open(options, commands()).value();
  while (!db.wait_ready(1, {.timeout = std::chrono::seconds(1)})) {
    if (is_ended() || db.status().fault) return 1;
  }
  if (!db.streams().default_service(greet)) return 1;
  db.streams().release_early_connections();

  while (!is_ended() && !db.status().fault) continue;
  return db.close() && !db.status().fault ? 0 : 1;
}

struct Farewell {
  void operator()(DB* db) const { std::cout << "closed: " << !db->barrier().get() << '\n'; }
};

}  // namespace

int main(int argc, char** argv) try {
  if (argc == 4 && std::string_view(argv[1]) == "own")
    return run_own_main({.data_dir = argv[2], .listen = argv[3], .cluster = {argv[3]}});
  web::Routes routes;
  routes.get("/notes/{id}", web::anyone, [](web::Request&) { return web::Response{404}; });
  return run_command_line(argc, argv, commands(), routes, [](DB& db) -> Result<std::unique_ptr<DB, Farewell>> {
    const char* const start = std::getenv("START");  // NOLINT(concurrency-mt-unsafe): nothing sets variables
    if (start != nullptr && std::string_view(start) == "throw") throw std::runtime_error("no licence");
    if (start != nullptr) return fail(Errc::command_failed, "no licence");
    return db.streams().default_service(greet).map([&] { return std::unique_ptr<DB, Farewell>(&db); });
  });
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
