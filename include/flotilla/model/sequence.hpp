// Numbers for new rows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/model/reader.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::model {

/// Gives out 1, 2, 3 and so on, and no number twice, even if its row was removed. A command that fails uses up no number. All
/// sequences are rows of the table `flotilla:sequences`.
///
/// Register it with Commands::add(), or a command that takes a number fails. A program that has renamed it cannot start,
/// because it would count from 1 again.
class Sequence {
 public:
  template <std::size_t Size>
  constexpr explicit Sequence(const char (&name)[Size]) : name_(name, Size - 1) {}

  /// Returns the next number. After 2^63 - 1, it fails the command.
  std::int64_t next(WriteTxn& txn) const;
  /// Returns the last number that was given out; 0 before the first.
  std::int64_t last(Reader txn) const;
  /// Makes sure that next() returns more than `used`, for a table that already has rows.
  void skip(WriteTxn& txn, std::int64_t used) const;

  /// For the library.
  constexpr detail::SequenceDeclaration flotilla_declaration() const { return {name_}; }

 private:
  std::string_view name_;
};

}  // namespace flotilla::model
