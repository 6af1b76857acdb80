// The types that keys, rows and arguments may have.
#include <cmath>
#include <limits>
#include <map>
#include <set>
#include <variant>

#include "encoding/type_tree.hpp"
#include "model/support.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::model_test::types {

class Money {
 public:
  explicit Money(std::int64_t cents = 0) : cents_(cents) {}
  std::int64_t cents() const { return cents_; }
  friend bool operator==(const Money&, const Money&) = default;

 private:
  std::int64_t cents_;
};

}  // namespace flotilla::model_test::types

template <>
struct flotilla::model::Stored<flotilla::model_test::types::Money> {
  static std::int64_t to(const model_test::types::Money& money) { return money.cents(); }
  static model_test::types::Money from(std::int64_t cents) { return model_test::types::Money(cents); }
};

namespace flotilla::model_test::types {
namespace {

using namespace std::chrono;
using Uuid = std::array<std::uint8_t, 16>;

struct Card {
  std::string number;
  static constexpr std::array field_names{"card (no.): 1%"};
  friend bool operator==(const Card&, const Card&) = default;
};
struct Invoice {
  Money total;
  year_month_day due;
  std::variant<std::monostate, Card, Money> payment;
  std::map<int, std::set<float>> marks = {};
  std::vector<Invoice> parts = {};
  std::optional<std::pair<sys_seconds, milliseconds>> paid = {};
  friend bool operator==(const Invoice&, const Invoice&) = default;
};

/// Checks that the keys ascend, that they decode, and that the stored type alone reads them as the same values.
template <class K>
void check_ascending(const std::vector<K>& keys) {
  const auto type = state::TypeTree::parse(detail::type_text<K>()).value();
  for (std::size_t at = 0; at < keys.size(); ++at) {
    CAPTURE(at);
    const Bytes bytes = encode_key(keys[at]);
    if (at > 0) CHECK(encode_key(keys[at - 1]) < bytes);
    K decoded{};
    REQUIRE(decode_key(bytes, decoded));
    CHECK(encode_value(decoded) == encode_value(keys[at]));
    CHECK(type.value_of_key(bytes) == encode_value(keys[at]));
  }
}

TEST_CASE("keys of each type are sorted as their values are") {
  using Limits = std::numeric_limits<double>;
  check_ascending<double>({-Limits::infinity(), -1e300, -1.5, -Limits::denorm_min(), 0, Limits::denorm_min(), 1,
                           Limits::infinity(), Limits::quiet_NaN()});
  check_ascending<float>({-2.5F, 0, 0.1F, 3e38F});
  CHECK(encode_key(-0.0) == encode_key(0.0));
  CHECK(encode_key(-Limits::quiet_NaN()) == encode_key(Limits::quiet_NaN()));
  check_ascending<std::tuple<std::optional<std::string>, std::int8_t>>(
      {{std::nullopt, 127}, {"", -128}, {"", 0}, {"a", -1}});
  check_ascending<Uuid>({{}, {0, 255}, {1}, {255}});
  check_ascending<Money>({Money(INT64_MIN), Money(-1), Money(0), Money(INT64_MAX)});
  check_ascending<year_month_day>({year(-44) / 3 / 15, year(0) / 1 / 1, 2026y / 12 / 31, 2027y / 1 / 1});
  check_ascending<std::variant<bool, Card>>({false, true, Card{""}, Card{"a"}});
  check_ascending<std::array<std::string, 2>>({{"a", "z"}, {"ab", ""}});
  CHECK(state::key_text("tuple(date(i32),optional(f64),text)",
                        encode_key(std::tuple(2026y / 12 / 31, std::optional(0.5), std::string("x")))) ==
        R"((20261231, 0.5, "x"))");
  CHECK(state::key_text("i32", "ab") == R"("ab")");
}

TEST_CASE("the stored type has the names of the fields, and gives the shape of the C++ type") {
  const std::string text = detail::type_text<Invoice>();
  CHECK(text ==
        "struct(total:i64,due:date(i32),payment:variant(struct(),named(card %28no.%29%3a "
        "1%25:text),i64),marks:map(i32,set(f32)),"
        "parts:list(outer0),paid:optional(tuple(time1/1(i64),duration1/1000(i64))))");
  CHECK(state::TypeTree::parse(text).value().shape() == detail::shape_of<Invoice>());
  for (const char* wrong : {"", "i7", "list", "list(i8", "struct(a:i8))", "map(i8)", "what"})
    CHECK_FALSE(state::TypeTree::parse(wrong));
}

TEST_CASE("own types, variants and dates are rows, keys of indexes and arguments") {
  static constexpr auto by_due = model::index("by_due", &Invoice::due, &Invoice::total);
  static constexpr auto invoices = model::table<Uuid, Invoice>("invoices", by_due);
  static constexpr Command<Money(Uuid, Invoice)> bill{"bill"};
  testing::Scratch scratch(
      Commands().add(invoices).add(bill, [](WriteTxn& txn, const Uuid& id, const Invoice& invoice) {
        invoices(txn).put(id, invoice);
        return invoices(txn).by(by_due, invoice.due).last().value().second.total;
      }));
  const Invoice large{Money(900), 2027y / 2 / 28, Card{"4111"}, {{1, {0.5F}}}, {{Money(1), {}, Money(2)}}};
  CHECK(scratch.call(bill, Uuid{2}, large) == Money(900));
  CHECK(scratch.call(bill, Uuid{1}, {Money(-5), 2027y / 2 / 28, {}}) == Money(900));
  const ReadTxn txn = scratch.read();
  CHECK(invoices(txn).at(Uuid{2}) == large);
  const auto no_such_alternative = std::tuple(1, 20270101, std::pair(3, 0), large.marks, large.parts);
  CHECK_SAYS(scratch.command("bill", {encode_value(Uuid{}), encode_value(no_such_alternative)}),
             "an alternative from 0 to 2");
  CHECK(schema_of<std::variant<bool>>() ==
        R"({"anyOf":[{"type":"array","prefixItems":[{"const":0},{"type":"boolean"}],"minItems":2,"maxItems":2}]})");
}

}  // namespace
}  // namespace flotilla::model_test::types
