// The OpenAPI documents. openapi.json has the requests that all members know. These add the functions and the tables of the
// application, each as a copy of its general request with types.
#pragma once

#include <string>
#include <vector>

#include "flotilla/model/functions.hpp"
#include "flotilla/model/recorded.hpp"

namespace flotilla::http {

/// What a caller may use.
struct Offer {
  model::Functions functions;
  std::vector<model::RecordedTable> tables = {};
  bool may_administer = true;
  bool may_monitor = true;
  bool may_run_sql = true;
};

/// Has commands without the parameter `typed`, as `all` describes them, and no tables.
std::string plain_openapi(const Offer& offer, const std::vector<CommandInfo>& all);
std::string typed_openapi(const Offer& offer, bool is_readable);

}  // namespace flotilla::http
