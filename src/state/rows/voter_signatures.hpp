// Lets members whose programs have different fields in the parameters or the result of a command apply its calls alike.
//
// Arguments are logged as their caller has encoded them, and each member converts them to its own types. A result is stored in the type
// with the fewest fields that a voter has, so that all voters store the same bytes. It begins with the id of that signature, and so a
// later program can still read it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "commands/signatures.hpp"
#include "encoding/call_mapping.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/applied.hpp"
#include "state/values/payload.hpp"
#include "state/values/programs.hpp"

namespace flotilla::state {

/// The arguments of a call in the types of this member.
struct OwnArguments {
  std::vector<Bytes> values = {};
  encoding::UnknownFields unknown = {};  ///< to their caller
  std::optional<Error> refusal = {};     ///< with which the call fails on all members instead
};

/// Thread: apply.
class VoterSignatures {
 public:
  /// `own` must live as long as this. Its functions identify the versions of its commands.
  explicit VoterSignatures(const Commands& own);

  void update(const Sessions& sessions, const Applied& applied, const Programs& voters);

  /// Returns nullopt if the arguments need no conversion, or if the programs differ by more than their fields. Fails with
  /// unknown_command if all voters can convert them, but this program cannot.
  Result<std::optional<OwnArguments>> arguments(const CommandFn& command, const CommandPayload& call,
                                                const Sessions& sessions) const;
  /// Gives the arguments of a timer the fields that were appended since it began. Returns nullopt if they lack none.
  std::optional<OwnArguments> padded(const CommandFn& command, std::span<const std::string_view> args) const;
  /// Returns the arguments of a new timer as all voters store them. Returns nullopt unless their programs differ only by appended
  /// fields. Error: invalid_argument, whose message is a clause about a field that is set, but that some voters lack.
  std::optional<Result<std::vector<Bytes>>> for_timer(std::string_view command,
                                                      std::span<const std::string_view> args) const;
  /// Whether these arguments have that field, with its default.
  bool passes_default(std::string_view command, std::span<const std::string_view> args,
                      const encoding::UnknownField& field) const;

  /// Returns a result without the fields that some voter lacks; nullopt if that changes nothing.
  std::optional<Bytes> common_result(const CommandFn& command, std::string_view result) const;
  /// Returns a result as all voters store it; nullopt if they store it as it is.
  std::optional<Bytes> stored_result(const CommandFn& command, std::string_view result) const;
  /// Turns a stored result into one of this program's type. `command` is empty if the caller does not know it.
  void restore(std::string_view command, Result<Bytes>& result, const RecordedSignatures& recorded) const;

 private:
  /// One version of a typed command.
  struct Function {
    std::string label;
    std::string words;
    RecordedSignature own;
    bool has_structures = false;  ///< among its parameters
    bool has_result = false;
    // These follow from the members' sessions:
    std::map<NodeId, TypeSignature> members = {};   ///< of those that have this version
    bool differs = false;                           ///< for any of them
    std::vector<const TypeSignature*> voters = {};  ///< the distinct ones; empty unless all voters have this version
    const TypeSignature* common_result = nullptr;
    std::uint64_t result_id = 0;
  };

  static void compare_voters(Function& function, const std::vector<NodeId>& voters);
  const Function* find(const CommandFn& command) const;
  const Function* newest(std::string_view command) const;
  std::optional<Bytes> projected(const Function& function, std::string_view result) const;

  std::unordered_map<const CommandFn*, Function> functions_;
  std::map<std::string, const Function*, std::less<>> newest_;
  std::unique_ptr<const encoding::CallMappings> mappings_;
};

}  // namespace flotilla::state
