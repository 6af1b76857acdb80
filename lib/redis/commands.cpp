#include "flotilla/redis.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "redis/resp/limit.hpp"
#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"
#include "redis/table/catalogue.hpp"
#include "redis/table/entry.hpp"
#include "redis/table/scripts.hpp"
#include "redis/table/user.hpp"

namespace flotilla::redis {

Reply::Reply(Writer written) : encoded_(written.take()) {}

Reply Reply::status(std::string_view text) {
  Writer out;
  out.status(text);
  return Reply(std::move(out));
}
Reply Reply::error(std::string_view text) {
  Writer out;
  out.error(text);
  return Reply(std::move(out));
}
Reply Reply::integer(std::int64_t value) {
  Writer out;
  out.integer(value);
  return Reply(std::move(out));
}
Reply Reply::number(double value) {
  Writer out;
  out.number(value);
  return Reply(std::move(out));
}
Reply Reply::bytes(std::string_view bytes) {
  Writer out;
  out.bulk(bytes);
  return Reply(std::move(out));
}
Reply Reply::nothing() {
  Writer out;
  out.null();
  return Reply(std::move(out));
}
Reply Reply::list(const std::vector<Reply>& elements) {
  Writer out;
  out.array(elements.size());
  for (const Reply& element : elements) out.append(element.encoded());
  return Reply(std::move(out));
}
Reply Reply::map(const std::vector<std::pair<Reply, Reply>>& pairs) {
  Writer out;
  out.map(pairs.size());
  for (const auto& [key, value] : pairs) {
    out.append(key.encoded());
    out.append(value.encoded());
  }
  return Reply(std::move(out));
}

/// Copies of a Commands, and the servers that use it, must not get the commands that are added later.
static CommandTable& unshared(std::shared_ptr<CommandTable>& table) {
  if (table.use_count() > 1) table = std::make_shared<CommandTable>(*table);
  return *table;
}

Commands::Commands() : table_(std::make_shared<CommandTable>()) {
  add_keyless(*table_);
}

/// One version of a command of the application, as it runs in log entries.
struct Commands::Own {
  Command command;
  unsigned version = 1;
  std::string name;  ///< as the application wrote it
};

Commands& Commands::write(std::string_view name, unsigned version, Arguments arguments, WriteFn run) {
  Command added{lower(name), arguments.words, Command::writes, Traits(),
                [run = std::move(run)](Call& call) { call.out.append(run(*call.txn, call.args).encoded()); }};
  added.entry = fmt::format("{}:{}", common_entry, added.name);
  added.runs_alone = true;
  added.is_of_application = true;
  own_.push_back(std::make_shared<const Own>(Own{added, version, std::string(name)}));
  unshared(table_).add(std::move(added));
  return *this;
}

Commands& Commands::read(std::string_view name, Arguments arguments, ReadFn run) {
  Command added{lower(name), arguments.words, Command::reads, Traits(),
                [run = std::move(run)](Call& call) { call.out.append(run(View(*call.read), call.args).encoded()); }};
  added.entry = no_entry;
  added.is_of_application = true;
  unshared(table_).add(std::move(added));
  return *this;
}

namespace {

/// What a caller gets that is no Redis client.
Result<Bytes> plain_result(std::string_view replies) {
  const std::string_view line = replies.substr(2, replies.find('\r') - 2);
  switch (replies[1]) {
    case '-': return tl::unexpected(Error(Errc::command_failed, std::string(line)));
    case '+':
    case ':':
    case ',': return Bytes(line);
    case '$': return line == "-1" ? Bytes() : Bytes(replies.substr(line.size() + 4, replies.size() - line.size() - 6));
    default: break;
  }
  Bytes whole;
  convert(replies, 2, whole);
  return whole;
}

bool reads_or_removes(const Command& command) {
  return command.entry == common_entry && (command.kind < Command::writes || command.growth == Command::only_removes);
}

/// A large reply is stored in the database for a moment, and a read frees no room for that.
Command with_small_reply(Command read) {
  constexpr std::size_t bytes_max = 32u << 10;
  read.run = [run = std::move(read.run)](Call& call) {
    const std::size_t begin = call.out.size();
    run(call);
    if (call.out.size() - begin <= bytes_max) return;
    call.out.cut(begin);
    call.out.error("OOM the database is full, and has no room for this reply. Repeat the command");
  };
  return read;
}

}  // namespace

bool adds_nothing(const Command& command, std::span<const std::string_view> words) {
  const bool manages_scripts =
      command.entry == scripts_entry && (command.name == "script" || command.name == "function");
  return manages_scripts ? is(words[1], "FLUSH") : reads_or_removes(command);
}

flotilla::Commands Commands::for_database() const {
  flotilla::Commands commands;
  const auto entries_of = [](std::shared_ptr<const CommandTable> table, Precision precision = Precision::native) {
    return [table = std::move(table), precision](WriteTxn& txn, const Args& args) -> Result<Bytes> {
      try {
        return run_entry(*table, precision, txn, args);
      } catch (const Exceeded& exceeded) {
        return tl::unexpected(Error(Errc::command_failed, exceeded.what()));
      } catch (const LimitReached& limit) {
        return tl::unexpected(Error(Errc::command_failed, limit.what()));
      }
    };
  };
  // An entry must have the same effect in all programs, whichever commands they offer to their clients or replace.
  CommandTable common = *data_types().table();
  const auto with_scripts = std::make_shared<const CommandTable>(common);
  common.remove_if([](const Command& command) { return command.entry == scripts_entry; });
  const auto runs_scripts = [](const auto& named) { return named.second.entry == scripts_entry; };
  const auto add_versions = [&](std::string_view entry, const std::shared_ptr<const CommandTable>& table) {
    commands.add(std::string(entry), 1, entries_of(table));
    commands.add(std::string(entry), 2, entries_of(table, Precision::portable));
  };
  if (std::ranges::any_of(table_->all(), runs_scripts)) add_versions(scripts_entry, with_scripts);
  add_versions(common_entry, std::make_shared<const CommandTable>(common));
  const auto removing = std::make_shared<CommandTable>();
  for (const auto& [name, command] : common.all()) {
    if (reads_or_removes(command)) removing->add(command.kind < Command::writes ? with_small_reply(command) : command);
  }
  removing->add(
      {{"script", -2, Command::writes, {}, flush_scripts}, {"function", -2, Command::writes, {}, flush_functions}});
  commands.add_removing(std::string(removing_entry), entries_of(removing));
  // Redis' own commands always end, scripts have a limit of their own, and both may look at one large value very often.
  for (const auto& [name, versions] : commands.all())
    commands.read_budget(name, {.rows = UINT64_MAX, .bytes = UINT64_MAX});
  for (const std::shared_ptr<const Own>& own : own_) {
    const Command& command = own->command;
    CommandTable table = common;
    table.add(command);
    commands.add(command.entry, own->version, entries_of(std::make_shared<const CommandTable>(std::move(table))));
    commands.add(own->name, own->version, [own](WriteTxn& txn, const Args& args) -> Result<Bytes> {
      if (!own->command.accepts(args.size() + 1))
        return tl::unexpected(Error(Errc::invalid_argument, "the number of arguments is wrong"));
      Space space(txn, 0);
      Writer out;
      Call call{.space = space, .args = args, .out = out, .txn = &txn};
      run(own->command, call);
      return plain_result(out.take());
    });
  }
  commands.add(std::string(Settings::command),
               [](WriteTxn& txn, const Args& args) { return Settings::change(txn, args); });
  commands.add(std::string(User::change_command), User::change);
  commands.add_removing(std::string(User::remove_command), User::remove);
  commands.add_removing("redis_sweep", [](WriteTxn& txn, const Args&) { return Space::sweep(txn); });
  commands.add_removing("redis_forget", [](WriteTxn& txn, const Args& args) { return forget_replies(txn, args); });
  return commands;
}

static void add_types(CommandTable& table) {
  add_scripts(table);
  add_strings(table);
  add_string_edits(table);
  add_bits(table);
  add_hyperloglogs(table);
  add_geo(table);
  add_sort(table);
  add_dumps(table);
  add_keys(table);
  add_scans(table);
  add_hashes(table);
  add_sets(table);
  add_lists(table);
  add_streams(table);
  add_stream_reads(table);
  add_stream_groups(table);
  add_stream_info(table);
  add_sorted_sets(table);
  add_sorted_set_ranges(table);
  add_sorted_set_unions(table);
}

Commands data_types() {
  Commands commands;
  add_types(*commands.table());
  commands.table()->remove_if([](const Command& command) { return !command.run; });  // scripts, if there is no Lua
  return commands;
}

const Catalogue& catalogue() {
  // Never destroyed, because a DB may still check rights while the process exits.
  static const auto& all = *new auto([] {
    CommandTable table;
    add_keyless(table);
    add_types(table);
    return catalogue_of(table);
  }());
  return all;
}

}  // namespace flotilla::redis
