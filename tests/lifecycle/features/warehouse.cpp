// A shop is renamed, gets finer prices, wider keys and a new field, while a consumer copies it, a job pages through it with a stored
// cursor, and erasures cascade. The cluster is also restored to earlier moments, which may lie in the middle of a step.
// The consumer's JSON must equal an export. This has a cluster of its own, because its model can go back in time.
#include <set>
#include <variant>

#include "db/consumers/event_pages.hpp"
#include "flotilla/model.hpp"
#include "flotilla/model/decimal.hpp"
#include "flotilla/model/recorded.hpp"
#include "flotilla/model/uuid.hpp"
#include "journal/journal.hpp"
#include "lifecycle/archived_cluster.hpp"
#include "repair/archive_restore.hpp"
#include "schema/migration/steps.hpp"
#include "state/access/consumer_rows.hpp"

namespace flotilla::lifecycle::warehouse {

using namespace std::chrono_literals;
namespace fs = std::filesystem;

enum class State : std::uint8_t { open, paid };

/// It has each type with a note or a text of its own.
struct Details {
  std::map<std::string, std::optional<model::Decimal<3>>> weights = {{"gross", model::Decimal<3>::from_units(1500)}};
  model::Uuid id = model::Uuid({1, 2, 3});
  State state = State::paid;
  std::variant<bool, model::Decimal<1>> discount = model::Decimal<1>::from_units(25);
  std::chrono::year_month_day day = std::chrono::year(2020) / 2 / 29;
  std::chrono::sys_seconds time = std::chrono::sys_seconds(86'400s);
  std::chrono::minutes term = 90min;
};
template <unsigned Scale>
struct Order {
  int customer = 0;
  model::Decimal<Scale> price;
  Details details = {};
};
struct Wider {
  std::int64_t customer = 0;
  model::Decimal<4> price;
  model::Decimal<2> fee = model::Decimal<2>::from_units(250);
  Details details = {};
};

constexpr Command<std::int64_t(int, int, int)> place{"place", "order", "customer",
                                                     "cents"};  ///< an order, its customer and cents; returns the time
constexpr Command<void(int)> erase{"erase"};
constexpr Command<std::vector<std::int64_t>()> visit{"visit"};  ///< returns the next customers of an endless job

struct Shop {
  std::set<std::int64_t> customers;
  std::map<int, std::pair<std::int64_t, std::int64_t>> orders;  ///< each with its customer and cents

