#include "http/request/input.hpp"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "encoding/value.hpp"
#include "flotilla/db.hpp"
#include "http/request/text.hpp"
#include "standard/etag.hpp"

namespace flotilla::http {
namespace {

/// Returns nullptr unless `object` is an object whose field of this name is a text.
const std::string* text_field(const encoding::Json& object, const char* name) {
  const auto field = object.find(name);
  return field == object.end() ? nullptr : field->get_ptr<const std::string*>();
}

/// The words of steps, and which field each needs besides `table` and `key`. See standard.hpp.
constexpr std::pair<std::string_view, const char*> words[] = {{"put", "value"},    {"remove", nullptr},
                                                              {"equals", "value"}, {"absent", nullptr},
                                                              {"match", "etag"},   {"no_match", "etag"}};

/// Appends a step such as {"op": "put", "table": ..., "key": ..., "value": ...} to the arguments of the command `batch`.
/// Returns what is wrong, or an empty string.
std::string add_step(encoding::Json& step, Steps& call) {
  std::vector<std::string>& args = call.args;
  const std::size_t begin = args.size();
  const std::string* const op = text_field(step, "op");
  const auto word = std::find_if(std::begin(words), std::end(words),
                                 [&](const auto& one) { return op != nullptr && *op == one.first; });
  if (word == std::end(words)) return "its `op` must be put, remove, equals, absent, match or no_match";
  for (const char* const name : {"op", "table", "key", word->second}) {
    if (name == nullptr) continue;
    encoding::Json& value = step[name];
    if (!encoding::decode_bytes(value)) return fmt::format("its `{}` is no valid base64", name);
    if (!value.is_string()) return fmt::format("its `{}` must be a text or {{\"base64\": ...}}", name);
    args.push_back(value.get<std::string>());
    if (name == std::string_view("etag") && !is_tag_list(args.back()))
      return R"(an ETag stands in quotes, also inside a JSON string: "etag": "\"...\"")";
    step.erase(name);
  }
  call.tables[args[begin + 1]] |= word->first == "put" || word->first == "remove";
  return step.empty() ? "" : fmt::format("it has the field {}, which is not known here", json(step.begin().key()));
}

std::optional<MemberInfo> member_of(const encoding::Json& object) {
  const std::string* const id = text_field(object, "id");
  const std::string* const address = text_field(object, "address");
  const auto parsed = id != nullptr ? parse_node_id(*id) : std::nullopt;
  const auto voter = object.find("voter");
  if (!parsed || address == nullptr || (voter != object.end() && !voter->is_boolean())) return std::nullopt;
  // A misspelled "voter" would promote a learner.
  if (object.size() != 2 + object.count("voter") + object.count("joining")) return std::nullopt;
  return MemberInfo{.id = *parsed, .address = *address, .voter = voter == object.end() || voter->get<bool>()};
}

}  // namespace

Result<Steps> parse_batch(std::string_view body) {
  auto steps = encoding::Document::from_json(body);
  if (!steps) return fail(steps.error());
  if (!steps->root().is_array()) {
    return fail(Errc::invalid_argument,
                R"(the body is a JSON array of steps, such as [{"op":"put","table":"t","key":"k","value":"v"}])");
  }
  // A missing "},{" merges two steps. That would drop the first one, which may be a condition.
  if (steps->repeats_field())
    return fail(Errc::invalid_argument, "a step has the same field twice. Nothing was changed");
  Steps call;
  for (std::size_t i = 0; i < steps->root().size(); ++i) {
    const std::size_t begin = call.args.size();
    if (const std::string wrong = add_step(steps->root()[i], call); !wrong.empty())
      return fail(Errc::invalid_argument, fmt::format("step {}: {}. Nothing was changed", i, wrong));
    if (call.args[begin] == "put") call.command = "batch";
  }
  return call;
}

Result<model::QueryOptions> consistency_of(const Target& target) {
  const std::string wanted = target.value("consistency").value_or("linearizable");
  constexpr std::string_view at_least = "at_least:";
  model::QueryOptions options{.consistency = Consistency::local};
  if (wanted == "linearizable") {
    options.consistency = Consistency::linearizable;
  } else if (wanted.starts_with(at_least)) {
    const auto index = parse_number(std::string_view(wanted).substr(at_least.size()));
    if (!index)
      return fail(Errc::invalid_argument, "consistency=at_least: needs the index of a log entry, such as at_least:42");
    options.at_least = Index{*index};
  } else if (wanted != "local") {
    return fail(Errc::invalid_argument, "consistency is local, linearizable or at_least:INDEX");
  }
  return options;
}

std::optional<NodeId> parse_node_id(std::string_view text) {
  NodeId id;
  const char* const end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, id.value, 16);
  return read.ec == std::errc() && read.ptr == end && id.value != 0 ? std::optional(id) : std::nullopt;
}

Result<MemberInfo> parse_member(std::string_view body) {
  auto member = encoding::Document::from_json(body);
  if (!member) return fail(member.error());
  if (const auto read = member->repeats_field() ? std::nullopt : member_of(member->root())) return *read;
  return fail(Errc::invalid_argument,
              R"(the body is a member such as {"id":"0123456789abcdef","address":"10.0.0.4:7481"})");
}

Result<std::vector<MemberInfo>> parse_members(std::string_view body) {
  auto list = encoding::Document::from_json(body);
  if (!list) return fail(list.error());
  if (!list->root().is_array()) return fail(Errc::invalid_argument, "the body is a JSON array of members");
  if (list->repeats_field()) return fail(Errc::invalid_argument, "a member has the same field twice");
  std::vector<MemberInfo> members;
  for (const encoding::Json& one : list->root()) {
    const auto member = member_of(one);
    if (!member)
      return fail(Errc::invalid_argument,
                  fmt::format("member {} of the list has no `id` or no `address`", members.size()));
    members.push_back(*member);
  }
  return members;
}

std::string id_of(const FeedPosition& position) {
  return fmt::format("{}-{}-{:x}", position.cluster_id.text(), position.index.value, position.digest);
}

std::optional<FeedPosition> parse_id(std::string_view id) {
  FeedPosition position;
  const char* const end = id.data() + id.size();
  if (id.size() < 35 || id[32] != '-') return std::nullopt;
  const auto number = [&](const char* from, const char* to, std::uint64_t& value, int base) {
    const auto read = std::from_chars(from, to, value, base);
    return read.ec == std::errc() ? read.ptr : nullptr;
  };
  const char* const begin = id.data();
  const auto cluster_id = ClusterId::parse(id.substr(0, 32));
  if (!cluster_id) return std::nullopt;
  position.cluster_id = *cluster_id;
  const char* const index_end = number(begin + 33, end, position.index.value, 10);
  if (index_end == nullptr || index_end == end || *index_end != '-') return std::nullopt;
  if (number(index_end + 1, end, position.digest, 16) != end) return std::nullopt;
  return position;
}

}  // namespace flotilla::http
