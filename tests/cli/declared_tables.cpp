// The program `flotilla` with declared tables. VERSION in the environment chooses among the programs of one application:
//   (none)   the tables without indexes
//   indexes  adds three indexes to `users`
//   changed  the same, but the function of by_city gives other keys for the user 42, as it must not
//   dropped  drops by_email
//   layout   has no indexes, and adds a field to the users, with a feature that waits for it
//   payments has a table with dates and a rule, and one that takes no import
//   numbered is `indexes` with a layout that turns "city3" into 3, and without the commands for users
//   moved    likewise renames `users` to `people`, turns the key 7 into "user7", and refuses negative keys
//   renamed  has no indexes, calls the city of a user `town`, and gives `relocate` other parameters
//   timers   has commands that start timers, jobs and leases, and one whose writes differ between members
//   values   has tables with UUIDs, decimals, enumerations and times, and a sequence
//   uploads  has a query with blobs and patches
//   cents    has prices as integers, and `amounts` has them as decimals
//   company  has tables with rules; `misruled` changes two of them, as it must not
// With CORRECTABLE in the environment, the program adds model::correctable().
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "../model/company.hpp"
#include "flotilla/model.hpp"
#include "flotilla/model/blob.hpp"
#include "flotilla/model/import.hpp"
#include "flotilla/model/patch.hpp"
#include "flotilla/redis.hpp"
#include "flotilla/replay.hpp"
#include "flotilla/standard.hpp"
#include "value_types.hpp"

using namespace flotilla;

namespace shop {

struct User {
  std::string email;
  std::string city;
  std::vector<std::string> tags;
};
struct RankedUser {
  std::string email;
  std::string city;
  std::vector<std::string> tags;
  int rank = 0;
};
struct RenamedUser {
  std::string email;
  std::string town;
  std::vector<std::string> tags;
};
struct NumberedUser {
  std::string email;
  int city = 0;
  std::vector<std::string> tags;
};
struct Place {
  std::uint8_t floor = 0;
  std::string room;
};
struct Part {
  std::string name;
  std::vector<Part> parts;
};
struct Thing {
  float weight = 0;
  double price = 0;
  std::uint64_t serial = 0;
  std::map<int, std::string> labels;
  std::map<std::string, bool> flags;
  std::variant<int, Place> origin;
  Part part;
  std::optional<std::string> note;
};
struct Payment {
  std::string first_name;
  std::int64_t cents = 0;
  double rate = 0;
  bool paid = false;
  std::chrono::year_month_day due;
  std::optional<std::chrono::sys_time<std::chrono::milliseconds>> seen;
  std::optional<std::chrono::seconds> delay;
  std::optional<std::string> note;
};
struct Bill {
  std::optional<value_types::Money> total;
  std::optional<value_types::State> state;
  std::optional<std::chrono::year_month_day> due;
  std::optional<value_types::Time> at;
  std::optional<std::chrono::seconds> delay;
  std::optional<std::array<std::uint8_t, 16>> ref;
  std::optional<std::string> note;
  std::optional<std::int64_t> count;
  std::optional<float> level;
  std::optional<std::vector<std::string>> tags;
  std::optional<std::vector<std::uint8_t>> image;
};
struct Upload {
  std::optional<model::Blob> data;
  model::Patch<int> order;
  model::Patch<model::Blob> preview;
  std::optional<std::map<model::Blob, int>> counts;
};
struct Move {
  int user = 0;
  std::string city;
};
struct SoldOut {
  int item = 0;
  std::string why;
  static constexpr std::string_view error_name = "sold_out";
};

}  // namespace shop

