// Lets your own types be fields, keys and arguments. Say how a type becomes one that encoding.hpp lists, and back:
//
//   template <>
//   struct flotilla::model::Stored<Money> {
//     static std::int64_t to(const Money& money) { return money.cents(); }
//     static Money from(std::int64_t cents) { return Money(cents); }
//   };
//
// The type needs a default constructor. Put the specialization next to it, before its first use. Keys are sorted as the
// results of `to` are. Only these results are stored, and the stored schema has their type. If `from` throws for an
// argument, the command fails.
#pragma once

#include "flotilla/encoding.hpp"

namespace flotilla::model {

template <class T>
struct Stored {};

}  // namespace flotilla::model

namespace flotilla::detail {

template <class T>
concept HasStored = requires {
  &model::Stored<T>::from;
};

template <HasStored T>
struct Conversion<T> : model::Stored<T> {};

}  // namespace flotilla::detail
