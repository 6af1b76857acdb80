// The JSON of flotilla/model/consumers.hpp.
#include <array>
#include <iterator>
#include <map>

#include <fmt/format.h>

#include "encoding/text.hpp"
#include "flotilla/model/consumers.hpp"
#include "flotilla/model/recorded.hpp"

namespace flotilla::model {

std::string json_lines(const EventPage& page) {
  using Operation = Write::Operation;
  constexpr std::array<std::string_view, 6> names{"", "put", "remove", "remove_pair", "clear", "notify"};
  std::map<const char*, Result<RecordedTable>> tables;
  std::string lines;
  for (const DurableEvent& event : page.events) {
    fmt::format_to(std::back_inserter(lines), R"({{"id":"{}","index":{},"time_us":{},"operation":"{}","{}":{})",
                   event.id(), event.index.value, event.time.time_since_epoch().count(),
                   names.at(static_cast<std::size_t>(event.operation)),
                   event.operation == Operation::notify ? "topic" : "table", encoding::json(event.table));
    if (event.operation == Operation::notify) {
      lines.append(R"(,"message":)").append(encoding::json(event.value)).append("}\n");
    } else if (event.operation == Operation::clear) {
      lines += "}\n";
    } else {
      if (!tables.contains(event.schema.data()))
        tables.emplace(event.schema.data(), RecordedTable::make(std::string(event.table), event.schema));
      const Result<RecordedTable>& table = tables.at(event.schema.data());
      const auto value = event.operation == Operation::remove ? std::nullopt : std::optional(event.value);
      const JsonRow row = table ? table->json(event.key, value)
                                : JsonRow{encoding::json(event.key), value ? encoding::json(*value) : ""};
      lines.append(table ? R"(,"typed":true,)" : ",").append(row.object(), 1).append("\n");
    }
  }
  return lines;
}

std::string consumers_json(const std::vector<ConsumerInfo>& all) {
  const auto list = [](const auto& items, const auto& show) {
    std::string text;
    for (const auto& item : items) text.append(text.empty() ? "" : ",").append(show(item));
    return "[" + text + "]";
  };
  return list(all, [&](const ConsumerInfo& one) {
    return fmt::format(R"({{"name":{},"tables":{},"topics":{},"index":{},"behind":{},"acknowledged_us":{}}})",
                       encoding::json(one.name), list(one.interest.tables, encoding::json),
                       list(one.interest.topics, encoding::json), one.index, one.behind,
                       one.acknowledged.time_since_epoch().count());
  });
}

}  // namespace flotilla::model
