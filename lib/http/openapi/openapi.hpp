// Builds the OpenAPI documents. openapi.json describes the requests that every member serves. The functions here add
// the application's commands, queries and tables, each as a copy of the generic request with its types filled in.
#pragma once

#include <string>
#include <vector>

#include "flotilla/model/functions.hpp"
#include "flotilla/model/recorded.hpp"

namespace flotilla::http {

/// What a caller may use.
struct AllowedApi {
  model::Functions functions;
  std::vector<model::RecordedTable> tables = {};
  bool may_administer = true;
  bool may_monitor = true;
  bool may_run_sql = true;
};

std::string openapi_document(const AllowedApi& api);

}  // namespace flotilla::http
