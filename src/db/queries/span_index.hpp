// Finds the owners of the spans that contain a key. Adding, removing and finding a span take logarithmic time, however spans overlap.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/random.hpp"
#include "state/values/read_set.hpp"

namespace flotilla::db {

/// An interval tree for each table, balanced as a treap. A span must stay where it is until it is removed.
template <class Owner>
class SpanIndex {
 public:
  void add(const state::KeySpan& span, Owner& owner) {
    insert(tables_[span.table], std::make_unique<Node>(Node{&span, &owner, random_.next(), &span.high}));
  }
  void remove(const state::KeySpan& span) {
    const auto at = tables_.find(span.table);
    erase(at->second, span);
    if (!at->second) tables_.erase(at);
  }

  /// These call `found` with the owner of each span that contains the key, or any key of the table. It must not change the index.
  template <class F>
  void find(std::string_view table, std::optional<std::string_view> key, F found) const {
    if (const auto at = tables_.find(table); at != tables_.end()) visit(at->second.get(), key, found);
  }
  template <class F>
  void find_all(std::string_view table, F found) const {
    find(table, std::nullopt, found);
  }

 private:
  struct Node;
  using Tree = std::unique_ptr<Node>;
  using End = std::optional<Bytes>;
  struct Node {
    const state::KeySpan* span;
    Owner* owner;
    std::uint64_t priority;  ///< no node below has a higher one
    const End* highest;      ///< of the spans here and below
    Tree left = {};
    Tree right = {};

    Tree& side_of(const state::KeySpan& other) {
      const int order = other.low.compare(span->low);
      return order < 0 || (order == 0 && std::less<>()(&other, span)) ? left : right;
    }
    void include(const End* end) {
      if (*highest && (!*end || **highest < **end)) highest = end;
    }
    void update() {
      highest = &span->high;
      if (left) include(left->highest);
      if (right) include(right->highest);
    }
  };

  /// Makes a child the root of `tree`. Returns where the old root is now.
  static Tree& rotate(Tree& tree, Tree& child) {
    Tree raised = std::exchange(child, nullptr);
    Tree& inner = &child == &tree->left ? raised->right : raised->left;
    child.swap(inner);
    inner = std::exchange(tree, std::move(raised));
    inner->update();
    tree->update();
    return inner;
  }
  static void insert(Tree& tree, Tree node) {
    if (!tree) return tree.swap(node);
    tree->include(node->highest);
    Tree& side = tree->side_of(*node->span);
    insert(side, std::move(node));
    if (side->priority > tree->priority) rotate(tree, side);
  }
  static void erase(Tree& tree, const state::KeySpan& span) {
    if (tree->span != &span) {
      erase(tree->side_of(span), span);
    } else if (tree->left && tree->right) {
      erase(rotate(tree, tree->left->priority > tree->right->priority ? tree->left : tree->right), span);
    } else {
      tree = std::exchange(tree->left ? tree->left : tree->right, nullptr);
    }
    if (tree && tree->highest == &span.high) tree->update();
  }
  template <class F>
  static void visit(const Node* node, const std::optional<std::string_view>& key, F& found) {
    const auto is_below = [&key](const End& end) { return !key || !end || *key < *end; };
    for (; node != nullptr && is_below(*node->highest); node = node->right.get()) {
      visit(node->left.get(), key, found);
      if (key && *key < node->span->low) return;
      if (is_below(node->span->high)) found(*node->owner);
    }
  }

  std::map<std::string, Tree, std::less<>> tables_;
  Random random_{1};
};

}  // namespace flotilla::db
