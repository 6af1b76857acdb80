// The functions that programs call if they were compiled with the headers of 1.0.0. Their Options end before
// skip_entries, so nothing may touch that field. The present functions have other symbols: see FLOTILLA_TAKES_OPTIONS.
// They are needed as long as the library is called libflotilla.so.1.0.
#pragma once

#include <string_view>

#include "flotilla/db.hpp"
#include "flotilla/options.hpp"

namespace flotilla::db {

Result<DB> open_1_0_0(const Options& shorter,
                      const Commands& commands) asm("_ZN8flotilla2DB4openERKNS_7OptionsERKNS_8CommandsE");
Result<void> set_option_1_0_0(Options& shorter, std::string_view name, std::string_view text) asm(
    "_ZN8flotilla10set_optionERNS_7OptionsESt17basic_string_viewIcSt11char_traitsIcEES5_");

}  // namespace flotilla::db
