// A row that is also a result and an argument gains a field, and a feature begins to set it. Clients of all earlier programs go on
// calling, and repeat their old requests.
#include "flotilla/model.hpp"
#include "lifecycle/model.hpp"
#include "lifecycle/world.hpp"

namespace flotilla::lifecycle::clients {

struct Plain {
  std::string text;
  int length = 0;
};
struct Counted {
  std::string text;
  int edits = 0;
  int length = 0;
};
struct Labelled {
  std::string text;
  int edits = 0;
  int length = 0;
  std::optional<std::string> label = {};
};

constexpr model::Feature counting{"counting"};
constexpr model::Feature doubling{"doubling"};
constexpr auto with_edits = model::added<"edits">;
constexpr auto plain_memos = model::table<Id, Plain>("memos");
constexpr auto counted_memos = model::table<Id, Counted>("memos", with_edits);
constexpr auto labelled_memos = model::table<Id, Labelled>("memos", with_edits);

template <class Row>
constexpr Command<Row(Id, std::string)> edit_memo{"edit_memo"};
template <class Row>
constexpr Command<void(Id, Row)> save_memo{"save_memo"};
template <class Row>
constexpr model::Query<std::map<Id, Row>()> all_memos{"all_memos"};

template <class Row>
constexpr bool has_edits = !std::is_same_v<Row, Plain>;

/// What a client knows of a row. One of the first program does not see its edits.
struct Seen {
  std::string text;
  int length = 0;
  std::optional<int> edits;

  template <class Row>
  static Seen of(const Row& row) {
    if constexpr (has_edits<Row>) return {row.text, row.length, row.edits};
    return {row.text, row.length, std::nullopt};
  }
  bool agrees_with(const Counted& meant) const {
    return text == meant.text && length == meant.length && edits.value_or(meant.edits) == meant.edits;
  }
};

struct Code {
  std::function<void(Commands&)> declare;
  bool knows_edits;
  bool doubles;
  std::function<Result<Seen>(World&, std::size_t member, Id, const std::string& text, const std::string& request)> edit;
  std::function<Result<void>(World&, std::size_t member, Id, const Counted&)> save;
  std::function<Result<std::map<Id, Seen>>(World&, std::size_t member)> list;
};

template <const auto& Table, bool Doubles>
Code code_with() {
  using Row = std::remove_cvref_t<decltype(Table)>::Value;
  const auto declare = [](Commands& commands) {
    commands.add(Table).add(edit_memo<Row>, [](WriteTxn& txn, Id id, const std::string& text) {
      Row row = Table(txn).get(id).value_or(Row());
      row.text = text;
      row.length = static_cast<int>(text.size()) * (Doubles && txn.has(doubling) ? 2 : 1);
      if constexpr (has_edits<Row>) row.edits += txn.has(counting) ? 1 : 0;
      Table(txn).put(id, row);
      return row;
    });
    commands.add(save_memo<Row>, [](WriteTxn& txn, Id id, const Row& row) { Table(txn).put(id, row); });
    commands.add(all_memos<Row>, [](model::Reader txn) {
      std::map<Id, Row> rows;
      for (const auto& [id, row] : Table(txn).all()) rows[id] = row;
      return rows;
    });
    if constexpr (has_edits<Row>) commands.add(counting, model::needs(Table, with_edits));
    if (Doubles) commands.add(doubling);
  };
  const auto edit = [](World& world, std::size_t member, Id id, const std::string& text, const std::string& request) {
    const CallOf<Row> call = edit_memo<Row>(id, text);
    return call.result(world.call(member, call.name, call.args, {.request_id = request, .signature = call.signature}))
        .map(Seen::of<Row>);
  };
  const auto save = [](World& world, std::size_t member, Id id, const Counted& meant) {
    Row row{.text = meant.text, .length = meant.length};
    if constexpr (has_edits<Row>) row.edits = meant.edits;
    const CallOf<void> call = save_memo<Row>(id, row);
    return call.result(world.call(member, call.name, call.args, {.signature = call.signature}));
  };
  const auto list = [](World& world, std::size_t member) {
    return world.cluster().query(member, all_memos<Row>).map([](const std::map<Id, Row>& rows) {
      std::map<Id, Seen> seen;
      for (const auto& [id, row] : rows) seen[id] = Seen::of(row);
      return seen;
    });
  };
  return {declare, has_edits<Row>, Doubles, edit, save, list};
}

class Memos final : public Feature {
 public:
  Memos() {
    add({}, code_with<plain_memos, false>());
    add({.name = "add a feature", .has_feature = true}, code_with<plain_memos, true>());
    add({.name = "add a field"}, code_with<counted_memos, false>());
    add({.name = "add a field and a feature", .has_feature = true}, code_with<counted_memos, true>());
    add({.name = "append an optional field", .after = "add a field", .has_feature = true},
        code_with<labelled_memos, true>());
    verbs = {{"edit_row", 8, [this](World& world) { edit(world); }},
             {"save", 4, [this](World& world) { save(world); }},
             {"repeat", 3, [this](World& world) { repeat(world); }}};
    expected = {"calls of earlier clients", "calls with a feature", "requests repeated after an upgrade",
                "erasing calls refused"};
  }

