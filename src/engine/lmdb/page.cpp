#include "engine/lmdb/page.hpp"

#include <bitset>

#include "flotilla/txn.hpp"

namespace flotilla::state {

const char* parse_nodes(std::string_view page, bool leaf, std::vector<PageNode>& nodes) {
  nodes.clear();
  if (page.size() < page_header_bytes) return "it is too short";
  const std::size_t lower = at<std::uint16_t>(page, 12);
  const std::size_t upper = at<std::uint16_t>(page, 14);
  if (lower <= page_header_bytes || lower % 2 != 0) return "its number of nodes is wrong";
  if (lower > upper || upper > page.size()) return "its bounds are wrong";
  // Each node begins where another one ends. Together, they fill the page from `upper` to its end.
  std::bitset<page_bytes_max / 2 + 1> begins;
  std::size_t bytes = 0;
  for (std::size_t place = page_header_bytes; place < lower; place += 2) {
    const std::size_t offset = at<std::uint16_t>(page, place);
    if (offset < upper || offset % 2 != 0 || offset + node_header_bytes > page.size()) {
      return "a node lies outside its bounds";
    }
    const std::string_view bytes_of_node = page.substr(offset);
    const std::uint32_t low = at<std::uint16_t>(bytes_of_node, 0);
    const std::uint32_t high = at<std::uint16_t>(bytes_of_node, 2);
    const std::uint16_t flags = at<std::uint16_t>(bytes_of_node, 4);
    const std::size_t key_bytes = at<std::uint16_t>(bytes_of_node, 6);
    if (key_bytes > key_bytes_max || node_header_bytes + key_bytes > bytes_of_node.size()) {
      return "a key ends outside its bounds";
    }
    const std::uint32_t size = low | high << 16;
    nodes.push_back({flags, size | std::uint64_t{flags} << 32, size, bytes_of_node.substr(node_header_bytes, key_bytes),
                     bytes_of_node.substr(node_header_bytes + key_bytes)});
    begins.set(offset / 2);
    bytes += bytes_of(nodes.back(), leaf);
  }
  const auto begins_at = [&](std::size_t offset) { return offset % 2 == 0 && begins.test(offset / 2); };
  const std::size_t end = page.size();
  bool filled = bytes == end - upper && begins_at(upper);
  for (const PageNode& node : nodes) {
    const std::size_t next =
        static_cast<std::size_t>(node.key.data() - page.data()) - node_header_bytes + bytes_of(node, leaf);
    filled = filled && (next == end || (next < end && begins_at(next)));
  }
  return filled ? nullptr : "its nodes overlap or leave gaps";
}

}  // namespace flotilla::state
