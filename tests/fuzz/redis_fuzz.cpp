// What Redis clients send: the protocol, the arguments of all commands for data, the rules of users, and the payloads of
// RESTORE. tests/redis/script_fuzz.py covers scripts.
//
// An input that begins with '!' is a payload without its checksum. Any other is what a connection receives. Each input
// runs in a transaction that is undone, so all of them find the same keys.
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/redis.hpp"
#include "flotilla/testing.hpp"
#include "fuzz/seeds.hpp"
#include "fuzz/wire.hpp"
#include "redis/resp/parser.hpp"
#include "redis/shared/tracking.hpp"
#include "redis/shared/wait.hpp"
#include "redis/table/call.hpp"
#include "redis/table/catalogue.hpp"
#include "redis/table/user.hpp"
#include "redis/types/payload.hpp"

using namespace flotilla;
using namespace flotilla::redis;
using namespace std::string_literals;
using test::check;

namespace {

constexpr std::string_view keys = "klshzxpg";
constexpr std::string_view first_commands =
    "set k 12\nrpush l a 2 c\nsadd s a 2 c\nhset h a 1 b c\nzadd z 1 a 2.5 b\npfadd p a b\ngeoadd g 13 38 a 15 37 b\n"
    "xadd x 1-1 a b\nxadd x 2-1 c 3\nxgroup create x g 0\nxreadgroup group g c count 1 streams x >\n";

const CommandTable& table() {
  static const auto all = data_types().table();
  return *all;
}

struct Parsed {
  std::vector<std::vector<std::string>> commands;
  std::string refusal;
  bool operator==(const Parsed&) const = default;
};

/// Uses the parser as a session does to which the bytes come in pieces of this size.
Parsed parse(std::string_view bytes, std::size_t piece_bytes) {
  Parsed parsed;
  Parser parser;
  std::string in;
  Words words;
  try {
    for (std::size_t next = 0; next < bytes.size(); next += piece_bytes) {
      in += bytes.substr(next, piece_bytes);
      std::size_t at = 0;
      while (parser.read(in, at, ParserLimits(), words)) {
        if (!words.empty()) parsed.commands.emplace_back(words.begin(), words.end());
      }
      in.erase(0, at);
      parser.forget();
    }
  } catch (const Refusal& refusal) {
    parsed.refusal = refusal.text;
  }
  return parsed;
}

class Runner {
 public:
  /// Little of the allowance of an entry is left, so that no input takes long.
  explicit Runner(WriteTxn& txn) : txn_(txn), space_(txn, 0) { space_.spend((1u << 30) - (64u << 10)); }

  void receive(std::string_view bytes) {
    const Parsed whole = parse(bytes, bytes.size());
    check(whole == parse(bytes, 1 + bytes.size() % 7));
    for (const auto& command : whole.commands) {
      const Words words(command.begin(), command.end());
      examine(words);
      ask(words);
    }
  }

  /// A refused payload leaves nothing behind, and an accepted one gives a value that survives DUMP and RESTORE.
  void restore(std::string_view content) {
    PayloadWriter payload;
    payload.append(content);
    if (ask({"restore", "one", "0", std::move(payload).finish()}) != "+OK\r\n") return check(!space_.find("one"));
    const std::string dumped = dump("one");
    check(ask({"restore", "two", "0", dumped}) == "+OK\r\n" && dump("two") == dumped);
  }

  std::string dump(std::string_view key) {
    const std::string reply = ask({"dump", key});
    const std::size_t begin = reply.find('\n') + 1;
    return reply.substr(begin, reply.size() - begin - 2);
  }

 private:
  /// Reads a command as a session does outside the log.
  void examine(const Words& words) {
    static const User user("on ~[a-k]* %R~z &c? +@all -@admin");
    user.objection(words, flotilla::redis::CommandTable());
    for (const KeyUse& key : keys_of(words)) check(key.position > 0 && key.position < words.size());
    const redis::Command* const command = table().find(words[0]);
    const auto rest = std::span(words).subspan(1);
    try {
      if (words[0] == "tracking") static_cast<void>(TrackingOptions(rest, nullptr));
      if (words[0] == "setuser" && !rest.empty()) {
        Words args = words;
        args[0] = "";  // the session puts the caller first; this is the default user
        static_cast<void>(User::change(txn_, Args(args)));
      }
      if (command != nullptr && command->accepts(words.size()) && waits(*command, words))
        Wait(*command, words, space_).attempt(space_, [](std::size_t) { return true; });
    } catch (const Refusal&) {  // the client would get an error
    }
  }

  /// Each command must write exactly one reply.
  std::string ask(const Words& words) {
    const redis::Command* const command = table().find(words[0]);
    if (command == nullptr || !command->accepts(words.size())) return {};
    const Args args(std::span<const std::string_view>(words).subspan(1));
    Writer out(16u << 10);
    Context context{.table = table()};
    Call call{.space = space_, .args = args, .out = out, .txn = &txn_, .context = &context};
    run(*command, call);
    std::string_view rest = out.view().substr(1);
    check(!take_replies(rest, 1).empty() && rest.empty());
    std::string reply;
    convert(out.view(), 2 + static_cast<int>(words.size() % 2), reply);
    return reply;
  }

