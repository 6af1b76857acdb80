// DUMP and RESTORE. DUMP writes the plainest form of each type, and RESTORE reads all forms of Redis 4 to 7.0.
#include <algorithm>
#include <bit>
#include <cmath>

#include "redis/types/expiry.hpp"
#include "redis/types/list.hpp"
#include "redis/types/sorted_set.hpp"
#include "redis/types/stream_payload.hpp"

namespace flotilla::redis {
namespace dumps {
namespace {

std::string dump_string(std::string_view bytes) {
  PayloadWriter out(PayloadType::string);
  out.text(bytes);
  return std::move(out).finish();
}

std::string dump_sorted_set(const SortedSet& set) {
  PayloadWriter out(PayloadType::sorted_set);
  out.length(set.size());
  for (auto at = set.after_all(); at.valid(); at.previous()) {
    out.text(at.member());
    out.fixed(std::bit_cast<std::uint64_t>(at.score()));
  }
  return std::move(out).finish();
}

std::string dump_elements(const Elements& elements, PayloadType type) {
  PayloadWriter out(type);
  out.length(elements.size());
  for (auto at = elements.first(); at.valid(); at.next()) {
    out.text(type == PayloadType::list ? at.value() : text_of_hashed(at.name(), at.value()));
    if (type == PayloadType::hash) out.text(value_of_hashed(at.name(), at.value()));
  }
  return std::move(out).finish();
}

void dump(Call& call) {
  const std::string_view key = call.key();
  const auto row = call.space.find(key);
  if (!row) return call.out.null();
  switch (row->type) {
    case Type::string: return call.out.bulk(dump_string(row->payload));
    case Type::list: return call.out.bulk(dump_elements(call.open(key, row->type), PayloadType::list));
    case Type::set: return call.out.bulk(dump_elements(call.open(key, row->type), PayloadType::set));
    case Type::hash: return call.out.bulk(dump_elements(call.open(key, row->type), PayloadType::hash));
    case Type::sorted_set: return call.out.bulk(dump_sorted_set(SortedSet(call, key)));
    case Type::stream: return call.out.bulk(StreamPayload::dump(StoredStream(call, key)));
  }
  throw_malformed();
}

/// A payload that was read and checked as a whole, because a command cannot undo its writes.
class Value {
 public:
  Value(Space& space, std::string_view content) : space_(space), in_(space, content) {
    type_ = read(static_cast<PayloadType>(in_.fixed(1)));
    expect_in_payload(in_.ended() && (stream_ || !texts_.empty()));
    if (type_ == Type::set) expect_unique(1);
    if (type_ == Type::hash || type_ == Type::sorted_set) expect_unique(2);
    for (std::size_t i = 1; type_ == Type::sorted_set && i < texts_.size(); i += 2) {
      expect_in_payload(number_of(texts_[i]).has_value());
    }
  }

  void store(std::string_view key) const {
    if (type_ == Type::string) return space_.put(key, type_, texts_[0], 0);
    Elements elements = Elements::replace(space_, key, type_);
    if (type_ == Type::stream) {
      StoredStream stream(std::move(elements));
      stream_->restore(stream);
      stream.save(no_event);
    } else if (type_ == Type::list) {
      List list(std::move(elements));
      for (const std::string& text : texts_) list.push(End::right, text);
      list.save(no_event);
    } else if (type_ == Type::sorted_set) {
      SortedSet set(std::move(elements));
      for (std::size_t i = 0; i < texts_.size(); i += 2) set.put(texts_[i], *number_of(texts_[i + 1]));
      set.save(no_event);
    } else {
      const bool pairs = type_ == Type::hash;
      for (std::size_t i = 0; i < texts_.size(); i += pairs ? 2 : 1) {
        elements.put(hashed_name(texts_[i]), with_text(texts_[i], pairs ? texts_[i + 1] : std::string_view()));
      }
      elements.save(no_event);
    }
  }

