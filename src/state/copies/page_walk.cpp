#include "state/copies/page_walk.hpp"

#include <fcntl.h>

#include <utility>
#include <vector>

#include <fmt/format.h>

#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/read_ahead.hpp"

namespace flotilla::state {
namespace {

/// A compacted copy begins with transaction 1. If a damaged number were close to the largest one, it would wrap around,
/// and LMDB would take the older of two transactions for the newer.
constexpr std::uint64_t txn_id_max = ~std::uint64_t{0} / 2;

/// The purpose of a tree, which determines what its nodes may be.
enum class Kind : std::uint8_t { free_pages, tables, plain, sorted_duplicates, values };

/// Reads all pages that a transaction reaches, and checks each of them.
class Walk {
 public:
  Walk(files::File& file, const MetaPage& meta, PairVisitor& visitor)
      : file_(file),
        meta_(meta),
        visitor_(visitor),
        page_bytes_(meta.page_bytes()),
        node_bytes_max_(((page_bytes_ - page_header_bytes) / 2 & ~std::size_t{1}) - 2),
        reached_(meta.last_page() + 1) {}

  Result<PageCounts> run() {
    const TreeRecord tables = TreeRecord::of(meta_.main_tree());
    const TreeRecord free_pages = TreeRecord::of(meta_.free_tree());
    if (meta_.txn_id() > txn_id_max || tables.flags != 0 || tables.pad != 0 || free_pages.flags != MDB_INTEGERKEY) {
      return fail(Errc::damaged, "the meta page of data.mdb has numbers or flags that this library never writes");
    }
    if (auto done = walk(tables, Kind::tables, "the list of tables"); !done) {
      return fail(done.error());
    }
    if (auto done = walk(free_pages, Kind::free_pages, "the list of free pages"); !done) {
      return fail(done.error());
    }
    return PageCounts{page_bytes_, first_page + pages_, free_};
  }

  Result<void> check(Stretch& stretch) {
    stretch_ = &stretch;
    stretch.end.reset();
    const auto done = stretch.table.empty()
                          ? walk(TreeRecord::of(meta_.free_tree()), Kind::free_pages, "the list of free pages")
                          : walk(TreeRecord::of(meta_.main_tree()), Kind::tables, "the list of tables");
    stretch.bytes = pages_ * page_bytes_;
    return done;
  }

 private:
  /// The position of the walk in one tree, and what it has found there so far.
  struct Place {
    Kind kind;
    std::string name;
    TreeRecord found;
    std::string last;          ///< the last key, which may be that of a branch page
    bool separator = false;    ///< `last` is the key of a branch page, so an equal key may follow
    bool any = false;          ///< `last` is set
    std::string_view table{};  ///< in a tree of values: their key
  };

  tl::unexpected<Error> damage(std::uint64_t page, const Place& in, std::string_view what) const {
    return fail(Errc::damaged, fmt::format("page {} of data.mdb (at byte {}, in {}) is damaged: {}", page,
                                           page * page_bytes_, in.name, what));
  }

  Result<void> walk(const TreeRecord& tree, Kind kind, std::string name, const Place* around = nullptr);
  Result<void> page(std::uint64_t number, unsigned depth, Place& in);
  Result<void> leaf_node(std::uint64_t number, const PageNode& node, Place& in);
  Result<std::string> overflow(std::uint64_t number, std::uint64_t bytes, Place& in);
  Result<void> duplicates(std::uint64_t number, const PageNode& node, Place& in);
  Result<void> take(std::uint64_t number, std::string_view key, std::string_view value, Place& in);
  Result<void> take_table(std::uint64_t number, std::string_view name, std::string_view record, Place& in);
  Result<void> take_free(std::uint64_t number, std::string_view value, Place& in);

  bool is_in_stretch(const Place& in) const {
    return stretch_ != nullptr && (in.kind == Kind::plain || in.kind == Kind::sorted_duplicates);
  }
  /// Whether the stretch has nothing at or below this node. Ends the stretch once it is long enough.
  bool leaves_out(const std::vector<PageNode>& nodes, std::size_t which, bool leaf) {
    if (stretch_->end) return true;
    if (!leaf) return which + 1 < nodes.size() && nodes[which + 1].key <= stretch_->from;
    const std::string_view key = nodes[which].key;
    if (key > stretch_->from && pages_ * page_bytes_ >= stretch_->bytes) stretch_->end = key;
    return key < stretch_->from || stretch_->end;
  }

