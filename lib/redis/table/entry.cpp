#include "redis/table/entry.hpp"

#include <algorithm>
#include <chrono>
#include <stdexcept>

#include "flotilla/detail/host.hpp"
#include "redis/resp/text.hpp"

namespace flotilla::redis {
namespace {

constexpr std::string_view transaction = " exec";
constexpr std::string_view replies_table = "redis:replies";
constexpr std::size_t result_bytes_max = std::size_t{60} << 10;  // larger ones are not remembered for a repeated call
/// A part fits into one page. A larger one would need adjacent free pages, which the pops in a full database do not leave.
constexpr std::size_t part_bytes = 4080;
constexpr std::chrono::minutes replies_kept{1};
constexpr char in_table = 'T';
/// All members need memory for the replies at the same time. If one had too little, it would stop, and again after a
/// restart.
constexpr std::size_t replies_max = std::size_t{32} << 20;

void append_number(std::string& out, std::uint64_t value) {
  out.append(sortable(value), 4, 4);
}

void append_word(std::string& out, std::string_view word) {
  append_number(out, word.size());
  out += word;
}

/// Reads what these functions wrote. Throws if the entry is malformed.
class Reader {
 public:
  explicit Reader(std::string_view in) : in_(in) {}
  bool more() const { return !in_.empty(); }
  std::uint64_t number(std::size_t bytes = 4) {
    std::uint64_t value = 0;
    for (const char digit : take(bytes)) value = value << 8 | static_cast<unsigned char>(digit);
    return value;
  }
  std::string_view word() { return take(number()); }
  void command(Words& words) {
    words.clear();
    for (std::uint64_t left = number(); left > 0; --left) words.push_back(word());
  }

