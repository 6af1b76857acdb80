// Finds the route of a request, and the permission that it needs. routes.cpp has the table.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "flotilla/caller.hpp"
#include "http/request/text.hpp"

namespace flotilla::http {

class Route;

struct Routing {
  const Route* route = nullptr;  ///< nullptr: the request gets an error, and no handler runs
  bool is_open = false;          ///< the path needs no token
  /// The permission that a named token needs. It points into the Target, which must outlive it.
  model::Permission permission = {model::Permission::Kind::nothing};
  std::string other_methods = {};  ///< without a route: the methods that the path takes
  std::string_view path = {};      ///< with a route: its pattern, such as "/tables/{table}"
};

Routing find_route(std::string_view method, const Target& target);

/// Returns each method of each route, such as "PUT /members".
std::vector<std::string> route_names();

}  // namespace flotilla::http
