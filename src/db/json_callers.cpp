#include "db/json_callers.hpp"

#include <algorithm>
#include <utility>

#include "encoding/meaning.hpp"
#include "encoding/signature.hpp"
#include "encoding/type_tree.hpp"

namespace flotilla::db {
namespace {

/// Whether the shape of a function is the one that its type texts suggest. Only then are the integer keys of its maps sent as texts.
bool has_usual_shape(const model::Function& function) {
  std::string shape;
  for (const std::string& parameter : function.parameters) {
    if (const auto type = encoding::shared_type(parameter)) shape += type->shape();
  }
  return shape == function.shape;
}

SharedSignature signature_with(std::string_view parameters, std::string_view result) {
  return std::make_shared<const TypeSignature>(encoding::function_signature(parameters, result));
}

}  // namespace

JsonCallers::Client JsonCallers::client_with(const model::Function& own, const encoding::CallMapping& calls,
                                             bool has_own_result) const {
  model::Function theirs{
      .name = own.name, .is_typed = true, .result = own.result, .result_meaning = own.result_meaning};
  const bool has_shape = has_usual_shape(own);
  for (const detail::TypeTree& parameter : calls.caller_parameters()) {
    theirs.parameters.push_back(
        encoding::without_notes(theirs.parameter_meanings.emplace_back(encoding::meaning_of(parameter))));
    if (has_shape) theirs.shape += parameter.shape();
    if (!parameter.field.empty()) theirs.parameter_names.push_back(parameter.field);
  }
  if (!has_own_result) {
    theirs.result_meaning = encoding::meaning_of(*calls.caller_result());
    theirs.result = encoding::without_notes(theirs.result_meaning);
  }
  const encoding::SignatureHalves caller = encoding::halves_of(calls.caller());
  const encoding::SignatureHalves program = encoding::halves_of(own.signature);
  const std::string_view result = has_own_result ? program.result : caller.result;
  return {.function = std::make_shared<const model::Function>(std::move(theirs)),
          .signature = signature_with(caller.parameters, result),
          .with_own_parameters = signature_with(program.parameters, result),
          .has_own_result = has_own_result,
          .lacks_required_field = calls.of_arguments().required_addition.has_value()};
}

Result<JsonCallers::Clients> JsonCallers::generated(FunctionKind kind, const model::Function& own,
                                                    std::string_view signature) const {
  const std::lock_guard lock(mutex_);
  if (const auto at = known_.find(std::tie(kind, own.name, signature)); at != known_.end()) return at->second;
  const TypeSignature theirs{std::string(signature)};
  if (const auto allowed = interface_.calls_of(kind, own.name, &theirs); !allowed) return fail(allowed.error());
  const Interface::Calls calls = interface_.compare(kind, own.name, theirs);
  // The client gets the fields that it does not know too, so that they stay in an object that it sends back.
  const encoding::TypeDifferences& result = calls->of_result();
  const bool has_own_result = !result.adds_fields && !result.has_new_names && !result.narrowing;
  if (bytes_ > bytes_max) {
    known_.clear();
    bytes_ = 0;
  }
  bytes_ += signature.size();
  return known_[{kind, own.name, std::string(signature)}] =
             std::make_shared<const std::vector<Client>>(1, client_with(own, *calls, has_own_result));
}

JsonCallers::Clients JsonCallers::earlier(FunctionKind kind, const model::Function& own,
                                          const std::shared_ptr<const RecordedSignatures>& recorded) const {
  const std::lock_guard lock(mutex_);
  if (recorded != recorded_) {
    recorded_ = recorded;
    known_.clear();
  }
  if (const auto at = known_.find(std::tuple(kind, std::string_view(own.name), std::string_view())); at != known_.end())
    return at->second;
  std::vector<Client> clients;
  for (const auto& [id, one] : *recorded) {
    if (one.kind != kind || one.name != own.name) continue;
    const Interface::Calls calls = interface_.compare(kind, own.name, one.signature);
    const encoding::TypeDifferences& found = calls->of_arguments();
    if (found.conflict || found.lacks_default || !found.adds_fields) continue;
    Client client = client_with(own, *calls, true);
    const auto is_same = [&](const Client& other) { return other.signature->text == client.signature->text; };
    if (std::ranges::none_of(clients, is_same)) clients.push_back(std::move(client));
  }
  // Each field of a type text has one colon.
  std::ranges::sort(clients, {}, [](const Client& one) { return std::ranges::count(one.signature->text, ':'); });
  return known_[{kind, own.name, {}}] = std::make_shared<const std::vector<Client>>(std::move(clients));
}

/// During a rollout, an object that has come from an upgraded member may go back to one that lacks some of its fields.
std::optional<detail::JsonCall> JsonCallers::in_other_types(FunctionKind kind, const model::Function& own,
                                                            const Parse& parse,
                                                            const RecordedSignatures& recorded) const {
  for (const auto& [id, one] : recorded) {
    if (one.kind != kind || one.name != own.name) continue;
    const Interface::Calls calls = interface_.compare(kind, own.name, one.signature);
    if (calls->of_arguments().conflict || calls->of_arguments().adds_fields || calls->keeps_arguments()) continue;
    const Client client = client_with(own, *calls, true);
    if (auto args = parse(*client.function)) return detail::JsonCall{std::move(*args), client.signature};
  }
  return std::nullopt;
}

Result<detail::JsonCall> JsonCallers::read(FunctionKind kind, const model::Function& function, const Parse& parse,
                                           std::string_view signature,
                                           const std::shared_ptr<const RecordedSignatures>& recorded) const {
  Result<std::vector<Bytes>> own = parse(function);
  const bool is_typed = interface_.own(kind, function.name) != nullptr;
  const auto in_own_types = [&]() -> Result<detail::JsonCall> {
    if (own) return detail::JsonCall{std::move(*own)};
    auto other = is_typed ? in_other_types(kind, function, parse, *recorded) : std::nullopt;
    return other ? Result<detail::JsonCall>(std::move(*other)) : fail(own.error());
  };
  if (signature == function.signature || !is_typed) return in_own_types();
  const Result<Clients> clients =
      signature.empty() ? earlier(kind, function, recorded) : generated(kind, function, signature);
  if (!clients) return fail(clients.error());
  const auto shown_to = [](const Client& client) { return client.has_own_result ? nullptr : client.function; };
  for (const Client& client : **clients) {
    if (own && client.lacks_required_field) continue;  // the JSON has that field
    if (auto args = parse(*client.function))
      return detail::JsonCall{std::move(*args), client.signature, shown_to(client)};
  }
  if (signature.empty()) return in_own_types();
  if (!own) return fail(own.error());
  const Client& client = (*clients)->front();
  return detail::JsonCall{std::move(*own), client.with_own_parameters, shown_to(client)};
}

}  // namespace flotilla::db
