// Encodes the structures of fields.hpp. Each field has its name before it, so members and clients of different versions
// understand each other: a reader leaves out what it does not know. net/PROTOCOL.md#clients
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/codec.hpp"
#include "base/error_codec.hpp"
#include "client/fields.hpp"

namespace flotilla::client {

template <class T>
struct IsOptional : std::false_type {};
template <class T>
struct IsOptional<std::optional<T>> : std::true_type {};
template <class T>
struct IsVector : std::false_type {};
template <class T>
struct IsVector<std::vector<T>> : std::true_type {};
template <class T>
struct IsDuration : std::false_type {};
template <class R, class P>
struct IsDuration<std::chrono::duration<R, P>> : std::true_type {};

template <class T>
void encode_value(Encoder& out, const T& value) {
  if constexpr (HasFields<const T>) {
    std::string record;
    Encoder inner(record);
    visit_fields(value, [&](std::string_view name, const auto& field) {
      std::string bytes;
      Encoder field_out(bytes);
      encode_value(field_out, field);
      inner.bytes(name).bytes(bytes);
    });
    out.bytes(record);
  } else if constexpr (IsOptional<T>::value) {
    out.u8(value.has_value());
    if (value) encode_value(out, *value);
  } else if constexpr (IsVector<T>::value) {
    out.u32(static_cast<std::uint32_t>(value.size()));
    for (const auto& one : value) encode_value(out, one);
  } else if constexpr (IsDuration<T>::value) {
    out.u64(static_cast<std::uint64_t>(value.count()));
  } else if constexpr (std::is_same_v<T, std::string>) {
    out.bytes(value);
  } else if constexpr (std::is_same_v<T, Error>) {
    out.u32(static_cast<std::uint32_t>(value.code().value())).bytes(value.message());
    out.u64(detail::CauseSet(value).bits);
  } else if constexpr (std::is_same_v<T, ClusterId>) {
    out.u64(value.high).u64(value.low);
  } else if constexpr (requires { value.value; }) {  // Index, Term, NodeId
    out.u64(value.value);
  } else {
    out.u64(static_cast<std::uint64_t>(value));
  }
}

/// Leaves `value` as it is where the bytes are malformed; Decoder::ok() then says so.
template <class T>
void decode_value(Decoder& in, T& value) {
  if constexpr (HasFields<T>) {
    std::map<std::string_view, std::string_view> fields;
    for (Decoder record(in.bytes()); record.remaining() > 0 && record.ok();) {
      const std::string_view name = record.bytes();
      fields[name] = record.bytes();
    }
    visit_fields(value, [&](std::string_view name, auto& field) {
      const auto found = fields.find(name);
      if (found == fields.end()) return;
      Decoder bytes(found->second);
      decode_value(bytes, field);
    });
  } else if constexpr (IsOptional<T>::value) {
    value.reset();
    if (in.u8() == 0) return;
    if constexpr (std::is_same_v<typename T::value_type, Error>) {
      const auto code = static_cast<Errc>(in.u32());
      const std::string_view message = in.bytes();
      value = ErrorHead{code, decode_trailing_causes(in)}.with(message);
    } else {
      // For Clang, a nested struct with default values can count as not default constructible.
      decode_value(in, value.emplace(typename T::value_type()));
    }
  } else if constexpr (IsVector<T>::value) {
    value.clear();
    for (std::uint32_t left = in.u32(); left > 0 && in.remaining() > 0; --left) decode_value(in, value.emplace_back());
  } else if constexpr (IsDuration<T>::value) {
    value = T(static_cast<typename T::rep>(in.u64()));
  } else if constexpr (std::is_same_v<T, std::string>) {
    value = in.bytes();
  } else if constexpr (std::is_same_v<T, ClusterId>) {
    value.high = in.u64();
    value.low = in.u64();
  } else if constexpr (requires { value.value; }) {
    value.value = in.u64();
  } else {
    value = static_cast<T>(in.u64());
  }
}

template <class T>
std::string encode_record(const T& value) {
  std::string bytes;
  Encoder out(bytes);
  encode_value(out, value);
  return bytes;
}
template <class T>
std::optional<T> decode_record(std::string_view bytes) {
  T value;
  Decoder in(bytes);
  decode_value(in, value);
  return in.done() ? std::optional(std::move(value)) : std::nullopt;
}

}  // namespace flotilla::client
