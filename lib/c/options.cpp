// The options of flotilla.h, and commands and queries that are written in C.
#include <algorithm>

#include "c/boundary.hpp"
#include "c/handles.hpp"
#include "c/signature.hpp"
#include "flotilla/model/consumers.hpp"
#include "flotilla/model/feature.hpp"
#include "flotilla/model/import.hpp"
#include "flotilla/model/tokens.hpp"
#include "flotilla/sql.hpp"
#include "flotilla/standard.hpp"
#include "flotilla/table_file.hpp"

using namespace flotilla;
using namespace flotilla::c;

namespace {

Result<Bytes> run_function(flotilla_command_fn run, void* context, std::uint32_t flags, flotilla_txn& txn,
                           const Args& args) {
  std::vector<flotilla_bytes> views(args.size());
  std::transform(args.begin(), args.end(), views.begin(), bytes_of);
  const unsigned long shortages_before = memory_shortages();
  // The message of an earlier command must not become part of this result, because a restarted member would not have it.
  flotilla_fail(FLOTILLA_OK, "");
  const int code = run(context, &txn, views.data(), views.size());
  // Other members have enough memory, so a shortage must not decide the result, even if the command ignored it.
  if (code == FLOTILLA_NO_MEMORY || memory_shortages() != shortages_before) throw std::bad_alloc();
  const bool is_explicit = code == FLOTILLA_OK ? txn.has_result : is_last_error(code);
  if ((flags & FLOTILLA_EXPLICIT_OUTCOME) != 0 && !is_explicit) throw std::bad_alloc();
  if (code == FLOTILLA_STOP_MEMBER) throw StopMember(message_for(code));
  if (code == FLOTILLA_EXCEPTION) throw std::runtime_error(message_for(code));
  if (code != FLOTILLA_OK) return fail(static_cast<Errc>(code), message_for(code));
  return std::move(txn.result);
}

CommandFn command_of(flotilla_command_fn run, void* context, std::uint32_t flags) {
  if (flags > (FLOTILLA_REMOVING | FLOTILLA_EXPLICIT_OUTCOME))
    throw std::invalid_argument("this version of the library does not know these flags");
  return [run, context, flags](WriteTxn& write, const Args& args) {
    flotilla_txn txn(&write);
    return run_function(run, context, flags, txn, args);
  };
}

model::QueryFn query_of(flotilla_query_fn run, void* context, std::uint32_t flags) {
  if (flags != 0 && flags != FLOTILLA_EXPLICIT_OUTCOME)
    throw std::invalid_argument("the only flag of a query is FLOTILLA_EXPLICIT_OUTCOME");
  return [run, context, flags](const ReadTxn& read, const Args& args) {
    flotilla_txn txn(&read);
    txn.is_query = true;
    return run_function(run, context, flags, txn, args);
  };
}

}  // namespace

int flotilla_options_new(flotilla_options** options) {
  return guarded([&] {
    require(options);
    *options = new flotilla_options();
  });
}

void flotilla_options_free(flotilla_options* options) {
  delete options;
}

int flotilla_options_set(flotilla_options* options, const char* name, const char* value) {
  return guarded([&] {
    require(options, name, value);
    if (const auto set = set_option(options->options, name, value); !set)
      throw std::invalid_argument(set.error().message());
  });
}

int flotilla_options_set_log(flotilla_options* options, flotilla_log_fn log, void* context) {
  return guarded([&] {
    require(options, log);
    options->options.log_sink = [log, context](LogLevel level, std::string_view line) {
      log(context, static_cast<int>(level), bytes_of(line));
    };
  });
}

int flotilla_options_add_command(flotilla_options* options, const char* name, uint32_t version, uint32_t flags,
                                 flotilla_command_fn run, void* context) {
  return guarded([&] {
    require(options, name, run);
    const CommandFn command = command_of(run, context, flags);
    if ((flags & FLOTILLA_REMOVING) != 0) {
      options->commands.add_removing(name, version, command);
    } else {
      options->commands.add(name, version, command);
    }
  });
}

int flotilla_options_set_read_budget(flotilla_options* options, const char* name, uint64_t rows, uint64_t bytes) {
  return guarded([&] {
    require(options, name);
    const ReadBudget usual;
    options->commands.read_budget(name, {rows == 0 ? usual.rows : rows, bytes == 0 ? usual.bytes : bytes});
  });
}

int flotilla_options_add_standard_commands(flotilla_options* options) {
  return guarded([&] {
    require(options);
    options->commands.add(standard_commands());
    if (options->commands.find(detail::duplicates_import, 1) == nullptr)
      options->commands.add(model::import_duplicates());
  });
}

int flotilla_options_add_query(flotilla_options* options, const char* name, uint32_t flags, flotilla_query_fn run,
                               void* context) {
  return guarded([&] {
    require(options, name, run);
    options->commands.add_query(name, query_of(run, context, flags));
  });
}

int flotilla_options_add_tokens(flotilla_options* options) {
  return guarded([&] {
    require(options);
    options->commands.add(model::tokens);
  });
}

int flotilla_options_add_consumers(flotilla_options* options) {
  return guarded([&] {
    require(options);
    options->commands.add(model::consumers);
  });
}

int flotilla_options_add_renamed(flotilla_options* options, const char* from, const char* to) {
  return guarded([&] {
    require(options);
    require(from);
    require(to);
    options->commands.add(detail::NameEdit{from, to});
  });
}

int flotilla_options_add_feature(flotilla_options* options, const char* name, int is_finished) {
  return guarded([&] {
    require(options, name);
    const model::Feature feature{std::string_view(name)};
    options->commands.add(is_finished != 0 ? finished(feature) : feature);
  });
}

int flotilla_options_add_sql(flotilla_options* options) {
  return guarded([&] {
    require(options);
    options->commands.add(model::sql);
  });
}

int flotilla_options_add_tables(flotilla_options* options, flotilla_bytes text) {
  return guarded([&] {
    require(options);
    const Result<Commands> tables = model::table_file(view_of(text));
    if (!tables) throw std::invalid_argument("the table file, " + tables.error().message());
    options->commands.add(*tables);
  });
}

int flotilla_options_add_typed_command(flotilla_options* options, const char* name, uint32_t version, uint32_t flags,
                                       const char* const* parameters, size_t count, const char* result,
                                       flotilla_command_fn run, void* context) {
  return guarded([&] {
    require(options, name, run);
    const Signature signature(parameters, count, result);
    const CommandFn command = signature.around(command_of(run, context, flags));
    options->typed_commands.emplace_back(name);
    options->commands.insert(name, version, {command, (flags & FLOTILLA_REMOVING) != 0, signature.types()});
  });
}

int flotilla_options_add_typed_query(flotilla_options* options, const char* name, uint32_t flags,
                                     const char* const* parameters, size_t count, const char* result,
                                     flotilla_query_fn run, void* context) {
  return guarded([&] {
    require(options, name, run);
    const Signature signature(parameters, count, result);
    options->commands.add_query(name, signature.around(query_of(run, context, flags)), signature.types());
  });
}