  Result<void> visited(Result<void> done, std::uint64_t page, const Place& in) const {
    if (!done && done.error() == Errc::damaged) return damage(page, in, done.error().message());
    return done;
  }

  /// Marks pages as reached. Returns false if one is outside the file, or was reached before.
  bool reach(std::uint64_t number, std::uint64_t count = 1) {
    const std::uint64_t end = reached_.size();
    if (number < first_page || number >= end || count > end - number) return false;
    for (std::uint64_t next = number; next < number + count; ++next) {
      if (reached_[next]) return false;
      reached_[next] = true;
    }
    return true;
  }

  /// Lets the disk read a page while others are checked. They may be anywhere in the file, so reading one after the
  /// other took ten times as long.
  void load_ahead(std::uint64_t number) {
    if (number >= reached_.size()) return;
    if (stretch_ == nullptr) neighbors_.load(file_.descriptor(), number * page_bytes_, page_bytes_);
    // Its block may have left the cache again.
    ::posix_fadvise(file_.descriptor(), static_cast<off_t>(number * page_bytes_), page_bytes_, POSIX_FADV_WILLNEED);
  }

  Result<std::string> load(std::uint64_t number, Place& in) {
    if (!reach(number)) return damage(number, in, "it lies outside the file, or is also used elsewhere");
    auto bytes = file_.read_at(number * page_bytes_, page_bytes_);
    if (!bytes) return bytes;
    if (bytes->size() < page_bytes_) return damage(number, in, "the file ends inside it");
    if (at<std::uint64_t>(*bytes, 0) != number) return damage(number, in, "it has the number of another page");
    ++pages_;
    return bytes;
  }

  /// Whether `key` comes after all earlier keys of the tree.
  static bool in_order(std::string_view key, bool separator, Place& in) {
    bool above = !in.any;
    if (in.any && in.kind == Kind::free_pages) {  // the keys are numbers
      if (key.size() != sizeof(std::uint64_t) || in.last.size() != sizeof(std::uint64_t)) return false;
      const auto number = at<std::uint64_t>(key, 0);
      const auto last = at<std::uint64_t>(in.last, 0);
      above = number > last || (number == last && in.separator);
    } else if (in.any) {
      const int order = key.compare(in.last);
      above = order > 0 || (order == 0 && in.separator);
    }
    in.last.assign(key);
    in.separator = separator;
    in.any = true;
    return above;
  }

