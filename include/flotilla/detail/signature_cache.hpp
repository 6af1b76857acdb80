// Makes the signature of a command, a query or a table only once. Applications must not use this.
#pragma once

#include <atomic>
#include <string_view>

#include "flotilla/detail/type_info.hpp"
#include "flotilla/signature.hpp"

namespace flotilla::detail {

/// Each combination of C++ types has one of these, with static storage. Declarations that share it differ only in their names.
/// Its signatures are never freed, so copying a pointer to one counts no references. Thread: any.
class SignatureCache {
 public:
  /// `names` has one element for each parameter, which is nullptr if they have no names.
  SharedSignature of_function(TypeList parameters, const char* const* names, const TypeInfo& result);
  /// `layout` is the newest one of the table.
  SharedSignature of_table(const TypeInfo& key, std::string_view layout, const TypeInfo& row);

 private:
  struct Known;
  SharedSignature add(Known known);

  std::atomic<const Known*> newest_ = nullptr;
};

}  // namespace flotilla::detail
