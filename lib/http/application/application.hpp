// The routes of an application, checked and ready for requests.
#pragma once

#include <atomic>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/routes.hpp"
#include "http/application/pattern.hpp"

namespace flotilla::http {

/// Thread: any.
class Application {
 public:
  struct Endpoint : web::Routes::Declared {
    Endpoint(Declared declared, Pattern parsed) : Declared(std::move(declared)), pattern(std::move(parsed)) {}
    std::string name() const { return std::string(method) + ' ' + path; }

    Pattern pattern;
    mutable std::atomic<bool> has_queried = false;  ///< whether the handler ran a query the last time
  };

  /// Checks the routes. See serve_http() for the errors.
  static Result<std::unique_ptr<Application>> of(const web::Routes& routes);

  /// The origins in the result are normalized (see normal_origin()).
  const web::Routes& settings() const { return settings_; }
  /// Whether the request's path begins with the same segment as one of the routes.
  bool owns(std::string_view target) const;
  /// Returns the most specific route that matches, or nullptr if none does.
  const Endpoint* find(std::string_view method, const std::vector<std::string>& parts) const;
  /// Returns a text such as "GET, HEAD, PUT", which is empty for an unknown path.
  std::string methods_of(const std::vector<std::string>& parts) const;
  bool allows_visitors(const model::Permission& wanted) const;
  /// Applies the limits for handler threads, once. Call this before each handler. It is not done at startup, because a
  /// serve_http() that fails must not change the limits of a server that is already running.
  void prepare_threads(DB& db) const;

 private:
  Result<void> add(const web::Routes::Declared& route);

  web::Routes settings_;
  std::list<Endpoint> endpoints_;
  mutable std::once_flag has_threads_;
};

}  // namespace flotilla::http
