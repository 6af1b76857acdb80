// An auction house. It has no server code of its own: README.md uses it from curl, Python and a browser.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <flotilla/command_line.hpp>
#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>

using namespace flotilla;

namespace auction {

using Id = std::int64_t;
using Euros = std::int64_t;

struct Lot {
  Id id = 0;
  std::string title;
  std::string seller;
  Euros price = 0;  ///< the next bid must be higher
  std::optional<std::string> winner;
  bool is_open = true;
};
struct Bid {
  Id lot = 0;
  Euros amount = 0;
  std::string bidder;
};

constexpr auto by_open = model::index("by_open", &Lot::is_open);
constexpr auto lots = model::table<Id, Lot>("lots", by_open);
constexpr model::Sequence lot_ids{"lot_ids"};

constexpr auto by_lot = model::index("by_lot", &Bid::lot, &Bid::amount);
constexpr auto by_bidder = model::index("by_bidder", &Bid::bidder);
constexpr auto bids = model::table<Id, Bid>("bids", by_lot, by_bidder);
constexpr model::Sequence bid_ids{"bid_ids"};

// ---- Commands. A token's rights say which of them it may call, and txn.caller() says who has called.

struct NewLot {
  std::string title;
  Euros price = 0;
};
struct Offer {
  Id lot = 0;
  Euros amount = 0;
};
struct TooLow {
  Euros price = 0;
  static constexpr std::string_view error_name = "too_low";
  std::string message() const { return "bid more than " + std::to_string(price); }
};
struct Closed {
  Id lot = 0;
  static constexpr std::string_view error_name = "closed";
};
struct BadField {
  std::string field;
  static constexpr std::string_view error_name = "bad_field";
};
struct NotYours {
  Id lot = 0;
  static constexpr std::string_view error_name = "not_yours";
};

constexpr Command<Id(NewLot)> open_lot{"open_lot"};
constexpr Command<Id(Offer)> bid{"bid"};
constexpr Command<Lot(Id)> close_lot{"close_lot"};

Result<Id> run_open_lot(WriteTxn& txn, const NewLot& lot) {
  if (lot.title.empty() || lot.title.size() > 200) return model::reject(BadField{"title"});
  if (lot.price < 0) return model::reject(BadField{"price"});
  const Id id = lot_ids.next(txn);
  lots(txn).put(id, {id, lot.title, std::string(txn.caller()), lot.price, std::nullopt, true});
  return id;
}

Result<Id> run_bid(WriteTxn& txn, const Offer& offer) {
  Lot lot = lots(txn).at(offer.lot);
  if (!lot.is_open) return model::reject(Closed{lot.id});
  if (offer.amount <= lot.price) return model::reject(TooLow{lot.price});
  lot.price = offer.amount;
  lot.winner = txn.caller();
  lots(txn).put(lot.id, lot);
  const Id id = bid_ids.next(txn);
  bids(txn).put(id, {lot.id, offer.amount, std::string(txn.caller())});
  return id;
}

Result<Lot> run_close_lot(WriteTxn& txn, Id id) {
  if (lots(txn).at(id).seller != txn.caller()) return model::reject(NotYours{id});
  return lots(txn).update(id, [](Lot& lot) { lot.is_open = false; });
}

// ---- Queries. A client can run each of them once, or follow it.

/// To get the page after this one, pass `next`. The first page has an empty one as its argument, and the last as its result.
struct Bids {
  std::vector<Bid> bids;
  Bytes next;
};

constexpr model::Query<std::vector<Lot>()> board{"board"};
constexpr model::Query<Bids(Id, Bytes)> history{"history"};
constexpr model::Query<Bids(Bytes)> my_bids{"my_bids"};

/// Returns the 100 oldest lots that are open.
std::vector<Lot> run_board(model::Reader txn) {
  std::vector<Lot> open;
  for (auto& [id, lot] : lots(txn).by(by_open, true).page(100).rows) open.push_back(std::move(lot));
  return open;
}

Bids newest_first(const auto& selection, const Bytes& next) {
  auto page = selection.backward().page(20, next);
  Bids result{{}, page.next};
  for (auto& [id, row] : page.rows) result.bids.push_back(std::move(row));
  return result;
}

Bids run_history(model::Reader txn, Id lot, const Bytes& next) {
  return newest_first(bids(txn).by(by_lot, lot), next);
}

Bids run_my_bids(model::Reader txn, const Bytes& next) {
  return newest_first(bids(txn).by(by_bidder, txn.caller()), next);
}

Commands commands() {
  Commands all;
  all.add(lots, lot_ids, bids, bid_ids).add(open_lot, run_open_lot).add(bid, run_bid).add(close_lot, run_close_lot);
  all.add(board, run_board).add(history, run_history).add(my_bids, run_my_bids);
  all.add(model::correctable(lots, bids));  // for `flotilla put` and `flotilla del`
  return all;
}

}  // namespace auction

int main(int argc, char** argv) {
  return run_command_line(argc, argv, auction::commands());
}
