#include "flotilla/standard.hpp"

#include <optional>
#include <utility>

namespace flotilla {

namespace {

Result<void> without_value(const Result<Bytes>& result) {
  if (!result) return fail(result.error());
  return {};
}

}  // namespace

Result<void> StandardDB::put(std::string_view table, std::string_view key, std::string_view value, CallOptions call) {
  return without_value(db_.command("put", {table, key, value}, std::move(call)).get());
}

Changed StandardDB::put_if_absent(std::string_view table, std::string_view key, std::string_view value,
                                  CallOptions call) {
  return decode_flag(db_.command("put_if_absent", {table, key, value}, std::move(call)).get());
}

Result<Swap> StandardDB::compare_and_swap(std::string_view table, std::string_view key,
                                          std::optional<std::string_view> expected, std::string_view desired,
                                          CallOptions call) {
  if (!expected) return decode_swap(db_.command("compare_and_swap", {table, key, desired}, std::move(call)).get());
  return decode_swap(db_.command("compare_and_swap", {table, key, *expected, desired}, std::move(call)).get());
}

Changed StandardDB::compare_and_remove(std::string_view table, std::string_view key, std::string_view expected,
                                       CallOptions call) {
  return decode_flag(db_.command("compare_and_remove", {table, key, expected}, std::move(call)).get());
}

Changed StandardDB::remove(std::string_view table, std::string_view key, CallOptions call) {
  return decode_flag(db_.command("remove", {table, key}, std::move(call)).get());
}

Result<BatchResult> StandardDB::batch(const Batch& steps, CallOptions call) {
  return decode_batch(db_.command(steps.command(), steps.args(), std::move(call)).get());
}

Result<void> StandardDB::noop(CallOptions call) {
  return without_value(db_.command("noop", {}, std::move(call)).get());
}

Result<std::optional<Bytes>> StandardDB::get(std::string_view table, std::string_view key, Consistency consistency,
                                             CallOptions call) {
  return db_.get(table, key, consistency, std::move(call));
}

}  // namespace flotilla
