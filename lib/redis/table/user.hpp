// The users of ACL. They are in the database, so all members know the same ones.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/command.hpp"
#include "redis/resp/text.hpp"
#include "redis/resp/writer.hpp"

namespace flotilla::redis {

class CommandTable;

inline constexpr std::string_view users_table = "redis:users";
/// This user may do everything. Its password is redis::Options::password.
inline constexpr std::string_view default_user = "default";

inline constexpr std::string_view rights_lost =
    "NOPERM the rights of this user have changed. The command took no effect";
inline constexpr std::string_view rights_lost_since_multi =
    "NOPERM the rights of this user have changed since MULTI. The transaction took no effect";

class User {
 public:
  /// The commands of the database that run change() and remove().
  static constexpr std::string_view change_command = "redis_set_user";
  static constexpr std::string_view remove_command = "redis_remove_users";
  static constexpr std::size_t rules_bytes_max = std::size_t{16} << 10;

  /// `rules`: what rules() has returned, or a row of users_table. Without rules, the user may do nothing.
  explicit User(std::string_view rules);
  /// Returns the start of a row, which tells a user from an earlier one with the same name.
  static std::string_view origin_of(std::string_view row);
  /// `args`: an encoded Caller, a name, and rules that without_password() has returned. Both return a reply as
  /// Writer::take() does.
  static Result<Bytes> change(WriteTxn& txn, const Args& args);
  /// `args`: an encoded Caller, and names.
  static Result<Bytes> remove(WriteTxn& txn, const Args& args);
  /// Replaces the password in a rule by its hash, so that it does not get into the log.
  static std::string without_password(std::string_view rule);

  std::string rules() const;
  /// Answers ACL GETUSER.
  void write(Writer& out) const;
  bool accepts(std::string_view password) const;
  bool takes_any_password() const { return any_password_; }
  /// Takes away all that `other` does not allow too. Where patterns or commands only overlap, it takes away more.
  void restrict_to(const User& other);
  /// Returns why the user may not run this command, or nullopt.
  /// `table` tells whether the application has replaced the command of Redis, whose categories then do not apply.
  std::optional<std::string> objection(std::span<const std::string_view> words, const CommandTable& table) const {
    Matcher matcher;
    return objection(words, table, matcher);
  }
  /// A pattern for which `matcher` has too few steps allows nothing.
  std::optional<std::string> objection(std::span<const std::string_view> words, const CommandTable& table,
                                       Matcher& matcher) const;
  /// Returns nullopt if `matcher` has too few steps.
  std::optional<bool> may_read(std::string_view key, Matcher& matcher) const;

 private:
  struct KeyPattern {
    bool reads = true;
    bool writes = true;
    std::string pattern;
    bool operator==(const KeyPattern&) const = default;
  };
  void apply(std::string_view rule);
  void apply_word(std::string_view rule);
  void add_keys(std::string_view rule);
  std::string key_rules() const;
  bool may_run(std::span<const std::string_view> words, const CommandTable& table) const;
  bool may_use_keys(std::span<const std::string_view> words, Matcher& matcher) const;
  bool may_use_channels(std::span<const std::string_view> words, Matcher& matcher) const;
  bool has_all_keys(bool to_write) const;

  bool enabled_ = false;
  bool any_password_ = false;
  std::set<std::string> hashes_;
  std::vector<KeyPattern> keys_;
  std::vector<std::string> channels_;              ///< each with its "&"
  std::vector<std::string> commands_ = {"-@all"};  ///< the last one that concerns a command decides
};

/// Tells a user from an earlier or later one with the same name.
struct UserId {
  std::string name;    ///< empty: the default user
  std::string origin;  ///< see User::origin_of()

  /// `row`: what users_table has for the name. A user that was deleted may do nothing.
  User rights(std::optional<std::string_view> row) const {
    return User(row && User::origin_of(*row) == origin ? *row : "");
  }
};

[[noreturn]] void refuse_rule(std::string_view rule, std::string_view why);

}  // namespace flotilla::redis
