#include "client/protocol.hpp"
#include <fmt/format.h>

#include "client/frame_stream.hpp"

#include <algorithm>
#include <utility>

#include "net/wire/hello.hpp"

namespace flotilla::client {
namespace {

/// The feed compares each change of their tables with all of them.
constexpr std::size_t subscribed_names_max = 1000;
constexpr std::uint8_t advance_kind = 2;

void encode(const FeedPosition& position, Encoder& out) {
  out.u64(position.cluster_id.high).u64(position.cluster_id.low).u64(position.index.value).u64(position.digest);
}

FeedPosition decode_position(Decoder& in) {
  FeedPosition position;
  position.cluster_id.high = in.u64();
  position.cluster_id.low = in.u64();
  position.index.value = in.u64();
  position.digest = in.u64();
  return position;
}

}  // namespace

std::string encode(std::string_view table, const Rows& rows) {
  std::string bytes;
  Encoder out(bytes);
  out.u8(static_cast<std::uint8_t>(rows.consistency)).bytes(table).bytes(rows.low).u8(rows.high.has_value());
  if (rows.high) out.bytes(*rows.high);
  out.u8(rows.backward).u64(rows.count_max).u8(rows.after.has_value());
  if (rows.after) out.bytes(rows.after->first).bytes(rows.after->second);
  return bytes;
}

WantedRows decode_rows(Decoder& in) {
  WantedRows wanted;
  wanted.rows.consistency = static_cast<Consistency>(in.u8());
  wanted.table = in.bytes();
  wanted.rows.low = in.bytes();
  if (in.u8() != 0) wanted.rows.high = in.bytes();
  wanted.rows.backward = in.u8() != 0;
  wanted.rows.count_max = in.u64();
  if (in.u8() != 0) {
    Bytes key(in.bytes());
    wanted.rows.after.emplace(std::move(key), in.bytes());
  }
  return wanted;
}

std::string encode(const Page& page) {
  std::string bytes;
  Encoder out(bytes);
  out.u64(page.index.value).u8(page.more).u32(static_cast<std::uint32_t>(page.rows.size()));
  for (const auto& [key, value] : page.rows) out.bytes(key).bytes(value);
  return bytes;
}

Page decode_page(Decoder& in) {
  Page page{.rows = {}, .index = Index{in.u64()}, .more = in.u8() != 0};
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    Bytes key(in.bytes());
    page.rows.emplace_back(std::move(key), in.bytes());
  }
  return page;
}

void send_answer(FrameStream& frames, std::uint64_t id, const Result<std::string>& result, bool is_lone) {
  std::string head;
  Encoder out(head);
  out.u64(id);
  result ? void(out.u32(0)) : encode_error_head(out, result.error());
  frames.send(answer_frame, head, result ? *result : result.error().message(),
              is_lone ? FrameStream::Traffic::lone : FrameStream::Traffic::usual);
}

void refuse_earlier_client(FrameStream& frames, std::uint64_t id) {
  std::string head;
  Encoder(head).u64(id).u32(static_cast<std::uint32_t>(Errc::version_unsupported));
  frames.send(answer_frame, head, net::earlier_major_advice);
}

std::string encode(std::string_view name, const std::vector<Bytes>& args, const model::QueryOptions& options) {
  std::string bytes;
  Encoder out(bytes);
  const Consistency consistency =
      options.consistency.value_or(options.at_least ? Consistency::local : Consistency::linearizable);
  out.u8(static_cast<std::uint8_t>(consistency))
      .u64(options.at_least.value)
      .bytes(name)
      .u32(static_cast<std::uint32_t>(args.size()));
  for (const Bytes& arg : args) out.bytes(arg);
  return bytes;
}

WantedQuery decode_query(Decoder& in) {
  WantedQuery wanted;
  wanted.options.consistency = in.u8() == 0 ? Consistency::local : Consistency::linearizable;
  wanted.options.at_least.value = in.u64();
  wanted.name = in.bytes();
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) wanted.args.emplace_back(in.bytes());
  return wanted;
}

std::string encode(const model::Answer<Bytes>& answer) {
  std::string bytes;
  Encoder(bytes).u64(answer.index.value).raw(answer.value);
  return bytes;
}