namespace {

using namespace shop;

bool is_version(std::string_view name) {
  static const char* const version = std::getenv("VERSION");
  return version != nullptr && name == version;
}

constexpr auto by_email = model::unique("by_email", &User::email);
constexpr auto by_city = model::index("by_city", [](const int& id, const User& user) {
  return id == 42 && is_version("changed") ? std::string("elsewhere") : user.city;
});
constexpr auto by_tag = model::index("by_tag", &User::tags);
constexpr auto with_rank = model::layout<User, RankedUser>("with_rank");

constexpr auto plain_users = model::table<int, User>("users");
constexpr auto indexed_users = model::table<int, User>("users", by_email, by_city, by_tag);
constexpr auto users_without_email = model::table<int, User>("users", model::dropped(by_email), by_city, by_tag);
constexpr auto ranked_users = model::table<int, RankedUser>("users", with_rank);
constexpr auto things = model::table<Place, Thing>("things");
constexpr auto words = model::table<std::string, std::string>("words");

std::string city_of(const NumberedUser& user) {
  return "city" + std::to_string(user.city);
}
constexpr auto with_numbers = model::layout(
    "with_numbers",
    [](const User& user) {
      return NumberedUser{user.email, std::stoi(user.city.substr(4)), user.tags};
    },
    [](const NumberedUser& user) {
      return User{user.email, city_of(user), user.tags};
    });
constexpr auto numbered_users =
    model::table<int, NumberedUser>("users", with_numbers, model::unique("by_email", &NumberedUser::email),
                                    model::index("by_city", city_of), model::index("by_tag", &NumberedUser::tags));
constexpr auto were_users = model::was(
    "users", [](const int& id) { return "user" + std::to_string(std::abs(id)); },
    [](const std::string& key) { return std::stoi(key.substr(4)); });
constexpr auto people =
    model::table<std::string, User>("people", were_users, by_email, model::index("by_city", &User::city), by_tag);

void add_table(Commands& commands, const auto& users) {
  commands.add(users);
  if (std::getenv("CORRECTABLE") != nullptr) commands.add(model::correctable(users, things, words));
}

template <const auto& Users>
void add_users(Commands& commands) {
  add_table(commands, Users);
  commands.add(model::import_into(Users));
  commands.add(Command<void(int, User)>{"save"}, [](WriteTxn& txn, int id, const User& user) {
    Users(txn).put(id, {user.email, user.city, user.tags});
  });
  commands.add(Command<User(Move)>{"relocate"}, [](WriteTxn& txn, const Move& move) {
    const auto user = Users(txn).update(move.user, [&](auto& row) { row.city = move.city; });
    return User{user.email, user.city, user.tags};
  });
  commands.add(model::Query<std::vector<User>(std::string)>{"users_in"},
               [](model::Reader txn, const std::string& city) {
                 std::vector<User> found;
                 for (const auto& [id, user] : Users(txn).all()) {
                   if (user.city == city) found.push_back({user.email, user.city, user.tags});
                 }
                 return found;
               });
  commands.add(Command<void(int)>{"erase"}, [](WriteTxn& txn, int id) { Users(txn).remove(id); });
  commands.add(Command<void(int)>{"fill"}, [](WriteTxn& txn, int count) {
    for (int id = 0; id < count; ++id) {
      const std::string number = std::to_string(id);
      const std::string tag = "tag" + number;
      // Some rows need pages of their own.
      const std::vector<std::string> tags(id % 100 == 99 ? 2000 : 1, tag);
      Users(txn).put(id, {"mail" + number, "city" + std::to_string(id % 10), tags});
    }
  });
}

constexpr auto payments = model::table<std::int64_t, Payment>("payments");
constexpr auto totals = model::table<std::string, std::int64_t>("totals");

/// The total shows whether a row was applied twice.
void add_payments(Commands& commands) {
  commands.add(payments, totals);
  commands.add(model::import_into(payments, [](WriteTxn& txn, std::int64_t id, const Payment& payment) -> Result<void> {
    if (payment.cents == 0) return fail(Errc::invalid_argument, "a payment needs an amount");
    payments(txn).put(id, payment);
    totals(txn).put("cents", totals(txn).get("cents").value_or(0) + payment.cents);
    return {};
  }));
}

constexpr auto bills = model::table<std::int64_t, Bill>("bills", model::index("by_total", &Bill::total));
constexpr auto samples = model::table<model::Uuid, value_types::Sample>("samples");
constexpr auto rates =
    model::table<std::pair<value_types::State, std::chrono::year_month_day>, value_types::Money>("rates");
constexpr model::Sequence bill_ids{"bill_ids"};

void add_values(Commands& commands) {
  commands.add(bills, bill_ids, samples, rates).add(model::import_into(samples)).add(model::import_into(rates));
  commands.add(model::correctable(bills, rates)).add(model::writable(samples));
  commands.add(model::import_into(bills, [](WriteTxn& txn, std::int64_t id, const Bill& bill) {
    bills(txn).put(id, bill);
    bill_ids.skip(txn, id);
  }));
  commands.add(Command<std::int64_t(Bill)>{"bill"}, [](WriteTxn& txn, const Bill& bill) {
    const std::int64_t id = bill_ids.next(txn);
    return bills(txn).put(id, bill), id;
  });
  commands.add(Command<value_types::Money(value_types::Money, float)>{"twice"},
               [](WriteTxn&, value_types::Money amount, float) { return amount * 2; });
  commands.add(model::Query<Bill(Bill)>{"same"}, [](model::Reader, const Bill& bill) { return bill; });
}

template <class Price>
void add_prices(Commands& commands) {
  static constexpr auto prices = model::table<int, Price>("prices");
  commands.add(prices).add(model::correctable(prices));
}

void add_company(Commands& commands) {
  namespace company = model_test::company;
  const auto add = [&](const auto& table) {
    commands.add(table).add(model::import_into(table)).add(model::correctable(table));
  };
  add(company::teams);
  add(company::people);
  add(company::locks);
  if (!is_version("misruled")) return add(company::tasks);
  constexpr auto hours = &company::Task::hours;
  commands.add(model::table<company::TaskKey, company::Task>(
      "tasks", company::of_owner, model::reference("has_reviewer", company::people, hours).unindexed(),
      model::total("effort").sum(hours, hours)));
}

void add_plans(Commands& commands) {
  commands.add(Command<void(int, int, std::string, std::string)>{"plan", "count", "seconds", "command", "argument"},
               [](WriteTxn& txn, int count, int seconds, const std::string& command, const std::string& argument) {
                 for (; count > 0; --count) txn.schedule_after(std::chrono::seconds(seconds), command, {argument});
               });
  commands.add(Command<void(int, Move)>{"plan_move"}, [](WriteTxn& txn, int seconds, const Move& move) {
    txn.schedule_after(std::chrono::seconds(seconds), Command<User(Move)>{"relocate"}(move));
  });
}

void add_leases(Commands& commands) {
  static constexpr Command<void(model::LeaseId)> expire{"expire"};
  commands.add(model::leases).add(Command<bool(model::LeaseId)>{"revoke"}, model::end_lease);
  commands.add(expire,
               [](WriteTxn& txn, model::LeaseId lease) { txn.table("expired").put(std::to_string(lease), "yes"); });
  commands.add(Command<model::LeaseId(int)>{"grant"}, [](WriteTxn& txn, int seconds) {
    return model::grant_lease(txn, std::chrono::seconds(seconds), expire);
  });
}

/// What an operator finds after an incident.
void add_trouble(Commands& commands) {
  commands.add(Command<void()>{"stamp"},
               [](WriteTxn& txn) { txn.table("stamps").put("process", std::to_string(::getpid())); });
  static constexpr Command<void(model::LeaseId)> release{"release"};
  commands.add(model::leases).add(release, [](WriteTxn&, model::LeaseId) {});
  commands.add(Command<void(int)>{"grant_many"}, [](WriteTxn& txn, int count) {
    for (; count > 0; --count) model::grant_lease(txn, std::chrono::hours(1), release);
  });
  commands.add(model::Job<int>{"sweep"}, [](WriteTxn&, std::size_t, int& step) -> model::Progress {
    if (++step > 1) throw model::Rejected(Errc::invalid_argument, "the broom is broken");
    return {.rows = 7};
  });
  commands.add(model::Feature{"tidy"});
}

/// While its timer runs, a step keeps to its pace. A negative pause ends it.
void add_ticks(Commands& commands) {
  commands.add("tick", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    if (args.size() == 1) txn.table("ticks").put("pause", args[0]);
    const std::chrono::milliseconds pause(std::stoi(std::string(txn.table("ticks").get("pause").value())));
    if (pause.count() >= 0) txn.schedule_after(pause, "tick", std::span<const std::string_view>());
    return Bytes();
  });
}

}  // namespace

