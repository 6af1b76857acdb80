#include "cluster.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "catalog.hpp"
#include "datadir/identity.hpp"
#include "files/file.hpp"
#include "net/tls/secrets.hpp"
#include "support/eventually.hpp"

namespace attack {

using namespace flotilla;
using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

void die(const std::string& why) {
  std::fprintf(stderr, "attack: %s\n", why.c_str());
  std::exit(2);
}

// --- clients --------------------------------------------------------------------------------------------------------

namespace {

Client open_client(ClientOptions options) {
  auto client = Client::open(std::move(options));
  if (!client) die(client.error().message());
  return std::move(*client);
}

}  // namespace

Writer::Writer(ClientOptions member, std::string name)
    : client_(open_client(std::move(member))), thread_([this, name = std::move(name)] { run(name); }) {}

Writer::~Writer() {
  stop_ = true;
  thread_.join();
}

void Writer::run(const std::string& name) {
  for (std::uint64_t number = 0; !stop_; ++number) {
    const Clock::time_point begin = Clock::now();
    const std::string record = "Package: " + name + std::to_string(number % 1000) + "\nSection: " + name + "\n";
    const bool done =
        client_.call(catalog::upsert_package(catalog::Identity::installed, record), {.timeout = 30s}).has_value();
    ++(done ? written_ : failed_);
    const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - begin).count();
    if (took > slowest_) slowest_ = took;
    std::this_thread::sleep_until(begin + 20ms);
  }
}

// --- recording ------------------------------------------------------------------------------------------------------

namespace {

int loopback_socket(const Address& address, int (*use)(int, const sockaddr*, socklen_t)) {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int yes = 1;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  to.sin_port = htons(static_cast<std::uint16_t>(std::stoi(address.substr(address.rfind(':') + 1))));
  if (fd < 0 || use(fd, reinterpret_cast<const sockaddr*>(&to), sizeof to) != 0) die("no connection to " + address);
  return fd;
}

/// Passes on what arrives at `from`. Returns false at the end.
bool pass_on(int from, int to, std::string* copy) {
  char buffer[65536];
  const ssize_t count = ::recv(from, buffer, sizeof buffer, 0);
  if (count <= 0) return false;
  if (copy != nullptr) copy->append(buffer, static_cast<std::size_t>(count));
  return ::send(to, buffer, static_cast<std::size_t>(count), MSG_NOSIGNAL) == count;
}

/// Stands in for the member at `absent`: passes its connections on to the member at `present`, and records what arrives.
std::vector<std::string> record(const Address& absent, const Address& present) {
  std::vector<std::string> recorded;
  const int listener = loopback_socket(absent, ::bind);
  ::listen(listener, 10);
  for (int connection = 0; connection < 4; ++connection) {
    pollfd waiting{listener, POLLIN, 0};
    if (::poll(&waiting, 1, 5000) != 1) die("no member has dialled " + absent);
    const int one = ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC);
    const int other = loopback_socket(present, ::connect);
    std::string bytes;
    pollfd ends[] = {{one, POLLIN, 0}, {other, POLLIN, 0}};
    const Clock::time_point end = Clock::now() + 250ms;  // long enough for some questions and answers
    bool open = true;
    while (open && Clock::now() < end && ::poll(ends, 2, 100) >= 0) {
      if (ends[0].revents != 0) open = pass_on(one, other, &bytes);
      if (open && ends[1].revents != 0) open = pass_on(other, one, nullptr);
    }
    if (!bytes.empty()) recorded.push_back(std::move(bytes));
    ::close(one);
    ::close(other);
  }
  ::close(listener);
  return recorded;
}

void limit_descriptors(rlim_t count) {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = std::min(count, limit.rlim_max);
  if (::setrlimit(RLIMIT_NOFILE, &limit) != 0) die("the number of open files cannot be limited");
}

}  // namespace

// --- members --------------------------------------------------------------------------------------------------------

