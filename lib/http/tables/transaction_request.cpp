// The functions that run in an Attempt report errors by throwing, also through Result::value().
#include "http/tables/transaction_request.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "encoding/text.hpp"
#include "encoding/typed_value.hpp"
#include "encoding/value.hpp"
#include "flotilla/detail/catalog_view.hpp"
#include "flotilla/detail/row_writer.hpp"
#include "flotilla/detail/running_query.hpp"
#include "flotilla/model/recorded.hpp"
#include "flotilla/sql.hpp"
#include "http/tables/typed_rows.hpp"

namespace flotilla::http {
namespace {

using encoding::JsonView;
using Place = TransactionRequest::Place;

/// Each request carries all earlier checks, so the work grows with the square of their number.
constexpr std::uint32_t reads_max = 200;
/// Above what an attempt may read, but it also bounds a request that names one row many times.
constexpr std::size_t found_bytes_max = 2 << 20;

struct KnownField {
  std::string_view name;
  bool (JsonView::*has_type)() const = nullptr;  ///< nullptr: any JSON
};
constexpr auto a_text = &JsonView::is_string;
constexpr KnownField get_fields[] = {{"basis", a_text}, {"table", a_text}, {"keys", &JsonView::is_array}};
constexpr KnownField sql_fields[] = {{"basis", a_text}, {"sql", a_text}, {"args", &JsonView::is_array}};
constexpr KnownField range_fields[] = {{"basis", a_text},
                                       {"table", a_text},
                                       {"index", a_text},
                                       {"key"},
                                       {"from"},
                                       {"to"},
                                       {"reverse", &JsonView::is_boolean},
                                       {"limit", &JsonView::is_number}};
constexpr KnownField commit_fields[] = {
    {"basis", a_text}, {"name", a_text}, {"args", &JsonView::is_array}, {"writes", &JsonView::is_array},
    {"result"},        {"error", a_text}};
constexpr KnownField write_fields[] = {{"table", a_text}, {"key"}, {"value"}, {"remove", &JsonView::is_boolean}};

/// A misspelled `basis` would commit without any check, so this refuses all that it does not know.
Result<TransactionRequest::Fields> fields_of(JsonView object, std::span<const KnownField> known) {
  const auto refuse = [known](const std::string& problem) {
    std::string names;
    for (const KnownField& one : known) names.append(names.empty() ? "" : ", ").append(one.name);
    return fail(Errc::invalid_argument, fmt::format("{}. Here, an object may have the fields {}", problem, names));
  };
  if (!object.is_object()) return refuse("an object is needed");
  TransactionRequest::Fields fields;
  JsonView name, value;
  for (JsonView::Items items(object); items.next(name) && items.next(value);) {
    const std::string text = name.string();
    const auto found = std::ranges::find(known, text, &KnownField::name);
    if (found == known.end())
      return refuse(fmt::format("the field {} is unknown", encoding::json_text(text.substr(0, 60))));
    if (found->has_type != nullptr && !(value.*found->has_type)())
      return refuse(fmt::format("the field `{}` has the wrong type", text));
    if (!fields.emplace(text, value).second) return refuse(fmt::format("the field `{}` comes twice", text));
  }
  return fields;
}

std::span<const KnownField> fields_for_read(JsonView object) {
  JsonView name, value;
  for (JsonView::Items items(object); object.is_object() && items.next(name) && items.next(value);) {
    if (name.raw() == R"("sql")") return sql_fields;
    if (name.raw() == R"("keys")") return get_fields;
  }
  return range_fields;
}

[[noreturn]] void refuse(const std::string& why) {
  throw model::Rejected(Errc::invalid_argument, why);
}

void require(const Place& place, const model::Permission& wanted) {
  const detail::UnnoticedReads unnoticed(place.txn);
  place.caller.check(place.txn, wanted).map([] { return true; }).value();
}

/// A declared table, whose keys and rows are JSON of the types in the stored schema.
class JsonTable {
 public:
  JsonTable(const Place& place, const std::string& name)
      : txn_(place.txn),
        recorded_(recorded(place, name)),
        declared_(*place.member.program.tables.at(name)),
        objects_(place.wants_type) {
    const Bytes tagged = recorded_.tagged({});
    std::string_view rest = tagged;
    tag_ = detail::take_tag(rest);
  }

