// A member's status and metrics, as JSON for programs.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/json.hpp>
//
//   auto db = flotilla::DB::open(options, {}).value();
//   std::cout << "json: " << flotilla::to_json(db.status()).substr(0, 15) << "\n";
#pragma once

#include <string>

#include "flotilla/metrics.hpp"
#include "flotilla/status.hpp"

namespace flotilla {

/// Returns a JSON object whose keys are the field names. A duration has its unit in its name: `uptime_ms`, `p99_us`.
/// The ids of members and clusters are hexadecimal strings, because JavaScript's numbers are too small for them.
std::string to_json(const Status& status);
std::string to_json(const Metrics& metrics);

}  // namespace flotilla
