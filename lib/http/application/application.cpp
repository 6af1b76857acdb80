#include "http/application/application.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "flotilla/detail/host.hpp"
#include "http/exchange/routes.hpp"
#include "http/request/origins.hpp"

namespace flotilla::http {

Result<std::unique_ptr<Application>> Application::of(const web::Routes& routes) {
  if (routes.threads_max == 0 || routes.waiting_max == 0)
    return fail(Errc::invalid_argument, "Routes::threads_max and Routes::waiting_max must be at least 1");
  auto application = std::make_unique<Application>();
  application->settings_ = routes;
  for (std::string& origin : application->settings_.origins) {
    if (origin == "*") continue;
    Result<std::string> normal = normal_origin(origin);
    if (!normal) return fail(normal.error());
    origin = std::move(*normal);
  }
  for (const auto& route : std::exchange(application->settings_.declared_, {})) {
    if (const Result<void> added = application->add(route); !added)
      return fail(Errc::invalid_argument,
                  fmt::format("the route {} {} {}", route.method, route.path, added.error().message()));
  }
  return application;
}

Result<void> Application::add(const web::Routes::Declared& route) {
  Result<Pattern> pattern = Pattern::parse(route.path);
  if (!pattern) return fail(pattern.error());
  if (route.access.is_for_users() && route.access.issuer().empty())
    return fail(Errc::invalid_argument, "must name the issuer of its sign-ins");
  for (const std::string& built_in : route_names()) {
    if (parts_of_path(built_in.substr(built_in.find('/'))).front() != pattern->first()) continue;
    return fail(Errc::invalid_argument,
                fmt::format("begins like the built-in route {}. Give it another first part, such as /api", built_in));
  }
  for (const Endpoint& other : endpoints_) {
    if (other.method != route.method || !other.pattern.overlaps(*pattern)) continue;
    if (other.pattern.covers(*pattern) != pattern->covers(other.pattern)) continue;
    return fail(Errc::invalid_argument,
                fmt::format("conflicts with {}: some requests match both, and neither is more specific", other.name()));
  }
  endpoints_.emplace_back(route, std::move(*pattern));
  return {};
}

bool Application::owns(std::string_view target) const {
  if (!target.starts_with('/')) return false;
  const std::string_view first = target.substr(0, target.find_first_of("/?", 1)).substr(1);
  return std::ranges::any_of(endpoints_, [first](const Endpoint& one) { return one.pattern.first() == first; });
}

const Application::Endpoint* Application::find(std::string_view method, const std::vector<std::string>& parts) const {
  if (method == "HEAD") method = "GET";
  const Endpoint* best = nullptr;
  for (const Endpoint& one : endpoints_) {
    if (one.method != method || !one.pattern.matches(parts)) continue;
    if (best == nullptr || best->pattern.covers(one.pattern)) best = &one;
  }
  return best;
}

std::string Application::methods_of(const std::vector<std::string>& parts) const {
  std::string methods;
  for (const char* method : {"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"}) {
    if (find(method, parts) != nullptr) methods.append(methods.empty() ? "" : ", ").append(method);
  }
  return methods;
}

bool Application::allows_visitors(const model::Permission& wanted) const {
  return settings_.visitors_rights_.contains({wanted.kind, std::string(wanted.name)});
}

void Application::prepare_threads(DB& db) const {
  std::call_once(has_threads_, [&] { detail::Host(db).limit_handlers(settings_.threads_max, settings_.waiting_max); });
}

}  // namespace flotilla::http

namespace flotilla::web {

Routes& Routes::add(Declared route) {
  declared_.push_back(std::move(route));
  return *this;
}

Routes& Routes::get(std::string path, Access access, Handler handler) {
  return add({"GET", std::move(path), std::move(access), std::move(handler)});
}

Routes& Routes::post(std::string path, Access access, Handler handler) {
  return add({"POST", std::move(path), std::move(access), std::move(handler)});
}

Routes& Routes::put(std::string path, Access access, Handler handler) {
  return add({"PUT", std::move(path), std::move(access), std::move(handler)});
}

Routes& Routes::patch(std::string path, Access access, Handler handler) {
  return add({"PATCH", std::move(path), std::move(access), std::move(handler)});
}

Routes& Routes::remove(std::string path, Access access, Handler handler) {
  return add({"DELETE", std::move(path), std::move(access), std::move(handler)});
}

Result<void> Routes::check() const {
  const auto application = http::Application::of(*this);
  return application ? Result<void>() : fail(application.error());
}

}  // namespace flotilla::web
