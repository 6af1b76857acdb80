#include "flotilla/model/feature.hpp"

#include <fmt/format.h>

#include "base/printable.hpp"
#include "commands/command_label.hpp"
#include "flotilla/detail/declaration.hpp"

namespace flotilla {

void model::Feature::add_to(Commands& commands) const {
  constexpr std::size_t name_bytes_max = 100;
  std::string& wrong = detail::Declarations::to_change(commands).wrong;
  if ((name_.empty() || name_.size() > name_bytes_max || name_.contains('@')) && wrong.empty()) {
    wrong =
        fmt::format("a feature is named {}, but a name has 1 to {} bytes, and no @", in_quotes(name_), name_bytes_max);
    return;
  }
  const auto refuse = [](WriteTxn& /*txn*/, const Args& /*args*/) -> Result<Bytes> {
    return fail(Errc::invalid_argument, "a feature cannot be called");
  };
  if (!is_finished_) commands.add(command_of_feature(name_), feature_off, refuse);
  commands.add(command_of_feature(name_), feature_on, refuse);
}

void model::Feature::add_needs(Commands& commands, const Needs& needs) const {
  needs.add_to(commands, command_of_feature(name_), feature_on);
}

}  // namespace flotilla
