// The worker of rows.py that calls a server in another process. Its settings:
//
//   protocol=client|etcd|redis   `client` is Flotilla's Client
//   port=N                       of the leader
//   members=ADDRESS,...          only for Flotilla: the members that `settle` asks for a checkpoint
#include <chrono>
#include <cstdint>
#include <future>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include <flotilla/client.hpp>

#include "members.hpp"
#include "thin_clients.hpp"

namespace flotilla::bench {
namespace {

Client client_of(const Address& address) {
  return Client::open({.addresses = {address}, .only_these = true, .timeout = std::chrono::minutes(1)}).value();
}

class Caller {
 public:
  explicit Caller(const Setup& setup)
      : keys_(setup.keys), port_(static_cast<std::uint16_t>(std::stoul(setup.settings.at("port")))) {
    if (setup.settings.at("protocol") == "client") client_ = client_of("127.0.0.1:" + std::to_string(port_));
    if (setup.settings.at("protocol") == "etcd") etcd_.emplace(port_);
    std::istringstream members(setup.settings.contains("members") ? setup.settings.at("members") : "");
    for (std::string address; std::getline(members, address, ',');) members_.push_back(client_of(address));
  }

  void run(Turn& turn) {
    if (turn.work == "settle") return settle();
    if (client_) return put(turn);
    if (etcd_) return etcd_->put(keys_, turn);
    put_to_redis(port_, keys_, turn.work == "ten_puts" ? 10 : 1, turn);
  }

 private:
  void put(Turn& turn) {
    run_closed_loop(turn, [this](LoopCaller& caller) {
      const Key key(caller.random.below(keys_));
      const Value value(caller.random);
      client_->command("put", {"rows", bytes_of(key), bytes_of(value)},
                       [&caller](const Result<Bytes>& result) noexcept {
                         must(result);
                         caller.next();
                       });
    });
  }

  void settle() {
    std::vector<std::future<void>> checkpoints;
    for (Client& member : members_) {
      checkpoints.push_back(std::async(std::launch::async, [&member] {
        must(member.tables());  // this read waits until the member has applied all puts
        must(member.checkpoint());
      }));
    }
    for (std::future<void>& checkpoint : checkpoints) checkpoint.get();
  }

  const std::uint64_t keys_;
  const std::uint16_t port_;
  std::optional<Client> client_;
  std::optional<EtcdClient> etcd_;
  std::vector<Client> members_;
};

}  // namespace
}  // namespace flotilla::bench

int main(int count, char** words) {
  flotilla::bench::Caller caller({count, words});
  flotilla::bench::serve([&](flotilla::bench::Turn& turn) { caller.run(turn); });
}
