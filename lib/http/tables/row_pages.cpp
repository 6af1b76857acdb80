#include "http/tables/row_pages.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "flotilla/detail/hex.hpp"

namespace flotilla::http {
namespace {

/// A page is built on a service thread, so these limits keep it from delaying other clients.
constexpr std::size_t page_rows_max = 1000;
constexpr std::size_t page_bytes_max = 8 * piece_bytes;

/// The position just before a key-value pair, which need not exist. Only a table with duplicates needs the value.
struct RowBoundary {
  Bytes key;
  Bytes value = {};
};

/// Where a page starts, and in which direction it goes. As a text, it is `a` (above) or `b` (below), followed by the
/// boundary's key, a dot and its value, both in hexadecimal.
struct PageStart {
  bool goes_down = false;
  std::optional<RowBoundary> boundary = {};  ///< nullopt: start at one end of the selected rows

  static std::optional<PageStart> parse(std::string_view text, bool is_reverse) {
    if (text == "first" || text == "last") return PageStart{is_reverse == (text == "first")};
    const std::size_t dot = text.find('.');
    if (dot == std::string_view::npos || (text[0] != 'a' && text[0] != 'b')) return std::nullopt;
    const auto key = detail::bytes_of_hex(text.substr(1, dot - 1));
    const auto value = detail::bytes_of_hex(text.substr(dot + 1));
    if (!key || !value) return std::nullopt;
    return PageStart{text[0] == 'b', RowBoundary{*key, *value}};
  }
  static std::string text(bool down, const RowBoundary& from) {
    return fmt::format("{}{}.{}", down ? 'b' : 'a', detail::hex_of(from.key), detail::hex_of(from.value));
  }
};

/// Visits the selected pairs in one direction.
class PageIterator {
 public:
  PageIterator(const Table& table, const WantedRows& wanted, const PageStart& start)
      : wanted_(wanted),
        cursor_(table.cursor()),
        goes_down_(start.goes_down),
        has_duplicates_(table.kind() != TableKind::plain) {
    std::optional<RowBoundary> boundary = start.boundary;
    if (!goes_down_ && (!boundary || boundary->key < wanted.from)) boundary = RowBoundary{wanted.from};
    if (goes_down_ && wanted.to && (!boundary || boundary->key >= *wanted.to)) boundary = RowBoundary{*wanted.to};
    const bool has_above = boundary && seek(*boundary);
    if (goes_down_) has_above ? cursor_.previous() : cursor_.last();
  }

  bool has_pair() const { return cursor_.valid() && key() >= wanted_.from && (!wanted_.to || key() < *wanted_.to); }
  std::string_view key() const { return cursor_.key(); }
  std::string_view value() const { return cursor_.value(); }
  /// Moves to the next pair, and returns the boundary just past the pair that it has left.
  RowBoundary step() {
    RowBoundary boundary{Bytes(key()), Bytes(has_duplicates_ ? value() : "")};
    if (!goes_down_) (has_duplicates_ ? boundary.value : boundary.key) += '\0';
    goes_down_ ? cursor_.previous() : cursor_.next();
    return boundary;
  }

 private:
  bool seek(const RowBoundary& boundary) {
    return boundary.value.empty() ? cursor_.seek(boundary.key)
                                  : cursor_.find(boundary.key, boundary.value) || cursor_.seek(boundary.key + '\0');
  }

  const WantedRows& wanted_;
  Cursor cursor_;
  bool goes_down_;
  bool has_duplicates_;
};

std::string shortened_pair(std::string_view key, std::string_view value, std::uint64_t bytes_max) {
  if (value.size() <= bytes_max) return fmt::format(R"({{"key":{},"value":{}}})", json(key), json(value));
  auto end = static_cast<std::size_t>(bytes_max);
  while (end > 0 && end + 3 > bytes_max && (value[end] & 0xc0) == 0x80) --end;  // keeps a character of UTF-8 whole
  return fmt::format(R"({{"key":{},"value":{},"bytes":{}}})", json(key), json(value.substr(0, end)), value.size());
}

}  // namespace

Reply row_page(const Target& target, const ReadTxn& txn, const WantedRows& wanted) {
  const auto start = PageStart::parse(target.value("page").value_or(""), wanted.reverse);
  if (!start) {
    return make_reply(
        Error(Errc::invalid_argument, "`page` takes `first`, `last`, or the `previous` or `next` of another page"));
  }
  const auto shorten = target.value("shorten");
  const auto value_bytes_max = shorten ? parse_number(*shorten) : UINT64_MAX;
  if (!value_bytes_max) return make_reply(Error(Errc::invalid_argument, "`shorten` takes a number of bytes"));

  const Table table = txn.table(wanted.table);
  PageIterator pairs(table, wanted, *start);
  std::vector<std::string> rows;
  RowBoundary end;
  const std::size_t rows_max = std::min(wanted.limit, page_rows_max);
  for (std::size_t bytes = 0; pairs.has_pair() && rows.size() < rows_max && bytes < page_bytes_max;
       end = pairs.step()) {
    rows.push_back(wanted.typed ? wanted.typed->object(txn, pairs.key(), pairs.value())
                                : shortened_pair(pairs.key(), pairs.value(), *value_bytes_max));
    bytes += rows.back().size();
  }

  std::string next = pairs.has_pair() ? PageStart::text(start->goes_down, end) : "";
  std::string previous;
  if (start->boundary && PageIterator(table, wanted, {!start->goes_down, start->boundary}).has_pair())
    previous = PageStart::text(!start->goes_down, *start->boundary);
  if (txn.error()) return make_reply(*txn.error());
  if (start->goes_down != wanted.reverse) {
    std::ranges::reverse(rows);
    std::swap(previous, next);
  }

  std::string body = fmt::format(R"({{"index":{},"rows":[)", txn.index().value);
  for (const std::string& row : rows) body.append(&row == rows.data() ? "" : ",").append(row);
  body += fmt::format(R"(],"more":{})", !next.empty());
  if (!previous.empty()) body += R"(,"previous":)" + json(previous);
  if (!next.empty()) body += R"(,"next":)" + json(next);
  return make_reply(beast::status::ok, "application/json", std::move(body) + "}\n");
}

}  // namespace flotilla::http
