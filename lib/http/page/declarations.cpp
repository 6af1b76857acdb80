// What the console's view Schema knows from the program, beyond the stored schema.
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/detail/type_tree.hpp"
#include "http/exchange/exchange.hpp"

namespace flotilla::http {
namespace {

/// Returns a JSON array with the name of each field, or null for a value that a function computes.
std::string field_names(const detail::TableDeclaration& table, const std::vector<detail::FieldAt>& fields) {
  const auto key = detail::TypeTree::parse(table.key_type);
  const auto row = detail::TypeTree::parse(table.formats.back().row_type);
  std::vector<std::string> names;
  for (const detail::FieldAt& field : fields) {
    const auto& owner = field.is_of_key ? key : row;
    const int position = field.position < 0 ? field.folded_position : field.position;
    const bool is_known = owner && position >= 0 && std::cmp_less(position, owner->parts.size());
    names.push_back(is_known ? json(owner->parts[position].field) : "null");
  }
  return fmt::format("[{}]", fmt::join(names, ","));
}

std::string declared_table_json(const detail::TableDeclaration& table) {
  std::vector<std::string> indexes;
  for (const detail::IndexDeclaration& index : table.indexes) {
    indexes.push_back(fmt::format(R"({{"name":{},"fields":{},"sparse":{}}})", json(index.name),
                                  field_names(table, index.fields), index.is_sparse));
  }
  std::vector<std::string> rules;
  for (const detail::RuleDeclaration& rule : table.rules) {
    rules.push_back(fmt::format(R"({{"name":{},"fields":{},"summed":{},"in_key":{}}})", json(rule.name),
                                field_names(table, rule.fields), field_names(table, rule.sums),
                                rule.place != detail::ReferencePlace::anywhere));
  }
  return fmt::format(R"({{"name":{},"indexes":[{}],"rules":[{}]}})", json(table.name), fmt::join(indexes, ","),
                     fmt::join(rules, ","));
}

Reply declarations_reply(const Exchange& exchange, const ReadTxn& txn) {
  using Kind = model::Permission::Kind;
  const auto may_read = [&](const std::string& table) {
    return exchange.caller.check(txn, {Kind::read, table}).has_value();
  };
  std::vector<std::string> tables;
  for (const auto& [name, table] : detail::Host(exchange.db).declarations().tables) {
    if (!table->formats.empty() && may_read(name)) tables.push_back(declared_table_json(*table));
  }
  const Status status = exchange.db.status();
  std::vector<std::string> steps;
  for (const Status::Step& step : status.steps) {
    if (!may_read(step.table)) continue;
    steps.push_back(fmt::format(R"({{"table":{},"description":{},"state":{},"rows_done":{},"rows_total":{}}})",
                                json(step.table), json(step.description()), json(to_string(step.state)), step.rows_done,
                                step.rows_total));
  }
  std::vector<std::string> features;
  const bool may_monitor = exchange.caller.check(txn, {Kind::monitor}).has_value();
  for (const FeatureStatus& feature : status.features) {
    if (!may_monitor) break;
    features.push_back(fmt::format(R"({{"name":{},"is_on":{},"waits_for":{}}})", json(feature.name), feature.is_on,
                                   json(feature.waits_for)));
  }
  return make_reply(beast::status::ok, "application/json",
                    fmt::format(R"({{"tables":[{}],"steps":[{}],"features":[{}]}})", fmt::join(tables, ","),
                                fmt::join(steps, ","), fmt::join(features, ",")));
}

}  // namespace

asio::awaitable<void> answer_page_declarations(Exchange& exchange) {
  Result<ReadTxn> txn = exchange.read();
  return exchange.send(read_reply(exchange, txn, declarations_reply));
}

}  // namespace flotilla::http
