// A member with routes, whose log lines a test can search.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "flotilla/model/sign_ins.hpp"
#include "flotilla/routes.hpp"
#include "lib/http/shop.hpp"

namespace flotilla::test {

class WebSite : public HttpServer {
 public:
  struct Settings {
    HttpOptions http = {};
    std::function<void(Options&)> change = [](Options&) {};
    Address join = {};
  };

  WebSite(const web::Routes& routes, const Commands& commands) : WebSite(routes, commands, Settings()) {}
  WebSite(const web::Routes& routes, const Commands& commands, const Settings& settings)
      : WebSite(routes, commands, settings, std::make_shared<Log>()) {}

  std::string sign_in(const model::Issuer& issuer, std::string_view user) {
    return model::issue_sign_in(db(), issuer, user, std::chrono::hours(1)).value().token;
  }
  /// Returns the status and the body, without a line break at its end.
  std::string brief(std::string_view method, std::string_view target, std::string_view body = {},
                    std::string_view headers = {}) {
    const std::string answer = ask(method, target, body, headers);
    const std::string text = std::to_string(status_of(answer)) + ' ' + body_of(answer);
    return text.substr(0, text.find_last_not_of('\n') + 1);
  }
  /// Returns the first line that has this text, or an empty one.
  std::string logged(std::string_view part) const {
    const std::lock_guard lock(log_->mutex);
    const auto line = std::ranges::find_if(log_->lines, [part](const std::string& one) { return has(one, part); });
    return line == log_->lines.end() ? std::string() : *line;
  }

 private:
  struct Log {
    std::mutex mutex;
    std::vector<std::string> lines;
  };

  WebSite(const web::Routes& routes, const Commands& commands, const Settings& settings,
          const std::shared_ptr<Log>& log)
      : HttpServer(settings.http, 64U << 20, commands, settings.join,
                   {[&](Options& options) {
                      options.command_timeout = std::chrono::minutes(1);
                      options.log_sink = [log](LogLevel, std::string_view line) {
                        const std::lock_guard lock(log->mutex);
                        log->lines.emplace_back(line);
                      };
                      settings.change(options);
                    },
                    [&](DB& db, HttpOptions given) { return serve_http(db, std::move(given), routes); }}),
        log_(log) {}

  std::shared_ptr<Log> log_;
};

/// Checks the result of WebSite::brief().
inline void expect_answer(const std::string& brief, std::string_view status, std::string_view part = {}) {
  CHECK_MESSAGE((brief.starts_with(status) && has(brief, part)), brief, " instead of ", std::string(status), " ",
                std::string(part));
}

}  // namespace flotilla::test
