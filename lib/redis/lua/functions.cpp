// FUNCTION and FCALL.
#include <map>
#include <set>

#include "redis/lua/registration.hpp"
#include "redis/resp/text.hpp"
#include "redis/table/scripts.hpp"
#include "redis/types/payload.hpp"

namespace flotilla::redis::lua {
namespace {

/// Stands before each library in the payload of FUNCTION DUMP.
constexpr std::string_view library_tag = "\xf5";

/// A row of functions_table.
struct StoredFunction {
  static std::string encode(const std::string& library, const Registered& function) {
    return library + '\n' + function.name + '\n' + function.flags +
           (function.description ? '\n' + *function.description : "");
  }
  explicit StoredFunction(std::string_view row) : description(row) {
    for (std::string_view* const line : {&library, &name, &flags}) {
      if (!description) throw_malformed();
      const std::size_t end = description->find('\n');
      *line = description->substr(0, end);
      description = end == std::string_view::npos ? std::nullopt : std::optional(description->substr(end + 1));
    }
  }
  bool may_write() const { return flags.find("no-writes") == std::string_view::npos; }

  std::string_view library;
  std::string_view name;
  std::string_view flags;
  std::optional<std::string_view> description;
};

struct Library {
  std::string_view text;
  std::vector<Registered> functions;
};
using Libraries = std::map<std::string, Library, std::less<>>;
enum class Policy { append, replace, flush };

/// Runs a library to learn its functions. This writes nothing.
void examine(Call& call, std::string_view text, Libraries& libraries) {
  const std::string name = library_name(Source(text));
  Library library{.text = text};
  call.context->scripts.clear();  // other code may have had this name
  execute(call, library_program(text), true,
          [&library](lua_State* state) { library.functions = registered_functions(state); });
  if (library.functions.empty()) refuse("ERR No functions registered");
  if (!libraries.emplace(name, std::move(library)).second) refuse("ERR Library '" + name + "' already exists");
}

void remove_libraries(Call& call, const std::function<bool(std::string_view name)>& is_removed) {
  WriteTable functions = call.txn->table(functions_table);
  for (auto [name, row] : functions.all()) {
    call.space.spend(row.size());
    const std::string_view library = StoredFunction(row).library;
    if (!is_removed(library)) continue;
    functions.remove(name);
    call.txn->table(libraries_table).remove(library);
  }
}

/// Stores all libraries, or refuses all.
void install(Call& call, const Libraries& libraries, Policy policy) {
  const auto is_removed = [&](std::string_view name) { return policy == Policy::flush || libraries.contains(name); };
  WriteTable functions = call.txn->table(functions_table);
  std::set<std::string> names;
  for (const auto& [name, library] : libraries) {
    for (const Registered& function : library.functions) {
      const auto other = functions.get(lower(function.name));
      if (!names.insert(lower(function.name)).second || (other && !is_removed(StoredFunction(*other).library)))
        refuse("ERR Function " + function.name + " already exists");
    }
  }
  if (policy != Policy::append) remove_libraries(call, is_removed);
  for (const auto& [name, library] : libraries) {
    call.txn->table(libraries_table).put(name, library.text);
    for (const Registered& function : library.functions)
      functions.put(lower(function.name), StoredFunction::encode(name, function));
  }
}

void load_library(Call& call) {
  const std::size_t last = call.args.size() - 1;
  for (std::size_t i = 1; i < last; ++i) {
    if (!call.at(i, "REPLACE")) refuse("ERR Unknown option given: " + std::string(call.args[i]));
  }
  const std::string name = library_name(Source(call.args[last]));
  if (last == 1 && table_of(call, libraries_table).contains(name)) refuse("ERR Library '" + name + "' already exists");
  Libraries libraries;
  examine(call, call.args[last], libraries);
  install(call, libraries, last == 1 ? Policy::append : Policy::replace);
  call.out.bulk(name);
}

void delete_library(Call& call) {
  if (!table_of(call, libraries_table).contains(call.args[1])) refuse("ERR Library not found");
  remove_libraries(call, [&call](std::string_view name) { return name == call.args[1]; });
  call.out.status("OK");
}

void dump_libraries(Call& call) {
  PayloadWriter payload;
  const Table libraries = table_of(call, libraries_table);
  for (auto [name, text] : libraries.all()) {
    payload.append(library_tag);
    payload.text(text);
  }
  call.out.bulk(std::move(payload).finish());
}

std::vector<std::string> dumped_libraries(const Call& call) {
  std::vector<std::string> texts;
  for (PayloadReader in(call.space, PayloadReader::content_of(call.args[1])); !in.ended();) {
    expect_in_payload(in.take(1) == library_tag);
    texts.push_back(in.text());
  }
  return texts;
}

void restore_libraries(Call& call) {
  if (call.args.size() > 3)
    refuse("ERR unknown subcommand or wrong number of arguments for 'restore'. Try FUNCTION HELP.");
  const Policy policy = call.at(2, "FLUSH") ? Policy::flush : call.at(2, "REPLACE") ? Policy::replace : Policy::append;
  if (call.args.size() == 3 && policy == Policy::append && !call.at(2, "APPEND"))
    refuse("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  const std::vector<std::string> texts = dumped_libraries(call);
  Libraries libraries;
  for (const std::string& text : texts) examine(call, text, libraries);
  for (const auto& [name, library] : libraries) {
    if (policy == Policy::append && table_of(call, libraries_table).contains(name))
      refuse("ERR Library " + name + " already exists");
  }
  install(call, libraries, policy);
  call.out.status("OK");
}

void write_function(Writer& out, const StoredFunction& function) {
  out.map(3);
  out.bulk("name");
  out.bulk(function.name);
  out.bulk("description");
  function.description ? out.bulk(*function.description) : out.null();
  out.bulk("flags");
  const std::vector<std::string_view> flags = split(function.flags);
  out.set(flags.size());
  for (const std::string_view flag : flags) out.status(flag);
}

void list_libraries(Call& call) {
  bool with_code = false;
  std::optional<std::string_view> pattern;
  for (std::size_t i = 1; i < call.args.size(); ++i) {
    if (call.at(i, "WITHCODE") && !std::exchange(with_code, true)) continue;
    if (!call.at(i, "LIBRARYNAME") || pattern) refuse("ERR Unknown argument " + std::string(call.args[i]));
    if (++i == call.args.size()) refuse("ERR library name argument was not given");
    pattern = call.args[i];
  }
  const std::string wanted = lower(pattern.value_or("*"));
  std::map<std::string_view, std::vector<StoredFunction>> found;
  const Table all = table_of(call, functions_table);
  for (auto [name, row] : all.all()) {
    call.space.spend(row.size());
    const StoredFunction function(row);
    if (call.space.matches(wanted, lower(function.library))) found[function.library].push_back(function);
  }
  call.out.array(found.size());
  for (const auto& [name, functions] : found) {
    call.out.map(with_code ? 4 : 3);
    call.out.bulk("library_name");
    call.out.bulk(name);
    for (const char* word : {"engine", "LUA", "functions"}) call.out.bulk(word);
    call.out.array(functions.size());
    for (const StoredFunction& function : functions) write_function(call.out, function);
    if (!with_code) continue;
    call.out.bulk("library_code");
    call.out.bulk(table_of(call, libraries_table).get(name).value_or(""));
  }
}

void count_libraries(Call& call) {
  call.out.map(2);
  call.out.bulk("running_script");
  call.out.null();  // this command runs between scripts
  call.out.bulk("engines");
  call.out.map(1);
  call.out.bulk("LUA");
  call.out.map(2);
  call.out.bulk("libraries_count");
  call.out.integer(static_cast<std::int64_t>(table_of(call, libraries_table).size()));
  call.out.bulk("functions_count");
  call.out.integer(static_cast<std::int64_t>(table_of(call, functions_table).size()));
}

template <bool read_only>
void call_registered(Call& call) {
  const std::string name = lower(call.args[0]);
  const auto row = table_of(call, functions_table).get(name);
  if (!row) refuse("ERR Function not found");
  call.space.spend(row->size());
  const std::size_t keys = key_count(call, "ERR Bad number of keys provided");
  const StoredFunction function(*row);
  if (read_only && function.may_write()) refuse_writing_script();
  const auto text = table_of(call, libraries_table).get(function.library);
  if (!text) throw_malformed();
  call.space.spend(text->size());
  execute(call, library_program(*text), !function.may_write(), [&](lua_State* state) {
    push_registered(state, name);
    push_arguments(state, call, keys);
    call_and_reply(state, 2, function.name, call.out);
  });
}

}  // namespace

void manage_functions(Call& call) {
  const std::string what = subcommand_of("function", call.args);
  if (what == "load") return load_library(call);
  if (what == "delete") return delete_library(call);
  if (what == "flush") return flush_functions(call);
  if (what == "dump") return dump_libraries(call);
  if (what == "restore") return restore_libraries(call);
  if (what == "list") return list_libraries(call);
  if (what == "stats") return count_libraries(call);
  if (what == "kill") refuse(not_busy);
  write_help(call.out, "function");
}

void call_function(Call& call) {
  call_registered<false>(call);
}

void call_reading_function(Call& call) {
  call_registered<true>(call);
}

bool function_may_write(const ReadTxn& txn, std::string_view name) {
  const auto row = txn.table(functions_table).get(lower(name));
  return !row || StoredFunction(*row).may_write();
}

}  // namespace flotilla::redis::lua
