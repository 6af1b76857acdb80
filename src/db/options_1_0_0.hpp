// The functions that programs call if they were compiled with the headers of 1.0.0. Their Options lack `found`
// and skip_entries. The present functions have other symbols: see FLOTILLA_TAKES_OPTIONS.
// They are needed as long as the library is called libflotilla.so.1.0.
#pragma once

#include <string_view>

#include "flotilla/db.hpp"
#include "flotilla/options.hpp"

namespace flotilla::db {

// clang-format off
#define FLOTILLA_OPTIONS_OF_1_0_0(X) \
  X(data_dir) X(listen) X(advertise) X(cluster) X(join) X(bootstrap) X(join_as_learner) X(dial) X(secret_file) \
  X(certificate_file) X(key_file) X(authority_file) X(plain_text) X(command_timeout) X(request_memory) \
  X(election_timeout) X(heartbeat_interval) X(entry_bytes_max) X(pending_bytes_max) X(pending_calls_max) \
  X(batch_entries_max) X(batch_bytes_max) X(apply_interval) X(checkpoint_log_bytes) X(checkpoint_growth_bytes) \
  X(checkpoint_interval) X(accept_changed_replay) X(trailing_entries) X(log_bytes_max) X(disk_reserve_bytes) \
  X(state_bytes_max) X(feed_bytes_max) X(log_cache_bytes) X(durability) X(sync_interval) X(segment_bytes) \
  X(map_size) X(verify_bytes_max) X(readers_max) X(unclassified_max) X(classify_timeout) X(connections_max) \
  X(connections_per_address_max) X(client_memory_bytes_max) X(service_threads) X(log_sink) X(on_event)
// clang-format on

struct ShorterOptions {
#define FLOTILLA_DECLARE(field) decltype(Options::field) field;  // NOLINT(bugprone-macro-parentheses): it is a name
  FLOTILLA_OPTIONS_OF_1_0_0(FLOTILLA_DECLARE)
#undef FLOTILLA_DECLARE
};

/// Copies the fields that both kinds of options have.
template <class To, class From>
To with_fields_of(const From& from) {
  To to{};
#define FLOTILLA_COPY(field) to.field = from.field;
  FLOTILLA_OPTIONS_OF_1_0_0(FLOTILLA_COPY)
#undef FLOTILLA_COPY
  return to;
}

Result<DB> open_1_0_0(const ShorterOptions& shorter,
                      const Commands& commands) asm("_ZN8flotilla2DB4openERKNS_7OptionsERKNS_8CommandsE");
Result<void> set_option_1_0_0(ShorterOptions& shorter, std::string_view name, std::string_view text) asm(
    "_ZN8flotilla10set_optionERNS_7OptionsESt17basic_string_viewIcSt11char_traitsIcEES5_");

}  // namespace flotilla::db
