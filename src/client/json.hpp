// JSON of the structures of fields.hpp. Durations are in milliseconds or microseconds, which their names say. The ids of
// members and clusters are hexadecimal strings, because JavaScript's numbers are too small for them.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "client/record.hpp"
#include "encoding/text.hpp"

namespace flotilla::client {

template <class T>
std::string to_json(const T& value) {
  if constexpr (HasFields<const T>) {
    std::string json = "{";
    visit_fields(value, [&](std::string_view name, const auto& field) {
      using Field = std::remove_cvref_t<decltype(field)>;
      std::string_view unit;
      if constexpr (std::is_same_v<Field, std::chrono::milliseconds>) unit = "_ms";
      if constexpr (std::is_same_v<Field, std::chrono::nanoseconds>) unit = "_us";
      json += fmt::format("{}\"{}{}\":{}", json.size() > 1 ? "," : "", name, unit, to_json(field));
    });
    return json + "}";
  } else if constexpr (IsOptional<T>::value) {
    return value ? to_json(*value) : "null";
  } else if constexpr (IsVector<T>::value) {
    std::string json = "[";
    for (const auto& one : value) json += (json.size() > 1 ? "," : "") + to_json(one);
    return json + "]";
  } else if constexpr (std::is_same_v<T, std::chrono::nanoseconds>) {
    return fmt::format("{}", static_cast<double>(value.count()) / 1000);
  } else if constexpr (IsDuration<T>::value) {
    return fmt::format("{}", value.count());
  } else if constexpr (std::is_same_v<T, std::string>) {
    return encoding::json_text(value);
  } else if constexpr (std::is_same_v<T, Error>) {
    return fmt::format("{{\"code\":{},\"message\":{}}}", value.code().value(), encoding::json_text(value.message()));
  } else if constexpr (std::is_same_v<T, ClusterId>) {
    return fmt::format("\"{:016x}{:016x}\"", value.high, value.low);
  } else if constexpr (std::is_same_v<T, NodeId>) {
    return fmt::format("\"{:016x}\"", value.value);
  } else if constexpr (std::is_same_v<T, Role> || std::is_same_v<T, Unwritten> ||
                       std::is_same_v<T, Status::Step::Kind> || std::is_same_v<T, Status::Step::State> ||
                       std::is_same_v<T, Metrics::Event::Kind>) {
    return encoding::json_text(to_string(value));
  } else if constexpr (std::is_same_v<T, Errc>) {
    return encoding::json_text(Error(value).message());
  } else if constexpr (requires { value.value; }) {
    return fmt::format("{}", value.value);
  } else {
    return fmt::format("{}", value);
  }
}

}  // namespace flotilla::client