  WriteTxn& txn_;
  Space space_;
};

/// Any exception but that of a limit is a finding.
Result<Bytes> try_input(WriteTxn& txn, const Args& args) noexcept {
  try {
    args[0].starts_with('!') ? Runner(txn).restore(args[0].substr(1)) : Runner(txn).receive(args[0]);
  } catch (const std::length_error&) {
  }
  return fail(Errc::command_failed, "undone");
}

testing::Scratch filled_database() {
  flotilla::Commands commands = data_types().for_database();
  commands.add("try", try_input);
  commands.add("dump", [](WriteTxn& txn, const Args& args) -> Result<Bytes> { return Runner(txn).dump(args[0]); });
  commands.add("fill", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    Runner(txn).receive(first_commands);
    return Bytes();
  });
  testing::Scratch scratch(commands);
  check(scratch.command("fill", {}).has_value());
  return scratch;
}

void add_payloads(std::vector<std::string>& seeds) {
  const auto add = [&](const std::string& payload) { seeds.push_back('!' + payload.substr(0, payload.size() - 10)); };
  testing::Scratch scratch = filled_database();
  for (const char key : keys) add(scratch.command("dump", {std::string(1, key)}).value());
  // DUMP does not write the remaining forms: listpacks, ziplists, sets of integers, and compressed strings.
  for (const char* const head : {"\x10", "\x11", "\x12\x01\x02"}) {
    PayloadWriter out;
    out.append(head);
    out.listpack({"a", "1", std::string(70, 'b'), "-70000"});
    add(std::move(out).finish());
  }
  for (const char* const head : {"!\x0a", "!\x0c", "!\x0d", "!\x0e\x01"})
    seeds.push_back(head + "\x12\x12\0\0\0\x0d\0\0\0\2\0\0\1a\3\xc0\0\x80\xff"s);
  seeds.push_back("!\x0b\x0c\2\0\0\0\2\0\0\0\1\0\2\0"s);
  seeds.push_back("!\0\xc3\4\4\0a\x20\0"s);
}

/// Adds the shortest call of each command, with a key of its type.
void add_short_calls(std::vector<std::string>& seeds) {
  for (const auto& [name, command] : table().all()) {
    std::string line = name;
    const char key = keys.find(name[0]) != std::string_view::npos ? name[0] : 'k';
    for (int i = 1; i < std::abs(command.arity); ++i) line += {' ', i == 1 ? key : '1'};
    seeds.push_back(line + '\n');
  }
}

}  // namespace

extern "C" int LLVMFuzzerInitialize(int* count, char*** words) {
  std::vector<std::string> seeds = {
      "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*0\r\n*1\r\n$4\r\nPING\r\n",
      "set \"a\\x41\\n\" 'b\\'' nx get px 9223372036854775807\r\n",
      "expire k 9223372036854775 gt\ngetex k exat 1\ncopy z y db 1 replace\n",
      "incrby k -9223372036854775808\nincrbyfloat k 1e300\ngetrange k -9223372036854775808 9223372036854775807\n",
      "bitfield k overflow sat incrby i64 #1 -9223372036854775808 get u63 3 set i5 2 7\n",
      "bitcount k 0 -1 bit\nbitpos k 1 -9 9223372036854775807 byte\nbitop xor y k p\n",
      "lcs k k idx minmatchlen 1 withmatchlen\n",
      "setrange p 16 \"\\x7f\"\npfcount p\npfmerge y p\n",
      "sort l by *->a limit 0 9223372036854775807 get # desc alpha store y\n",
      "scan 0 match [^a-c]*\\? count 5 type list\n",
      "lpos l a rank -1 count 2 maxlen 3\nlinsert l before a b\nlrem l -9223372036854775808 a\n",
      "blmpop 0.5 2 y l left count 2\nblmove l y right left 1e9\n",
      "hrandfield h -3 withvalues\nsintercard 2 s s limit 1\n",
      "zadd z xx gt ch incr -inf a\nzrange z +inf (1 byscore rev limit 0 9223372036854775807 withscores\n",
      "zrangestore y z [a + bylex\nzunion 2 z s weights inf 0 aggregate min\nzmpop 1 z max count 2\n",
      "geosearch g fromlonlat 14 37 bybox 400 1e9 km asc count 1 any withcoord withdist withhash\n",
      "georadiusbymember g a 200 mi storedist y\n",
      "xadd x nomkstream maxlen ~ 1 limit 5 18446744073709551615-* a b\nxtrim x minid 2\n",
      "xread count 1 block 5 streams x y $ 0\nxpending x g idle 0 - + 9 c\nxrange x (1-1 +\n",
      "xclaim x g d 0 1-1 idle 5 time 9223372036854775807 retrycount 2 force justid lastid 3\nxautoclaim x g c 0 0 "
      "count 1\n",
      "xsetid x 9 entriesadded 9223372036854775807 maxdeletedid 3\nxgroup setid x g $ entriesread 1\nxinfo stream x "
      "full\n",
      "object encoding z\nmemory usage h samples 1\n",
      "tracking bcast prefix a prefix b noloop redirect 1\n",
      "setuser ann reset on nopass %RW~a* &b +@read -get +client|id allkeys\n",
  };
  add_short_calls(seeds);
  add_payloads(seeds);
  return test::write_seeds(*count, *words, seeds);
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static std::optional<testing::Scratch> scratch;
  static unsigned inputs = 0;
  if (inputs++ % 2000 == 0) scratch = filled_database();  // it remembers all of its commands
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  check(scratch->command("try", {input}).error().message().find("undone") != std::string::npos);
  return 0;
}
