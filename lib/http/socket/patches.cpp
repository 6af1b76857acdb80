#include "http/socket/patches.hpp"

#include <algorithm>
#include <atomic>
#include <bit>
#include <functional>
#include <iterator>
#include <optional>

#include <fmt/format.h>

#include "http/request/text.hpp"

namespace flotilla::http {
namespace {

/// A shorter copy would save little more than its own description.
constexpr std::size_t patch_block_bytes = 32;
/// Blocks overlap, so that one of them has the whole key of each row, wherever that begins.
constexpr std::size_t patch_block_distance = patch_block_bytes / 2;
/// A shorter result fits into one packet.
constexpr std::size_t patched_bytes_min = 1024;

std::atomic<std::size_t> all_sent_result_bytes = 0;

std::size_t common_length(const auto& one, const auto& one_end, const auto& other, const auto& other_end) {
  return static_cast<std::size_t>(std::mismatch(one, one_end, other, other_end).first - one);
}
std::size_t common_prefix_length(std::string_view one, std::string_view other) {
  return common_length(one.begin(), one.end(), other.begin(), other.end());
}
std::size_t common_suffix_length(std::string_view one, std::string_view other) {
  return common_length(one.rbegin(), one.rend(), other.rbegin(), other.rend());
}

/// Finds the blocks of a part of a text by their contents. It leaves out those that occur twice, because rows
/// have much in common, and a match in the wrong row ends soon.
class UniqueBlocks {
 public:
  UniqueBlocks(std::string_view text, std::size_t begin, std::size_t end)
      : text_(text), slots_(std::bit_ceil(2 * ((end - begin) / patch_block_distance) + 1), none) {
    for (std::size_t at = begin; at + patch_block_bytes <= end; at += patch_block_distance) {
      std::size_t& slot = slots_[slot_of(text.substr(at))];
      slot = slot == none ? at : several;
    }
  }

  /// Returns the position of the block with which `rest` begins. Requires: `rest` has the size of a block or more.
  std::optional<std::size_t> find(std::string_view rest) const {
    const std::size_t at = slots_[slot_of(rest)];
    if (at >= several || !rest.starts_with(text_.substr(at, patch_block_bytes))) return std::nullopt;
    return at;
  }

 private:
  static constexpr std::size_t none = SIZE_MAX;
  static constexpr std::size_t several = none - 1;

  std::size_t slot_of(std::string_view rest) const {
    return std::hash<std::string_view>()(rest.substr(0, patch_block_bytes)) & (slots_.size() - 1);
  }

  std::string_view text_;
  std::vector<std::size_t> slots_;
};

/// A patch refers to whole messages, which have their id before the text that the steps refer to.
std::string patch_message(std::uint64_t id, const std::vector<PatchStep>& steps, Index index) {
  const std::size_t head = fmt::formatted_size(R"({{"id":{},)", id);
  std::string message = fmt::format(R"({{"id":{},"patch":[[0,{}],)", id, head);
  for (const PatchStep& step : steps) {
    if (!step.text.empty()) message.append(json(step.text)).append(",");
    if (step.end > step.begin)
      fmt::format_to(std::back_inserter(message), "[{},{}],", head + step.begin, head + step.end);
  }
  fmt::format_to(std::back_inserter(message), R"(",\"index\":{}}}"]}})", index.value);
  return message;
}

}  // namespace

std::vector<PatchStep> difference(std::string_view old, std::string_view wanted) {
  std::vector<PatchStep> steps;
  std::size_t done = 0;  // the steps make this much of `wanted`
  const auto splits_character = [wanted](std::size_t at) {
    return at < wanted.size() && (static_cast<unsigned char>(wanted[at]) & 0xc0U) == 0x80U;
  };
  const auto copy = [&](std::size_t from, std::size_t to, std::size_t size) {
    for (; size > 0 && splits_character(to); --size) ++from, ++to;
    while (size > 0 && splits_character(to + size)) --size;
    if (size == 0) return;
    steps.push_back({wanted.substr(done, to - done), from, from + size});
    done = to + size;
  };

  // Most changes are in one place, and then nothing needs to be hashed.
  const std::size_t prefix = common_prefix_length(old, wanted);
  const std::size_t suffix = common_suffix_length(old.substr(prefix), wanted.substr(prefix));
  const std::size_t end = wanted.size() - suffix;
  copy(0, 0, prefix);
  const UniqueBlocks blocks(old, prefix, old.size() - suffix);
  for (std::size_t at = prefix; at + patch_block_bytes <= end;) {
    const std::string_view rest = wanted.substr(at, end - at);
    const std::optional<std::size_t> found = blocks.find(rest);
    if (!found) {
      // New text is crossed in growing strides. They are odd, so they still meet the blocks of a long match.
      at += std::min((at - done) / 1024 | 1U, patch_block_bytes - 1);
      continue;
    }
    const std::size_t after = common_prefix_length(old.substr(*found), rest);
    // A long match replaces the short ones before it, which have come from wrong rows. Its reach keeps the time linear.
    const std::size_t reach = std::min(at, at - done + after);
    std::size_t before = common_suffix_length(old.substr(0, *found), wanted.substr(at - reach, reach));
    for (; !steps.empty() && done - (steps.back().end - steps.back().begin) >= at - before; steps.pop_back())
      done -= steps.back().text.size() + steps.back().end - steps.back().begin;
    before = std::min(before, at - done);
    copy(*found - before, at - before, before + after);
    at += after;
  }
  copy(old.size() - suffix, end, suffix);
  if (done < wanted.size()) steps.push_back({wanted.substr(done)});
  return steps;
}

ResultText::~ResultText() {
  if (is_remembered_) all_sent_result_bytes -= bytes();
}

std::shared_ptr<const std::vector<PatchStep>> ResultText::steps_from(
    const std::shared_ptr<const ResultText>& old) const {
  const std::lock_guard lock(mutex_);
  if (compared_.lock() != old) {
    steps_ = std::make_shared<const std::vector<PatchStep>>(difference(old->text(), text_));
    compared_ = old;
  }
  return steps_;
}

std::string result_message(std::uint64_t id, const ResultText& result, Index index) {
  return fmt::format(R"({{"id":{},{},"index":{}}})", id, result.text(), index.value);
}

std::string SentResults::shorten(std::uint64_t id, const std::shared_ptr<const ResultText>& result, Index index) {
  std::string patch;
  if (const auto old = texts_.find(id); old != texts_.end()) {
    const auto steps = result->steps_from(old->second.result);
    std::size_t copied = 0;
    for (const PatchStep& step : *steps) copied += step.end - step.begin;
    if (copied > result->text().size() / 2) patch = patch_message(id, *steps, index);
  }
  remember(id, result);
  return !patch.empty() && patch.size() < result->text().size() ? patch : result_message(id, *result, index);
}

void SentResults::remember(std::uint64_t id, const std::shared_ptr<const ResultText>& result) {
  forget(id);
  const bool fits = result->is_remembered_ || all_sent_result_bytes + result->bytes() <= all_bytes_max_;
  if (result->text().size() < patched_bytes_min || !fits) return;
  Sent& sent = texts_[id] = {result};
  if (result->is_remembered_.exchange(true)) return;
  all_sent_result_bytes += sent.charged_bytes = result->bytes();
  memory_.set(bytes_ += sent.charged_bytes);
}

void SentResults::forget(std::uint64_t id) {
  if (const auto old = texts_.extract(id)) memory_.set(bytes_ -= old.mapped().charged_bytes);
}

void SentResults::clear() {
  while (!texts_.empty()) forget(texts_.begin()->first);
}

}  // namespace flotilla::http
