// A table is exported, and the file is imported later, perhaps after its prices have got more decimal places.
#include "flotilla/detail/row_files.hpp"
#include "flotilla/model/decimal.hpp"
#include "flotilla/model/import.hpp"
#include "lifecycle/typed.hpp"

namespace flotilla::lifecycle::exports {

namespace files = detail::rows;

template <unsigned Scale>
struct Offer {
  model::Decimal<Scale> price;
  std::string title;
  std::chrono::seconds term;
  void link(const Link& to) {
    std::int64_t units = price.units();
    to("cents", units, detail::power_of_ten(Scale - 2));
    price = price.from_units(units);
    to("title", title), to("term", term);
  }
};

constexpr model::Sequence receipts{"offers_receipts"};
constexpr Command<Id()> take_receipt{"take_receipt"};

template <unsigned Scale, class... Parts>
TableCode importable(const Parts&... parts) {
  TableCode code = code_of<Id, Offer<Scale>>("offers", parts...);
  code.declare = [table = model::table<Id, Offer<Scale>>("offers", parts...)](Commands& commands) {
    commands.add(model::writable(table));
    commands.add(table, receipts).add(model::import_into(table)).add(take_receipt, [](WriteTxn& txn) {
      return receipts.next(txn);
    });
  };
  return code;
}

class Offers final : public TablePart {
 public:
  Offers() {
    const auto up = [](const Offer<2>& row) { return Offer<4>{row.price.rescaled<4>(), row.title, row.term}; };
    const auto down = [](const Offer<4>& row) { return Offer<2>{row.price.rescaled<2>(), row.title, row.term}; };
    add({}, importable<2>());
    add({"change the scale", "first", Verdict::wrong, {"price", "places", "layout"}, {"rescale by a layout"}},
        importable<4>());
    add({.name = "rescale by a layout", .widens = true}, importable<4>(model::layout("finer", up, down)));
    verbs.push_back({"export", 4, [this](World& world) { save(world); }});
    verbs.push_back({"import", 6, [this](World& world) { load(world); }});
    expected.emplace_back("exports imported");
  }

  Facts draw_row(World& world, Id) const override {
    return {{"cents", std::to_string(world.draw(2000))},
            {"title", world.one_of({"", "=1", "a \"b\",\r\nc", "\\N"})},
            {"term", world.one_of({"-60", "0", "90061"})}};
  }

 private:
  void save(World& world) {
    const ReadTxn txn = world.read(world.any_running());
    const auto tables = model::recorded_tables(txn, name).value();
    if (tables.empty()) return;
    std::string text;
    const files::Writer write = files::begin_writing({static_cast<files::Format>(world.draw(4)), tables[0]}, text);
    for (const auto& [key, row] : txn.table(name).all()) {
      const Result<void> written = write(key, row, text);
      if (!written && rollout.is_pending()) return;
      if (!written) throw Violation("an export is refused without a true cause", written.error().message());
    }
    world.say("offers is exported");
    file_ = text;
    saved_ = meant;
    saved_receipt_ = receipts.last(txn);
  }

  void load(World& world) {
    if (saved_.empty() || rollout.is_pending()) return;  // `flotilla import` waits for a migration too
    world.say("the export of offers is imported");
    const files::Reading how{.table = name,
                             .recorded = model::recorded_tables(world.read(world.any_running()), name).value()};
    std::string_view rest = file_;
    const auto source = [&rest](std::span<char> piece) {
      const std::size_t size = rest.copy(piece.data(), piece.size());
      return rest.remove_prefix(size), size;
    };
    std::vector<Bytes> args{name, "", "", name, "replace"};
    const Result<void> read = files::read(source, how, [&args](files::Row&& row) {
      return args.insert(args.end(), {row.key, row.value}), Result<void>();
    });
    if (!read) throw Violation("an export does not come back", read.error().message());
    run(world, detail::import_command(name), args);
    for (const auto& [id, facts] : saved_) meant[id] = facts;
    run(world, detail::sequences_import,
        {name, "", "", "", "replace", "offers_receipts", encode_value(saved_receipt_)});
    if (run(world, take_receipt.name(), {}) != encode_value(++last_receipt_))
      throw Violation("an id is given out twice", "after an import");
    world.count("exports imported");
  }

  static Bytes run(World& world, std::string_view command, const std::vector<Bytes>& args) {
    const Result<Bytes> result = world.call(world.any_running(), command, args);
    return result ? *result : throw Violation("an export does not come back", result.error().message());
  }

  std::string file_;
  Model saved_;
  Id saved_receipt_ = 0;
  Id last_receipt_ = 0;
};

const Registered<Offers> registered("offers");

}  // namespace flotilla::lifecycle::exports
