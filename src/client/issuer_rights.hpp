// Keeps one user's login from changing the permissions of other users (flotilla/model/sign_ins.hpp).
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "flotilla/error.hpp"

namespace flotilla {
class Client;
class DB;
}  // namespace flotilla

namespace flotilla::client {

/// The permissions that one DB or Client uses for each issuer, as encoded model::Rights. Thread: any.
class IssuerRights {
 public:
  using ByName = std::map<std::string, Bytes, std::less<>>;

  explicit IssuerRights(ByName registered = {}) : registered_(std::move(registered)) {}
  /// For an object that was moved from, these return empty rights.
  static std::shared_ptr<IssuerRights> of(Client& client);
  static std::shared_ptr<IssuerRights> of(DB& db);

  /// Returns the permissions that the program has passed to Commands::add(), which never change.
  std::optional<Bytes> registered(const std::string& issuer) const {
    const auto found = registered_.find(issuer);
    return found == registered_.end() ? std::nullopt : std::optional(found->second);
  }
  /// Returns false if a sign-in must not have these permissions, because others were registered or used before.
  bool use(const std::string& issuer, const Bytes& rights) {
    if (const auto fixed = registered(issuer)) return fixed == rights;
    const std::lock_guard lock(mutex_);
    return used_.try_emplace(issuer, rights).first->second == rights;
  }
  /// Records a deliberate change.
  void replace(const std::string& issuer, const Bytes& rights) {
    const std::lock_guard lock(mutex_);
    used_[issuer] = rights;
  }

 private:
  const ByName registered_;
  std::mutex mutex_;
  ByName used_;
};

}  // namespace flotilla::client
