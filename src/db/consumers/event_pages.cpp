#include "db/consumers/event_pages.hpp"

#include <algorithm>
#include <charconv>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "base/printable.hpp"
#include "state/values/shown_types.hpp"

namespace flotilla::db {
namespace {

constexpr std::size_t event_page_bytes = 4U << 20;
constexpr std::size_t event_page_head_bytes = 8 + 8 + 8 + 1;
/// An item of a page begins with its EffectOp::Kind, or with this byte if it is a schema row.
constexpr std::uint8_t schema_item = 0;

}  // namespace

std::string position_text(const ClusterId& cluster, const EventPosition& position) {
  return fmt::format("{}-{}{}", cluster.text(), position.index.value,
                     position.digest ? fmt::format("-{:016x}", *position.digest) : "");
}

Result<EventPosition> parse_position(std::string_view position, const ClusterId& cluster) {
  const std::size_t dash = position.find('-');
  const auto found = ClusterId::parse(position.substr(0, dash));
  const char* const end = position.data() + position.size();
  EventPosition parsed;
  const char* const rest =
      dash == std::string_view::npos ? end : std::from_chars(position.data() + dash + 1, end, parsed.index.value).ptr;
  if (rest != end) std::from_chars(rest + 1, end, parsed.digest.emplace(), 16);
  if (!found || position_text(*found, parsed) != position)
    return fail(Errc::invalid_argument,
                fmt::format("{} is not a position that a read of a consumer has returned", in_quotes(position)));
  if (*found == cluster) return parsed;
  return fail(Errc::wrong_cluster,
              fmt::format("the position {} is not one of this cluster, which is {}. After a restore, the receiver may "
                          "have events that the database has lost",
                          position, cluster.text()));
}

EventPageWriter::EventPageWriter(model::Interest interest, Index position, std::uint64_t events_max)
    : interest_(std::move(interest)),
      position_(position),
      events_max_(events_max),
      bytes_(event_page_head_bytes, '\0') {}

bool EventPageWriter::is_full() const {
  return events_ >= events_max_ || bytes_.size() >= event_page_bytes;
}

bool EventPageWriter::wants(const state::EffectOp& op, const state::StoredSchema& before) const {
  const bool is_message = op.kind == state::EffectOp::Kind::notify;
  const std::vector<std::string>& names = is_message ? interest_.topics : interest_.tables;
  if (!interest_.tables.empty() || !interest_.topics.empty())
    return std::binary_search(names.begin(), names.end(), op.table);
  // A consumer that names nothing gets all topics and tables, except internal tables and those owned by another table.
  const auto is_owned = [&](const state::StoredSchema& schema) {
    const std::string* const owner = schema.owner_of(op.table);
    return owner != nullptr && *owner != op.table;
  };
  return is_message || (!op.table.starts_with("flotilla:") && !is_owned(schema_) && !is_owned(before));
}

void EventPageWriter::add(const journal::Volume& volume, Index through) {
  schema_ = volume.schema ? *volume.schema : state::StoredSchema();
  volume.each([&](Index index, const state::EffectRecord& record, std::string_view) {
    // A migration step writes its first rows before it stores their layout, and its last rows before it removes their
    // table from the schema. So types and their notes take effect before the entry's events, and drops after them.
    std::optional<state::StoredSchema> before;
    const auto learn_schema = [&](bool is_before_events) {
      std::string_view rest = record.ops;
      for (state::EffectOp op; state::take_op(rest, op);) {
        auto stored = op.kind == state::EffectOp::Kind::schema ? state::decode_stored_table(op.value) : std::nullopt;
        if (!stored) continue;
        if (!before) before = schema_;
        if (!is_before_events || stored->is_guarded() || op.key == state::SchemaNotes::row_name)
          schema_.set(std::string(op.key), std::move(*stored));
      }
    };
    learn_schema(true);
    std::string_view rest = index > position_ ? record.ops : std::string_view();
    std::uint32_t number = 0;
    for (state::EffectOp op; state::take_op(rest, op);) {
      if (op.kind > state::EffectOp::Kind::notify) continue;
      if (wants(op, before ? *before : schema_)) add_event(index, record, number, op);
      ++number;
    }
    if (before) learn_schema(false);
    position_ = std::max(position_, index);
    return index < through && !is_full();
  });
}

void EventPageWriter::add_event(Index index, const state::EffectRecord& record, std::uint32_t number,
                                const state::EffectOp& op) {
  Encoder out(bytes_);
  std::uint32_t table_number = 0;
  const auto known = schema_.tables().find(op.table);
  if (op.kind != state::EffectOp::Kind::notify && known != schema_.tables().end() &&
      known->second->stored.is_guarded()) {
    const auto [sent, is_new] =
        sent_tables_.try_emplace(known->second, static_cast<std::uint32_t>(sent_tables_.size() + 1));
    if (is_new)
      out.u8(schema_item).bytes(encode(with_meanings(known->second->stored, op.table, schema_.notes(), nullptr)));
    table_number = sent->second;
  }
  out.u8(static_cast<std::uint8_t>(op.kind))
      .u64(index.value)
      .u64(record.time)
      .bytes(op.table)
      .bytes(op.key)
      .bytes(op.value);
  out.u32(number).u64(record.digest).u32(table_number);
  ++events_;
}

Bytes EventPageWriter::finish(const ClusterId& cluster, bool is_last, std::optional<std::uint64_t> digest) {
  // The digest is encoded like a final schema row.
  if (digest) Encoder(bytes_).u8(schema_item).u32(sizeof *digest).u64(*digest);
  Memory head(bytes_.data());
  BasicEncoder(head).u64(cluster.high).u64(cluster.low).u64(position_.value).u8(is_last ? 1 : 0);
  return std::move(bytes_);
}

}  // namespace flotilla::db

flotilla::Result<flotilla::model::EventPage> flotilla::detail::decode_event_page(Bytes answer) {
  model::EventPage page{.memory = std::make_shared<const Bytes>(std::move(answer))};
  Decoder in(*page.memory);
  const ClusterId cluster{in.u64(), in.u64()};
  page.index = Index{in.u64()};
  db::EventPosition position{page.index};
  page.is_last = in.u8() != 0;
  std::vector<std::string_view> schemas(1);
  bool is_known = true;
  while (is_known && in.remaining() > 0) {
    const std::uint8_t kind = in.u8();
    if (kind == db::schema_item) {
      schemas.push_back(in.bytes());
      if (in.done()) position.digest = Decoder(schemas.back()).u64();
      continue;
    }
    const Event event{Index{in.u64()},
                      LogTime(std::chrono::microseconds(in.u64())),
                      static_cast<Write::Operation>(kind),
                      in.bytes(),
                      in.bytes(),
                      in.bytes()};
    page.events.push_back({event, in.u32(), in.u64()});
    const std::uint32_t schema = in.u32();
    is_known = schema < schemas.size() && event.operation <= Write::Operation::notify;
    if (is_known) page.events.back().schema = schemas[schema];
  }
  page.position = db::position_text(cluster, position);
  if (is_known && in.ok()) return page;
  return fail(Errc::version_unsupported, "this program does not understand the member's events; update it");
}
