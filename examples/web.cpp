// A small web server on the port of a database: PUT stores a page, GET returns it.
//   web DIRECTORY ADDRESS
//   curl -X PUT -d '<p>hello</p>' http://ADDRESS/index; curl http://ADDRESS/index
#include <cstdlib>
#include <iostream>
#include <string>

#include <flotilla/asio.hpp>
#include <flotilla/model.hpp>

#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>

using namespace flotilla;
namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::use_awaitable;
using Answer = http::response<http::string_body>;

constexpr auto pages = model::table<std::string, std::string>("pages");
constexpr Command<void(std::string, std::string)> store{"store", "path", "text"};

void run_store(WriteTxn& txn, const std::string& path, const std::string& text) {
  pages(txn).put(path, text);
}

Answer answer(http::status status, const std::string& text) {
  Answer made(status, 11);
  made.body() = text;
  made.prepare_payload();
  return made;
}

asio::awaitable<Answer> answer_to(DB& db, const http::request<http::string_body>& request) {
  const std::string page(request.target());
  if (request.method() == http::verb::get) {
    const Result<ReadTxn> txn = db.read();
    if (!txn) co_return answer(http::status::service_unavailable, txn.error().message() + "\n");
    const auto found = pages(*txn).get(page);
    co_return found ? answer(http::status::ok, *found) : answer(http::status::not_found, "no page\n");
  }
  if (request.method() != http::verb::put) co_return answer(http::status::method_not_allowed, "GET or PUT\n");
  const Result<void> stored = co_await db.async_call(store, page, request.body(), use_awaitable);
  if (!stored) co_return answer(http::status::service_unavailable, stored.error().message() + "\n");
  co_return answer(http::status::created, "stored\n");
}

/// Beast reads and writes the stream. The exception at the end of the connection ends the coroutine.
asio::awaitable<void> serve(DB& db, AsioStream client) {
  boost::beast::flat_buffer buffer;
  for (bool more = true; more;) {
    http::request<http::string_body> request;
    co_await http::async_read(client, buffer, request, use_awaitable);
    Answer response = co_await answer_to(db, request);
    if (request.method() == http::verb::head) response.body().clear();
    more = request.keep_alive();
    response.keep_alive(more);
    co_await http::async_write(client, response, use_awaitable);
  }
}

int main(int count, char** words) {
  if (count != 3) return std::cerr << "usage: web DIRECTORY ADDRESS\n", EXIT_FAILURE;
  Options options;
  options.data_dir = words[1];
  options.listen = words[2];
  options.cluster = {words[2]};
  Result<DB> db = DB::open(options, Commands().add(pages).add(store, run_store));
  if (!db) return std::cerr << db.error().message() << "\n", EXIT_FAILURE;
  if (Result<void> ready = db->wait_ready(); !ready) return std::cerr << ready.error().message() << "\n", EXIT_FAILURE;
  const auto serve_client = [&db](Stream stream) {
    AsioStream client(std::move(stream));
    const auto thread = client.get_executor();
    asio::co_spawn(thread, serve(*db, std::move(client)), asio::detached);
  };
  if (Result<void> ready = db->streams().peeked_service("GPDHO", serve_client); !ready) {
    return std::cerr << ready.error().message() << "\n", EXIT_FAILURE;
  }
  std::cout << "http://" << db->status().listen << "/ is open; press Enter to close it" << std::endl;
  std::cin.get();
}
