// The signatures of a program's typed commands and queries, and those of all programs that a cluster has run.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "flotilla/command.hpp"
#include "flotilla/signature.hpp"

namespace flotilla {

/// Stored by its number.
enum class FunctionKind : std::uint8_t { command, query };

/// Returns "the command 'transfer'" or "the query 'balance'", for messages.
std::string function_in_words(FunctionKind kind, std::string_view name);

/// Derives the signature of types that were declared at run time, as in C and Python. It has no defaults then. It stays empty if an
/// application has filled in the types without their meanings.
void complete_signature(CommandTypes& types);

/// The fields are in the log, in this order.
struct ProgramSignatures {
  using Texts = std::map<std::string, std::string, std::less<>>;

  Texts commands;  ///< by label
  Texts queries;

  /// Leaves out the library's own functions.
  static ProgramSignatures of(const Commands& program);
};

struct RecordedSignature {
  FunctionKind kind;
  std::string name;
  TypeSignature signature;

  /// Is the same on all members. A stored result begins with the id of the signature that it has.
  std::uint64_t id() const;
};
/// By id.
using RecordedSignatures = std::map<std::uint64_t, RecordedSignature>;

}  // namespace flotilla
