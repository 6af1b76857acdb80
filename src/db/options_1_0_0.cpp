#include "db/options_1_0_0.hpp"

namespace flotilla::db {

Result<DB> open_1_0_0(const ShorterOptions& shorter, const Commands& commands) {
  return DB::open(with_fields_of<Options>(shorter), commands);
}

Result<void> set_option_1_0_0(ShorterOptions& shorter, std::string_view name, std::string_view text) {
  if (name != "skip_entries") {
    auto options = with_fields_of<Options>(shorter);
    return set_option(options, name, text).map([&] { shorter = with_fields_of<ShorterOptions>(options); });
  }
  return fail(Errc::invalid_argument,
              "this program was compiled for Flotilla 1.0.0, which lacks the option skip_entries. Compile it again, "
              "or use `flotilla skip`");
}

}  // namespace flotilla::db
