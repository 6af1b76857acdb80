#include "loader.hpp"

#include <algorithm>
#include <fstream>
#include <sstream>
#include <utility>

#include <fmt/format.h>

namespace catalog {

using flotilla::Errc;
using flotilla::fail;
using flotilla::Result;

namespace {

constexpr std::size_t in_progress_max = 256;

}  // namespace

Result<Input> read_input(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return fail(Errc::io_error, path + " cannot be read");
  std::stringstream all;
  all << file.rdbuf();
  Input input;
  input.text = std::make_shared<const std::string>(std::move(all).str());
  if (input.text->rfind("Status: ", 0) == 0 || input.text->find("\nStatus: ") != std::string::npos) {
    input.identity = Identity::installed;
  }
  Stanzas stanzas(*input.text);
  while (const auto stanza = stanzas.next()) {
    const Result<Package> package = parse_package(*stanza);
    if (package) {
      input.records.push_back({record_key(*package, input.identity), *stanza});
    } else {
      input.malformed.push_back(fmt::format("line {}: {}", stanzas.line(), package.error().message()));
    }
  }
  if (input.records.empty()) return fail(Errc::invalid_argument, path + " contains no package record");
  return input;
}

Result<void> Loader::load(std::span<const Record> records) {
  {
    const std::scoped_lock lock(mutex_);
    last_acknowledgement_ = Clock::now();
  }
  for (const Record& record : records) {
    wait_until_below(in_progress_max);
    send(record);
  }
  wait_until_below(1);
  const std::scoped_lock lock(mutex_);
  if (failure_) return fail(*failure_);
  return {};
}

void Loader::send(const Record& record) {
  {
    const std::scoped_lock lock(mutex_);
    if (failure_) return;
    ++in_progress_;
  }
  client_.command(upsert_package(identity_, std::string(record.text)),
                  [this, key = record.key](const Result<std::string>& result) { ended(key, result); });
}

void Loader::ended(const std::string& key, const Result<std::string>& result) {
  // Notify under the lock: as soon as it is released, load() may return, and this object may be destroyed.
  const std::scoped_lock lock(mutex_);
  --in_progress_;
  changed_.notify_all();
  if (!result) {
    if (!failure_) failure_ = flotilla::Error(result.error().code(), key + ": " + result.error().message());
    return;
  }
  const Clock::time_point now = Clock::now();
  longest_pause_ = std::max(longest_pause_, now - last_acknowledgement_);
  last_acknowledgement_ = now;
  ++acknowledged_;
  ++written_[key];
}

void Loader::wait_until_below(std::size_t calls) {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] { return in_progress_ < calls; });
}

std::size_t Loader::acknowledged() const {
  const std::scoped_lock lock(mutex_);
  return acknowledged_;
}

std::size_t Loader::in_progress() const {
  const std::scoped_lock lock(mutex_);
  return in_progress_;
}

Loader::Clock::duration Loader::longest_pause() const {
  const std::scoped_lock lock(mutex_);
  return longest_pause_;
}

Revisions Loader::written() const {
  const std::scoped_lock lock(mutex_);
  return written_;
}

std::optional<std::string> compare(const Revisions& acknowledged, const Revisions& found) {
  for (const auto& [key, writes] : acknowledged) {
    const auto at = found.find(key);
    const std::uint64_t took_effect = at == found.end() ? 0 : at->second;
    if (took_effect != writes) {
      return fmt::format("{}: {} writes were acknowledged, but {} took effect", key, writes, took_effect);
    }
  }
  for (const auto& [key, writes] : found) {
    if (!acknowledged.contains(key)) return key + ": this record was never written";
  }
  return std::nullopt;
}

}  // namespace catalog
