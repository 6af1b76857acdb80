#include "db/options_1_0_0.hpp"

namespace flotilla::db {
namespace {

template <auto... Fields>
Options with_fields_of(const Options& from) {
  Options options;
  ((options.*Fields = from.*Fields), ...);
  return options;
}

}  // namespace

Result<DB> open_1_0_0(const Options& shorter, const Commands& commands) {
  return DB::open(
      with_fields_of<&Options::data_dir, &Options::listen, &Options::advertise, &Options::cluster, &Options::join,
                     &Options::bootstrap, &Options::join_as_learner, &Options::dial, &Options::secret_file,
                     &Options::certificate_file, &Options::key_file, &Options::authority_file, &Options::plain_text,
                     &Options::command_timeout, &Options::request_memory, &Options::election_timeout,
                     &Options::heartbeat_interval, &Options::entry_bytes_max, &Options::pending_bytes_max,
                     &Options::pending_calls_max, &Options::batch_entries_max, &Options::batch_bytes_max,
                     &Options::apply_interval, &Options::checkpoint_log_bytes, &Options::checkpoint_growth_bytes,
                     &Options::checkpoint_interval, &Options::accept_changed_replay, &Options::trailing_entries,
                     &Options::log_bytes_max, &Options::disk_reserve_bytes, &Options::state_bytes_max,
                     &Options::feed_bytes_max, &Options::log_cache_bytes, &Options::durability, &Options::sync_interval,
                     &Options::segment_bytes, &Options::map_size, &Options::verify_bytes_max, &Options::readers_max,
                     &Options::unclassified_max, &Options::classify_timeout, &Options::connections_max,
                     &Options::connections_per_address_max, &Options::client_memory_bytes_max,
                     &Options::service_threads, &Options::log_sink, &Options::on_event>(shorter),
      commands);
}

Result<void> set_option_1_0_0(Options& shorter, std::string_view name, std::string_view text) {
  if (name != "skip_entries") return set_option(shorter, name, text);
  return fail(Errc::invalid_argument,
              "this program was compiled for Flotilla 1.0.0, which lacks the option skip_entries. Compile it again, "
              "or use `flotilla skip`");
}

}  // namespace flotilla::db