int main(int count, char** arguments) {
  Commands commands = standard_commands();
  commands.add(redis::data_types().for_database());
  if (is_version("indexes") || is_version("changed")) {
    add_users<indexed_users>(commands);
  } else if (is_version("dropped")) {
    add_users<users_without_email>(commands);
  } else if (is_version("layout")) {
    add_users<ranked_users>(commands);
    commands.add(model::Feature("ranks"),
                 model::needs(ranked_users, model::layout(ranked_users.formats().names().back())));
  } else if (is_version("numbered")) {
    add_table(commands, numbered_users);
  } else if (is_version("renamed")) {
    commands.add(model::table<int, RenamedUser>("users", model::renamed<"city", "town">));
    commands.add(Command<void(int, std::string)>{"relocate"}, [](WriteTxn&, int, const std::string&) {});
  } else if (is_version("moved")) {
    add_table(commands, people);
    // A start refuses such a key only if its sample has it.
    commands.add(Command<void()>{"add_negative"}, [](WriteTxn& txn) {
      indexed_users(txn).put(-1, {"negative", "", {}});
    });
  } else {
    add_users<plain_users>(commands);
  }
  add_ticks(commands);
  if (is_version("leases")) add_leases(commands);
  if (is_version("timers")) add_plans(commands);
  if (is_version("timers")) add_trouble(commands);
  commands.add(things, words)
      .add(model::import_into(things))
      .add(model::import_into(words))
      .add(model::import_duplicates());
  if (is_version("payments")) add_payments(commands);
  if (is_version("values")) add_values(commands);
  if (is_version("uploads")) {
    using Both = std::pair<Upload, model::Patch<int>>;
    commands.add(model::Query<Both(Upload, model::Patch<int>)>{"same_upload"},
                 [](model::Reader, const Upload& upload, model::Patch<int> order) { return Both(upload, order); });
  }
  if (is_version("cents")) add_prices<std::int64_t>(commands);
  if (is_version("amounts")) add_prices<value_types::Money>(commands);
  if (is_version("company") || is_version("misruled")) add_company(commands);
  if (is_version("clearing")) {
    commands.add("clear",
                 [](WriteTxn& txn, const Args& args) -> Result<Bytes> { return txn.table(args[0]).clear(), Bytes(); });
    commands.add("clear_pairs", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
      return txn.duplicates_table(args[0]).clear(), Bytes();
    });
  }
  commands.add(Command<void(Place, Thing)>{"store"}, [](WriteTxn& txn, const Place& place, Thing thing) {
    if (thing.note == "priceless") thing.price = std::numeric_limits<double>::infinity();
    things(txn).put(place, thing);
  });
  commands.add(Command<void(std::string, std::string)>{"define", "word", "text"},
               [](WriteTxn& txn, const std::string& word, const std::string& text) { words(txn).put(word, text); });
  commands.add(Command<void(int)>{"buy"}, [](WriteTxn&, int item) -> Result<void> {
    return model::reject(SoldOut{item, "a \"quoted\" ]"});
  });
  commands.add(model::Query<std::optional<Thing>(Place)>{"thing_at"},
               [](model::Reader txn, const Place& place) { return things(txn).get(place); });
  commands.add(model::Query<std::string()>{"caller"}, [](model::Reader txn) { return std::string(txn.caller()); });
  return run_command_line(count, arguments, commands);
}
