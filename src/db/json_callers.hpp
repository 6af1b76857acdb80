// Serves clients that send JSON, and that were written or generated for an earlier program.
//
// Their arguments are encoded in the types that they had in mind, and then take the way of a Client's. A generated client says which
// those are. For any other, they are the earliest ones that the cluster has recorded and that the JSON fits. So a field that has always
// been there is still required.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "commands/interface.hpp"
#include "flotilla/detail/host.hpp"

namespace flotilla::db {

/// Thread: any.
class JsonCallers {
 public:
  explicit JsonCallers(const Interface& interface) : interface_(interface) {}

  /// Encodes what the client has sent as the arguments of a function with the given types.
  using Parse = std::function<Result<std::vector<Bytes>>(const model::Function&)>;

  /// See Host::command_from_json().
  Result<detail::JsonCall> read(FunctionKind kind, const model::Function& function, const Parse& parse,
                                std::string_view signature,
                                const std::shared_ptr<const RecordedSignatures>& recorded) const;

 private:
  /// The types of one kind of client.
  struct Client {
    std::shared_ptr<const model::Function> function;  ///< has its parameters, and the result that it gets
    SharedSignature signature;                        ///< the same
    /// The same, but with the program's own parameters. JSON that has come from the program may have those.
    SharedSignature with_own_parameters;
    bool has_own_result = true;
    bool lacks_required_field = false;
  };
  using Clients = std::shared_ptr<const std::vector<Client>>;

  Client client_with(const model::Function& own, const encoding::CallMapping& calls, bool has_own_result) const;
  Result<Clients> generated(FunctionKind kind, const model::Function& own, std::string_view signature) const;
  Clients earlier(FunctionKind kind, const model::Function& own,
                  const std::shared_ptr<const RecordedSignatures>& recorded) const;
  std::optional<detail::JsonCall> in_other_types(FunctionKind kind, const model::Function& own, const Parse& parse,
                                                 const RecordedSignatures& recorded) const;

  /// Clients choose the signatures, so the cache is emptied when they exceed this.
  static constexpr std::size_t bytes_max = std::size_t{256} << 10;

  const Interface& interface_;
  mutable std::mutex mutex_;  ///< guards the rest
  /// By the function, and the signature that a client has sent. An empty one stands for the recorded signatures.
  mutable std::map<std::tuple<FunctionKind, std::string, std::string>, Clients, std::less<>> known_;
  mutable std::size_t bytes_ = 0;
  mutable std::shared_ptr<const RecordedSignatures> recorded_;
};

}  // namespace flotilla::db