  model::StoredRange select(std::optional<JsonView> key, const std::string& index) const {
    if (std::ranges::count(declared_.indexes, index, &detail::IndexDeclaration::name) >
        0)  // it may throw model::NotReady
      detail::OpenTable(txn_.table(declared_.name), {declared_.name, 0, nullptr, nullptr}).index(index);
    return recorded_.select_json(key ? std::optional(key->raw()) : std::nullopt, index).value();
  }
  Bytes whole_key(JsonView key) const {
    model::StoredRange range = select(key, "");
    if (!range.is_one_row) refuse(fmt::format("the key {} of {} lacks parts", key.raw(), declared_.name));
    return std::move(range.low);
  }

  std::string json_of(std::string_view key, std::string_view row) {
    model::JsonRow shown = recorded_.json(key, row);
    if (shown.has_previous_layout) shown = recorded_.json(key, detail::converted_row(declared_, row, tag_));
    if (shown.error.empty()) return objects_.object(recorded_, shown);
    throw model::Rejected(Errc::command_failed, fmt::format("the row {} of {} cannot be read: {}", shown.key,
                                                            declared_.name, JsonView(shown.error).string()));
  }

  detail::RowWrite write_of(JsonView key, std::optional<JsonView> row) const {
    detail::RowWrite write{declared_.name, whole_key(key), std::nullopt};
    if (!row) return write;
    if (recorded_.has_text_rows()) {
      write.row = row->is_string() ? row->string() : row->bytes();
      if (!write.row) refuse(fmt::format("the rows of {} are texts", declared_.name));
      return write;
    }
    const auto inspect = [&write](const encoding::TypePlace& place, JsonView value, ValueWriter& /*out*/) {
      const encoding::Scalar scalar(place.type);
      if (!scalar.type().has_fields() || scalar.type().is_nullable || !(value.is_object() || value.is_array()))
        return false;
      // An absent model::Patch is a value of its own, and a read shows it so.
      const auto is_shown = [](const detail::TypeTree& part) { return !encoding::Scalar(part).type().is_nullable; };
      const auto shown = static_cast<std::size_t>(std::ranges::count_if(scalar.type().parts, is_shown));
      write.omits_fields |= value.size() / (value.is_object() ? 2 : 1) < shown;
      return false;
    };
    const std::string subject = fmt::format("in {} of {}, the row", key.raw().substr(0, key_bytes_max), declared_.name);
    const encoding::ValueSource source{.subject = subject, .read_spelling = inspect};
    const Bytes value = encode_json(recorded_.row_type(), *row, source).value();
    const auto format = std::ranges::find_if(
        declared_.formats, [this](const auto& one) { return detail::tag_of_layout(one.layout) == tag_; });
    try {
      write.row = recorded_.tagged(format->canonical(value));
    } catch (const std::exception&) {
      refuse(fmt::format("{} is one that the program cannot read: {}", subject, detail::text_of_exception()));
    }
    return write;
  }

 private:
  static model::RecordedTable recorded(const Place& place, const std::string& name) {
    require(place, {model::Permission::Kind::read, name});
    detail::CatalogView(place.txn).check_name(name).map([] { return true; }).value();
    const auto declared = place.member.program.tables.find(name);
    if (declared == place.member.program.tables.end() || declared->second->formats.empty()) {
      refuse(fmt::format("a transaction uses only declared tables, but {} is none. GET /schema lists them",
                         encoding::json_text(name.substr(0, table_name_bytes_max))));
    }
    const std::vector<model::RecordedTable> tables = model::recorded_tables(place.txn, name).value();
    if (tables.empty()) detail::refuse_until_migrated(name);
    return tables.front();
  }

