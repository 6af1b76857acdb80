#include "redis/shared/wait.hpp"

#include "redis/resp/text.hpp"
#include "redis/table/catalogue.hpp"
#include "redis/types/stored_stream.hpp"

namespace flotilla::redis {

Wait::Wait(const Command& command, std::span<const std::string_view> words, Space& space) : words_(words) {
  if (command.kind != Command::blocks) {
    of_streams(command.kind == Command::writes, space);
    return;
  }
  timeout_ms_ = timeout_of(command, Args(words.subspan(1)));
  type_ = command.name.starts_with("bz") ? Type::sorted_set : Type::list;
  rivalry_ = name_of(type_);
  std::vector<KeyUse> sources = keys_of(words);
  std::erase_if(sources, [](const KeyUse& key) { return !key.reads(); });
  if (sources.empty()) return;  // the command will refuse its arguments
  keys_ = words.subspan(sources[0].position, sources.size());
  before_.assign(words.begin(), keys_.begin());
  after_.assign(keys_.end(), words.end());
  if (command.name.ends_with("mpop")) before_.back() = std::to_string(1);  // the number of keys
}

void Wait::of_streams(bool in_group, Space& space) {
  constexpr std::uint64_t count_after_waiting = 1000;
  const StreamRead read(Args(words_.subspan(1)), in_group);
  timeout_ms_ = read.timeout_ms;
  keys_ = read.keys;
  group_ = read.group;
  before_.assign(words_.begin(), keys_.begin() - 1);
  before_.insert(before_.end(), {"COUNT", std::to_string(read.count.value_or(count_after_waiting)), "STREAMS"});
  if (group_) {
    rivalry_ = "group " + std::string(*group_);
    after_.emplace_back(">");
    return;
  }
  for (std::size_t i = 0; i < keys_.size(); ++i) {
    starts_.push_back(StreamId::parse(read.ids[i]).value_or(StreamId()));
    const auto row = space.find(keys_[i]);
    if (read.ids[i] == "$" && row && row->type == type_)
      starts_.back() = StoredStream(Elements(space, keys_[i], type_, row)).history.last;
  }
}

void Wait::forget_removed_streams(Space& space) {
  const auto ids = words_.last(starts_.size());
  for (std::size_t i = 0; i < starts_.size(); ++i) {
    if (ids[i] == "$" && !space.find(keys_[i])) starts_[i] = StreamId();
  }
}

bool Wait::is_ready(Space& space, std::size_t position) const {
  const auto row = space.find(keys_[position]);
  if (!row || row->type != type_) {
    if (group_) refuse("UNBLOCKED the stream key no longer exists");
    return false;
  }
  if (type_ != Type::stream) return true;
  const StoredStream stream(Elements(space, keys_[position], type_, row));
  const auto group = group_ ? stream.group(*group_) : std::nullopt;
  if (group_ && !group) refuse("NOGROUP the consumer group this client was blocked on no longer exists");
  return !stream.entries(IdRange::after(group ? group->last : starts_[position], 1)).empty();
}

std::vector<std::string> Wait::attempt(Space& space, const IsFirst& is_first) const {
  for (std::size_t i = 0; i < keys_.size(); ++i) {
    if (!is_ready(space, i)) continue;
    if (!is_first(i)) break;
    std::vector<std::string> words = before_;
    words.emplace_back(keys_[i]);
    words.insert(words.end(), after_.begin(), after_.end());
    if (!starts_.empty()) words.push_back(starts_[i].text());
    return words;
  }
  return {};
}

}  // namespace flotilla::redis