  friend bool operator==(const Shop&, const Shop&) = default;
};

struct Release {
  Commands commands;
  std::function<Shop(const ReadTxn&)> read;
  std::function<void(model::Transaction&, int)> erase;
};

template <class Customers, class Orders>
Release release_of(const Customers& customers, const Orders& orders) {
  using Price = decltype(Orders::Value::price);
  Release release;
  release.commands.add(customers, orders).add(erase, [=](WriteTxn& txn, int id) { customers(txn).remove(id); });
  release.commands.add(model::writable(customers, orders));
  release.erase = [=](model::Transaction& txn, int id) {
    if (customers(txn).contains(id)) txn.remove(customers, id);
  };
  release.commands.add(place, [=](WriteTxn& txn, int id, int customer, int cents) {
    customers(txn).put(customer, model::Decimal<2>::from_units(customer));
    orders(txn).put(id, {customer, Price::parse(model::Decimal<2>::from_units(cents).text()).value()});
    return std::int64_t{txn.time().time_since_epoch().count()};
  });
  release.commands.add(visit, [=](WriteTxn& txn) {
    const auto page = customers(txn).all().keys().page(2, txn.table("job").get("next").value_or(""));
    txn.table("job").put("next", page.next);
    return std::vector<std::int64_t>(page.rows.begin(), page.rows.end());
  });
  release.read = [=](const ReadTxn& txn) {
    Shop shop;
    for (const auto id : customers(txn).all().keys()) shop.customers.insert(id);
    for (const auto& [id, row] : orders(txn).all())
      shop.orders[id] = {row.customer, row.price.template rescaled<2>().units()};
    return shop;
  };
  return release;
}

/// Each release can migrate the data of all earlier ones.
std::vector<Release> all_releases() {
  using First = Order<2>;
  using Finer = Order<4>;
  constexpr auto customers = model::table<int, model::Decimal<2>>("customers");
  constexpr auto clients = model::table<std::int64_t, model::Decimal<2>>("clients", model::was<int>("customers"));
  const auto of = [&](auto customer) { return model::reference("of", customers, customer).cascade(); };
  constexpr auto finer = model::layout(
      "finer",
      [](const First& row) {
        return Finer{row.customer, row.price.rescaled<4>()};
      },
      [](const Finer& row) {
        return First{row.customer, row.price.rescaled<2>()};
      });
  constexpr auto renamed = model::was("orders");
  return {
      release_of(customers, model::table<int, First>("orders", of(&First::customer))),
      release_of(customers, model::table<int, First>("sales", renamed, of(&First::customer))),
      release_of(customers, model::table<int, Finer>("sales", renamed, finer, of(&Finer::customer))),
      release_of(clients, model::table<int, Wider>(
                              "sales", renamed, finer, model::widened<"customer", int>, model::added<"fee">,
                              model::reference("of_client", clients, &Wider::customer).cascade(),
                              model::dropped(of([](const Wider& row) { return static_cast<int>(row.customer); }))))};
}

testing::MachineOptions machine_options(World& world) {
  testing::MachineOptions options;
  options.election_timeout = 400ms;
  options.journal_interval = 10ms;
  options.auto_migrate = false;  // it restores to moments within slow steps
  options.log_sink = [&world](LogLevel level, std::string_view line) {
    if (level >= LogLevel::warning) world.say(fmt::format("    {}", line));
  };
  return options;
}

class Life {
 public:
  explicit Life(World& world) : world_(world), cluster_(world.draw(10'000), machine_options(world)) {
    cluster_.programs.fill(releases_[0].commands);
    stop_all();
    cluster_.settle();
    migrate();
    subscribe();
    for (int round = 0; round < 4; ++round) work();
  }

  void work() {
    const auto draw = [this](std::size_t bound) { return static_cast<int>(world_.draw(bound)); };
    const int victim = draw(24);
    const bool is_done = draw(2) == 0 && erase_in_transaction(victim);
    if (const Result<Bytes> erased =
            is_done ? Bytes() : cluster_.call_until(erase.name(), erase(victim).args, is_not_ready)) {
      shop_.customers.erase(victim);
      std::erase_if(shop_.orders, [&](const auto& order) { return order.second.first == victim; });
    } else if (release_ + 1 < releases_.size() || steps().empty()) {
      throw Violation("a write is refused without a true cause", erased.error().message());
    }
    continue_job();
    std::int64_t time = 0;
    for (int left = 3; left > 0; --left) {
      const int id = draw(40), customer = draw(24), cents = draw(5000);
      const auto awaits_width = [](const Error& error) { return says(error.message(), {"could cut off a number"}); };
      const auto placed =
          place.result(cluster_.call_until(place.name(), place(id, customer, cents).args, awaits_width));
      if (!placed && (!is_mixed_ || release_ < 2))  // the third release is the first with a wider number
        throw Violation("a write is refused without a true cause", placed.error().message());
      if (!placed) return;
      time = *placed;
      shop_.customers.insert(customer);
      shop_.orders[id] = {customer, cents};
    }
    moments_.push_back({cluster_.running().status().cluster_id, time, shop_, next_customer_});
    cluster_.scheduler.run_for(30ms);
  }

  void upgrade() {
    if (release_ + 1 == releases_.size()) return;
    release_ += 1 + world_.draw(releases_.size() - release_ - 1);
    for (std::size_t at = 0; at < member_count; ++at) {
      cluster_.stop(*cluster_.members[at], world_.draw(2) == 0 ? Stop::close : Stop::kill);
      cluster_.programs[at] = releases_[release_].commands;
      cluster_.revive();
      is_mixed_ = at + 1 < member_count;
      work();
    }
  }

  void run_steps() {
    for (std::size_t left = 1 + world_.draw(4); left > 0; --left) {
      if (!begin_step(20U << world_.draw(4))) return;
      work();
      if (left > 1) cluster_.scheduler.run_for(1s);
    }
  }

  void migrate() {
    cluster_.wait_until("the shop is migrated", [&] { return !begin_step(100'000); });
  }

  void crash() {
    cluster_.stop(*cluster_.members.at(world_.draw(member_count)), Stop::kill);
    cluster_.revive();
  }

  void restore() {
    cluster_.settle();
    const fs::path archive = cluster_.directory / "merged", restored = cluster_.directory / "restored";
    for (const auto& member : cluster_.members) {
      fs::copy(member->options().journal_dir, archive, fs::copy_options::recursive | fs::copy_options::skip_existing);
    }
    stop_all();
    const Moment moment = moments_.at(moments_.size() - 1 - world_.draw(std::min<std::size_t>(moments_.size(), 6)));
    for (const auto& member : cluster_.members) {
      fs::remove_all(restored);
      const auto done = repair::restore_moment(
          {.files = files::posix_file_system(), .random = cluster_.scheduler.random(), .prepare_ahead = false},
          {.archive = archive,
           .cluster = moment.cluster,
           .time = static_cast<std::uint64_t>(moment.time),
           .map_bytes = 4U << 20},
          restored);
      if (!done) throw Violation("a moment cannot be restored", done.error().message());
      member->erase_disk();
      member->plant(restored, member->options().data_dir);
    }
    fs::remove_all(archive);
    shop_ = moment.shop;
    next_customer_ = moment.next_customer;
    moments_.clear();
    cluster_.revive();
    if (!steps().empty()) world_.count("shops restored before the end of a migration");
    cluster_.call(consumers_command, state::consumer_removal_args("warehouse"));
    subscribe();
  }

  void compare() {
    cluster_.revive();
    const ReadTxn txn = cluster_.running().member().read().value();
    if (releases_[release_].read(txn) != shop_) throw Violation("a table has other rows than were written", "the shop");
    ArchivedMember::require(model::verify(txn, releases_[release_].commands));
    cluster_.wait_until("the warehouse has caught up", [&] {
      for (const auto& member : cluster_.members) {
        while (position_ < txn.index()) {
          const auto found = member->member().storage().journal()->read(position_).value_or(std::nullopt);
          if (!found) break;
          receive(found->volume, std::min(found->through, txn.index()));
        }
      }
      return position_ == txn.index();
    });
    const Copy exported = export_of(txn);
    if (copy_ != exported) {
      const auto [copied, right] = std::ranges::mismatch(copy_, exported);
      throw Violation("a consumer's copy differs from an export",
                      fmt::format("it has {} in place of {}", copied == copy_.end() ? "no row" : copied->second,
                                  right == exported.end() ? "no row" : right->second));
    }
    world_.count("copies compared with an export");
  }

 private:
  /// The JSON of each row, by its table and its stored key.
  using Copy = std::map<std::pair<std::string, Bytes>, std::string>;
  struct Moment {
    ClusterId cluster;
    std::int64_t time = 0;
    Shop shop;
    std::int64_t next_customer = 0;
  };

  std::vector<Status::Step> steps() { return cluster_.running().status().steps; }
  void stop_all() {
    for (const auto& member : cluster_.members) cluster_.stop(*member, Stop::close);
  }

  /// Returns false if it has had no effect, because of a conflict or a migration.
  bool erase_in_transaction(int customer) {
    std::optional<detail::Commit> call;
    if (const Result<ReadTxn> snapshot = cluster_.running().member().read()) {
      detail::Attempt attempt(*snapshot, {detail::Declarations::of(releases_[release_].commands), 1 << 20});
      model::Transaction txn(attempt);
      ArchivedMember::require(attempt.run([&] { return releases_[release_].erase(txn, customer), Bytes(); }));
      call = attempt.commit("erase", "");
    }
    const auto is_final = [](const Error& error) { return error == Errc::command_failed; };
    const bool has_committed = call && cluster_.call_until(call->command, call->args, is_final);
    if (has_committed) world_.count("erasures in a transaction");
    return has_committed;
  }

  /// Returns false if no step is left.
  bool begin_step(std::uint32_t rows_per_second) {
    const std::vector<Status::Step> left = steps();
    if (left.empty()) return false;
    if (!left[0].failure.empty()) throw Violation("a migration fails without a true cause", left[0].failure);
    const state::StepCall call = state::step_call(left[0], rows_per_second);
    // The step may have ended meanwhile, and the next round begins any that is still due.
    static_cast<void>(cluster_.call_until(call.command, call.args, [](const Error&) { return true; }));
    return true;
  }

  void continue_job() {
    const auto is_refusal = [](const Error& error) { return error == Errc::invalid_argument; };
    const auto visited = visit.result(cluster_.call_until(visit.name(), {}, is_refusal));
    if (!visited) throw Violation("a stored cursor is refused without a true cause", visited.error().message());
    std::vector<std::int64_t> right(shop_.customers.lower_bound(next_customer_), shop_.customers.end());
    next_customer_ = right.size() > 2 ? right[2] : 0;
    right.resize(std::min<std::size_t>(right.size(), 2));
    if (*visited != right) throw Violation("a stored cursor skips or repeats rows", "in the shop");
  }

  /// Leaves out whether the row has the previous layout, which changes without an event.
  static std::string key_and_value(std::string_view object) {
    object.remove_prefix(object.find("\"key\":"));
    return std::string(object.substr(0, std::min(object.find(",\"previous_layout\""), object.size() - 1)));
  }

  static Copy export_of(const ReadTxn& txn) {
    Copy rows;
    const std::vector<model::RecordedTable> tables = model::recorded_tables(txn).value();
    for (const model::RecordedTable& table : tables) {
      for (const auto [key, row] : txn.table(table.name()).all())
        rows[{table.name(), Bytes(key)}] = key_and_value(table.json(key, row).object());
    }
    return rows;
  }

  void subscribe() {
    cluster_.call(consumers_command, state::consumer_creation_args("warehouse", {}));
    const ReadTxn txn = cluster_.running().member().read().value();
    position_ = txn.index();
    copy_ = export_of(txn);
    cluster_.settle();
  }

  void receive(const journal::Volume& volume, Index through) {
    db::EventPageWriter writer({}, position_, 1 + world_.draw(20));
    writer.add(volume, through);
    position_ = writer.position();
    const model::EventPage page = detail::decode_event_page(writer.finish({}, false)).value();
    const std::string json = model::json_lines(page);
    std::string_view lines = json;
    for (const model::DurableEvent& event : page.events) {
      const std::string_view line = lines.substr(0, lines.find('\n'));
      lines.remove_prefix(line.size() + 1);
      const Copy::key_type row(event.table, event.key);
      if (event.operation == Write::Operation::put && event.table != "job") copy_[row] = key_and_value(line);
      if (event.operation == Write::Operation::remove) copy_.erase(row);
      if (event.operation == Write::Operation::clear)
        std::erase_if(copy_, [&](const auto& one) { return one.first.first == event.table; });
    }
  }

  World& world_;
  const std::vector<Release> releases_ = all_releases();
  bool is_mixed_ = false;
  std::size_t release_ = 0;
  ArchivedCluster cluster_;
  Shop shop_;
  std::int64_t next_customer_ = 0;  ///< what the cursor of the job stands for
  std::vector<Moment> moments_;     ///< since the last restore
  Copy copy_;
  Index position_;
};

constexpr auto actions = std::to_array<std::pair<const char*, void (Life::*)()>>({
    {"the shop is upgraded", &Life::upgrade},
    {"the shop runs some steps", &Life::run_steps},
    {"the shop runs some steps", &Life::run_steps},
    {"the shop is migrated", &Life::migrate},
    {"a member of the shop crashes", &Life::crash},
    {"the shop is restored", &Life::restore},
});

class Warehouse final : public Feature {
 public:
  Warehouse() {
    verbs = {{"episode", 1, [this](World& world) { play_episode(world); }}};
    expected = {"copies compared with an export", "shops restored before the end of a migration",
                "erasures in a transaction"};
    for (const auto& action : actions) expected.emplace_back(action.first);
  }

  void finish(World&) override {
    if (!life_) return;
    life_->migrate();
    life_->work();
    life_->compare();
  }

 private:
  void play_episode(World& world) {
    if (!life_) life_ = std::make_unique<Life>(world);
    life_->upgrade();
    for (int left = 4; left > 0; --left) {
      const auto& [what, action] = actions.at(world.draw(actions.size()));
      world.say(what);
      world.count(what);
      (*life_.*action)();
      life_->work();
      life_->compare();
    }
  }

  std::unique_ptr<Life> life_;
};

const Registered<Warehouse> registered("warehouse");

}  // namespace flotilla::lifecycle::warehouse
