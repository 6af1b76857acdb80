#include "http/socket/shared_results.hpp"

#include <map>
#include <tuple>
#include <utility>

#include <fmt/format.h>

namespace flotilla::http {
namespace {

class SubscriberGroups {
 public:
  /// The database, the caller, the query, the client's signature, whether it wants the type, and the arguments.
  using Key = std::tuple<const DB*, std::string, std::string, std::string, bool, std::vector<Bytes>>;

  std::shared_ptr<SharedResults> join(Key key, const QueryRequest& query) {
    const std::lock_guard lock(mutex_);
    std::weak_ptr<Group>& known = groups_[key];
    std::shared_ptr<Group> group = known.lock();
    if (!group) known = group = std::make_shared<Group>(*this, std::move(key), query);
    return {group, &group->results};
  }

 private:
  struct Group {
    Group(SubscriberGroups& all, Key its_key, const QueryRequest& query)
        : owner(all), key(std::move(its_key)), results(query.function, query.wants_type) {}
    Group(const Group&) = delete;
    Group& operator=(const Group&) = delete;
    ~Group() {
      const std::lock_guard lock(owner.mutex_);
      if (const auto at = owner.groups_.find(key); at != owner.groups_.end() && at->second.expired())
        owner.groups_.erase(at);
    }

    SubscriberGroups& owner;
    const Key key;
    SharedResults results;
  };

  std::mutex mutex_;
  std::map<Key, std::weak_ptr<Group>> groups_;
};

}  // namespace

std::shared_ptr<SharedResults> SharedResults::of(const DB& db, const model::Caller& caller, const QueryRequest& query,
                                                 const std::string& signature) {
  // It is never destroyed, because a DB may outlive the static objects.
  static auto* const groups = new SubscriberGroups();  // NOLINT(cppcoreguidelines-owning-memory)
  return groups->join({&db, std::string(caller.name()), query.function->name, signature, query.wants_type, query.args},
                      query);
}

Result<std::shared_ptr<const ResultText>> SharedResults::convert(const model::Answer<>& answer) {
  const std::lock_guard lock(mutex_);
  if (auto last = last_.lock(); last && last->source() == answer.value) return last;
  const Result<JsonAnswer> shown = answer_as_json(*function_, answer, wants_type_);
  if (!shown) return fail(shown.error());
  auto text =
      std::make_shared<const ResultText>(answer.value, fmt::format(R"("result":{}{})", shown->result, shown->type));
  last_ = text;
  return text;
}

}  // namespace flotilla::http
