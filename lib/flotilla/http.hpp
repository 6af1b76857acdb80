// A database that you can use with curl: an HTTP server on the port of a member.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/http.hpp>
//   #include <flotilla/standard.hpp>
//
//   options.listen = "127.0.0.1:0";
//   options.bootstrap = true;
//   auto db = flotilla::DB::open(options, flotilla::standard_commands()).value();
//   if (auto served = flotilla::serve_http(db); served) std::cout << "http: open\n";
//
// Then, at the address in db.status().listen:
//
//   curl -X PUT -d 90 http://ADDRESS/tables/accounts/alice
//   curl http://ADDRESS/tables/accounts/alice
//   curl 'http://ADDRESS/tables/accounts?prefix=al'
//   curl -N 'http://ADDRESS/tables/accounts?watch'
//   curl -d '["accounts", "bob", "10"]' http://ADDRESS/commands/put
//
// docs/http.md describes all requests.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <vector>

#include "flotilla/db.hpp"

namespace flotilla {

struct HttpOptions {
  /// Requests must have this token, in a header `Authorization: Bearer TOKEN`, or as the password that a browser asks
  /// for. It has all rights. /healthz and /readyz need none. Empty: if the member has no other credential either, the
  /// programs of its own user and of root have all rights. In both cases, a client at any address may send a named token instead (model/tokens.hpp), and then has only its rights.
  std::string token = {};
  /// Names under which this member is reached, such as "db.example.com", besides its addresses. Requests with another
  /// `Host` are refused, so that a web page on another host cannot use the browser of somebody who may.
  std::vector<std::string> hosts = {};
  std::size_t body_bytes_max = 8u << 20;
  /// How many clients may receive the rows of a table at the same time, as a listing or at the start of a watch. Each
  /// holds a read transaction until it has all rows, so keep this below Options::readers_max. Further listings get the
  /// status 503, and further watchers are disconnected and try again.
  unsigned listings_max = 512;
  /// How often clients that watch a table or a query are told that the connection still works, while nothing changes.
  std::chrono::milliseconds heartbeat{10'000};
  /// Web origins whose pages may call this member, such as "https://shop.example.com" or "http://localhost:3000". Their
  /// requests need `Authorization: Bearer TOKEN`, also on the same machine.
  std::vector<std::string> origins = {};
  /// Gives Options::log_sink a line of the level `info` for each request, with its route, status, time and client. It has
  /// neither the real path nor the body, which may hold users' data.
  bool log_requests = false;
};

/// Adds the HTTP server to the port of `db`. It ends with the database. Error: invalid_argument, if the database has no
/// port, another service owns the first letters of HTTP requests, or the token or an origin is malformed.
[[nodiscard]] Result<void> serve_http(DB& db, HttpOptions options = HttpOptions());

}  // namespace flotilla
