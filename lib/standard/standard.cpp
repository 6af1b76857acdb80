#include "flotilla/standard.hpp"

#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/detail/entry_rules.hpp"
#include "standard/etag.hpp"

namespace flotilla {

namespace {

constexpr char no = '\0';
constexpr char yes = '\1';
constexpr char absent = '\2';

Bytes flag(bool value) {
  return Bytes(1, value ? yes : no);
}

/// The rows of the Redis server depend on each other, and some of them hold the permissions of its users.
Result<void> check_changeable(std::string_view table) {
  if (!table.starts_with("redis:") || !detail::guards_redis_tables()) return {};
  return fail(
      Errc::invalid_argument,
      "tables that begin with \"redis:\" belong to the Redis server, so nothing was changed. Use Redis commands");
}

/// Makes a command whose first argument is the table that it changes.
template <Result<Bytes> (*run)(WriteTxn&, const Args&)>
Result<Bytes> on_table(WriteTxn& txn, const Args& args) {
  if (auto ok = check_changeable(args.size() == 0 ? "" : args[0]); !ok) return fail(ok.error());
  return run(txn, args);
}

Result<Bytes> put(WriteTxn& txn, const Args& args) {
  if (auto ok = args.expect(3); !ok) return fail(ok.error());
  txn.table(args[0]).put(args[1], args[2]);
  return Bytes();
}

Result<Bytes> put_if_absent(WriteTxn& txn, const Args& args) {
  if (auto ok = args.expect(3); !ok) return fail(ok.error());
  WriteTable table = txn.table(args[0]);
  return detail::insert_or_fail(table, args[1], args[2]).map(flag);
}

/// The arguments of cas and compare_and_swap. With three arguments, the key must not exist; with four, it must have a
/// value.
struct SwapArgs {
  std::string_view table, key;
  std::optional<std::string_view> expected;
  std::string_view desired;
};

Result<SwapArgs> swap_args(const Args& args) {
  if (auto ok = args.expect(3, 4); !ok) return fail(ok.error());
  if (args.size() == 3) return SwapArgs{args[0], args[1], std::nullopt, args[2]};
  return SwapArgs{args[0], args[1], args[2], args[3]};
}

Swap swap(WriteTxn& txn, const SwapArgs& args) {
  WriteTable table = txn.table(args.table);
  const std::optional<std::string_view> found = table.get(args.key);
  if (found != args.expected) {
    if (!found) return Swap{false, std::nullopt};
    return Swap{false, Bytes(*found)};
  }
  table.put(args.key, args.desired);
  return Swap{true, Bytes(args.desired)};
}

Result<Bytes> cas(WriteTxn& txn, const Args& args) {
  const Result<SwapArgs> parsed = swap_args(args);
  if (!parsed) return fail(parsed.error());
  Swap done = swap(txn, *parsed);
  if (!done.value)
    return fail(Errc::not_found, "the key does not exist, so it does not have the expected value; nothing was changed");
  return std::move(*done.value);
}

Result<Bytes> compare_and_swap(WriteTxn& txn, const Args& args) {
  const Result<SwapArgs> parsed = swap_args(args);
  if (!parsed) return fail(parsed.error());
  const Swap done = swap(txn, *parsed);
  if (!done.value) return Bytes(1, absent);
  return flag(done.swapped) + *done.value;
}

Result<Bytes> compare_and_remove(WriteTxn& txn, const Args& args) {
  if (auto ok = args.expect(3); !ok) return fail(ok.error());
  WriteTable table = txn.table(args[0]);
  if (table.get(args[1]) != std::optional<std::string_view>(args[2])) return flag(false);
  return flag(table.remove(args[1]));
}

/// Each attempt counts towards command_write_bytes_max, so only the first key of a table is removed even if it is missing. That
/// is enough for a table of the stored schema to refuse.
bool remove_key(WriteTxn& txn, std::string_view table_name, std::string_view key, bool is_first = true) {
  WriteTable table = txn.table(table_name);
  // A write with a key or a table that is not allowed would fail the command. Such a key does not exist.
  const bool is_allowed = table.exists() && !key.empty() && key.size() <= key_bytes_max;
  return is_allowed && (is_first || table.contains(key)) && table.remove(key);
}

Result<Bytes> remove(WriteTxn& txn, const Args& args) {
  if (auto ok = args.expect(2); !ok) return fail(ok.error());
  return flag(remove_key(txn, args[0], args[1]));
}

struct Step {
  std::string_view word, table, key, value;

  bool is_change() const { return word == "put" || word == "remove"; }
  bool is_known() const {
    return is_change() || word == "equals" || word == "absent" || word == "match" || word == "no_match";
  }
  bool has_value() const { return word != "remove" && word != "absent"; }
};

Result<std::vector<Step>> parse_steps(const Args& args) {
  std::vector<Step> steps;
  for (std::size_t at = 0; at < args.size();) {
    Step step{.word = args[at]};
    const std::size_t size = step.has_value() ? 4 : 3;
    if (!step.is_known() || size > args.size() - at) {
      return fail(
          Errc::invalid_argument,
          fmt::format("step {} of the batch, at argument {}, is no `put TABLE KEY VALUE`, `remove TABLE KEY`, "
                      "`equals TABLE KEY VALUE`, `absent TABLE KEY`, `match TABLE KEY ETAGS` or `no_match TABLE "
                      "KEY ETAGS`",
                      steps.size(), at));
    }
    step.table = args[at + 1];
    step.key = args[at + 2];
    if (step.has_value()) step.value = args[at + 3];
    if (auto ok = check_changeable(step.is_change() ? step.table : ""); !ok) return fail(ok.error());
    steps.push_back(step);
    at += size;
  }
  return steps;
}

/// The ETags of the values that a batch asks for. Many conditions may be about the same large value, and a command that
/// takes long stops all members.
class Tags {
 public:
  const std::string& of(const Step& step, std::string_view value) {
    std::string& tag = known_[{step.table, step.key}];
    if (!tag.empty()) return tag;
    constexpr std::size_t hashed_max = std::size_t{256} << 20;
    hashed_ += value.size();
    if (hashed_ > hashed_max)
      throw std::length_error("the conditions of the batch are about more than 256 MiB of values");
    return tag = http::etag(value);
  }

