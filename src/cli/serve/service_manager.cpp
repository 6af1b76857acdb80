#include "cli/serve/service_manager.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <string_view>
#include <utility>

#include "base/printable.hpp"

namespace flotilla::cli {
namespace {

/// Returns false if the message has to be sent again.
bool notify_manager(std::string_view message) {
  const char* const variable = std::getenv("NOTIFY_SOCKET");
  const std::string_view path = variable != nullptr ? variable : "";
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  if (path.empty() || path.size() >= sizeof address.sun_path) return true;
  path.copy(address.sun_path, path.size());
  if (path.front() == '@') address.sun_path[0] = '\0';  // an abstract socket
  const int descriptor = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (descriptor < 0) return false;
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  const bool is_sent = ::sendto(descriptor, message.data(), message.size(), MSG_NOSIGNAL,
                                reinterpret_cast<const sockaddr*>(&address), length) >= 0;
  ::close(descriptor);
  return is_sent;
}

}  // namespace

void ServiceManager::report(const Status& status) {
  const auto now = std::chrono::steady_clock::now();
  if (status.leader) had_leader_at_ = now;
  // Without a leader, the member may be waiting for others. Those could never be started one after another if its own
  // start did not end.
  has_started_ = has_started_ || status.not_ready.empty() || now - had_leader_at_ >= std::chrono::seconds(5);
  std::string message = (has_started_ ? "READY=1\nSTATUS=" : "STATUS=") +
                        (status.not_ready.empty() ? "Ready" : "Not ready: " + printable(status.not_ready));
  if (message != last_message_ && notify_manager(message)) last_message_ = std::move(message);
}

}  // namespace flotilla::cli