  const ReadTxn& txn_;
  const model::RecordedTable recorded_;
  const detail::TableDeclaration& declared_;
  RowObjects objects_;
  std::uint32_t tag_ = 0;
};

void add_writes(detail::Attempt& attempt, const Place& place, JsonView writes) {
  std::map<std::string, JsonTable> tables;
  JsonView one;
  for (JsonView::Items items(writes); items.next(one);) {
    const TransactionRequest::Fields write = fields_of(one, write_fields).value();
    const bool removes = write.contains("remove") && write.at("remove").raw() == "true";
    if (!write.contains("table") || !write.contains("key") || removes == write.contains("value"))
      refuse(R"(a write has a `table`, a `key`, and either a `value` or "remove": true)");
    const std::string name = write.at("table").string();
    attempt.check_writable(name);
    const JsonTable& table = tables.try_emplace(name, place, name).first->second;
    attempt.write(table.write_of(write.at("key"), removes ? std::nullopt : std::optional(write.at("value"))));
  }
}

}  // namespace

Result<std::shared_ptr<const TransactionRequest>> TransactionRequest::parse(Kind kind, std::string body) {
  const auto request = std::make_shared<TransactionRequest>();
  request->body_ = std::move(body);
  const Result<JsonView> json = JsonView::parse(request->body_);
  if (!json) return fail(Errc::invalid_argument, "the body must be JSON: " + json.error().message());
  auto fields = fields_of(*json, kind == Kind::commit ? commit_fields : fields_for_read(*json));
  if (!fields) return fail(fields.error());
  request->fields_ = std::move(*fields);
  if (kind == Kind::read && !request->field("table") && !request->is_sql())
    return fail(Errc::invalid_argument, "a read needs the field `table` or `sql`");
  if (const auto text = request->field("basis"); text && text->raw() != R"("")") {
    const std::optional<Bytes> bytes = encoding::base64_decode(text->string());
    if (!bytes || !decode_value(*bytes, request->basis_)) return fail(detail::invalid_basis());
  }
  return request;
}

std::optional<JsonView> TransactionRequest::field(std::string_view name) const {
  const auto found = fields_.find(name);
  return found == fields_.end() ? std::nullopt : std::optional(found->second);
}

std::string TransactionRequest::found_rows(const Place& place) const {
  const std::string name = fields_.at("table").string();
  JsonTable table(place, name);
  const Table rows = place.txn.table(name);
  std::string found;
  std::size_t bytes = 0;
  const auto add = [&](std::string_view key, std::optional<std::string_view> row) {
    bytes += key.size() + row.value_or("").size() + 16;
    if (bytes > found_bytes_max) refuse("the read has found more than 2 MiB. Ask for each row only once");
    found.append(found.empty() ? "" : ",").append(row ? table.json_of(key, *row) : "null");
  };
  if (const auto keys = field("keys")) {
    JsonView key;
    for (JsonView::Items items(*keys); items.next(key);) {
      const Bytes stored = table.whole_key(key);
      add(stored, rows.get(stored));
    }
    return R"("rows":[)" + found + "]";
  }
  std::uint64_t left = UINT64_MAX;
  if (const auto limit = field("limit"); limit && (!detail::integer_of(limit->raw(), left) || left == 0))
    refuse("`limit` is a whole number above 0");
  const std::string index = field("index") ? fields_.at("index").string() : "";
  model::StoredRange range = table.select(field("key"), index);
  if (field("from")) range.low = std::max(range.low, table.select(field("from"), index).low);
  if (field("to")) {
    const Bytes high = table.select(field("to"), index).low;
    range.high = std::min(range.high.value_or(high), high);
  }
  const Table pairs = place.txn.table(range.table);
  const bool is_reverse = field("reverse") && fields_.at("reverse").raw() == "true";
  for (const auto [at, value] :
       is_reverse ? pairs.range_backward(range.low, range.high) : pairs.range(range.low, range.high)) {
    const std::string_view key = range.row_key(at, value);
    const auto row = range.is_index ? rows.get(key) : value;
    if (!row) throw std::runtime_error(fmt::format("the index {} has a row that its table lacks", range.table));
    add(key, row);
    if (--left == 0) break;  // before the next step, which would widen the check
  }
  return R"("rows":[)" + found + "]";
}

std::string TransactionRequest::found_by_sql(const Place& place) const {
  require(place, {model::Permission::Kind::query, detail::sql_query});
  const auto query = place.member.program.queries.find(detail::sql_query);
  if (query == place.member.program.queries.end())
    refuse("the program of this member offers no SQL. Pass model::sql to Commands::add()");
  const std::string body =
      fmt::format(R"({{"sql":{},"args":{}}})", fields_.at("sql").raw(), field("args").value_or(JsonView("[]")).raw());
  const std::vector<Bytes> args = detail::sql_call_of_json(body).value().args;
  const std::vector<std::string_view> views(args.begin(), args.end());
  const std::string object =
      sql::described_json(CallOf<sql::DescribedRows>::result(query->second->run(place.txn, Args(views))).value());
  return object.substr(1, object.size() - 2);
}

Result<Bytes> TransactionRequest::read(const Place& place, const detail::Attempt::StopReason& stop_reason) const {
  detail::Attempt attempt(place.txn, place.member, place.caller, basis_.checks);
  // If the earlier reads hold here too, the function sees a single state, even on several members.
  const bool is_same_state = place.txn.index().value == basis_.index && place.txn.digest() == basis_.digest;
  if (auto same = is_same_state ? Result<void>() : attempt.compare(); !same) return fail(same.error());
  const auto find = [&]() -> Result<Bytes> {
    std::string found = is_sql() ? found_by_sql(place) : found_rows(place);
    if (basis_.reads < reads_max) return found;
    refuse(
        fmt::format("the transaction has made more than {} reads, the last one {}. Read many keys or a range at once",
                    reads_max, is_sql() ? "with SQL" : "in " + fields_.at("table").string()));
  };
  if (auto ran = attempt.run(find, stop_reason); !ran) return fail(ran.error());
  return attempt.ending().map([&](const Bytes& found) {
    const Basis next{place.txn.index().value, place.txn.digest(), basis_.reads + 1, attempt.checks()};
    return fmt::format(R"({{"result":{{{},"basis":"{}","index":{}}}}})", found, encoding::base64(encode_value(next)),
                       next.index);
  });
}

Result<detail::Commit> TransactionRequest::commit(const Place& place, bool has_id) const {
  if (has_id && (!field("name") || !field("args"))) {
    return fail(
        Errc::invalid_argument,
        "a commit with an Idempotency-Key needs the transaction's `name` and `args`, so that the member can tell "
        "a repetition from another request");
  }
  detail::Attempt attempt(place.txn, place.member, place.caller, basis_.checks);
  const auto finish = [&]() -> Result<Bytes> {
    // The prefix keeps a client's text from passing for a typed error, such as a conflict.
    if (const auto error = field("error"))
      return fail(Errc::command_failed, "the transaction has failed: " + error->string());
    add_writes(attempt, place, field("writes").value_or(JsonView("[]")));
    return Bytes(field("result").value_or(JsonView()).raw());
  };
  if (auto ran = attempt.run(finish); !ran) return fail(ran.error());
  if (!attempt.ending() && !has_id) return fail(attempt.ending().error());
  // Equal arguments may differ in their spaces, and in the order of their fields.
  auto args = encoding::Document::from_json(field("args").value_or(JsonView("[]")).raw());
  if (!args) return fail(args.error());
  return attempt.commit("HTTP " + field("name").value_or(JsonView(R"("")")).string(), args->root().dump());
}

}  // namespace flotilla::http