Result<model::Answer<Bytes>> decode_answer(const Result<Bytes>& bytes) {
  if (!bytes) return fail(bytes.error());
  Decoder in(*bytes);
  const Index index{in.u64()};
  if (!in.ok()) return fail(Errc::damaged, "the member sent a malformed answer");
  return model::Answer<Bytes>{Bytes(in.rest()), index};
}

std::string encode(const Subscribe& wanted, bool must_continue) {
  std::string bytes;
  Encoder out(bytes);
  out.bytes(wanted.table).bytes(wanted.prefix).bytes(wanted.topic).u8(wanted.from.has_value());
  if (wanted.from) encode(*wanted.from, out);
  out.u8(wanted.after.has_value()).u64(wanted.after.value_or(Index()).value);
  out.u8(wanted.from_now).u8(wanted.keys_only).u8(must_continue);
  out.u32(static_cast<std::uint32_t>(wanted.ranges.size()));
  for (const model::KeyRange& range : wanted.ranges)
    out.bytes(range.table).bytes(range.low).u8(range.high.has_value()).bytes(range.high.value_or(""));
  out.u32(static_cast<std::uint32_t>(wanted.topics.size()));
  for (const std::string& topic : wanted.topics) out.bytes(topic);
  return bytes;
}

Subscribe decode_subscribe(Decoder& in, bool& must_continue) {
  Subscribe wanted;
  wanted.table = in.bytes();
  wanted.prefix = in.bytes();
  wanted.topic = in.bytes();
  if (in.u8() != 0) wanted.from = decode_position(in);
  const bool has_index = in.u8() != 0;
  if (const Index after{in.u64()}; has_index) wanted.after = after;
  wanted.from_now = in.u8() != 0;
  wanted.keys_only = in.u8() != 0;
  must_continue = in.u8() != 0;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok() && wanted.ranges.size() <= subscribed_names_max; --left) {
    model::KeyRange& range = wanted.ranges.emplace_back(std::string(in.bytes()));
    range.low = in.bytes();
    const bool has_end = in.u8() != 0;
    if (const std::string_view high = in.bytes(); has_end) range.high = high;
  }
  for (std::uint32_t left = in.u32(); left > 0 && in.ok() && wanted.topics.size() <= subscribed_names_max; --left)
    wanted.topics.emplace_back(in.bytes());
  return wanted;
}

Result<void> check(const Subscribe& wanted) {
  if (!wanted.prefix.empty() && wanted.table.empty())
    return fail(Errc::invalid_argument, "Subscribe::prefix needs a table; set Subscribe::table as well");
  if (wanted.ranges.size() + wanted.topics.size() > subscribed_names_max)
    return fail(Errc::invalid_argument,
                fmt::format("a subscription has at most {} ranges and topics", subscribed_names_max));
  const auto is_wrong = [](const model::KeyRange& range) {
    return range.table.empty() || (range.high && *range.high < range.low);
  };
  if (std::ranges::any_of(wanted.ranges, is_wrong))
    return fail(Errc::invalid_argument,
                "each of Subscribe::ranges needs a table, and its end must not be below its beginning");
  return {};
}

std::string encode_events_head(const FeedPosition& position, bool reset, std::size_t count) {
  std::string bytes;
  Encoder out(bytes);
  encode(position, out);
  out.u8(reset).u32(static_cast<std::uint32_t>(count));
  return bytes;
}

std::string encode_advance(const FeedPosition& position) {
  std::string bytes;
  Encoder out(bytes);
  encode(position, out);
  out.u8(advance_kind).u32(0);
  return bytes;
}

void encode(const Event& event, std::string& to) {
  Encoder(to)
      .u64(event.index.value)
      .u64(static_cast<std::uint64_t>(event.time.time_since_epoch().count()))
      .u8(static_cast<std::uint8_t>(event.operation))
      .bytes(event.table)
      .bytes(event.key)
      .bytes(event.value);
}

NewsFrame decode_news(Decoder& in) {
  NewsFrame news;
  news.position = decode_position(in);
  const std::uint8_t kind = in.u8();
  news.reset = kind == 1;
  news.only_advances = kind == advance_kind;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    Event event;
    event.index.value = in.u64();
    event.time = LogTime(LogTime::duration(static_cast<std::int64_t>(in.u64())));
    event.operation = static_cast<Write::Operation>(in.u8());
    event.table = in.bytes();
    event.key = in.bytes();
    event.value = in.bytes();
    news.events.push_back(event);
  }
  return news;
}

}  // namespace flotilla::client
