// A program opens a database only if its tables fit the stored schema.
#include <map>
#include <set>

#include "model/support.hpp"

namespace flotilla::model_test::fit {
namespace {

using namespace std::chrono;

struct Place {
  std::string city, zip;
};
struct Customer {
  Place place;
  long balance = 0, limit = 0;
  std::vector<seconds> delays = {};
};
struct Renamed {
  Place address;
  long cents = 0, limit = 0;
  std::vector<seconds> delays = {};
  std::optional<int> tier = {};
};
struct Swapped {
  Place place;
  long limit = 0, balance = 0;
  std::vector<seconds> delays;
};
struct Required {
  Place place;
  long balance = 0, limit = 0;
  std::vector<seconds> delays;
  int tier = 0;
};
struct Shorter {
  Place place;
  long limit = 0;
  std::vector<seconds> delays;
};
template <class P, class Balance, class Delays>
struct Varied {
  P place;
  Balance balance;
  long limit = 0;
  Delays delays;
};
struct SwappedPlace {
  std::string zip, city;
};
struct NamedPlace {
  std::string city, zip;
  static constexpr std::array field_names{"city", "zip"};
};
struct RenamedPlace {
  std::string city, zip;
  static constexpr std::array field_names{"city", "code"};
};

constexpr auto by_limit = model::index("by_limit", [](const auto& row) { return row.limit; });
constexpr auto customers = model::table<int, Customer>("customer", by_limit);
constexpr Command<void(int)> add{"add"};

template <class K, class V>
Commands with() {
  return Commands().add(model::table<K, V>("customer", by_limit));
}

/// A closed database that has migrated.
class Stored {
 public:
  explicit Stored(const Commands& first) : cluster_(first, {.members = 1, .options = {.auto_migrate = false}}) {
    REQUIRE_OK(cluster_.migrate(0));
    if (first.find("add") != nullptr) REQUIRE_OK(cluster_.call(0, add, 1));
  }
  Result<void> open(const Commands& program) {
    cluster_.close(0);
    cluster_.set_program(0, program);
    return cluster_.start(0);
  }
  testing::Cluster& cluster() { return cluster_; }

 private:
  testing::Cluster cluster_;
};

Commands first_program() {
  return Commands().add(customers).add(add, [](WriteTxn& txn, int id) {
    customers(txn).put(id, {{"Oslo", "1"}, 101, 5000});
  });
}

TEST_CASE("a program that would misread a table is refused, with the table and the field") {
  using Delays = std::vector<seconds>;
  Stored stored(first_program());
  CHECK(stored.open(with<int, Swapped>()).error() == Errc::version_unsupported);
  CHECK_SAYS(stored.open(with<int, Swapped>()),
             "the field balance in the rows of customer has moved from position 2 to 3");
  CHECK_SAYS(stored.open(with<int, Required>()),
             "the field tier in the rows of customer is new, and is no std::optional");
  CHECK_SAYS(stored.open(with<int, Shorter>()), "lacks the field balance in the rows of customer");
  CHECK_SAYS(stored.open(with<long, Customer>()), "the keys of customer is i64 in this program, but i32");
  CHECK_SAYS(stored.open(with<int, Varied<Place, double, Delays>>()),
             "the field balance in the rows of customer is f64");
  CHECK_SAYS(stored.open(with<int, Varied<Place, long, std::vector<milliseconds>>>()),
             "field delays in the rows of customer is duration1/1000");
  CHECK_SAYS(stored.open(with<int, Varied<Place, long, std::set<seconds>>>()), "field delays");
  CHECK_SAYS(stored.open(with<int, Varied<SwappedPlace, long, Delays>>()),
             "the field place.city in the rows of customer has moved");
  CHECK_SAYS(stored.open(with<int, Varied<NamedPlace, long, Delays>>()),
             "a structure with field_names in this program");
  REQUIRE_OK(stored.open(first_program()));
  const ReadTxn txn = stored.cluster().read(0).value();
  CHECK(customers(txn).at(1).balance == 101);
}

TEST_CASE("a name that is stored in each row cannot change") {
  static constexpr auto places = model::table<int, NamedPlace>("places");
  Stored stored(Commands().add(places).add(add, [](WriteTxn& txn, int id) { places(txn).put(id, {}); }));
  CHECK_SAYS(stored.open(Commands().add(model::table<int, RenamedPlace>("places"))),
             "the field zip in the rows of places is stored with its name");
}

TEST_CASE("a program that lacks a table or an index, or has changed an index, is refused") {
  Stored stored(first_program());
  const auto indexed = [](const auto& index) { return Commands().add(model::table<int, Customer>("customer", index)); };
  CHECK_SAYS(stored.open({}), "has the table customer, which this program does not register");
  CHECK_SAYS(stored.open(Commands().add(model::table<int, Customer>("customer"))), "has the index by_limit");
  CHECK_SAYS(stored.open(indexed(model::unique("by_limit", &Customer::limit))), "is of another kind");
  CHECK_SAYS(stored.open(indexed(model::index("by_limit", &Customer::place))),
             "the keys of the index customer.by_limit");
  CHECK_SAYS(stored.open(indexed(model::index("by_limit", &Customer::balance))),
             "customer.by_limit lacks a key that this program computes");
  // Even then, it can be dropped. Afterwards, a program needs no declaration for it.
  REQUIRE_OK(stored.open(indexed(model::dropped(model::index("by_limit", &Customer::balance)))));
  REQUIRE_OK(stored.cluster().migrate(0));
  REQUIRE_OK(stored.open(Commands().add(model::table<int, Customer>("customer"))));
}

TEST_CASE("the fields of an index's keys cannot change places") {
  const auto indexed = []<class Key>(const Key& key) {
    return Commands().add(
        model::table<int, Customer>("customer", model::index("by_place", [key](const Customer&) { return key; })));
  };
  Stored stored(indexed(Place()));
  CHECK_SAYS(stored.open(indexed(SwappedPlace())),
             "the field city in the keys of the index customer.by_place has moved");
}

TEST_CASE("a rename and a new optional field can be taken back until they are recorded") {
  const Commands renamed = Commands().add(model::table<int, Renamed>(
      "customer", by_limit, model::renamed<"place", "address">, model::renamed<"balance", "cents">));
  Stored stored(first_program());
  REQUIRE_OK(stored.open(renamed));
  REQUIRE_OK(stored.open(first_program()));
  REQUIRE_OK(stored.open(renamed));
  CHECK(stored.cluster().status(0).steps.at(0).description() == "record the types of customer");
  REQUIRE_OK(stored.cluster().migrate(0));
  CHECK_SAYS(stored.open(first_program()), "lacks the field");
}

TEST_CASE("a layout that keeps the type is not forgotten") {
  constexpr auto in_mills = model::layout(
      "in_mills", [](long cents) { return cents * 10; }, [](long mills) { return mills / 10; });
  const auto prices = [](const auto&... parts) { return Commands().add(model::table<int, long>("prices", parts...)); };
  Stored stored(prices());
  CHECK_SAYS(stored.open(prices(model::layout("in_mills"))), "stored in their first layout");
  REQUIRE_OK(stored.open(prices(in_mills)));
  REQUIRE_OK(stored.cluster().migrate(0));
  CHECK_SAYS(stored.open(prices()), "stored in the layout in_mills, which this program does not declare");
  REQUIRE_OK(stored.open(prices(model::layout("in_mills"))));
  CHECK(stored.cluster().status(0).steps.empty());
}

}  // namespace
}  // namespace flotilla::model_test::fit