Cluster::Cluster(const std::string& program, bool has_secret, unsigned descriptors_max)
    : addresses_(catalog::free_loopback_addresses(3).value()) {
  std::vector<std::string> arguments;
  if (has_secret) {
    secret_ = directory_ / "secret";
    std::ofstream(secret_) << net::new_secret();
    std::filesystem::permissions(secret_, std::filesystem::perms::owner_read);
    arguments = {"--secret", secret_};
  }
  limit_descriptors(descriptors_max);
  for (std::size_t number = 0; number < 3; ++number) {
    if (number == 2) recorded_ = record(addresses_[2], addresses_[0]);
    members_.emplace_back(catalog::MemberOptions{program, directory_ / std::to_string(number), addresses_[number],
                                                 addresses_, arguments});
    if (auto started = members_.back().start(); !started) die(started.error().message());
  }
  limit_descriptors(RLIM_INFINITY);
  const auto has_leader = [&](const Address& member) {
    const auto status = open_client(client_options(member)).status();
    return status && status->leader && status->members.size() == 3 &&
           std::all_of(status->members.begin(), status->members.end(), [](const auto& one) { return one.voter; });
  };
  if (!test::eventually([&] { return std::all_of(addresses_.begin(), addresses_.end(), has_leader); }, 20s)) {
    die("the members found no leader");
  }
  for (const Address& member : addresses_) {
    writers_.push_back(
        std::make_unique<Writer>(client_options(member), "writer" + std::to_string(writers_.size()) + "-"));
  }
}

ClientOptions Cluster::client_options(const Address& member) const {
  return {.addresses = {member}, .only_these = true, .secret_file = secret_};
}

ClusterId Cluster::id() const {
  return datadir::read_identity(files::posix_file_system(), directory_ / "0/data/node").value().cluster_id;
}

std::vector<NodeId> Cluster::members() const {
  std::vector<NodeId> ids;
  for (const char* const node : {"0/data/node", "1/data/node", "2/data/node"}) {
    ids.push_back(datadir::read_identity(files::posix_file_system(), directory_ / node).value().node_id);
  }
  return ids;
}

Cluster::Usage Cluster::usage() const {
  Usage most;
  for (std::size_t number = 0; number < members_.size(); ++number) {
    const std::filesystem::path process = "/proc/" + std::to_string(members_[number].pid());
    std::error_code ignored;
    const auto files = std::filesystem::directory_iterator(process / "fd", ignored);
    most.descriptors = std::max(most.descriptors, static_cast<unsigned>(std::distance(begin(files), end(files))));
    most.log_bytes = std::max<std::uint64_t>(
        most.log_bytes, std::filesystem::file_size(directory_ / std::to_string(number) / "member.log", ignored));
    std::ifstream status(process / "status");
    std::string word;
    std::uint64_t kilobytes = 0;
    while (status >> word && word != "RssAnon:") {
    }
    status >> kilobytes;
    most.memory_kb = std::max(most.memory_kb, kilobytes);
  }
  return most;
}

std::uint64_t Cluster::written() const {
  std::uint64_t sum = 0;
  for (const auto& writer : writers_) sum += writer->written();
  return sum;
}

std::uint64_t Cluster::failed() const {
  std::uint64_t sum = 0;
  for (const auto& writer : writers_) sum += writer->failed();
  return sum;
}

std::chrono::milliseconds Cluster::take_slowest() {
  std::chrono::milliseconds slowest{0};
  for (const auto& writer : writers_) slowest = std::max(slowest, writer->take_slowest());
  return slowest;
}

std::optional<Cluster::State> Cluster::state() const {
  State state;
  for (const Address& member : addresses_) {
    const auto status = open_client(client_options(member)).status();
    if (!status || status->fault) return std::nullopt;
    state.terms += status->term.value;
    state.members = std::max(state.members, status->members.size());
  }
  return state;
}

bool Cluster::become_equal() {
  writers_.clear();
  std::vector<Client> clients;
  for (const Address& member : addresses_) clients.push_back(open_client(client_options(member)));
  return test::eventually(
      [&] {
        const auto contents = catalog::contents(clients);
        return contents && (*contents)[0] == (*contents)[1] && (*contents)[0] == (*contents)[2];
      },
      20s);
}

}  // namespace attack