  void add_to(Commands& commands, std::size_t version) const override { codes_[version].declare(commands); }

  void check(World& world, std::size_t member) override {
    world.read(member);
    for (const std::size_t client : clients_of(member)) {
      const auto rows = codes_[client].list(world, member);
      if (!rows) throw Violation("a query of an earlier client is refused", rows.error().message());
      const auto agrees = [](const auto& seen, const auto& meant) {
        return seen.first == meant.first && seen.second.agrees_with(meant.second);
      };
      if (!std::ranges::equal(*rows, meant_, agrees))
        throw Violation("a wrong answer from memos", fmt::format("to a client of \"{}\"", versions[client].name));
    }
  }

 private:
  struct Request {
    std::string id;
    Id row;
    Counted result;
    std::size_t program;  ///< of the member that has answered
  };

  void add(Edit version, Code code) {
    versions.push_back(std::move(version));
    codes_.push_back(std::move(code));
  }

  /// The programs whose clients this member must serve.
  std::vector<std::size_t> clients_of(std::size_t member) const {
    std::vector<std::size_t> all;
    for (std::size_t version = 0; version < versions.size(); ++version) {
      if (includes(rollout.installed[member], versions[version].name)) all.push_back(version);
    }
    return all;
  }
  std::size_t draw_client(World& world, std::size_t member) const {
    const std::vector<std::size_t> all = clients_of(member);
    const std::size_t client = all[world.draw(all.size())];
    if (client != rollout.installed[member]) world.count("calls of earlier clients");
    return client;
  }
  bool all_have(bool Code::*property) const {
    return std::ranges::all_of(rollout.installed, [&](std::size_t version) { return codes_[version].*property; });
  }

  void edit(World& world) {
    const std::size_t member = world.any_running();
    const std::size_t client = draw_client(world, member);
    const auto id = static_cast<Id>(world.draw(3));
    const std::string text(1 + world.draw(9), 'm');
    const std::string request = fmt::format("memo {}", requests_.size());
    world.say(fmt::format("a client of \"{}\" edits memo {} on member {}", versions[client].name, id, member));
    const Result<Seen> seen = codes_[client].edit(world, member, id, text, request);
    if (!seen) throw Violation("a call of an earlier client is refused", seen.error().message());
    const bool doubles = all_have(&Code::doubles);
    if (doubles || std::exchange(has_doubled_, false))
      world.count(doubles ? "calls with a feature" : "calls that a feature has left");
    has_doubled_ = doubles;
    Counted& meant = meant_[id];
    meant = {text, meant.edits + (counts(world, member, id) ? 1 : 0),
             static_cast<int>(text.size()) * (doubles ? 2 : 1)};
    if (!seen->agrees_with(meant)) throw Violation("a wrong answer from memos", "the result of an edit");
    requests_.push_back({request, id, meant, rollout.installed[member]});
  }

  /// Whether the last edit has counted. The model does not know the entry at which the step begins, but the feature stays on from then.
  bool counts(World& world, std::size_t member, Id id) {
    if (codes_[rollout.base].knows_edits || has_counted_) return true;
    if (!rollout.may_have_steps || !all_have(&Code::knows_edits)) return false;
    return has_counted_ =
               codes_[rollout.installed[member]].list(world, member).value().at(id).edits != meant_[id].edits;
  }

  void save(World& world) {
    const std::size_t member = world.any_running();
    const std::size_t client = draw_client(world, member);
    const auto id = static_cast<Id>(world.draw(4));
    const int edits = meant_.contains(id) ? meant_[id].edits : 0;
    const Counted row{"saved", edits, static_cast<int>(world.draw(100))};
    world.say(fmt::format("a client of \"{}\" saves memo {} on member {}", versions[client].name, id, member));
    const Result<void> saved = codes_[client].save(world, member, id, row);
    if (saved) return void(meant_[id] = row);
    if (codes_[client].knows_edits || edits == 0 || !says(saved.error().message(), {"newer field edits"}))
      throw Violation("a call of an earlier client is refused", saved.error().message());
    world.count("erasing calls refused");
  }

  void repeat(World& world) {
    if (requests_.empty()) return;
    const std::size_t member = world.any_running();
    const Request& request = requests_[world.draw(requests_.size())];
    world.say(fmt::format("member {} gets the request \"{}\" again", member, request.id));
    const Result<Seen> seen =
        codes_[draw_client(world, member)].edit(world, member, request.row, request.result.text, request.id);
    if (!seen || !seen->agrees_with(request.result))
      throw Violation("a repeated request gets another result", seen ? request.id : seen.error().message());
    if (request.program != rollout.installed[member]) world.count("requests repeated after an upgrade");
  }

  std::vector<Code> codes_;
  std::map<Id, Counted> meant_;
  std::vector<Request> requests_;
  bool has_counted_ = false;
  bool has_doubled_ = false;
};

const Registered<Memos> registered("memos");

}  // namespace flotilla::lifecycle::clients