  files::File& file_;
  const MetaPage& meta_;
  PairVisitor& visitor_;
  const std::uint32_t page_bytes_;
  const std::size_t node_bytes_max_;  ///< LMDB stores a larger value in pages of its own
  std::vector<bool> reached_;
  Neighbors neighbors_;
  std::uint64_t pages_ = 0;
  std::uint64_t free_ = 0;
  Stretch* stretch_ = nullptr;  ///< see walk_stretch()
};

Result<void> Walk::walk(const TreeRecord& tree, Kind kind, std::string name, const Place* around) {
  Place place{.kind = kind, .name = std::move(name), .found = {}, .last = {}};
  if (around != nullptr) place.table = around->last;
  if (tree.root == no_page) {
    if (tree.depth != 0)
      return fail(Errc::damaged, fmt::format("data.mdb is damaged: {} is empty, but has a depth", place.name));
  } else {
    if (tree.depth == 0 || tree.depth > tree_depth_max)
      return damage(tree.root, place, "the depth of its tree is wrong");
    if (auto done = page(tree.root, tree.depth, place); !done) return done;
  }
  if (is_in_stretch(place) && (stretch_->end || !stretch_->from.empty())) return {};
  const TreeRecord& found = place.found;
  // Since 0.9.36, LMDB adds the pages of some trees of values to the counts of their table. Versions may have taken turns
  // on one file, so any number is possible there. Nothing depends on them.
  const bool same_pages = kind == Kind::sorted_duplicates ||
                          (found.branch_pages == tree.branch_pages && found.leaf_pages == tree.leaf_pages);
  if (!same_pages || found.overflow_pages != tree.overflow_pages || found.entries != tree.entries) {
    return fail(
        Errc::damaged,
        fmt::format("data.mdb is damaged: {} should have {} entries in {} + {} + {} pages, but has {} in {} + {} + {}",
                    place.name, tree.entries, tree.branch_pages, tree.leaf_pages, tree.overflow_pages, found.entries,
                    found.branch_pages, found.leaf_pages, found.overflow_pages));
  }
  return {};
}

Result<void> Walk::page(std::uint64_t number, unsigned depth, Place& in) {
  const auto bytes = load(number, in);
  if (!bytes) return fail(bytes.error());
  const bool leaf = depth == 1;
  if (at<std::uint16_t>(*bytes, 10) != (leaf ? page_leaf : page_branch)) {
    return damage(number, in, leaf ? "it is not a leaf page" : "it is not a branch page");
  }
  std::vector<PageNode> nodes;
  if (const char* wrong = parse_nodes(*bytes, leaf, nodes)) return damage(number, in, wrong);
  const std::size_t least = leaf || in.kind == Kind::free_pages ? 1 : 2;
  if (nodes.size() < least) return damage(number, in, "it has too few nodes");
  ++(leaf ? in.found.leaf_pages : in.found.branch_pages);
  if (depth == 2) {
    for (std::size_t which = 0; which < nodes.size(); ++which) {
      if (!is_in_stretch(in) || !leaves_out(nodes, which, false)) load_ahead(nodes[which].child);
    }
  }
  for (std::size_t which = 0; which < nodes.size(); ++which) {
    const PageNode& node = nodes[which];
    // The first key of a branch page has no meaning.
    const bool keyed = leaf || which > 0;
    if (keyed && !in_order(node.key, !leaf, in)) return damage(number, in, "its keys are out of order");
    if (is_in_stretch(in) && leaves_out(nodes, which, leaf)) continue;
    if (auto done = leaf ? leaf_node(number, node, in) : page(node.child, depth - 1, in); !done) return done;
  }
  return {};
}

Result<void> Walk::leaf_node(std::uint64_t number, const PageNode& node, Place& in) {
  const bool big = node.flags == node_big && (in.kind == Kind::free_pages || in.kind == Kind::plain);
  const bool table = node.flags == node_tree && in.kind == Kind::tables;
  const bool duplicated = (node.flags == node_duplicates || node.flags == (node_duplicates | node_tree)) &&
                          in.kind == Kind::sorted_duplicates;
  const bool simple = node.flags == 0 && in.kind != Kind::tables;
  if (!big && !table && !duplicated && !simple)
    return damage(number, in, "a node has a kind that does not belong there");
  if (node.rest.size() < (big ? sizeof(std::uint64_t) : node.data_size))
    return damage(number, in, "a value ends outside it");
  if (!big && node_header_bytes + node.key.size() + node.data_size > node_bytes_max_) {
    return damage(number, in, "a node is too large");
  }
  if (node.key.empty() && in.kind != Kind::values) return damage(number, in, "a key is empty");
  if (big) {
    const auto value = overflow(at<std::uint64_t>(node.rest, 0), node.data_size, in);
    if (!value) return fail(value.error());
    return take(number, node.key, *value, in);
  }
  if (duplicated) return duplicates(number, node, in);
  return take(number, node.key, node.rest.substr(0, node.data_size), in);
}

Result<std::string> Walk::overflow(std::uint64_t number, std::uint64_t bytes, Place& in) {
  const std::uint64_t needed = (page_header_bytes - 1 + bytes) / page_bytes_ + 1;
  load_ahead(number);
  const auto head = load(number, in);
  if (!head) return head;
  if (at<std::uint16_t>(*head, 10) != page_overflow) return damage(number, in, "it is not an overflow page");
  // There may be more pages than needed, if a shorter value has replaced a longer one.
  const auto count = at<std::uint32_t>(*head, 12);
  if (count < needed) return damage(number, in, "its value needs more pages than it has");
  if (count > 1 && !reach(number + 1, count - 1))
    return damage(number, in, "its value lies outside the file, or is also used elsewhere");
  in.found.overflow_pages += count;
  pages_ += count - 1;
  auto value = file_.read_at(number * page_bytes_ + page_header_bytes, bytes);
  if (value && value->size() < bytes) return damage(number, in, "the file ends inside its value");
  return value;
}

/// Reads the values of one key. They are in a tree of their own, or in a small page inside the node.
Result<void> Walk::duplicates(std::uint64_t number, const PageNode& node, Place& in) {
  const std::string_view data = node.rest.substr(0, node.data_size);
  if ((node.flags & node_tree) != 0) {
    if (data.size() != tree_record_bytes) return damage(number, in, "the record of a tree has the wrong size");
    const TreeRecord tree = TreeRecord::of(data);
    if (tree.flags != 0 || tree.pad != 0)
      return damage(number, in, "a tree of values has flags that this library never sets");
    if (tree.root == no_page) return damage(number, in, "a key has no values");
    in.found.entries += tree.entries;
    return walk(tree, Kind::values, in.name, &in);
  }
  std::vector<PageNode> values;
  if (const char* wrong = parse_nodes(data, true, values)) return damage(number, in, wrong);
  if ((at<std::uint16_t>(data, 10) & ~page_dirty) != (page_leaf | page_sub))
    return damage(number, in, "a node lacks its page of values");
  in.found.entries += values.size();
  Place place{.kind = Kind::values, .name = in.name, .found = {}, .last = {}, .table = node.key};
  for (const PageNode& value : values) {
    if (value.flags != 0 || value.data_size != 0) return damage(number, in, "a list of values contains something else");
    if (!in_order(value.key, false, place)) return damage(number, in, "its values are out of order");
    if (auto done = take(number, value.key, {}, place); !done) return done;
  }
  return {};
}

/// Takes the next pair of a tree.
Result<void> Walk::take(std::uint64_t number, std::string_view key, std::string_view value, Place& in) {
  ++in.found.entries;
  switch (in.kind) {
    case Kind::tables: return take_table(number, key, value, in);
    case Kind::free_pages: return take_free(number, value, in);
    case Kind::values:
      if (!value.empty()) return damage(number, in, "a list of values contains something else");
      return visited(visitor_.pair(in.table, key), number, in);
    case Kind::plain:
    case Kind::sorted_duplicates: break;
  }
  if (in.kind == Kind::sorted_duplicates && value.size() > key_bytes_max) {
    return damage(number, in, "a value is too long for its table");
  }
  return visited(visitor_.pair(key, value), number, in);
}

Result<void> Walk::take_table(std::uint64_t number, std::string_view name, std::string_view record, Place& in) {
  if (record.size() != tree_record_bytes) return damage(number, in, "the record of a tree has the wrong size");
  const TreeRecord tree = TreeRecord::of(record);
  if ((tree.flags & ~MDB_DUPSORT) != 0 || tree.pad != 0)
    return damage(number, in, "a table has flags that this library never sets");
  const bool sorted = (tree.flags & MDB_DUPSORT) != 0;
  if (stretch_ != nullptr && name != stretch_->table) return {};
  const TableKind kind = sorted ? TableKind::sorted_duplicates : TableKind::plain;
  if (auto begun = visited(visitor_.table(name, kind, tree), number, in); !begun) return begun;
  return walk(tree, sorted ? Kind::sorted_duplicates : Kind::plain, fmt::format("table {}", name));
}

/// Takes a record of the list of free pages: the number of pages, then the pages in descending order.
Result<void> Walk::take_free(std::uint64_t number, std::string_view value, Place& in) {
  constexpr std::size_t word = sizeof(std::uint64_t);
  if (value.size() < word || at<std::uint64_t>(value, 0) > value.size() / word - 1) {
    return damage(number, in, "a list of free pages is longer than its record");
  }
  const auto count = at<std::uint64_t>(value, 0);
  std::uint64_t last = no_page;
  for (std::uint64_t which = 1; which <= count; ++which) {
    const auto page = at<std::uint64_t>(value, which * word);
    if (page >= last) return damage(number, in, "a list of free pages is out of order");
    last = page;
    if (!reach(page)) return damage(number, in, fmt::format("page {} is listed as free, but is in use", page));
  }
  free_ += count;
  return {};
}

}  // namespace

Result<PageCounts> walk_pages(files::File& data_file, const MetaPage& meta, PairVisitor& visitor) {
  return check_roots(data_file, meta).and_then([&] { return Walk(data_file, meta, visitor).run(); });
}

Result<void> walk_stretch(files::File& data_file, const MetaPage& meta, Stretch& stretch, PairVisitor& visitor) {
  return check_roots(data_file, meta).and_then([&] { return Walk(data_file, meta, visitor).check(stretch); });
}

}  // namespace flotilla::state