 private:
  Type read(PayloadType form) {
    using enum PayloadType;
    switch (form) {
      case string: texts_.push_back(in_.text()); return Type::string;
      case list:
      case list_ziplists:
      case list_listpacks: read_parts(form); return Type::list;
      case list_ziplist: in_.ziplist(texts_); return Type::list;
      case set: read_parts(form); return Type::set;
      case set_integers: in_.integers(texts_); return Type::set;
      case hash: read_parts(form); return Type::hash;
      case hash_ziplist: in_.ziplist(texts_); return Type::hash;
      case hash_listpack: in_.listpack(texts_); return Type::hash;
      case sorted_set: read_parts(form); return Type::sorted_set;
      case sorted_set_ziplist: in_.ziplist(texts_); return Type::sorted_set;
      case sorted_set_listpack: in_.listpack(texts_); return Type::sorted_set;
      case old_stream:
      case stream: stream_.emplace(space_, in_, form == old_stream); return Type::stream;
    }
    refuse("ERR Bad data format");
  }

  /// Reads a number, and that many elements, pairs, or nodes of a list.
  void read_parts(PayloadType form) {
    constexpr std::uint64_t plain_node = 1, packed_node = 2;
    for (std::uint64_t count = in_.length(); count > 0; --count) {
      if (form == PayloadType::list_ziplists) {
        in_.ziplist(texts_);
        continue;
      }
      const std::uint64_t node = form == PayloadType::list_listpacks ? in_.length() : plain_node;
      expect_in_payload(node == plain_node || node == packed_node);
      node == packed_node ? in_.listpack(texts_) : texts_.push_back(in_.text());
      if (form == PayloadType::hash) texts_.push_back(in_.text());
      if (form == PayloadType::sorted_set) texts_.push_back(text_of(std::bit_cast<double>(in_.fixed(8))));
    }
  }

  void expect_unique(std::size_t step) const {
    std::vector<std::string_view> names;
    for (std::size_t i = 0; i < texts_.size(); i += step) names.emplace_back(texts_[i]);
    std::sort(names.begin(), names.end());
    expect_in_payload(texts_.size() % step == 0 && std::adjacent_find(names.begin(), names.end()) == names.end());
  }

  Space& space_;
  PayloadReader in_;
  Type type_ = Type::string;
  PayloadReader::Texts texts_;  ///< in a hash or a sorted set, a value or a score follows each name
  std::optional<StreamPayload> stream_;
};

struct RestoreOptions {
  bool replaces = false;
  bool from_now = true;
};

/// IDLETIME and FREQ tell Redis which keys to evict first. This server evicts none, so it only checks them.
RestoreOptions restore_options(const Call& call) {
  RestoreOptions options;
  bool has_hint = false;
  for (std::size_t i = 3; i < call.args.size(); ++i) {
    if (call.at(i, "REPLACE")) {
      options.replaces = true;
    } else if (call.at(i, "ABSTTL")) {
      options.from_now = false;
    } else if (call.option(i, "IDLETIME") && !std::exchange(has_hint, true)) {
      if (call.integer(++i) < 0) refuse("ERR Invalid IDLETIME value, must be >= 0");
    } else if (call.option(i, "FREQ") && !std::exchange(has_hint, true)) {
      const std::int64_t frequency = call.integer(++i);
      if (frequency < 0 || frequency > 255) refuse("ERR Invalid FREQ value, must be >= 0 and <= 255");
    } else {
      refuse(syntax_error);
    }
  }
  return options;
}

void restore(Call& call) {
  const std::string_view key = call.key();
  const RestoreOptions options = restore_options(call);
  if (!options.replaces && call.space.find(key)) refuse("BUSYKEY Target key name already exists.");
  if (call.integer(1) < 0) refuse("ERR Invalid TTL value, must be >= 0");
  const std::int64_t expires = call.integer(1) == 0 ? 0 : expiry_of(call, 1, false, options.from_now, "restore");
  const Value value(call.space, PayloadReader::content_of(call.args[2]));
  const bool has_expired = expires != 0 && expires <= call.space.now();
  call.space.remove(key, has_expired ? "del" : no_event);
  if (!has_expired) {
    value.store(key);
    if (expires != 0) call.space.set_expiry(key, call.space.find(key).value(), expires, no_event);
    call.space.notify(Events::generic, "restore", key);
  }
  call.out.status("OK");
}

}  // namespace
}  // namespace dumps

void add_dumps(CommandTable& table) {
  using enum Command::Kind;
  table.add({
      {"dump", 2, reads, Traits("keyspace read", key::gets), dumps::dump},
      {"restore", -4, writes, Traits("keyspace write dangerous", key::replaces), dumps::restore},
  });
}

}  // namespace flotilla::redis