 private:
  std::map<std::pair<std::string_view, std::string_view>, std::string> known_;
  std::size_t hashed_ = 0;
};

bool holds(WriteTxn& txn, const Step& step, Tags& tags) {
  const std::optional<std::string_view> found = txn.table(step.table).get(step.key);
  if (step.word == "equals") return found == step.value;
  if (step.word == "match") return found && http::has_tag(step.value, tags.of(step, *found), http::Compare::strong);
  if (step.word == "no_match") return !found || !http::has_tag(step.value, tags.of(step, *found), http::Compare::weak);
  return step.is_change() || !found;
}

Result<Bytes> batch(WriteTxn& txn, const Args& args) {
  const auto steps = parse_steps(args);
  if (!steps) return fail(steps.error());
  Tags tags;
  const auto failed =
      std::find_if(steps->begin(), steps->end(), [&](const Step& step) { return !holds(txn, step, tags); });
  if (failed != steps->end()) return flag(false) + std::to_string(failed - steps->begin());
  std::set<std::string_view> tables;
  for (const Step& step : *steps) {
    if (step.word == "put") txn.table(step.table).put(step.key, step.value);
    if (step.word == "remove") remove_key(txn, step.table, step.key, tables.insert(step.table).second);
  }
  return flag(true);
}

Result<Bytes> remove_batch(WriteTxn& txn, const Args& args) {
  const auto steps = parse_steps(args);
  if (steps && std::any_of(steps->begin(), steps->end(), [](const Step& step) { return step.word == "put"; })) {
    return fail(Errc::invalid_argument, "remove_batch takes no `put`; use batch");
  }
  return batch(txn, args);
}

Result<Bytes> noop(WriteTxn&, const Args& args) {
  if (auto ok = args.expect(0); !ok) return fail(ok.error());
  return Bytes();
}

void name_one_key(Commands::Keys& keys, const Args& args) {
  if (args.size() >= 2) keys.add(args[0], args[1]);
}

void name_batch_keys(Commands::Keys& keys, const Args& args) {
  for (const Step& step : parse_steps(args).value_or(std::vector<Step>())) keys.add(step.table, step.key);
}

tl::unexpected<Error> foreign_result() {
  return fail(Errc::command_failed,
              "the result is not that of a standard command; check whether the application replaced the command");
}

}  // namespace

namespace {

Commands make_standard_commands() {
  Commands commands;
  commands.add("put", on_table<put>)
      .add("put_if_absent", on_table<put_if_absent>)
      .add("cas", on_table<cas>)
      .add("compare_and_swap", on_table<compare_and_swap>)
      .add_removing("compare_and_remove", on_table<compare_and_remove>)
      .add_removing("remove", on_table<remove>)
      .add("batch", batch)
      .add_removing("remove_batch", remove_batch)
      .add_removing("noop", noop);
  // Their arguments bound these two, and many conditions may name one large value.
  for (const char* const name : {"batch", "remove_batch"}) commands.read_budget(name, {.bytes = UINT64_MAX});
  for (const auto& [name, versions] : commands.all()) {
    detail::Declarations::to_change(commands).table_commands.insert(name);
    commands.prefetch(name, name.ends_with("batch") ? name_batch_keys : name_one_key);
  }
  return commands;
}

}  // namespace

Commands standard_commands() {
  static const Commands& all = *new Commands(make_standard_commands());  // registered once, so it may be added twice
  return all;
}

Changed decode_flag(Result<Bytes> result) {
  if (!result) return Changed(fail(std::move(result).error()));
  if (result->size() != 1 || (result->front() != no && result->front() != yes)) return Changed(foreign_result());
  return Changed(result->front() == yes);
}

Result<Swap> decode_swap(Result<Bytes> result) {
  if (!result) return fail(std::move(result).error());
  if (result->empty()) return foreign_result();
  switch (result->front()) {
    case absent:
      if (result->size() != 1) return foreign_result();
      return Swap{false, std::nullopt};
    case no: return Swap{false, result->substr(1)};
    case yes: return Swap{true, result->substr(1)};
    default: return foreign_result();
  }
}

Result<BatchResult> decode_batch(Result<Bytes> result) {
  if (!result) return fail(std::move(result).error());
  if (*result == flag(true)) return BatchResult{true, 0};
  BatchResult failed;
  const char* const end = result->data() + result->size();
  if (result->size() < 2 || result->front() != no ||
      std::from_chars(result->data() + 1, end, failed.failed_step).ptr != end) {
    return foreign_result();
  }
  return failed;
}

}  // namespace flotilla
