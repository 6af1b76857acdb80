#include "cli/common/report.hpp"

#include <algorithm>
#include <ctime>

#include "base/printable.hpp"
#include "cli/common/bytes.hpp"
#include "flotilla/call_json.hpp"
#include "schema/migration/plan.hpp"

namespace flotilla::cli {
namespace {

std::string_view name_of(TableKind kind) {
  return kind == TableKind::plain ? "plain" : "sorted_duplicates";
}

}  // namespace

std::string size_of(std::uint64_t bytes) {
  if (bytes < 1u << 20) return fmt::format("{} KiB", bytes >> 10);
  const auto mebibytes = static_cast<double>(bytes >> 20);
  return mebibytes < 10'000 ? fmt::format("{:.0f} MiB", mebibytes) : fmt::format("{:.0f} GiB", mebibytes / 1024);
}

std::string duration_text(std::chrono::nanoseconds duration) {
  const auto count = static_cast<double>(duration.count());
  if (count < 1e6) return fmt::format("{:.0f} us", count / 1e3);
  if (count < 1e9) return fmt::format("{:.{}f} ms", count / 1e6, count < 1e7 ? 1 : 0);
  if (count < 120e9) return fmt::format("{:.{}f} s", count / 1e9, count < 10e9 ? 1 : 0);
  const auto minutes = duration.count() / 60'000'000'000;
  if (minutes < 120) return fmt::format("{} min", minutes);
  return minutes < 48 * 60 ? fmt::format("{} h {} min", minutes / 60, minutes % 60)
                           : fmt::format("{} d {} h", minutes / 1440, minutes / 60 % 24);
}

std::string wrapped(std::string_view text, std::string_view indent) {
  constexpr std::size_t columns = 100;
  std::string lines;
  std::string line;
  while (!text.empty()) {
    const std::size_t end = text.find(' ', 1);  // the space before a word belongs to it
    const std::string_view word = text.substr(0, end);
    text.remove_prefix(word.size());
    if (line.size() + word.size() > columns) {
      lines += line + "\n";
      line = indent;
      line += word.substr(1);
    } else {
      line += word;
    }
  }
  return lines + line + "\n";
}

std::string time_text(std::uint64_t microseconds) {
  const auto seconds = static_cast<std::time_t>(microseconds / 1'000'000);
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  char text[32];
  std::strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S UTC", &parts);
  return text;
}

std::string exact_time_text(LogTime time) {
  const auto microseconds = static_cast<std::uint64_t>(time.time_since_epoch().count());
  std::string text = time_text(microseconds);
  return text.insert(text.size() - 4, fmt::format(".{:06}", microseconds % 1'000'000));
}

std::string json_bytes(std::string_view bytes) {
  return without_controls(json_result(Bytes(bytes), false));
}

std::string object(std::initializer_list<std::pair<std::string_view, std::string>> fields) {
  std::string out;
  for (const auto& [name, value] : fields) out += fmt::format("{}\"{}\": {}", out.empty() ? "" : ", ", name, value);
  return "{" + out + "}";
}

std::string json(const state::Content& content) {
  const auto member = [](const MemberInfo& one) {
    return object(
        {{"node_id", json_text(to_string(one.id))}, {"address", json_text(one.address)}, {"voter", json(one.voter)}});
  };
  const auto table = [](const state::Content::Table& one) {
    return object({{"name", json_text(one.name)}, {"kind", json_text(name_of(one.kind))}, {"pairs", json(one.pairs)}});
  };
  const auto pages = [](const state::PageCounts& some) {
    return object({{"bytes", json(std::uint64_t{some.bytes})}, {"used", json(some.used)}, {"free", json(some.free)}});
  };
  return object({{"index", json(content.applied.index.value)},
                 {"term", json(content.applied.term.value)},
                 {"transaction", json(std::uint64_t{content.txn_id})},
                 {"format", json(std::uint64_t{content.format})},
                 {"members", list(content.applied.configuration.members, member)},
                 {"tables", list(content.tables, table)},
                 {"pages", or_null(content.pages, pages)},
                 {"hash", or_null(content.hash, [](auto hash) { return json_text(fmt::format("{:016x}", hash)); })}});
}

std::string step_text(const Status::Step& step) {
  const std::string text = printable(step.description());
  if (step.state != Status::Step::State::running) return text;
  return fmt::format("{}: {} of {} rows", text, step.rows_done, std::max(step.rows_done, step.rows_total));
}

void add_member(Lines& lines, const MemberInfo& member) {
  lines.add("member", "{} {} {}", to_string(member.id), member.voter ? "voter  " : "learner",
            member.address.empty() ? "without a port" : member.address);
}

void add_content(Lines& lines, const state::Content& content) {
  lines.add("content", "at entry {} (term {}), transaction {}", content.applied.index.value, content.applied.term.value,
            content.txn_id);
  if (content.pages) {
    lines.add("", "{} pages of {} bytes in use, {} free", content.pages->used, content.pages->bytes,
              content.pages->free);
  }
  lines.add("format", "{}{}", content.format, content.schema ? ", with a stored schema" : "");
  for (const MemberInfo& member : content.applied.configuration.members) add_member(lines, member);
  for (const auto& table : content.tables)
    lines.add("table", "{}: {} pairs, {}", printable(text_or_escaped(table.name)), table.pairs, name_of(table.kind));
  state::Catalog catalog;
  catalog.schema = content.schema;
  for (const Status::Step& step : state::plan_steps({}, catalog)) lines.add("step", "{}", step_text(step));
  if (content.hash) lines.add("hash", "{:016x}", *content.hash);
}

}  // namespace flotilla::cli