 private:
  std::string_view take(std::size_t bytes) {
    if (bytes > in_.size()) throw std::length_error("the entry of Redis commands is malformed");
    const std::string_view taken = in_.substr(0, bytes);
    in_.remove_prefix(bytes);
    return taken;
  }
  std::string_view in_;
};

bool is_unchanged(Space& space, Reader& in) {
  bool unchanged = true;
  while (in.more()) {
    space.select(static_cast<unsigned>(in.number()));
    const std::string_view key = in.word();
    const std::uint64_t modified = in.number(8);
    unchanged = space.last_change(key) == modified && unchanged;
  }
  return unchanged;
}

bool allow_all(const CurrentRights& rights, const CommandTable& table, Reader in) {
  for (Words words; rights.user() != nullptr && in.more();) {
    in.command(words);
    if (!words.empty() && !rights.allow(words, table)) return false;
  }
  return true;
}

}  // namespace

std::string Caller::encode() const {
  std::string bytes;
  if (user.name.empty() && mark.empty() && !monitored && !portable) return bytes;
  append_word(bytes, user.name);
  append_word(bytes, user.origin);
  append_word(bytes, mark);
  bytes += static_cast<char>(monitored);
  return portable ? bytes + '\1' : bytes;  // Flotilla 1.0 ignores this byte
}

Caller Caller::decode(std::string_view bytes) {
  if (bytes.empty()) return {};
  Reader in(bytes);
  return {{std::string(in.word()), std::string(in.word())}, in.word(), in.number(1) != 0, in.more()};
}

CurrentRights::CurrentRights(WriteTxn& txn, const Caller& caller) {
  if (!caller.user.name.empty()) user_ = caller.user.rights(txn.table(users_table).get(caller.user.name));
}

Entry::Entry(unsigned database, std::span<const Watched> watched) : Entry(database) {
  head_ += transaction;
  for (const Watched& key : watched) {
    append_number(head_, key.database);
    append_word(head_, key.key);
    head_ += sortable(key.modified);
  }
}

void Entry::add(std::span<const std::string_view> words) {
  ++count_;
  append_number(commands_, words.size());
  for (const std::string_view word : words) append_word(commands_, word);
}

Result<Bytes> run_entry(const CommandTable& table, Precision precision, WriteTxn& txn, const Args& args) {
  if (auto ok = args.expect(2, 3); !ok) return tl::unexpected(ok.error());
  const std::string_view head = args[0];
  const std::size_t digits = std::min(head.find_first_not_of("0123456789"), head.size());
  const auto database = static_cast<unsigned>(integer_of(head.substr(0, digits)).value_or(0));
  if (database >= databases_max) return tl::unexpected(Error(Errc::invalid_argument, "there is no such database"));
  Space space(txn, database);
  Writer out(replies_max);
  const bool exec = digits < head.size();
  const Caller caller = Caller::decode(args.size() > 2 ? args[2] : "");
  const CurrentRights rights(txn, caller);
  if (exec) {
    if (!allow_all(rights, table, Reader(args[1]))) {
      out.error(rights_lost_since_multi);
      return out.take();
    }
    Reader watched(head.substr(digits + transaction.size()));
    const bool unchanged = is_unchanged(space, watched);
    space.select(database);
    if (!unchanged) {
      out.null_array();
      return out.take();
    }
  }
  const std::size_t begin = out.size();
  std::size_t count = 0;
  Words words;
  if (!caller.mark.empty()) txn.notify(marks_topic, caller.mark);
  Context context{.table = table,
                  .user = rights.user(),
                  .monitored = caller.monitored,
                  .precision = caller.portable ? Precision::portable : precision};
  for (Reader in(args[1]); in.more(); ++count) {
    in.command(words);
    const Command* command = words.empty() ? nullptr : table.find(words[0]);
    if (command == nullptr || !command->accepts(words.size()))
      return tl::unexpected(Error(Errc::invalid_argument, "this member lacks a Redis command"));
    if (!exec && !rights.allow(words, table)) {
      out.error(rights_lost);
      continue;
    }
    const Args rest(std::span<const std::string_view>(words).subspan(1));
    Call call{.space = space, .args = rest, .out = out, .txn = &txn, .context = &context};
    run(*command, call);
  }
  space.help_sweep(caller.mark.empty());  // a caller with NOLOOP would not hear that these keys have expired
  if (exec) out.insert_array(begin, count);
  Bytes replies = out.take();
  if (replies.size() <= result_bytes_max) return replies;
  WriteTable kept = txn.table(replies_table);
  const std::string id = sortable(txn.index().value);
  for (auto [name, planted] : kept.prefix(id)) kept.remove(name);  // any client can write to this table
  for (std::size_t at = 0; at < replies.size(); at += part_bytes) {
    kept.put(id + sortable(std::uint64_t{at}), std::string_view(replies).substr(at, part_bytes));
  }
  txn.schedule(txn.time() + replies_kept, "redis_forget", {id});
  return in_table + id;
}

Result<Bytes> whole_replies(DB& db, Bytes result) {
  if (result.empty() || result[0] != in_table) return result;
  // Any other code would tell the caller that the entry took no effect.
  const auto unreadable = [](const Error& error) {
    return tl::unexpected(Error(Errc::already_applied, "its large result cannot be read: " + error.message(), error));
  };
  const ReadResult txn = detail::Host(db).read();
  if (!txn) return unreadable(txn.error());
  Bytes whole;
  const Table kept = txn->table(replies_table);
  for (auto [id, part] : kept.prefix(std::string_view(result).substr(1))) whole += part;
  if (txn->error()) return unreadable(*txn->error());
  // The timer would do it, but much later.
  db.command("redis_forget", {std::string_view(result).substr(1)}, [](const Result<Bytes>&) {});
  if (whole.empty())
    return tl::unexpected(Error(Errc::already_applied, "the command took effect, but its large result is gone"));
  return whole;
}

Result<Bytes> forget_replies(WriteTxn& txn, const Args& args) {
  WriteTable kept = txn.table(replies_table);
  for (auto [id, part] : kept.prefix(args[0])) kept.remove(id);
  return Bytes();
}

}  // namespace flotilla::redis
