#include "encoding/error_types.hpp"

#include <map>
#include <mutex>
#include <shared_mutex>
#include <utility>

#include "flotilla/call_json.hpp"
#include "flotilla/model/errors.hpp"

namespace flotilla {
namespace {

class ErrorTypes {
 public:
  /// The object is never destroyed, because threads may outlive static objects.
  static ErrorTypes& of_process() {
    static ErrorTypes& types = *new ErrorTypes();
    return types;
  }

  bool add(std::string_view name, const std::string& meaning) {
    std::optional<detail::TypeTree> type = detail::TypeTree::parse(meaning);
    const std::lock_guard lock(mutex_);
    return type && types_[std::string(name)].emplace(meaning, std::move(*type)).second;
  }

  std::optional<std::string> show(const detail::ErrorParts& error) const {
    const Bytes fields = typed_argument(error.json);
    const std::shared_lock lock(mutex_);
    const auto candidates = types_.find(error.name);
    if (candidates == types_.end()) return std::nullopt;
    std::optional<std::string> shown;
    for (const auto& [meaning, type] : candidates->second) {
      std::optional<std::string> text = detail::json_of_value(type, fields);
      if (text && shown && text != shown) return std::nullopt;
      if (text) shown = std::move(text);
    }
    return shown;
  }

 private:
  /// Tables throw these without model::reject().
  ErrorTypes() { add_all<model::Missing, model::Duplicate, model::Dangling, model::Violated, model::NotReady>(); }
  template <class... E>
  void add_all() {
    (add(E::error_name, detail::meaning_text<E>()), ...);
  }

  mutable std::shared_mutex mutex_;  ///< a plugin may be loaded at any time
  std::map<std::string, std::map<std::string, detail::TypeTree>, std::less<>> types_;  ///< by name and meaning
};

}  // namespace

bool detail::register_error_type(std::string_view name, const std::string& meaning) {
  return ErrorTypes::of_process().add(name, meaning);
}

std::optional<std::string> encoding::named_fields_of(const Error& error) {
  const std::optional<detail::ErrorParts> parts = detail::parts_of_error(error);
  return parts ? ErrorTypes::of_process().show(*parts) : std::nullopt;
}

}  // namespace flotilla
