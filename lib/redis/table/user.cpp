#include "redis/table/user.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "common/access.hpp"
#include "flotilla/detail/hex.hpp"
#include "flotilla/detail/redis_restore.hpp"
#include "flotilla/detail/sha.hpp"
#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"
#include "redis/table/catalogue.hpp"
#include "redis/table/entry.hpp"
#include "redis/table/session_commands.hpp"

namespace flotilla::redis {
namespace {

constexpr std::uint64_t steps_per_name = 256;

std::string password_hash(std::string_view password) {
  return detail::hex_of(detail::sha256(password));
}

bool is_one_word(std::string_view text) {
  return !text.empty() && std::none_of(text.begin(), text.end(), [](unsigned char c) { return c <= ' '; });
}

std::string with_spaces(const std::vector<std::string>& words) {
  std::string text;
  for (const std::string& word : words) text += (text.empty() || word.empty() ? "" : " ") + word;
  return text;
}

template <class Rule>
void move_to_end(std::vector<Rule>& rules, Rule rule) {
  std::erase(rules, rule);
  rules.push_back(std::move(rule));
}

bool may_still_run(WriteTxn& txn, std::string_view caller, std::string_view subcommand) {
  return CurrentRights(txn, Caller::decode(caller)).allow(Words{"acl", subcommand}, CommandTable());
}

}  // namespace

void refuse_rule(std::string_view rule, std::string_view why) {
  refuse(fmt::format("ERR Error in ACL SETUSER modifier '{}': {}", rule.substr(0, 128), why));
}

std::string_view User::origin_of(std::string_view row) {
  return row.substr(0, row.find_first_not_of("0123456789 "));
}

User::User(std::string_view rules) {
  rules.remove_prefix(origin_of(rules).size());
  if (rules.size() > rules_bytes_max) refuse("ERR the row of this user is malformed: its rules are too long");
  for (const std::string_view rule : split(rules)) apply(rule);
}

std::string User::without_password(std::string_view rule) {
  if (!rule.starts_with('>') && !rule.starts_with('<')) return std::string(rule);
  return (rule[0] == '>' ? '#' : '!') + password_hash(rule.substr(1));
}

void User::apply(std::string_view rule) {
  if (rule.starts_with('(')) refuse_rule(rule, "this server has no selectors");
  if (!is_one_word(rule)) refuse_rule(rule, "Syntax error");
  const std::string rest(rule.substr(1));
  switch (rule[0]) {
    case '#':
      if (rest.size() != 64 || rest.find_first_not_of("0123456789abcdef") != std::string::npos)
        refuse_rule(
            rule, "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters");
      hashes_.insert(rest);
      any_password_ = false;
      return;
    case '!':
      if (hashes_.erase(rest) == 0)
        refuse_rule(rule, "The password you are trying to remove from the user does not exist");
      return;
    case '~':
    case '%': return add_keys(rule);
    case '&':
      if (rest != "*" && std::ranges::count(channels_, "&*") > 0)
        refuse_rule(rule, "The user already has all channels. Use 'resetchannels' first");
      return move_to_end(channels_, std::string(rule));
    case '+':
    case '-':
      if (is(rest, "@ALL")) commands_.clear();
      return move_to_end(commands_, lower(rule));
    default: return apply_word(rule);
  }
}

void User::apply_word(std::string_view rule) {
  const std::string word = lower(rule);
  if (word == "allkeys") return apply("~*");
  if (word == "allchannels") return apply("&*");
  if (word == "allcommands") return apply("+@all");
  if (word == "nocommands") return apply("-@all");
  if (word == "resetkeys") return keys_.clear();
  if (word == "resetchannels") return channels_.clear();
  if (word == "on" || word == "off") {
    enabled_ = word == "on";
  } else if (word == "nopass" || word == "resetpass") {
    any_password_ = word == "nopass";
    hashes_.clear();
  } else if (word == "reset") {
    *this = User("");
  } else if (word != "sanitize-payload") {  // payloads are always checked
    refuse_rule(rule, "Syntax error");
  }
}

void User::add_keys(std::string_view rule) {
  const std::size_t tilde = rule.find('~');
  const std::string rights = tilde == 0 ? "rw" : lower(rule.substr(1, tilde - 1));
  if (tilde == std::string_view::npos || (rights != "r" && rights != "w" && rights != "rw" && rights != "wr"))
    refuse_rule(rule, "Syntax error");
  KeyPattern added{rights != "w", rights != "r", std::string(rule.substr(tilde + 1))};
  const KeyPattern all{.pattern = "*"};
  if (added.pattern != all.pattern && std::ranges::count(keys_, all) > 0)
    refuse_rule(rule, "The user already has all keys. Use 'resetkeys' first");
  if (const auto same = std::ranges::find(keys_, added.pattern, &KeyPattern::pattern); same != keys_.end()) {
    added = {added.reads || same->reads, added.writes || same->writes, added.pattern};
    keys_.erase(same);
  }
  keys_.push_back(std::move(added));
}

std::string User::key_rules() const {
  std::vector<std::string> all;
  for (const KeyPattern& one : keys_) all.push_back((!one.writes ? "%R~" : !one.reads ? "%W~" : "~") + one.pattern);
  return with_spaces(all);
}

std::string User::rules() const {
  std::string head = enabled_ ? "on" : "off";
  if (any_password_) head += " nopass";
  for (const std::string& hash : hashes_) head += " #" + hash;
  return with_spaces(
      {head, key_rules(), channels_.empty() ? "resetchannels" : with_spaces(channels_), with_spaces(commands_)});
}

void User::restrict_to(const User& other) {
  const auto lacks = [](const auto& all, const auto& one) { return std::ranges::count(all, one) == 0; };
  enabled_ = enabled_ && other.enabled_;
  if (!other.any_password_) std::erase_if(hashes_, [&](const std::string& hash) { return lacks(other.hashes_, hash); });
  if (any_password_) hashes_ = other.hashes_;
  any_password_ = any_password_ && other.any_password_;

  std::vector<KeyPattern> keys;
  for (const KeyPattern& own : keys_) {
    for (const KeyPattern& theirs : other.keys_) {
      const KeyPattern both{own.reads && theirs.reads, own.writes && theirs.writes,
                            own.pattern == "*" ? theirs.pattern : own.pattern};
      const bool overlaps = own.pattern == theirs.pattern || own.pattern == "*" || theirs.pattern == "*";
      if (overlaps && (both.reads || both.writes)) keys.push_back(both);
    }
  }
  std::ranges::stable_partition(keys, [](const KeyPattern& one) { return one.pattern != "*"; });  // see add_keys()
  keys_ = std::move(keys);
  if (!lacks(channels_, "&*")) channels_ = other.channels_;
  if (lacks(other.channels_, "&*"))
    std::erase_if(channels_, [&](const std::string& channel) { return lacks(other.channels_, channel); });

  if (commands_.size() == 1 && commands_.front() == "+@all") commands_ = other.commands_;
  // The last rule for a command decides. So after the rules that both begin with, a grant stays only if the other user
  // has it too, and all prohibitions of the other user follow.
  const auto [own, theirs] = std::ranges::mismatch(commands_, other.commands_);
  const std::vector<std::string> rest(theirs, other.commands_.end());
  const auto is_lost = [&](const std::string& rule) {
    return rule[0] == '+' && lacks(rest, rule) && lacks(rest, "+@all");
  };
  commands_.erase(std::remove_if(own, commands_.end(), is_lost), commands_.end());
  for (const std::string& rule : rest) {
    if (rule[0] == '-') apply(rule);
  }
}

void User::write(Writer& out) const {
  out.map(6);
  out.bulk("flags");
  out.set(any_password_ ? 2 : 1);
  out.bulk(enabled_ ? "on" : "off");
  if (any_password_) out.bulk("nopass");
  out.bulk("passwords");
  write_all(out, hashes_);
  out.bulk("commands");
  out.bulk(with_spaces(commands_));
  out.bulk("keys");
  out.bulk(key_rules());
  out.bulk("channels");
  out.bulk(with_spaces(channels_));
  out.bulk("selectors");
  out.array(0);
}

bool User::accepts(std::string_view password) const {
  const auto is_given = [given = password_hash(password)](const std::string& hash) {
    return is_equal_secret(given, hash);
  };
  return enabled_ && (any_password_ || std::any_of(hashes_.begin(), hashes_.end(), is_given));
}

bool User::has_all_keys(bool to_write) const {
  return std::any_of(keys_.begin(), keys_.end(), [to_write](const KeyPattern& one) {
    return one.pattern == "*" && one.reads && (one.writes || !to_write);
  });
}

/// A command of the application, such as put, can change any table, even that of the users. So it is allowed only by its
/// name, or to a user who has no restrictions.
bool User::may_run(std::span<const std::string_view> words, const CommandTable& table) const {
  const std::string lowered = lower(words[0]);
  const std::string_view name = lowered;  // a view compares the sizes first
  if (name == "auth" || name == "hello" || name == "quit" || name == "reset") return true;
  const Command* const command = table.find(name);
  const bool is_of_redis = command != nullptr ? !command->is_of_application : find_session_command(name) != nullptr;
  const Description* const known = is_of_redis ? describe(words) : nullptr;
  bool restricted = !has_all_keys(true);
  for (auto rule = commands_.rbegin(); rule != commands_.rend(); ++rule) {
    const bool allows = rule->front() == '+';
    const std::string_view what = std::string_view(*rule).substr(1);
    if (what == "@all") return allows && (known != nullptr || !restricted);
    if (what == name) return allows;
    if (known != nullptr && (what == known->name || (what.starts_with('@') && known->is_in(what.substr(1)))))
      return allows;
    restricted = restricted || !allows;
  }
  return false;
}

bool User::may_use_keys(std::span<const std::string_view> words, Matcher& matcher) const {
  const auto names_more_keys = [](std::string_view word) { return is(word, "BY") || is(word, "GET"); };
  const bool sorts = words.size() > 2 && (is(words[0], "SORT") || is(words[0], "SORT_RO"));
  if (sorts && std::any_of(words.begin() + 2, words.end(), names_more_keys) && !has_all_keys(false)) return false;
  for (const KeyUse& use : keys_of(words)) {
    matcher.reserve(steps_per_name);
    const auto allows = [&](const KeyPattern& one) {
      return (one.reads || !use.reads()) && (one.writes || !use.writes()) &&
             matcher.try_match(one.pattern, words[use.position]).value_or(false);
    };
    if (std::none_of(keys_.begin(), keys_.end(), allows)) return false;
  }
  return true;
}

std::optional<bool> User::may_read(std::string_view key, Matcher& matcher) const {
  for (const KeyPattern& one : keys_) {
    if (!one.reads) continue;
    if (const auto found = matcher.try_match(one.pattern, key); found.value_or(true)) return found;
  }
  return false;
}

bool User::may_use_channels(std::span<const std::string_view> words, Matcher& matcher) const {
  const bool literally = is(words[0], "PSUBSCRIBE");
  const bool publishes = is(words[0], "PUBLISH") || is(words[0], "SPUBLISH");
  if (!literally && !publishes && !is(words[0], "SUBSCRIBE") && !is(words[0], "SSUBSCRIBE")) return true;
  for (std::size_t i = 1; i < words.size() && (i == 1 || !publishes); ++i) {
    matcher.reserve(steps_per_name);
    const auto allows = [&](std::string_view rule) {
      return rule == "&*" ||
             (literally ? rule.substr(1) == words[i] : matcher.try_match(rule.substr(1), words[i]).value_or(false));
    };
    if (std::none_of(channels_.begin(), channels_.end(), allows)) return false;
  }
  return true;
}

std::optional<std::string> User::objection(std::span<const std::string_view> words, const CommandTable& table,
                                           Matcher& matcher) const {
  if (!may_run(words, table)) {
    const Description* const known = describe(words);
    return fmt::format("this user has no permissions to run the '{}' command",
                       known != nullptr ? known->name : lower(words[0].substr(0, 128)));
  }
  if (!may_use_keys(words, matcher)) return "this user has no permissions to access one of the keys used as arguments";
  if (!may_use_channels(words, matcher))
    return "this user has no permissions to access one of the channels used as arguments";
  return std::nullopt;
}

Result<Bytes> User::change(WriteTxn& txn, const Args& args) {
  Writer out;
  try {
    if (!may_still_run(txn, args[0], "setuser")) refuse(rights_lost);
    if (!is_one_word(args[1])) refuse("ERR Usernames can't contain spaces or null characters");
    WriteTable users = txn.table(users_table);
    const std::string row(users.get(args[1]).value_or(fmt::format("{} ", txn.index().value)));
    User user(row);
    const bool few = args.size() < rules_bytes_max / 2;
    for (std::size_t i = 2; few && i < args.size(); ++i) user.apply(args[i]);
    if (!few || user.rules().size() > rules_bytes_max)
      refuse("ERR the rules of a user have at most 16 KiB. The user is unchanged");
    users.put(args[1], std::string(origin_of(row)) + user.rules());
    out.status("OK");
  } catch (const Refusal& refusal) {
    out.error(refusal.text);
  }
  return out.take();
}

Result<Bytes> User::remove(WriteTxn& txn, const Args& args) {
  Writer out;
  if (!may_still_run(txn, args[0], "deluser")) {
    out.error(rights_lost);
    return out.take();
  }
  WriteTable users = txn.table(users_table);
  out.integer(std::count_if(std::next(args.begin()), args.end(),
                            [&users](std::string_view name) { return users.contains(name) && users.remove(name); }));
  return out.take();
}

}  // namespace flotilla::redis

flotilla::Bytes flotilla::detail::restrict_redis_user(std::string_view row, std::string_view later) {
  redis::User user(row);
  user.restrict_to(redis::User(later));
  return Bytes(redis::User::origin_of(row)) + user.rules();
}
