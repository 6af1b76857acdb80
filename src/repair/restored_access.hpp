// Keeps a restore from bringing access back, and from rewinding a consumer unnoticed.
//
// A restore that knows all later entries applies what they have taken away from tokens, sign-ins and Redis users. Any other
// one suspends them. Every restore marks the consumers.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/digest_at.hpp"
#include "files/file.hpp"
#include "state/access/token_rows.hpp"
#include "state/values/effects.hpp"

namespace flotilla::repair {

/// Returns the row of a Redis user without what a later row of that user lacks.
using RestrictUser = std::function<Bytes(std::string_view row, std::string_view later)>;

class RestoredAccess {
 public:
  /// Reads the rows from the checkpoint in `database`. Without `restrict_user`, a Redis user that changes later is removed.
  static Result<RestoredAccess> of(files::FileSystem& files, const std::filesystem::path& database,
                                   RestrictUser restrict_user = {});

  bool has_credentials() const { return !tokens_.empty() || !users_.empty(); }
  /// Takes in an entry that came after the restored one. The order of the calls does not matter.
  void restrict_by(const state::EffectRecord& later);
  /// Says that some later entries are unknown.
  void suspend() { suspends_ = true; }
  /// Changes the database, and returns its new last entry. Returns nullopt if nothing needs to change.
  [[nodiscard]] Result<std::optional<DigestAt>> apply(files::FileSystem& files, const std::filesystem::path& data_dir,
                                                      const std::filesystem::path& database) const;

  /// The tokens and Redis users that restrict_by() has changed or removed, as texts such as "the token alice".
  std::vector<std::string> restricted() const;
  std::vector<std::string> suspended_tokens() const;
  /// The Redis users that are switched off, for whichever reason.
  std::vector<std::string> disabled_users() const;
  const std::vector<std::string>& consumers() const { return consumers_; }

 private:
  using Change = std::function<void(WriteTxn&)>;
  template <class Value>
  struct Row {
    std::optional<Value> value;  ///< nullopt once it is removed
    bool is_restricted = false;
  };

  void restrict_token(std::string_view name, const std::optional<state::StoredToken>& later);
  void restrict_user(const state::EffectOp& later);
  std::vector<Change> changes() const;

  RestrictUser restrict_user_;
  std::map<std::string, Row<state::StoredToken>, std::less<>> tokens_;  ///< by their keys
  std::map<std::string, Row<Bytes>, std::less<>> users_;
  std::map<std::string, LogTime, std::less<>> sign_ins_;  ///< the key and the expiry of each
  std::set<std::string> ended_sign_ins_;
  std::vector<std::string> consumers_;
  bool suspends_ = false;
};

/// For a restore that knows no later entries. Returns as RestoredAccess::apply() does.
[[nodiscard]] Result<std::optional<DigestAt>> suspend_access(files::FileSystem& files,
                                                             const std::filesystem::path& data_dir,
                                                             const std::filesystem::path& database);

}  // namespace flotilla::repair
